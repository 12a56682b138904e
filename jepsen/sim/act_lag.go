package sim

import (
	"slices"

	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// What the client of a lagging server does, as Act.Other.
const (
	lagIdle    = iota // it freezes between two requests
	lagWaiting        // it freezes with a request in flight
	lagResumes        // it freezes while it resumes its session on the same server
	lagAlive          // it carries on, but the leader has lost ticks, and the server's reports are held up too
	numLagVariants
)

// lag holds back the link to a client's server for ForUs. The election connections and the link's
// other direction stay open, so the server keeps its lease and goes on reporting (N8, N30).
func lag(n *nemesis, a *Act, _ *server) {
	leader := n.w.leader()
	if a.Other != lagAlive || leader == nil {
		n.holdLink(a)
		return
	}
	const pauses, pauseUs = 8, 150_000 // no pause is long enough for an election
	const recoveryUs = 700_000
	pauseBurst(n, &Act{N: pauses, ForUs: pauseUs, Other: 3}, leader)
	n.later(pauses*pauseUs+recoveryUs, func() { n.holdLink(a) })
}

func (n *nemesis) holdLink(a *Act) {
	w := n.w
	usable := func(c *client) bool { return c.joined && !c.silent && !c.closing() }
	candidates := slices.DeleteFunc(slices.Clone(w.clients), func(c *client) bool {
		return !usable(c) || !c.conn.alive() || c.conn.s.peer.Leads()
	})
	if len(candidates) == 0 {
		return
	}
	c := candidates[int(a.N)%len(candidates)]
	conn, s := c.conn, c.conn.s
	n.blockBetween(n.others(s), []*server{s}, a.ForUs, linkLane)

	if a.Other == lagAlive {
		n.later(w.between(0, a.ForUs/4), func() { n.blockBetween([]*server{s}, n.others(s), a.ForUs*3/4, linkLane) })
		return
	}

	n.later(w.between(0, a.ForUs/4), func() {
		if !usable(c) || c.conn != conn || !conn.alive() {
			return
		}
		if a.Other == lagWaiting {
			c.submitExtra(history.Op{Kind: wire.OpSync, Path: "/"})
		}
		c.freeze()
		if a.Other == lagResumes {
			c.disconnect()
			c.connect(s, 0)
		}
		n.later(a.ForUs, c.endSilence)
	})
}
