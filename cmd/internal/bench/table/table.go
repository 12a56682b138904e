package table

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/dustin/go-humanize"
)

// System names a measured system.
type System string

// The systems, in the order of columns.
const (
	Quoll     System = "quoll"
	ZooKeeper System = "zookeeper"
	Etcd      System = "etcd"
)

// title returns the name as it is written in prose.
func (s System) title() string {
	return cmp.Or(map[System]string{Quoll: "Quoll", ZooKeeper: "ZooKeeper"}[s], string(s))
}

// The null ensembles, which do the I/O of replication without a protocol. They have runs, but no columns.
const (
	NullAppending   System = "null ensemble, appending"
	NullOverwriting System = "null ensemble, overwriting"
	NullWithTree    System = "null ensemble, appending, with a tree"
)

// NullServer is a single server that responds at once. It has runs, but no column.
const NullServer System = "null server"

// Baseline is another build of Quoll. It has a table of its own instead of a column.
const Baseline System = "baseline"

// nullEnsembles lists the null ensembles.
var nullEnsembles = []System{NullWithTree, NullAppending, NullOverwriting}

// IsNull reports whether s is a null ensemble or the null server.
func (s System) IsNull() bool { return s == NullServer || slices.Contains(nullEnsembles, s) }

// systems lists the systems that have columns.
var systems = []System{Quoll, ZooKeeper, Etcd}

// Row is one line of the table.
type Row struct {
	Name    string             `json:"name"` // the short name, as on the command line
	What    string             `json:"what"`
	Unit    string             `json:"unit"`
	Lower   bool               `json:"lowerIsBetter,omitempty"`
	Cost    bool               `json:"-"` // its runs also appear in the table of costs
	Rounds  bool               `json:"-"` // it is measured in rounds, and its runs appear in the table of paired costs
	Group   string             `json:"-"` // the question that heads its group; a group's rows are adjacent
	Noise   float64            `json:"-"` // figures below it show no effect, so tables print only this bound
	Goal    Goal               `json:"goal"`
	Stretch Goal               `json:"stretch"`
	Figures map[System]float64 `json:"figures"`         // of those that were measured
	Paired  Ratio              `json:"paired,omitzero"` // Quoll's figure relative to ZooKeeper's, if measured in rounds
	Note    string             `json:"note,omitempty"`

	PairedBaseline Ratio `json:"pairedBaseline,omitzero"` // Quoll's figure relative to the baseline's

	Disruptions map[System]Disruption `json:"disruptions,omitempty"`
}

// Goal is Quoll's target in a row, which only results.json reports. Only one of its fields is set.
type Goal struct {
	Ratio float64 `json:"ratio,omitempty"` // how many times better than ZooKeeper
	Value float64 `json:"value,omitempty"` // in the row's unit
}

// Times returns how many times better a is than b. Above 1 is better, whether the row prefers high
// or low values. There is no ratio if either figure is missing or noise.
func (r *Row) Times(a, b System) (float64, bool) {
	x, y := r.Figures[a], r.Figures[b]
	if r.isPaired(a, b) {
		x, y = r.Paired.Median, 1
	}
	if x <= 0 || y <= 0 || r.isNoise(a) || r.isNoise(b) {
		return 0, false
	}
	if r.Lower {
		return y / x, true
	}
	return x / y, true
}

func (r *Row) isPaired(a, b System) bool { return a == Quoll && b == ZooKeeper && r.Paired != Ratio{} }

func (r *Row) isNoise(s System) bool { return r.Figures[s] < r.Noise }

// ratioText formats a's figure relative to b's: 5.2x is more, and 1/5.2 is less.
func (r *Row) ratioText(a, b System) string {
	if r.isPaired(a, b) {
		return r.Paired.String()
	}
	times, ok := r.Times(a, b)
	if !ok {
		return "-"
	}
	if r.Lower {
		times = 1 / times
	}
	if times < 1 {
		return "1/" + short(1/times)
	}
	return short(times) + "x"
}

// figureText is the figure of a system, or a dash.
func (r *Row) figureText(s System) string {
	v, ok := r.Figures[s]
	if !ok {
		return "-"
	}
	if r.isNoise(s) {
		return "< " + short(r.Noise)
	}
	return figure(v)
}

// short formats a ratio with one decimal, or with none if it is whole or at least 100.
func short(v float64) string {
	if v >= 100 || v == math.Trunc(v) {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'f', 1, 64)
}

// figure formats a measurement with about three significant digits. From 1,000 on, it prints a
// whole number with thousands separators.
func figure(v float64) string {
	switch {
	case v >= 1000:
		return humanize.Comma(int64(math.Round(v)))
	case v >= 100:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	case v >= 1:
		return fmt.Sprintf("%.2f", v)
	default:
		return fmt.Sprintf("%.3f", v)
	}
}

// Count formats a size for a row's label, as in 50,000 or 1M.
func Count(n int) string {
	if n > 0 && n%1e6 == 0 {
		return strconv.Itoa(n/1e6) + "M"
	}
	return humanize.Comma(int64(n))
}
