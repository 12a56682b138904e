package sim

import (
	"slices"

	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// pauseBurst starves a process: N times in a row, it stops for ForUs and then runs for Other ticks
// (N20).
func pauseBurst(n *nemesis, a *Act, s *server) {
	if a.N <= 0 {
		return
	}
	s.pause(a.ForUs)
	rest := *a
	rest.N--
	n.later(a.ForUs+int64(max(a.Other, 1))*n.w.plan.TickUs, func() { pauseBurst(n, &rest, s) })
}

// clientFreeze stops a client between two requests, as a long garbage collection does. Its
// connection stays open. After Other percent of its timeout it sends a read, and soon afterwards
// it reconnects (N30). Meanwhile its server is paused N times, for a fifth of that timeout.
func clientFreeze(n *nemesis, a *Act, _ *server) {
	w := n.w
	idle := slices.DeleteFunc(slices.Clone(w.clients), func(c *client) bool {
		return !c.joined || c.silent || len(c.open) > 0
	})
	if len(idle) == 0 {
		return
	}
	c := idle[w.rnd.IntN(len(idle))]
	c.freeze()
	pauseBurst(n, &Act{N: a.N, ForUs: c.timeoutUs / 5, Other: 3}, c.conn.s)

	n.later(c.timeoutUs*int64(a.Other)/100, func() {
		if c.joined && !c.closing() {
			w.cover.Add("frozen client reads on its old connection")
			c.submitExtra(history.Op{Kind: wire.OpExists, Path: "/"})
		}
		n.later(c.timeoutUs/10, c.endSilence)
	})
}

// freeze stops a client and its timers, and leaves its connection open; see checkFrozenHolder.
func (c *client) freeze() {
	c.silent = true
	c.w.record.Conns[c.conn.number].Patient = true
	c.cancelNext()
}

// endSilence lets a silent client continue on a new connection.
func (c *client) endSilence() {
	c.silent = false
	if c.conn != nil {
		c.disconnect()
	} else {
		c.redial()
	}
}
