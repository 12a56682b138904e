package compare

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/table"
	"quoll/jepsen/cluster"
	"quoll/transport/client"
)

const (
	clickHouseTables = 1024
	clickHouseScale  = 4 // znodes, relative to Options.Large

	// ZooKeeper's heap is about twice its live data, or the usual size if that is more.
	javaHeapPerZnode = 1 << 10
	usualJavaHeap    = 2 << 30
)

var clickHouseWorkload = workload{
	row: "clickhouse", loopRow: "clickhouse-loop", mix: "multi", conns: 64, inflight: 4, size: load.PartSize,
}

// clickHouseStage measures a large tree under multis like those of ClickHouse; see load.Tables.
func (c *comparison) clickHouseStage() stage {
	w := clickHouseWorkload
	return stage{
		name: "clickhouse", rows: []string{w.row, w.loopRow, slowestRow, replayRow},
		baseline: true, quollOnly: !c.wants(w.row) && !c.wants(w.loopRow),
		configure: c.configureClickHouse, steps: []func() error{c.clickHouse},
	}
}

func (c *comparison) configureClickHouse(e *ensemble, o *cluster.Options) {
	znodes := clickHouseScale * c.Large
	e.tables = load.NewTables(clickHouseTables, znodes)
	if e.system == table.ZooKeeper {
		heap := max(int64(znodes)*javaHeapPerZnode, usualJavaHeap)
		o.Prefix = func(int) []string { return []string{"env", fmt.Sprintf("_JAVA_OPTIONS=-Xmx%dm", heap>>20)} }
	}
}

// clickHouse measures all rows of the stage.
func (c *comparison) clickHouse() error {
	peak, err := c.clickHousePeak()
	if err != nil {
		return fmt.Errorf("row %s: %w", clickHouseWorkload.row, err)
	}
	// ZooKeeper cannot sustain the next row's rate, and its collector would disturb the others.
	if _, running := c.running(); running[table.ZooKeeper] != nil {
		if err := c.deadServers(); err != nil {
			return err
		}
		running[table.ZooKeeper].Close()
		c.ensembles = slices.DeleteFunc(c.ensembles, func(e *ensemble) bool { return e.system == table.ZooKeeper })
	}
	return errors.Join(c.slowestMulti(peak), c.restartsWithLog())
}

// clickHousePeak fills and warms up the ensembles, and measures the closed loop.
func (c *comparison) clickHousePeak() (reports map[table.System]table.Rounds, err error) {
	stop := c.purgeZooKeeper()
	defer func() { err = errors.Join(err, stop()) }()
	for _, e := range c.ensembles {
		err = c.fillTables(e)
		if err != nil {
			return nil, fmt.Errorf("%s: fill the tables: %w", e.system, err)
		}
	}
	w := clickHouseWorkload
	err = c.warmWith(w, math.MaxInt)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc([]string{w.row, w.loopRow, slowestRow}, c.wants) {
		return map[table.System]table.Rounds{}, nil
	}
	reports, err = c.loadAll(w, 0, nil)
	if err != nil {
		return nil, err
	}
	c.result.SetRounds(w.row, reports, table.Rate)
	c.setLoopRow(w, reports)
	return reports, nil
}

func (c *comparison) fillTables(e *ensemble) error {
	began := time.Now()
	s, err := client.Dial(c.ctx, client.Options{Servers: e.Servers(), SessionTimeout: servingTimeout})
	if err != nil {
		return err
	}
	defer s.Abandon()
	if err := e.tables.Fill(c.ctx, s); err != nil {
		return err
	}
	c.progress("%s: filled the tables in %v", e.system, time.Since(began).Round(time.Millisecond))
	return s.Close(c.ctx)
}

// purgeZooKeeper removes the old snapshots of ZooKeeper's servers until stop is called.
func (c *comparison) purgeZooKeeper() (stop func() error) {
	var counters []*snapshotCounter
	if _, running := c.running(); running[table.ZooKeeper] != nil {
		for i := range c.Servers {
			counters = append(counters, countSnapshots(running[table.ZooKeeper].DataDir(i), true))
		}
	}
	return func() (err error) {
		for _, counter := range counters {
			_, failed := counter.stop()
			err = errors.Join(err, failed)
		}
		return err
	}
}
