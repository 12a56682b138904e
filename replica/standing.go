package replica

import (
	"maps"
	"slices"

	"quoll/session"
	"quoll/zab"
)

// standing is what this server knows of its lease: the leader's word that this server may go on serving clients
// (session.Lease). On a link the question for it is a Revalidate of no session.
type standing struct {
	question uint64 // the open question for the lease, by RequestID.N; 0: none
	asked    int64  // when it was asked, in ms of the caller's clock
	since    int64  // when the last one was asked that got an answer
	answered int64  // tick of that answer

	leaderTakesIDs bool // of sessions (local.go), as far as is known

	confirmed bool // the leader has answered since this server got its role
	reported  bool // this leader knows all clients of this server

	// unconfirmed are the sessions that leaders were told of since their last answer. A link that broke may have lost
	// them, and for a client that has gone nobody tells the leader again. The first of them, as many as covered says, are
	// known to have arrived when the open question is answered.
	unconfirmed [][]zab.SessionID
	covered     int
}

// silenceSpare is by how many ticks a connection is closed before the leader may end its session: the ticks of two servers do not
// come at the same time.
const silenceSpare = 2

// Silent is called for each connection before a Report, or as often while there is no leader, with whether something came from the client since the last one. It reports
// whether the client was silent for so long that the leader may end its session. The host must close the connection then: after one
// more answer the client would count on the session. Both count the same ticks, so a machine that is busy does not part them.
func (p *Replica) Silent(c *Conn, heard bool) bool {
	if heard {
		c.heardAt = p.now
		return false
	}
	return c.Open() && c.Idle() && p.now-c.heardAt >= ticksOf(c.TimeoutMs, p.cfg.TickMs)-silenceSpare
}

// Report tells the leader from which sessions of local connections something came since the last call, and asks for the
// lease. nowMs is a clock that only goes forward, also while the process stands still.
func (p *Replica) Report(ids []zab.SessionID, nowMs int64, out *Actions) {
	if !p.serving {
		return
	}
	ids = p.hearLocally(p.appendJoining(ids))
	st := &p.standing
	if !st.reported {
		ids = slices.Concat(append(st.unconfirmed, ids)...)
		st.reported, st.unconfirmed = true, nil
	}
	if len(ids) > 0 {
		st.unconfirmed = append(st.unconfirmed, p.name(ids, out))
	}
	if p.Leads() {
		p.lead.expiry.Report(p.cfg.Boot, p.now)
	}
	if st.question != 0 { // one at a time: the next question says how old the answer to this one is
		return
	}
	p.requests.lastN++
	st.question, st.asked, st.covered = p.requests.lastN, nowMs, len(st.unconfirmed)
	if p.Leads() {
		p.zab.Confirm(st.question)
		return
	}
	p.askLease(st.question, out)
}

// appendJoining appends the sessions that the leader has given to this server, and whose clients wait for that answer until this server has
// caught up. These clients cannot ping, and will count their time-out from the answer.
func (p *Replica) appendJoining(ids []zab.SessionID) []zab.SessionID {
	for i := range p.asks {
		if v := p.asks[i].revalidation; v != nil && v.Valid {
			ids = append(ids, v.Session)
		}
	}
	return ids
}

// Welcome is called when the handshake of c is decided, before the host sends the answer. If the lease has
// run out while the client waited, the session may be about to end: then c ends without an answer. nowMs is the clock of Report.
func (p *Replica) Welcome(c *Conn, nowMs int64) {
	if c.Open() && !p.Lease().Keeps(c.TimeoutMs, nowMs) {
		c.Out = c.Out[:0]
		c.End(RefusedNoLeader)
	}
}

// askLease asks the leader of a learner for the lease. The question says how long ago the last answer came. The leader knows from it
// up to which time it has heard of all active sessions of this server.
func (p *Replica) askLease(n uint64, out *Actions) {
	r := zab.Revalidation{ID: zab.RequestID{Boot: p.cfg.Boot, N: n}}
	if p.standing.confirmed {
		r.TimeoutMs = int32((p.now - p.standing.answered) * p.cfg.TickMs)
	}
	p.zab.ToLeader(&zab.Message{Kind: zab.Revalidate, Revalidation: r}, &out.Actions)
}

// unreported reports whether the leader does not know the clients of this server yet. The next Report names all of them.
func (p *Replica) unreported() bool { return p.serving && !p.standing.reported }

// grantedBy takes a leader's answer to this learner's question for the lease.
func (p *Replica) grantedBy(answer *zab.Revalidation) {
	if answer.Session == 0 {
		p.standing.leaderTakesIDs = len(answer.Password) > 0
		p.granted(answer.ID.N)
	}
}

// granted notes that question n for the lease is answered.
func (p *Replica) granted(n uint64) {
	if st := &p.standing; n != 0 && n == st.question {
		st.question, st.since, st.answered, st.confirmed = 0, st.asked, p.now, true
		st.unconfirmed = slices.Delete(st.unconfirmed, 0, st.covered)
	}
}

// Assured reports whether this server may serve: it has a role in an epoch, and the leader has confirmed since that the epoch goes on.
func (p *Replica) Assured() bool { return p.serving && p.standing.confirmed }

// Lease returns for how long the clients of this server may be served, by the clock of Report.
func (p *Replica) Lease() session.Lease {
	return session.Lease{SinceMs: p.standing.since, GraceMs: int64(p.cfg.GraceTicks) * p.cfg.TickMs}
}

// Keeps reports whether connections of clients are kept while there is no leader. An election after a broken link takes
// milliseconds. When the leader was silent, or when there is no quorum or no disk, clients find another server sooner than
// this one finds a leader. The same holds when an election takes too long.
func (p *Replica) Keeps() bool {
	switch p.zab.Left() {
	case zab.LeaderSilent, zab.QuorumLost, zab.NoQuorumInTime, zab.DiskHangs, zab.DiskFull:
		return p.serving
	default:
		return p.serving || p.now-p.retired <= int64(p.cfg.KeepTicks)
	}
}

// leaseQuestion is the question of a learner. It waits until a quorum has confirmed this leader.
type leaseQuestion struct {
	id   uint64 // of the confirmation
	link zab.LinkID
	zab.Revalidation
}

// leaseAsked takes the question of a learner. One with the number 0 only says which process is behind the link.
func (p *Replica) leaseAsked(link zab.LinkID, r zab.Revalidation) {
	l := &p.lead
	if r.ID.N == 0 {
		maps.DeleteFunc(l.boots, func(link zab.LinkID, _ uint64) bool { _, ok := p.zab.Learner(link); return !ok })
		l.boots[link] = r.ID.Boot
		l.expiry.Grant(r.ID.Boot, p.now+int64(p.cfg.GraceTicks), p.now) // it may serve clients by the word of the last leader
		return
	}
	if at, ok := l.granted[r.ID.Boot]; ok {
		l.expiry.Report(r.ID.Boot, min(p.now, at+int64(r.TimeoutMs)/p.cfg.TickMs))
	}
	p.requests.lastN++
	l.leaseQuestions = append(l.leaseQuestions, leaseQuestion{p.requests.lastN, link, r})
	p.zab.Confirm(p.requests.lastN)
}

// grantLease answers the question that the confirmation id belongs to: one of this server, or of a learner.
func (p *Replica) grantLease(id uint64, out *Actions) {
	l, until := &p.lead, p.now+int64(p.cfg.GraceTicks)
	switch {
	case l.expiry == nil: // it was asked in another role
	case id == p.standing.question:
		p.granted(id)
		l.expiry.Grant(p.cfg.Boot, until, p.now)
	case len(l.leaseQuestions) > 0 && l.leaseQuestions[0].id == id: // they are confirmed in order
		q := l.leaseQuestions[0]
		l.leaseQuestions = l.leaseQuestions[1:]
		if _, ok := p.zab.Learner(q.link); !ok {
			return
		}
		q.Valid, q.Password = true, leaderTakesIDs
		out.Send = append(out.Send, zab.Envelope{Link: q.link, Msg: &zab.Message{Kind: zab.RevalidateReply, Revalidation: q.Revalidation}})
		l.granted[q.ID.Boot] = p.now
		l.expiry.Grant(q.ID.Boot, until, p.now)
	}
}
