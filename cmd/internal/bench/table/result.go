package table

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize"

	"quoll/cmd/internal/bench/measure"
)

// Result is a whole comparison.
type Result struct {
	Command  string            `json:"command"`
	Started  time.Time         `json:"started"`
	Quick    bool              `json:"quick,omitempty"` // too short a run for its figures to count
	Settings map[string]string `json:"settings"`
	Machine  []Fact            `json:"machine"`
	Rows     []Row             `json:"rows"`
	Loader   []LoaderCost      `json:"loader,omitempty"`
	Runs     []Run             `json:"runs,omitempty"`
	Large    []Large           `json:"large,omitempty"`
	Failures []string          `json:"failures,omitempty"` // of rows, which then lack figures
}

// Fact describes the machine or the software.
type Fact struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Run is one run of a loader against one system.
type Run struct {
	Row    string          `json:"row"`
	System System          `json:"system"`
	Report *measure.Report `json:"report"`           // of several rounds, the one with the median rate
	Rounds Rounds          `json:"rounds,omitempty"` // nil if there was only one
}

func (r Run) all() Rounds {
	if r.Rounds == nil {
		return Rounds{r.Report}
	}
	return r.Rounds
}

// LoaderCost is a load generator's performance against the null server. A real server's figure that
// comes close to it measures the generator, not the server.
type LoaderCost struct {
	Protocol System  `json:"protocol"` // the protocol that the generator speaks
	Mix      string  `json:"mix"`
	Conns    int     `json:"conns"`
	Inflight int     `json:"inflight"`
	Rate     float64 `json:"rate"`
	P50      float64 `json:"p50Ms"`
	Cores    float64 `json:"cores"`      // that the loader kept busy
	PerOp    float64 `json:"cpuPerOpUs"` // processor time of the loader
}

// NewLoaderCost extracts the cost from the report of a run.
func NewLoaderCost(protocol System, r *measure.Report) LoaderCost {
	c := LoaderCost{
		Protocol: protocol, Mix: r.Mix, Conns: r.Conns, Inflight: r.Inflight,
		Rate: r.Total.Rate, P50: r.Total.Latency.P50, Cores: r.LoaderCores,
	}
	if c.Rate > 0 {
		c.PerOp = clientCPU(r)
	}
	return c
}

// Row returns the row with this name, or nil.
func (r *Result) Row(name string) *Row {
	i := slices.IndexFunc(r.Rows, func(row Row) bool { return row.Name == name })
	if i < 0 {
		return nil
	}
	return &r.Rows[i]
}

// Set records a system's figure in a row. It ignores rows that were not selected.
func (r *Result) Set(name string, s System, v float64) {
	row := r.Row(name)
	if row == nil {
		return
	}
	if row.Figures == nil {
		row.Figures = map[System]float64{}
	}
	row.Figures[s] = v
}

// Note adds a remark to a row.
func (r *Result) Note(name, format string, args ...any) {
	row := r.Row(name)
	if row == nil {
		return
	}
	if row.Note != "" {
		row.Note += "; "
	}
	row.Note += fmt.Sprintf(format, args...)
}

// grid is a table before it is drawn: a line of headings, then lines of cells.
type grid [][]string

// groups splits the rows by the question that they answer.
func (r *Result) groups() (all [][]Row) {
	for i, row := range r.Rows {
		if i == 0 || row.Group != r.Rows[i-1].Group {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], row)
	}
	return all
}

// rowGrid is the table of one group, as published.
func rowGrid(rows []Row) grid {
	g := grid{{"Benchmark", "Unit", "Quoll", "ZooKeeper", "etcd", "vs. ZooKeeper"}}
	for _, row := range rows {
		g = append(g, []string{
			row.What, row.Unit, row.figureText(Quoll), row.figureText(ZooKeeper), row.figureText(Etcd),
			row.ratioText(Quoll, ZooKeeper),
		})
	}
	return g
}

// terminalGrid is rowGrid with the group's question as its first heading, and the ratio to etcd.
func terminalGrid(rows []Row) grid {
	g := rowGrid(rows)
	g[0][0] = rows[0].Group
	g[0] = append(g[0], "vs. etcd")
	for i, row := range rows {
		g[i+1] = append(g[i+1], row.ratioText(Quoll, Etcd))
	}
	return g
}

// NullRate returns the rate of a run's workload against the null server, or 0 if it is unknown.
func (r *Result) NullRate(run Run) float64 {
	protocol := run.System
	if protocol != Etcd {
		protocol = ZooKeeper
	}
	for _, l := range r.Loader {
		if l.Protocol == protocol && l.Mix == run.Report.Mix && l.Conns == run.Report.Conns && l.Inflight == run.Report.Inflight {
			return l.Rate
		}
	}
	return 0
}

// costGrid has a line for each closed loop of writes: the CPU time of all servers per write, and the
// rate relative to ZooKeeper and to a server that does nothing. Each figure is a median of rounds.
// It lists either the real systems or the null ensembles.
func (r *Result) costGrid(nullEnsembles bool) grid {
	g := grid{{"Cost of writes", "System", "op/s", "vs. ZooKeeper", "p99, ms", "Server CPU per write, µs", "Client CPU, µs", "Null server, op/s", "Share of that rate"}}
	for _, run := range r.Runs {
		p := run.Report
		row := r.Row(run.Row)
		all := run.all()
		if row == nil || !row.Cost || p.OpenLoop > 0 || p.Total.Rate == 0 || run.System.IsNull() != nullEnsembles {
			continue
		}
		servers := "-"
		null := "-"
		share := "-"
		if p.ServerCores > 0 {
			servers = figure(all.Median(serverCPU))
		}
		if rate := r.NullRate(run); rate > 0 {
			null, share = figure(rate), short(100*all.Median(Rate)/rate)+"%"
		}
		g = append(g, []string{
			fmt.Sprintf("%d × %d, %s B", p.Conns, p.Inflight, humanize.Comma(int64(p.Size))), run.System.title(),
			figure(all.Median(Rate)), all.Relative(r.roundsOf(ZooKeeper, run), Rate).String(),
			figure(all.Median(P99)), servers, figure(all.Median(clientCPU)), null, share,
		})
	}
	return g
}

func serverCPU(r *measure.Report) float64 { return r.ServerCores / r.Total.Rate * 1e6 }

func clientCPU(r *measure.Report) float64 { return r.LoaderCores / r.Total.Rate * 1e6 }

// roundsOf returns a system's rounds of the workload that another system ran, or nil.
func (r *Result) roundsOf(s System, other Run) Rounds {
	for _, run := range r.Runs {
		if run.System == s && other.System != s && run.Row == other.Row && run.Report.OpenLoop == other.Report.OpenLoop {
			return run.all()
		}
	}
	return nil
}

func (r *Result) loaderGrid() grid {
	g := grid{{"the loader alone", "in flight", "op/s", "p50 ms", "cores", "CPU/op us"}}
	for _, l := range r.Loader {
		g = append(g, []string{
			fmt.Sprintf("%s protocol, %s", l.Protocol, l.Mix), fmt.Sprintf("%d x %d", l.Conns, l.Inflight),
			figure(l.Rate), figure(l.P50), figure(l.Cores), figure(l.PerOp),
		})
	}
	return g
}

func (r *Result) runGrid() grid {
	g := grid{{"run", "system", "loop", "op/s", "lowest s", "p50 ms", "p99", "p99.9", "max", "longest gap ms", "loader cores"}}
	for _, run := range r.Runs {
		t := run.Report.Total
		loop := "closed"
		lowest := "-"
		if run.Row == SweepRow {
			run.Row += " " + humanize.Comma(int64(run.Report.Conns))
		}
		if run.Report.OpenLoop > 0 {
			loop = "open, " + humanize.Comma(int64(run.Report.OpenLoop)) + "/s"
		}
		if t.LowestSecond != nil {
			lowest = figure(float64(*t.LowestSecond))
		}
		g = append(g, []string{
			run.Row, string(run.System), loop, figure(t.Rate), lowest, figure(t.Latency.P50), figure(t.Latency.P99),
			figure(t.Latency.P999), figure(t.Latency.Max), figure(run.Report.LongestGap), figure(run.Report.LoaderCores),
		})
	}
	return g
}

func (r *Result) details() []grid {
	return []grid{r.costGrid(true), r.runGrid(), r.largeGrid(), r.loaderGrid()}
}

// Text is the table for a terminal.
func (r *Result) Text() string {
	var b strings.Builder
	var grids []grid
	for _, rows := range r.groups() {
		grids = append(grids, terminalGrid(rows))
	}
	grids = append(grids, r.disruptionGrid(), r.costGrid(false), r.pairedCostGrid(), r.baselineGrid())
	for _, g := range append(grids, r.details()...) {
		if len(g) == 1 {
			continue
		}
		t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
		for _, line := range g {
			fmt.Fprintln(t, strings.Join(line, "\t")+"\t")
		}
		t.Flush()
		b.WriteByte('\n')
	}
	for _, remark := range r.remarks() {
		b.WriteString(remark + "\n")
	}
	return b.String()
}

// Markdown renders the whole result, with the context needed to interpret it. The part before the
// heading "Details" is the source of the figures in docs/reference/PERFORMANCE.md.
func (r *Result) Markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Measured %s with `%s`.\n\n", r.Started.UTC().Format("2006-01-02 15:04 MST"), r.Command)
	for _, f := range r.Machine {
		fmt.Fprintf(&b, "- %s: %s\n", f.Name, f.Value)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Settings)) {
		fmt.Fprintf(&b, "- %s: %s\n", name, r.Settings[name])
	}
	for _, rows := range r.groups() {
		fmt.Fprintf(&b, "\n## %s\n", rows[0].Group)
		rowGrid(rows).markdown(&b)
	}
	b.WriteString("\n## Costs and notes\n")
	r.disruptionGrid().markdown(&b)
	r.costGrid(false).markdown(&b)
	r.pairedCostGrid().markdown(&b)
	r.baselineGrid().markdown(&b)
	if len(r.sweepCurves()) > 0 {
		b.WriteString("\n![Throughput and p99 latency of writes by number of synchronous clients](sweep.svg)\n")
	}
	if remarks := r.remarks(); len(remarks) > 0 {
		b.WriteByte('\n')
		for _, remark := range remarks {
			fmt.Fprintf(&b, "- %s\n", remark)
		}
	}
	b.WriteString("\n## Details\n")
	for _, g := range r.details() {
		g.markdown(&b)
	}
	return b.String()
}

func (g grid) markdown(b *strings.Builder) {
	if len(g) == 1 {
		return
	}
	b.WriteByte('\n')
	for i, line := range g {
		cells := make([]string, 0, len(line))
		for _, cell := range line {
			cells = append(cells, strings.ReplaceAll(cell, "|", `\|`))
		}
		fmt.Fprintf(b, "| %s |\n", strings.Join(cells, " | "))
		if i == 0 {
			b.WriteString("|---|" + strings.Repeat("--:|", len(line)-1) + "\n")
		}
	}
}

// remarks are the notes of the rows and what went wrong.
func (r *Result) remarks() (all []string) {
	if r.Quick {
		all = append(all, "This was a quick run: it checks that everything can be measured, but its figures are not meaningful.")
	}
	if slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Paired != Ratio{} }) {
		all = append(all, "A ratio with two decimals is the median of the ratios within each round, and a range is its 95% confidence interval. "+
			"The table of runs shows only the round with the median rate.")
	}
	if slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Noise > 0 }) {
		all = append(all, "A figure after < is a bound: the effect was within the machine's noise. results.json has the figure.")
	}
	for i := range r.Rows {
		if note := r.Rows[i].Note; note != "" {
			all = append(all, r.Rows[i].What+": "+note)
		}
	}
	for _, f := range r.Failures {
		all = append(all, "failed: "+f)
	}
	return all
}

// Write creates dir and writes results.json, table.md, chart.svg and sweep.svg to it.
func (r *Result) Write(dir string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("write the results: %w", err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("create the results directory: %w", err)
	}
	for _, f := range []struct {
		name string
		text []byte
	}{
		{"results.json", append(text, '\n')},
		{"table.md", []byte(r.Markdown())},
		{"chart.svg", []byte(r.Chart())},
		{"sweep.svg", []byte(r.Sweep())},
	} {
		if err := os.WriteFile(filepath.Join(dir, f.name), f.text, 0o644); err != nil {
			return fmt.Errorf("write the results: %w", err)
		}
	}
	return nil
}
