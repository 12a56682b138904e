package metrics

import (
	"strconv"
	"strings"
)

// Kind is the Prometheus type of a Metric.
type Kind uint8

// The metric types.
const (
	GaugeKind     Kind = iota // goes up and down
	CounterKind               // only increases
	SummaryKind               // has quantiles over the last one to two minutes
	HistogramKind             // has buckets, which can be aggregated across servers
)

// Unit is the unit of the values in a Spread.
type Unit uint8

// The units.
const (
	Plain   Unit = iota // counts or bytes
	Millis              // microseconds, shown in milliseconds, as in ZooKeeper
	Seconds             // microseconds, shown in seconds, as is conventional in Prometheus
)

// shown returns n as Prometheus sees it.
func (u Unit) shown(n int64) float64 { return float64(n) / [...]float64{1, 1e3, 1e6}[u] }

// Metric is a named metric with one sample, or one sample per label value.
type Metric struct {
	Name    string
	Help    string
	Kind    Kind
	Unit    Unit
	Decimal bool // values may be fractional
	// Label is the label name, or empty if there is a single sample. Several names are joined by
	// commas, and their values in a Sample by underscores.
	Label   string
	Samples []Sample
}

// Sample is one value of a Metric.
type Sample struct {
	Label  string // the label value, which may be client-supplied
	Value  float64
	Spread *Spread // replaces Value in a summary or histogram
}

// Spread is a distribution of values, in the Metric's unit.
type Spread struct {
	Count, Sum  int64
	Least, Most int64
	Quantiles   []Quantile // empty if only Count and Sum are known
	Idle        bool       // nothing was observed in the quantile window
	Buckets     []Bucket
}

// Quantile is the value that the given share of all observations does not exceed.
type Quantile struct {
	Share float64
	Value int64
}

// Bucket is the number of values below a bound.
type Bucket struct{ Below, Count int64 }

// NewGauge returns a gauge with one value.
func NewGauge[N ~int | ~int64 | ~uint64](name, help string, value N) Metric {
	return Metric{Name: name, Help: help, Samples: []Sample{{Value: float64(value)}}}
}

// NewCounter returns a counter with one value.
func NewCounter[N ~int | ~int64 | ~uint64](name, help string, value N) Metric {
	return Metric{Name: name, Help: help, Kind: CounterKind, Samples: []Sample{{Value: float64(value)}}}
}

// NewDecimal returns a gauge with a fractional value.
func NewDecimal(name, help string, value float64) Metric {
	return Metric{Name: name, Help: help, Decimal: true, Samples: []Sample{{Value: value}}}
}

// NewLabelled returns a labeled gauge with no samples. Add them with [Metric.Set].
func NewLabelled(name, help, label string) Metric {
	return Metric{Name: name, Help: help, Label: label}
}

// Set adds a sample with the given label value.
func (m *Metric) Set(label string, value float64) {
	m.Samples = append(m.Samples, Sample{Label: label, Value: value})
}

// OwnPrefix is the prefix of metrics that ZooKeeper does not have.
const OwnPrefix = "quoll_"

// PlainName returns a sample's name in mntr, without the zk_ prefix. The label comes first, as in
// ZooKeeper, with spaces and non-printable or non-ASCII characters escaped as in Go.
func (m *Metric) PlainName(s *Sample) string {
	name := strings.TrimPrefix(m.Name, OwnPrefix)
	if short, timed := strings.CutSuffix(name, "_seconds"); timed && m.Unit == Seconds {
		name = short + "_us"
	}
	if s.Label == "" {
		return name
	}
	label := strconv.QuoteToASCII(s.Label)
	return strings.ReplaceAll(label[1:len(label)-1], " ", `\x20`) + "_" + name
}

// Whole converts s to the integers that mntr prints: milliseconds for ZooKeeper's metrics, and
// microseconds for Quoll's own.
func (m *Metric) Whole(s *Spread) *Spread {
	if m.Unit != Millis {
		return s
	}
	const unit = 1000
	ms := &Spread{Count: s.Count, Sum: s.Sum / unit, Least: s.Least / unit, Most: s.Most / unit}
	for _, q := range s.Quantiles {
		ms.Quantiles = append(ms.Quantiles, Quantile{q.Share, q.Value / unit})
	}
	return ms
}
