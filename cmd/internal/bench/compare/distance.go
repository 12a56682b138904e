package compare

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/table"
	"quoll/jepsen/cluster"
)

// distantFsync is added to every fsync in the rows with distant servers.
const distantFsync = time.Millisecond

// farRoundTrip is so long that neither a cold JVM nor the machine's noise adds much to a write.
const farRoundTrip = 40 * time.Millisecond

// distantRow is the median latency of synchronous writers connected to one follower.
type distantRow struct {
	name    string
	writers int
}

// distantStage returns a stage whose servers are all one round trip apart. They are so from their
// start, since a system may adapt to its network.
func (c *comparison) distantStage(name string, roundTrip time.Duration, rows ...distantRow) stage {
	s := stage{name: name, etcd: true, setup: c.warmUpForFaults}
	repeat := c.Repeat
	if roundTrip >= farRoundTrip {
		s.setup = func() error { return c.warm(2) }
		repeat = c.slowRepeat()
	}
	s.configure = func(e *ensemble, o *cluster.Options) {
		c.interceptDisks(e, o)
		e.links = newLinks(o.Size, roundTrip/2)
		o.Network = e.links
	}
	for _, row := range rows {
		s.rows = append(s.rows, row.name)
		s.steps = append(s.steps, func() error { return c.distantWrites(row, repeat) })
	}
	return s
}

// distantWrites measures a row on all systems in turn.
func (c *comparison) distantWrites(row distantRow, repeat int) error {
	if !c.wants(row.name) {
		return nil
	}
	systems, running := c.running()
	reports, err := alternate(repeat, systems, func(system table.System) (*measure.Report, error) {
		return c.writeAtFollower(running[system], row.writers)
	})
	c.addRounds(row.name, systems, reports)
	c.result.SetRounds(row.name, reports, func(r *measure.Report) float64 { return r.Total.Latency.P50 })
	if err != nil {
		return fmt.Errorf("row %s: %w", row.name, err)
	}
	return nil
}

func (c *comparison) writeAtFollower(e *ensemble, writers int) (*measure.Report, error) {
	follower, err := e.follower(c.ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e.system, err)
	}
	heal := e.slowAll(distantFsync)
	report, err := c.load(e, load.Options{
		Servers: e.Servers()[follower : follower+1], Mix: "set=100", Conns: writers, Inflight: 1, Size: 100, Keys: writers,
		Duration: c.Duration, Warmup: c.Warmup,
	})
	return report, errors.Join(err, heal())
}

// copyDelayed copies until either side fails, and holds each piece back for delay from its own
// arrival. As on a long cable, a piece does not wait for the delay of the one before it. The caller
// must then close from.
func copyDelayed(to io.Writer, from io.Reader, delay time.Duration, sleep func(context.Context, time.Duration)) {
	type piece struct {
		data []byte
		due  time.Time
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	inFlight := make(chan piece, 4096)
	go func() {
		defer close(inFlight)
		for b := make([]byte, 64<<10); ; {
			n, err := from.Read(b)
			select {
			case inFlight <- piece{bytes.Clone(b[:n]), time.Now().Add(delay)}:
			case <-ctx.Done():
				return
			}
			if err != nil {
				return
			}
		}
	}()
	for p := range inFlight {
		sleep(ctx, time.Until(p.due))
		if _, err := to.Write(p.data); err != nil {
			return
		}
	}
}
