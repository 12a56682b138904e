package compare

import (
	"errors"
	"fmt"
	"time"

	"quoll/cmd/internal/table"
	"quoll/transport/wire"
)

// largeThing is a large request of one client, or many requests at once, that must not make other clients wait. prepare
// creates what it needs and returns the function that does it.
type largeThing struct {
	row     string
	prepare func(r *largeRun) (do func() error, err error)
	repeats bool // do is called in several rounds, of which the median counts
}

// largeThings are measured in this order. The last one is that after which ZooKeeper does not serve any more.
var largeThings = []largeThing{
	{row: "values", prepare: (*largeRun).values, repeats: true},
	{row: "multis", prepare: (*largeRun).multis},
	{row: "watches", prepare: (*largeRun).watches},
	{row: "expiry", prepare: (*largeRun).expiry},
	{row: "list-tenth", prepare: func(r *largeRun) (func() error, error) { return r.lists(r.size / tenthPart) }},
	{row: "list", prepare: func(r *largeRun) (func() error, error) { return r.lists(r.size) }},
	{row: "ephemerals", prepare: (*largeRun).ephemerals},
}

// largeTimeout is that of the sessions here. They must not expire while a server is busy with a large thing.
const largeTimeout = 30 * time.Second

// large measures how long small requests wait beside large things, on one ensemble after the other.
func (c *comparison) large() (err error) {
	for _, e := range c.ensembles {
		c.awaitQuiet()
		failed := c.largeOn(e)
		e.Close() // after the last row, ZooKeeper would keep the machine busy with elections
		switch {
		case failed == nil:
		case e.system == table.Quoll || c.ctx.Err() != nil:
			err = errors.Join(err, fmt.Errorf("%s: %w", e.system, failed))
		default: // that another system cannot do something is a result, and no failure of the comparison
			c.result.Failures = append(c.result.Failures, fmt.Sprintf("%s: %v", e.system, failed))
			c.progress("%s: %v", e.system, failed)
		}
	}
	c.result.Note("values", "%d setData of %d bytes, then as many getData", largeValues, largeValue)
	c.result.Note("multis", "%d of %d creates, then as many of as many deletes", largeMultis, largeMulti)
	c.result.Note("watches", "one change of a znode that %d sessions watch", c.Large/watchingPart)
	c.result.Note("expiry", "%d sessions of a killed process", c.Large/expiringPart)
	c.result.Note("ephemerals", "%d of them", c.Large/tenthPart)
	c.result.Note("list", "%d getChildren of %d children, and as many pipelined after a write", largeLists, c.Large)
	return err
}

// largeOn measures all large things on one ensemble. One that fails does not keep the next from being measured.
func (c *comparison) largeOn(e *ensemble) error {
	r := &largeRun{ctx: c.ctx, servers: e.Servers(), size: c.Large, program: c.Program}
	var err error
	if r.session, err = r.dial(); err != nil {
		return err
	}
	defer r.session.Abandon()
	if _, err = r.session.Create(r.ctx, largeRoot, nil, wire.OpenACL, wire.Persistent); err != nil {
		return err
	}
	p, err := startProbes(r.ctx, r.servers)
	defer p.close()
	if err != nil {
		return err
	}
	for _, thing := range largeThings {
		if !c.wants(thing.row) {
			continue
		}
		if failed := c.measureLarge(e, r, p, thing); failed != nil {
			err = errors.Join(err, fmt.Errorf("row %s: %w", thing.row, failed))
			if dead := c.deadServers(); dead != nil || r.ctx.Err() != nil {
				break
			}
		}
	}
	return err
}

// measureLarge lets the probes run before a large thing and during it.
func (c *comparison) measureLarge(e *ensemble, r *largeRun, p *probes, thing largeThing) error {
	defer r.killOthers()
	do, err := thing.prepare(r)
	if err != nil {
		return fmt.Errorf("prepare: %w", err)
	}
	var all []table.Large
	for len(all) == 0 || thing.repeats && len(all) < c.Rounds {
		before, _, failed := p.during(r.ctx, func() error { return pause(c.ctx, c.Warmup) })
		if failed != nil {
			return failed
		}
		during, took, failed := p.during(r.ctx, do)
		if failed != nil {
			return failed
		}
		all = append(all, table.Large{Row: thing.row, System: e.system, Took: took.Seconds() * 1e3, Before: before, During: during})
		c.progress("%s, %s: took %v; longest waits %.1f ms (read) and %.1f ms (write), before that %.1f and %.1f",
			thing.row, e.system, took.Round(time.Millisecond), during.Read.Max, during.Write.Max, before.Read.Max, before.Write.Max)
	}
	typical := medianBy(all, func(l table.Large) float64 { return l.During.Longest() })
	c.result.Set(thing.row, e.system, typical.During.Longest())
	c.result.Large = append(c.result.Large, typical)
	return nil
}
