package sim

import (
	"cmp"
	"slices"

	"quoll/jepsen/history"
	"quoll/replica"
	"quoll/transport/wire"
	"quoll/zab"
)

// Acts on the network, and on clients.

// blockBetween blocks lanes from each server of one side to each of the other, for a time.
func (n *nemesis) blockBetween(from, to []*server, us int64, lanes ...int) {
	do := func(f func(int, zab.ServerID, zab.ServerID)) {
		for _, lane := range lanes {
			for _, a := range from {
				for _, b := range to {
					f(lane, a.address, b.address)
				}
			}
		}
	}
	do(n.w.net.block)
	n.later(us, func() { do(n.w.net.unblock) })
}

var both = []int{linkLane, meshLane}

// split divides the servers by the bits of N.
func (n *nemesis) split(bits int64) (a, b []*server) {
	for i, s := range n.w.servers {
		if bits>>i&1 == 1 {
			a = append(a, s)
		} else {
			b = append(b, s)
		}
	}
	return a, b
}

// partition separates two sides (N7). A one-way partition holds back only what the first side sends (N8).
func partition(n *nemesis, a *Act, _ *server) {
	x, y := n.split(a.N)
	n.blockBetween(x, y, a.ForUs, both...)
	if a.Do == "partition" {
		n.blockBetween(y, x, a.ForUs, both...)
	}
}

// isolate separates one server from all others; Other 1: it can send and hears nothing, 2: it hears
// and nothing it sends arrives.
func isolate(n *nemesis, a *Act, s *server) {
	rest := n.others(s)
	if a.Other != 1 {
		n.blockBetween([]*server{s}, rest, a.ForUs, both...)
	}
	if a.Other != 2 {
		n.blockBetween(rest, []*server{s}, a.ForUs, both...)
	}
}

func (n *nemesis) others(s *server) []*server {
	return slices.DeleteFunc(slices.Clone(n.w.servers), func(o *server) bool { return o == s })
}

// ring lets each server see only its neighbours: majorities that differ for each (N7).
func ring(n *nemesis, a *Act, _ *server) {
	all := n.w.servers
	reach := max(1, len(all)/4)
	for i, s := range all {
		for j, o := range all {
			if d := min((i-j+len(all))%len(all), (j-i+len(all))%len(all)); d > reach {
				n.blockBetween([]*server{s}, []*server{o}, a.ForUs, both...)
			}
		}
	}
}

// bridge lets one server see two halves that do not see each other.
func bridge(n *nemesis, a *Act, s *server) {
	x, y := n.split(a.N)
	not := func(o *server) bool { return o == s }
	x, y = slices.DeleteFunc(x, not), slices.DeleteFunc(y, not)
	n.blockBetween(x, y, a.ForUs, both...)
	n.blockBetween(y, x, a.ForUs, both...)
}

// swizzle blocks servers one by one and lets them go in another order (N9).
func swizzle(n *nemesis, a *Act, _ *server) {
	for i, k := range n.w.rnd.Perm(len(n.w.servers)) {
		s, us := n.w.servers[k], n.w.between(a.ForUs/2, a.ForUs)
		n.later(int64(i)*a.ForUs/8, func() {
			n.blockBetween([]*server{s}, n.others(s), us, both...)
			n.blockBetween(n.others(s), []*server{s}, us, both...)
		})
	}
}

// dropVotes loses all notifications of the election to a server while its links live (N8).
func dropVotes(n *nemesis, a *Act, s *server) {
	for _, o := range n.others(s) {
		n.w.net.direction(o.id, s.id).dropsVotes++
	}
	n.later(a.ForUs, func() {
		for _, o := range n.others(s) {
			n.w.net.direction(o.id, s.id).dropsVotes--
		}
	})
}

// linksBlocked is the reverse: elections work, Zab does not.
func linksBlocked(n *nemesis, a *Act, s *server) {
	n.blockBetween([]*server{s}, n.others(s), a.ForUs, linkLane)
	n.blockBetween(n.others(s), []*server{s}, a.ForUs, linkLane)
}

// slowLink delays one direction (N1).
func slowLink(n *nemesis, a *Act, s *server) {
	o := n.target(a.Other)
	if o != s {
		p := n.w.net.direction(s.id, o.id)
		p.slow, p.slowTo = a.N, n.w.now+a.ForUs
		p.late(p.slowTo + p.slow)
	}
}

// breakLinks resets all links of a server (N2, N5).
func breakLinks(n *nemesis, _ *Act, s *server) {
	for _, l := range slices.Clone(n.w.net.links) {
		if l.ends[0].s == s || l.ends[1].s == s {
			n.w.net.cut(l)
		}
	}
}

// deadBranch cuts the leader off while writes are in flight, lets it log some, and takes it down (N27).
func deadBranch(n *nemesis, a *Act, s *server) {
	isolate(n, a, s)
	n.later(a.ForUs/2, func() { s.crash(a.N%2 == 0) })
}

// clientCut breaks the connections of some clients (N30).
func clientCut(n *nemesis, a *Act, _ *server) {
	for i, c := range n.w.clients {
		if a.N>>i&1 == 1 && c.conn != nil {
			c.disconnect()
		}
	}
}

// clientSecondConn has a second connection go on with the session of a client that still has one, as a
// client does that lost its packets but not its server (N30).
func clientSecondConn(n *nemesis, a *Act, _ *server) {
	c := n.w.clients[int(a.N)%len(n.w.clients)]
	if c.conn == nil || !c.joined {
		return
	}
	c.disconnected(c.conn) // the server does not notice
}

// clientSilent keeps a client away for longer than its session lives.
func clientSilent(n *nemesis, a *Act, _ *server) {
	c := n.w.clients[int(a.N)%len(n.w.clients)]
	if c.silent {
		return
	}
	c.silent = true
	if c.conn != nil {
		c.disconnect()
	}
	n.later(a.ForUs, c.endSilence)
}

// fade cuts a client's server off. Once the grace period and Other percent of its timeout have
// passed, the client sends a last request and the server is suspended. Only the client's own timer
// can then detect that (N8). It picks the shortest timeout, so that syncLimit does not come first.
func fade(n *nemesis, a *Act, _ *server) {
	if c := n.shortestReadTimeout(); c != nil {
		n.fadeServerOf(c, a)
	}
}

// shortestReadTimeout returns the connected client with the shortest read timeout, or nil.
func (n *nemesis) shortestReadTimeout() *client {
	timed := slices.DeleteFunc(slices.Clone(n.w.clients), func(c *client) bool { return !c.joined || c.library != java })
	if len(timed) == 0 {
		return nil
	}
	return slices.MinFunc(timed, func(a, b *client) int { return cmp.Compare(a.timeoutUs, b.timeoutUs) })
}

func (n *nemesis) fadeServerOf(c *client, a *Act) {
	s, timeoutUs := c.conn.s, c.timeoutUs
	us := max(0, (s.lease.SinceMs+s.lease.GraceMs-s.clock())*1000+timeoutUs*int64(a.Other)/100)
	isolate(n, &Act{ForUs: us + timeoutUs}, s)
	n.later(us, func() {
		if c.joined && !c.closing() {
			c.submitExtra(history.Op{Kind: wire.OpExists, Path: "/"})
		}
		n.later(2*n.w.plan.LatencyUs[1]+n.w.plan.BusyUs+1, func() { s.pause(timeoutUs) })
	})
}

// halfOpen moves a client to the leader and leaves its old connection open. After ForUs, the leader
// fades, and its followers see their links break. The next leader then hears of the session only
// from the server that the client has left (N6).
func halfOpen(n *nemesis, a *Act, leader *server) {
	c := n.shortestReadTimeout()
	if c == nil || c.closing() || c.conn.s == leader || !leader.up {
		return
	}
	old := c.conn
	c.disconnected(old) // the server does not notice
	c.connect(leader, 0)
	n.later(a.ForUs, func() {
		if !c.joined || c.conn.s != leader || !old.alive() {
			return
		}
		n.w.cover.Add("failover beside a half-open client connection")
		n.fadeServerOf(c, a)
		for _, l := range slices.Clone(n.w.net.links) {
			for i := range l.ends {
				if e := &l.ends[i]; e.alive() && l.ends[1-i].s == leader {
					e.shut()
					e.s.post(input{Kind: replica.LinkIsDown, Link: e.id})
				}
			}
		}
	})
}

// closeElsewhere holds back the links to a client's server. The client leaves its connection open,
// and closes its session through another one (N8, N30).
func closeElsewhere(n *nemesis, a *Act, _ *server) {
	c := n.w.clients[int(a.N)%len(n.w.clients)]
	if !c.joined {
		return
	}
	s := c.conn.s
	n.blockBetween(n.others(s), []*server{s}, a.ForUs, linkLane)
	c.disconnected(c.conn) // the server does not notice
	n.later(a.ForUs/4, func() {
		if c.joined && !c.closing() {
			c.submitExtra(history.Op{Kind: wire.OpCloseSession})
			c.hangUp()
		}
	})
}
