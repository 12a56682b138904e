package compare

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/table"
)

const (
	slowestRow = "clickhouse-slowest"

	// slowestQuietTimeout outlasts the snapshots of the large tree that follow the previous run. A
	// rate tolerates a disturbed moment, but one such moment decides a maximum.
	slowestQuietTimeout = 3 * time.Minute
)

// slowestMulti measures the slowest multi of an open loop that includes snapshots. peak holds the
// reports of the closed loop.
func (c *comparison) slowestMulti(peak map[table.System]table.Rounds) error {
	if !c.wants(slowestRow) {
		return nil
	}
	rate := halfOfPeak(peak, table.Baseline)
	c.result.Note(slowestRow, "at %.0f multis per second", rate)
	systems, running := c.running()
	reports, err := alternate(c.slowRepeat(), systems, func(system table.System) (*measure.Report, error) {
		return c.loadThroughSnapshots(running[system], rate)
	})
	c.addRounds(slowestRow, systems, reports)
	c.result.SetRounds(slowestRow, reports, func(r *measure.Report) float64 { return r.Total.Latency.Max })
	if err != nil {
		return fmt.Errorf("row %s: %w", slowestRow, err)
	}
	return nil
}

// loadThroughSnapshots runs an open loop for at least Options.Duration, and until each server has
// begun and finished a snapshot after the warm-up. It gives up after Options.Long.
func (c *comparison) loadThroughSnapshots(e *ensemble, rate float64) (*measure.Report, error) {
	defer c.awaitSnapshot(e)
	c.awaitQuietWithin(slowestQuietTimeout)
	leader, _, err := e.leadership(c.ctx)
	if err != nil {
		return nil, err
	}
	zxid, err := e.zxid(c.ctx, leader)
	if err != nil {
		return nil, err
	}
	o := c.workloadOptions(clickHouseWorkload, rate)
	warm := zxid + uint64(o.Conns) + uint64(rate*o.Warmup.Seconds()) // after the sessions and the warm-up
	enough := make(chan struct{})
	o.Duration, o.Until = max(c.Long, c.Duration), enough

	ctx, cancel := context.WithCancel(c.ctx)
	var watcher sync.WaitGroup
	var missing error
	watcher.Go(func() {
		defer close(enough)
		missing = e.awaitSnapshotsAfter(ctx, warm, c.Warmup+c.Duration)
	})
	report, err := c.loadNow(e, o)
	cancel()
	watcher.Wait()
	switch {
	case err != nil:
		return nil, err
	case len(report.Errors) > 0:
		return nil, fmt.Errorf("%s did not keep up: %v", e.system, report.Errors)
	case missing == nil:
		c.result.Note(slowestRow, "%s: %.0f s, with a snapshot on every server", e.system, report.Seconds)
	case c.Quick && errors.Is(missing, context.Canceled):
		c.result.Note(slowestRow, "%s: too short for a snapshot on every server", e.system)
	default:
		return nil, fmt.Errorf("%s, after %.0f s (see --long): %w", e.system, report.Seconds, missing)
	}
	return report, nil
}

// awaitSnapshotsAfter waits for at least the given time, and until every server has a snapshot that
// is newer than a zxid. Quoll gives a snapshot its name only when it is complete.
func (e *ensemble) awaitSnapshotsAfter(ctx context.Context, zxid uint64, least time.Duration) error {
	for i, wait := 0, least; i < e.Size(); {
		if err := pause(ctx, wait); err != nil {
			return fmt.Errorf("server %d has written no snapshot: %w", i+1, err)
		}
		newest, err := newestSnapshot(e.DataDir(i))
		if err != nil {
			return err
		}
		wait = snapshotPoll
		if newest > zxid {
			i, wait = i+1, 0
		}
	}
	return nil
}
