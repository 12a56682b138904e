package driver

import (
	"errors"
	"time"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/transport/wire/goodbye"
	"quoll/zab"
)

// This file implements Options.Goodbye. A client relies on a goodbye: it withdraws its unanswered
// requests from the history and sends them again. If one was executed after all, the ordinary
// checks find a duplicate write, or one that nobody sent.

var errGoodbye = errors.New("the server said goodbye")

// retry is a request that waits for the session's next connection.
type retry struct {
	xid zab.Xid
	op  history.Op
	due time.Time
}

func (c *client) wantsGoodbye() bool { return c.r.opts.Goodbye && c.id%2 == 0 }

// requestGoodbye sends the first request of a connection, if the client wants a goodbye.
func (c *client) requestGoodbye() {
	if c.wantsGoodbye() {
		c.write(goodbye.AppendRequest(nil))
	}
}

// handleGoodbye returns the error that ends the connection. The caller holds mu.
func (c *client) handleGoodbye() error {
	if !c.wantsGoodbye() {
		c.r.fault(c.id, "session %#x received a goodbye that it did not ask for", c.session)
		return errInvalidReply
	}
	return errGoodbye
}

// withdraw turns the outstanding requests and the planned one into retries. The caller holds mu.
func (c *client) withdraw() {
	for _, n := range c.open {
		o := &c.r.record.Ops[n]
		c.r.withdrawn[n] = true
		if o.Op.IsWrite() {
			c.r.withdrawnWrites++
		}
		again := retry{xid: o.Xid, op: o.Op}
		if us, ok := c.r.due[n]; ok {
			again.due = c.r.began.Add(time.Duration(us) * time.Microsecond)
		}
		if o.Op.Kind != wire.OpSetWatches2 { // every connection sends its own
			c.retries = append(c.retries, again)
		}
	}
	c.open = nil

	if c.thought != nil { // the workload expects its results in order
		c.retries = append(c.retries, retry{xid: c.newXid(), op: *c.thought})
		c.thought, c.planned = nil, false
	}
}

// removeWithdrawn removes the withdrawn requests from a finished history. The caller holds mu.
func (r *Run) removeWithdrawn() {
	if len(r.withdrawn) == 0 {
		return
	}
	kept, due := r.record.Ops[:0], map[int]int64{}
	for n := range r.record.Ops {
		if r.withdrawn[n] {
			continue
		}
		if us, ok := r.due[n]; ok {
			due[len(kept)] = us
		}
		kept = append(kept, r.record.Ops[n])
	}
	r.record.Ops, r.due = kept, due
	clear(r.withdrawn)
}
