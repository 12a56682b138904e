package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quoll/transport/client"
	"quoll/transport/wire"
)

const (
	rollingWriters = 24
	rollingPause   = time.Second // before each stop
)

var rollingRows = []string{"rolling-failed", "rolling-applied", "gap-rolling"}

// writerTally is what one writer, or all of them, observed during a rolling restart.
type writerTally struct {
	failed  int
	applied int           // failed writes that took effect
	gap     time.Duration // the longest time between two acknowledgements to one writer
}

// rollingRestarts measures what a rolling restart costs clients that do not ask for a goodbye.
func (c *comparison) rollingRestarts() error {
	if c.Servers < 3 {
		for _, row := range rollingRows {
			c.result.Note(row, "requires at least three servers")
		}
		return nil
	}
	for _, e := range c.ensembles {
		var failed, applied int
		var gaps []float64
		for range c.Repeat {
			c.awaitQuiet()
			t, err := writeDuring(c.ctx, e.Servers(), func() error { return e.restartInTurn(c.ctx) })
			if err != nil {
				return fmt.Errorf("rolling restart of %s: %w", e.system, err)
			}
			c.progress("rolling restart, %s: %d writes failed, %d of them took effect, longest gap %v",
				e.system, t.failed, t.applied, t.gap.Round(time.Millisecond))
			failed, applied = failed+t.failed, applied+t.applied
			gaps = append(gaps, t.gap.Seconds()*1e3)
		}

		// Means, because a median would hide a rare write that took effect.
		c.result.Set("rolling-failed", e.system, float64(failed)/float64(c.Repeat))
		c.result.Set("rolling-applied", e.system, float64(applied)/float64(c.Repeat))
		c.result.Set("gap-rolling", e.system, median(gaps))
	}
	return nil
}

// restartInTurn stops and restarts every server, the leader last.
func (e *ensemble) restartInTurn(ctx context.Context) error {
	first, err := e.follower(ctx)
	if err != nil {
		return err
	}
	for i := range e.Size() {
		if err := pause(ctx, rollingPause); err != nil {
			return err
		}
		server := (first + i) % e.Size()
		e.Stop(server)
		if err := e.Restart(server); err != nil {
			return err
		}
		if err := e.awaitServing(ctx); err != nil {
			return err
		}
	}
	return nil
}

// writeDuring calls disturb while clients of all servers write, each to a znode of its own.
func writeDuring(ctx context.Context, servers []string, disturb func() error) (writerTally, error) {
	var sum writerTally
	var writes []func() (wire.Stat, error)
	for i := range rollingWriters {
		first := i % len(servers)
		s, err := client.Dial(ctx, client.Options{
			Servers: slices.Concat(servers[first:], servers[:first]), SessionTimeout: 30 * time.Second,
			ConnectTimeout: time.Second, ExpireLocally: true,
		})
		if err != nil {
			return sum, err
		}
		defer func() { _ = s.Close(ctx) }() // otherwise the session expires
		data := make([]byte, 100)
		path, err := s.Create(ctx, "/quoll-rolling-", data, wire.OpenACL, wire.EphemeralSequential)
		if err != nil {
			return sum, err
		}
		writes = append(writes, func() (wire.Stat, error) { return s.SetData(ctx, path, data, wire.AnyVersion) })
	}

	writing, stop := context.WithCancel(ctx)
	tallies, errs := make([]writerTally, len(writes)), make([]error, len(writes))
	var writers sync.WaitGroup
	for i, write := range writes {
		writers.Go(func() { tallies[i], errs[i] = tallyWrites(writing, write) })
	}
	failure := disturb()
	stop()
	writers.Wait()

	for _, t := range tallies {
		sum = writerTally{sum.failed + t.failed, sum.applied + t.applied, max(sum.gap, t.gap)}
	}
	return sum, errors.Join(failure, cmp.Or(errs...))
}

// tallyWrites updates a new znode until a write succeeds after ctx has ended. The znode's version
// then counts all writes that took effect.
func tallyWrites(ctx context.Context, write func() (wire.Stat, error)) (writerTally, error) {
	var t writerTally
	for acked, last := 0, time.Now(); ; {
		stat, err := write()
		if errors.Is(err, client.ErrConnectionLoss) || errors.Is(err, wire.SessionMoved) {
			t.failed++
			continue
		}
		if err != nil {
			return t, err
		}
		acked++
		t.gap, last = max(t.gap, time.Since(last)), time.Now()
		if ctx.Err() != nil {
			t.applied = int(stat.Version) - acked
			return t, nil
		}
	}
}
