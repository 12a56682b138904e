package compare

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/table"
)

const (
	bulkInflight  = 40             // writes of largeValue bytes
	smallRate     = 100            // writes per second of the other client
	smallInflight = 10 * smallRate // enough to keep that rate through a stall
)

// bulkLoad is one session's pipelined writes of 1 MB while every fsync is delayed. It fills two
// rows, because a server can favor either that session or the others.
type bulkLoad struct {
	rateRow string // the session's MB/s
	waitRow string // the median latency of another client's small writes
	fsync   time.Duration
}

// bulkStage returns a stage for one delay, so that its gigabytes of logs are deleted before the next.
func (c *comparison) bulkStage(name string, fsync time.Duration) stage {
	b := bulkLoad{rateRow: name, waitRow: name + "-wait", fsync: fsync}
	return stage{
		name: name, rows: []string{b.rateRow, b.waitRow},
		configure: c.interceptDisks, setup: c.warmUpForFaults,
		steps: []func() error{func() error { return b.measure(c) }},
	}
}

// measure fills both rows from the same alternating rounds.
func (b bulkLoad) measure(c *comparison) error {
	systems, running := c.running()
	waits := map[table.System]table.Rounds{}
	rates, err := alternate(c.Repeat, systems, func(system table.System) (*measure.Report, error) {
		bulk, small, err := b.run(c, running[system])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", system, err)
		}
		waits[system] = append(waits[system], small)
		return bulk, nil
	})

	c.addRounds(b.rateRow, systems, rates)
	c.addRounds(b.waitRow, systems, waits)
	c.result.SetRounds(b.rateRow, rates, megabytesPerSecond)
	c.result.SetRounds(b.waitRow, waits, func(r *measure.Report) float64 { return r.Total.Latency.P50 })
	if err != nil {
		return fmt.Errorf("row %s: %w", b.rateRow, err)
	}
	return nil
}

// run runs both clients at one follower, with slow disks.
func (b bulkLoad) run(c *comparison, e *ensemble) (bulk, small *measure.Report, err error) {
	follower, err := e.follower(c.ctx)
	if err != nil {
		return nil, nil, err
	}
	c.awaitQuiet()
	heal := e.slowAll(b.fsync)
	o := load.Options{Servers: e.Servers()[follower : follower+1], Duration: c.Duration, Warmup: c.Warmup}
	bulk, small, err = bulkAndSmallWrites(o, func(o load.Options) (*measure.Report, error) { return c.loadNow(e, o) })
	err = errors.Join(err, heal())
	c.awaitSnapshot(e)
	return bulk, small, err
}

// bulkAndSmallWrites runs the two clients concurrently. The small writes are an open loop: in a
// closed one, each would arrive just after an fsync, and never at a typical moment.
func bulkAndSmallWrites(
	o load.Options, run func(load.Options) (*measure.Report, error),
) (bulk, small *measure.Report, err error) {
	o.Mix = "set=100"
	o.Conns, o.Keys = 1, 1
	bulkOptions, smallOptions := o, o
	bulkOptions.Size, bulkOptions.Inflight = largeValue, bulkInflight
	smallOptions.Size, smallOptions.Inflight = 100, smallInflight
	smallOptions.Rate = smallRate

	var bulkErr, smallErr error
	var running sync.WaitGroup
	running.Go(func() { bulk, bulkErr = run(bulkOptions) })
	running.Go(func() { small, smallErr = run(smallOptions) })
	running.Wait()
	if err := errors.Join(bulkErr, smallErr); err != nil {
		return nil, nil, err
	}
	if small.Total.Latency.Count == 0 { // the median would read as 0 ms
		return nil, nil, errors.New("no small write was acknowledged")
	}
	return bulk, small, nil
}

func megabytesPerSecond(r *measure.Report) float64 { return r.Total.Rate * float64(r.Size) / 1e6 }
