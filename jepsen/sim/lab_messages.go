package sim

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"quoll/election"
	"quoll/internal/study/film"
	"quoll/transport/wire"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// What a film shows of messages.

// flight is a message of the film that has not ended.
type flight struct {
	index int // in Film.Messages
	live  func() bool
}

// repeat is a notification with its receiver's state. Sending it again gives the receiver no news.
type repeat struct {
	vote        election.Notification
	process     int
	incarnation uint64
}

func (c *camera) launch(key any, m film.Message, live func() bool) {
	m.Sent, m.Ended = len(c.Frames), -1
	c.flights[key], c.changed = &flight{len(c.Messages), live}, true
	c.Messages = append(c.Messages, m)
}

// land ends a flight, if the film shows it.
func (c *camera) land(key any, late bool) {
	if f := c.flights[key]; f != nil {
		m := &c.Messages[f.index]
		m.Ended = max(len(c.Frames), m.Sent+1)
		m.Late = late
		m.Lost = !f.live()
		c.changed = true
		delete(c.flights, key)
	}
}

// observeFlights ends the messages that can no longer arrive.
func (c *camera) observeFlights() {
	for key, f := range c.flights {
		if !f.live() {
			p, ok := key.(*packet)
			c.land(key, ok && c.now > p.due)
		}
	}
}

func (c *camera) arrived(p *packet) {
	if c != nil {
		c.land(p, c.w.now > p.due)
	}
}

// sent notes a message between servers.
func (c *camera) sent(p *packet) {
	if c == nil {
		return
	}
	m := film.Message{From: letter(p.from), To: letter(p.to), Kind: p.kind, N: p.n}
	routine := false
	if p.msg == nil {
		v := p.vote.Vote
		c.servers[p.from-1].vote = v
		m.Label = strings.TrimSpace("Vote " + letter(v.Leader))
		m.Text = fmt.Sprintf("%s epoch=%d last=%s round=%d %s", m.Label, v.Epoch, zabtest.Z(v.Zxid), p.vote.Round, p.vote.State)
		routine = c.routineVote(p)
	} else {
		m.Label, m.Text = label(p.msg), zabtest.Describe(p.msg)
		for _, t := range p.msg.Txns[:min(len(p.msg.Txns), 3)] {
			m.Text += " (" + c.describeEntry(t.Data) + ")"
		}
		routine = c.routine(p)
		if s := c.servers[p.from-1]; p.msg.Kind == zab.AckEpoch {
			s.promisedIn = s.roleID()
		}
		if k := p.msg.Kind; k == zab.Diff || k == zab.Trunc || k == zab.Snap {
			c.event(m.From, "syncs", "R8", m.To, strings.ToUpper(p.kind))
		}
	}
	if c.w.server(p.to).up && (c.heartbeats || !routine) {
		c.launch(p, m, p.live)
	}
}

// label is the kind of a message with its most informative field.
func label(m *zab.Message) string {
	words := strings.Fields(zabtest.Describe(m))
	if len(words) == 1 || m.Seq != 0 || m.Kind == zab.SetWatermarks {
		return words[0]
	}
	if m.Kind == zab.AckEpoch {
		words[1] = words[2]
	}
	return words[0] + " " + words[1][strings.IndexByte(words[1], '=')+1:]
}

// routine reports whether a message is a heartbeat. The pings that a sync waits for are not.
// Watermarks count as heartbeats until the run has a disk image, to which they matter.
func (c *camera) routine(p *packet) bool {
	switch m := p.msg; m.Kind {
	case zab.Ping, zab.PingReply:
		isSync := func(op int) bool { return c.w.record.Ops[op].Op.Kind == wire.OpSync }
		return !slices.ContainsFunc(c.w.clients, func(cl *client) bool {
			if !slices.ContainsFunc(cl.open, isSync) || !cl.conn.alive() {
				return false
			}
			leader := cl.conn.s.peer.Zab().Leader()
			return leader == p.from || leader == p.to
		})
	case zab.Revalidate, zab.RevalidateReply:
		return m.Revalidation.Session == 0
	case zab.SetWatermarks:
		return c.image == nil && c.w.copies.twin == nil && c.w.cover["disk rolled back"] == 0
	default:
		return m.Kind == zab.Touch || m.Kind == zab.DesiredMembership || m.Kind == zab.Digest
	}
}

// routineVote reports whether a notification is a repetition, or concerns no election.
func (c *camera) routineVote(p *packet) bool {
	to := c.w.server(p.to)
	if !to.up || (p.vote.State != election.Looking && !to.peer.Looking()) {
		return true
	}
	now, before := repeat{p.vote, to.process, to.peer.Zab().Incarnation()}, c.repeats[p.route]
	c.repeats[p.route] = now
	return now == before
}

// clientFrames notes bytes between a client and its server, and returns the function to call when
// they arrive. A reply starts with a length, which a request does not have here.
func (c *camera) clientFrames(conn *conn, b []byte, reply bool, deliver func()) func() {
	if c == nil {
		return deliver
	}
	cl := conn.client
	m, live := film.Message{From: cl.name(), To: letter(conn.s.id), Kind: "Request"}, conn.alive
	if reply {
		m.From, m.To = m.To, m.From
		m.Kind = "Reply"
		b = b[4:]
		live = func() bool { return cl.conn == conn }
	}
	xid := zab.Xid(binary.BigEndian.Uint32(b))
	op, known := c.w.opIndex[request{cl.session, xid}]
	routine := false
	switch {
	case !cl.joined:
		m.Text, routine = "session", !conn.s.gate
	case xid == wire.XidNotification:
		m.Text = "watch event"
	case known:
		m.Text = describeOp(&c.w.record.Ops[op].Op)
	default:
		m.Text, routine = "ping", true
	}
	m.Label = m.Text
	if reply && xid != wire.XidNotification {
		m.Label, m.Text = "reply", "reply to "+m.Text
	}
	if (routine && !c.heartbeats) || !live() {
		return deliver
	}
	c.launch(&m, m, live)
	return func() {
		c.land(&m, false)
		deliver()
	}
}
