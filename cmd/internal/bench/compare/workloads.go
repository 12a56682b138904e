package compare

import (
	"cmp"
	"fmt"
	"slices"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/table"
)

// workload is a row that only needs load. Its figure is the latency for one client, and the rate
// for many.
type workload struct {
	row             string
	mix             string
	conns, inflight int
	size            int          // of a value; 0: 100 bytes
	p99Row, rateRow string       // further rows that the same run fills
	loopRow         string       // the row for the leader's loop in the same run; "": none
	etcd            bool         // etcd is measured, too
	openLoop        bool         // it is measured again as an open loop
	zipf, churn     bool         // as in load.Options
	null            table.System // the upper bound that takes part in its rounds; "": none
	zooKeeperMix    string       // what ZooKeeper does instead of mix; "": the same
}

var workloads = []workload{
	{
		row: "writes", mix: "set=100", conns: 16, inflight: 32, etcd: true, openLoop: true,
		p99Row: "write-p99", loopRow: "writes-loop", null: table.NullWithTree,
	},
	{
		row: "sync-writes", mix: "set=100", conns: 256, inflight: 1, etcd: true,
		loopRow: "sync-writes-loop", null: table.NullWithTree,
	},
	{row: "creates", mix: "create+delete=100", conns: 16, inflight: 32},
	{row: "reads", mix: "get=100", conns: 16, inflight: 32, etcd: true, openLoop: true},
	{row: "mixed", mix: "get=90,set=10", conns: 16, inflight: 32, etcd: true, openLoop: true},
	{
		row: "one-write", mix: "set=100", conns: 1, inflight: 1, etcd: true, openLoop: true,
		p99Row: "one-write-p99", rateRow: "one-write-rate", null: table.NullWithTree,
	},
	{row: "one-read", mix: "get=100", conns: 1, inflight: 1, etcd: true},
	{row: "writes-16k", mix: "set=100", conns: 16, inflight: 4, size: 16 << 10, etcd: true, null: table.NullWithTree},
	{row: "sync-reads", mix: "get=100", conns: 256, inflight: 1, null: table.NullServer},
	{row: "ycsb-a", mix: "get=50,set=50", conns: 16, inflight: 32, size: 1000, zipf: true},
}

var churnWorkload = workload{row: "churn", mix: "create", conns: 128, inflight: 1, churn: true, null: table.NullWithTree}

var linearWorkload = workload{row: "linear", mix: "syncget=100", conns: 16, inflight: 32, etcd: true, zooKeeperMix: "get=100"}

// value returns the figure of the row.
func (w *workload) value(report *measure.Report) float64 {
	if w.conns == 1 {
		return report.Total.Latency.P50
	}
	return report.Total.Rate
}

// workloadOptions returns the options of the load generator for a workload. rate is that of an open loop; 0: a closed loop.
func (c *comparison) workloadOptions(w workload, rate float64) load.Options {
	return load.Options{
		Mix: w.mix, Conns: w.conns, Inflight: w.inflight, Size: cmp.Or(w.size, 100), Keys: 1000,
		Rate: rate, Duration: c.Duration, Warmup: c.Warmup, Zipf: w.zipf, Churn: w.churn,
	}
}

// workloads measures the rows of the list above, each as a closed loop and then, if it says so, as an open loop.
func (c *comparison) workloads() error {
	for _, w := range workloads {
		if !c.wants(w.row) && !c.wants(w.p99Row) && !c.wants(w.rateRow) {
			if !c.timesLoop(w) {
				continue
			}
			w.etcd, w.openLoop = false, false // the loop's row needs none of these runs
			w.null = ""
		}
		closed, err := c.loadAll(w, 0, nil)
		c.result.SetRounds(w.row, closed, w.value)
		c.result.SetRounds(w.p99Row, closed, table.P99)
		c.result.SetRounds(w.rateRow, closed, table.Rate)
		c.setLoopRow(w, closed)
		if err == nil && w.openLoop && !c.Quick {
			rate := openLoopRate(closed)
			_, err = c.loadAll(w, rate, func(system table.System) bool { return closed[system].Median(table.Rate) <= rate })
		}
		if err != nil {
			return fmt.Errorf("row %s: %w", w.row, err)
		}
	}
	return nil
}

// churn measures short sessions.
func (c *comparison) churn() error {
	if !c.wants(churnWorkload.row) {
		return nil
	}
	reports, err := c.loadAll(churnWorkload, 0, nil)
	c.result.SetRounds(churnWorkload.row, reports, table.Rate)
	for _, report := range reports[table.Quoll] {
		if err == nil && report.Total.Failed > 0 {
			err = fmt.Errorf("%d sessions failed, so the rate is not valid: %v", report.Total.Failed, report.Errors)
		}
	}
	if err != nil {
		return fmt.Errorf("row %s: %w", churnWorkload.row, err)
	}
	return nil
}

// sweep measures writes with 1 to 1,000 synchronous clients, for the plot.
func (c *comparison) sweep() error {
	if !c.wants(table.SweepRow) {
		return nil
	}
	for _, clients := range []int{1, 4, 16, 64, 256, 1000} {
		if _, err := c.loadAll(workload{row: table.SweepRow, mix: "set=100", conns: clients, inflight: 1, etcd: true}, 0, nil); err != nil {
			return fmt.Errorf("sweep, %d clients: %w", clients, err)
		}
	}
	return nil
}

// linear measures linearizable reads: sync and getData in one flight. ZooKeeper's sync does not make a read linearizable,
// so its plain reads are measured instead.
func (c *comparison) linear() error {
	if !c.wants(linearWorkload.row) {
		return nil
	}
	reports, err := c.loadAll(linearWorkload, 0, nil)
	c.result.SetRounds(linearWorkload.row, reports, table.Rate)
	if err != nil {
		return fmt.Errorf("row %s: %w", linearWorkload.row, err)
	}
	c.result.Note(linearWorkload.row, "ZooKeeper's result is for plain reads, since its sync is not a barrier; etcd's is for linearizable reads")
	return nil
}

// loadAll runs a workload on each system, except those that skip names (nil: none), and returns their
// reports. rate is that of an open loop, or 0 for a closed loop. The closed loops in the tables of costs
// are repeated, as are all with a baseline. With an error come the reports made before it.
func (c *comparison) loadAll(w workload, rate float64, skip func(table.System) bool) (map[table.System]table.Rounds, error) {
	var systems []table.System
	running := map[table.System]*ensemble{}
	for _, e := range c.ensembles {
		if (skip == nil || !skip(e.system)) && (e.system != table.Etcd || w.etcd) {
			systems, running[e.system] = append(systems, e.system), e
		}
	}
	rounds := 1
	row := selectRows([]string{w.row})
	if len(row) == 1 && (row[0].Cost || row[0].Rounds || c.Baseline != "") && rate == 0 && c.Profile == "" {
		rounds = c.Rounds
		if w.null != "" {
			systems = append(systems, w.null)
		}
		if w.null == table.NullWithTree && slices.Contains(c.Only, nullRow) {
			systems = append(systems, table.NullAppending, table.NullOverwriting)
		}
	}
	reports, err := alternate(rounds, systems, func(system table.System) (report *measure.Report, err error) {
		o := c.workloadOptions(w, rate)
		if system == table.ZooKeeper && w.zooKeeperMix != "" {
			o.Mix = w.zooKeeperMix
		}
		switch e := running[system]; {
		case e != nil && system != table.Etcd && rate == 0 && c.timesLoop(w):
			report, err = c.loadTimingLoop(e, o)
		case e != nil:
			report, err = c.loadAndSettle(e, o)
		default:
			report, err = c.loadNull(o, system)
			if err != nil {
				err = fmt.Errorf("%s: %w", system, err)
			}
		}
		if err == nil && rounds > 1 {
			c.progress("%s, %s: %.0f op/s, p99 %.2f ms, %d failed", w.row, system, report.Total.Rate, report.Total.Latency.P99, report.Total.Failed)
		}
		return report, err
	})
	c.addRounds(w.row, systems, reports)
	return reports, err
}

// openLoopRate is the rate of the open loops, the same for all systems: half of what ZooKeeper did in the closed loop. No
// system is overloaded then, so that the latencies can be compared.
func openLoopRate(closed map[table.System]table.Rounds) float64 {
	return halfOfPeak(closed, table.ZooKeeper)
}

// halfOfPeak returns half of a system's rate in a closed loop, or of Quoll's if it took no part.
func halfOfPeak(closed map[table.System]table.Rounds, system table.System) float64 {
	if rate := closed[system].Median(table.Rate); rate > 0 {
		return rate / 2
	}
	return closed[table.Quoll].Median(table.Rate) / 2
}
