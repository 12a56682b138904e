package replica

import (
	"slices"

	"quoll/zab"
)

// A lease renewal on the link waits behind every transaction sent before it, and so does the
// quorum's confirmation. While one is overdue, a server therefore also requests express renewals,
// which travel over the election connections. Those carry no bulk data.
//
// An express renewal overtakes the link in both directions, which takes two rules:
//
//   - The request proves nothing about the server's reports, which may be stuck on the link. It
//     extends the lease, but never lets a session expire (session.Expiry.Extend).
//   - The grant is void until the server has applied the close of every session that it may have.
//     It cannot have one that its own reports have let expire (session.Expiry.Closing).
//
// The leader thus omits the fence for a server whose own reports cover the session's whole timeout,
// if that server has also received a grant that was sent on the link after the session was last
// heard from. That is safe for two reasons:
//
//  1. The server closes an idle connection before it sends the report that completes the timeout,
//     even one that waits for a response. So no connection is open.
//  2. None can open later. The response to any handshake preceded that grant on the link, and the
//     leader rejects new handshakes.
//
// An expiry after the end of a lease is still fenced, because the response to a handshake may be
// stuck on the link.
//
// The renewals on the link continue regardless.

// Renewal is an express renewal message for the host to send over an election connection.
type Renewal struct {
	To zab.ServerID
	zab.Renewal
}

// expressLeader is the leader's state of express renewals.
type expressLeader struct {
	round    uint64
	holders  []*leaseHolder
	requests []expressRequest // in the order of their rounds
}

// leaseHolder is a process that has been granted a lease on its current link, or the leader itself.
// The leader has therefore had the report of all its clients.
type leaseHolder struct {
	server zab.ServerID
	link   zab.LinkID // 0 for the leader
	boot   uint64

	requestedMs, grantedMs int64
	fence                  zab.Zxid
	echoed                 uint64
}

// expressRequest waits until a quorum has echoed a round that began after its arrival.
type expressRequest struct {
	holder *leaseHolder
	ms     int64
	round  uint64
	at     int64 // tick of arrival
}

// enroll records a grant on a link. The first one fences everything logged so far, because the
// leader may have closed a session before it learned that this server has it.
func (e *expressLeader) enroll(server zab.ServerID, link zab.LinkID, boot uint64, z *zab.Peer) {
	if h := e.holder(server); h != nil && h.link == link {
		return
	}
	e.holders = slices.DeleteFunc(e.holders, func(h *leaseHolder) bool { return h.server == server || !h.linked(z) })
	e.holders = append(e.holders, &leaseHolder{server: server, link: link, boot: boot, fence: z.LastLogged()})
}

func (e *expressLeader) holder(server zab.ServerID) *leaseHolder {
	if i := slices.IndexFunc(e.holders, func(h *leaseHolder) bool { return h.server == server }); i >= 0 {
		return e.holders[i]
	}
	return nil
}

func (h *leaseHolder) linked(z *zab.Peer) bool {
	_, open := z.Learner(h.link)
	return open || h.link == 0
}

// send reports the leader's state to a learner.
func (e *expressLeader) send(h *leaseHolder, z *zab.Peer, out *Actions) {
	r := zab.Renewal{Epoch: z.Epoch(), Boot: h.boot, RequestMs: h.grantedMs, Fence: h.fence, Round: e.round}
	out.Renewals = append(out.Renewals, Renewal{h.server, r})
}

// request starts a round for a new request. Requests that have waited for limit ticks are dropped.
func (e *expressLeader) request(h *leaseHolder, ms, now, limit int64, z *zab.Peer, out *Actions) {
	e.round++
	h.requestedMs = ms
	e.requests = slices.DeleteFunc(e.requests, func(q expressRequest) bool { return now-q.at > limit })
	e.requests = append(e.requests, expressRequest{h, ms, e.round, now})
	for _, voter := range e.holders {
		if voter.link != 0 && z.Ensemble().IsVoter(voter.server) {
			e.send(voter, z, out)
		}
	}
}

// confirmed reports whether a quorum has echoed a round. As for a barrier (R28), only the voters
// count that are still linked and have lost no promises.
func (e *expressLeader) confirmed(self zab.ServerID, round uint64, z *zab.Peer) bool {
	var echoed zab.Set
	echoed.Add(self)
	for _, l := range z.Learners() {
		if h := e.holder(l.Server); h != nil && h.link == l.Link && l.Votes && h.echoed >= round {
			echoed.Add(l.Server)
		}
	}
	return z.Ensemble().Quorum(echoed)
}

// requestExpress requests an express renewal. Any number may be in flight, because the grant
// repeats the time of its request.
func (p *Replica) requestExpress(nowMs int64, out *Actions) {
	if !p.lease.confirmed {
		return
	}
	p.lease.expressMs = nowMs
	if p.Leads() {
		p.handleExpressRequest(p.cfg.ID, zab.Renewal{Boot: p.cfg.Boot, RequestMs: nowMs}, out)
	} else {
		p.sendExpress(out)
	}
}

// sendExpress reports this learner's state to the leader.
func (p *Replica) sendExpress(out *Actions) {
	r := zab.Renewal{Epoch: p.zab.Epoch(), Boot: p.cfg.Boot, RequestMs: p.lease.expressMs, Round: p.lease.echoed}
	out.Renewals = append(out.Renewals, Renewal{p.zab.Leader(), r})
}

// resendExpress repeats the last message to a server that has just connected. After an outage, the
// lease may not last until the next report.
func (p *Replica) resendExpress(to zab.ServerID, out *Actions) {
	e := &p.lead.express
	switch h := e.holder(to); {
	case !p.serving: // no lease to renew or grant
	case h != nil && h.link != 0 && e.round > 0:
		e.send(h, p.zab, out)
	case to == p.zab.Leader() && (p.lease.expressMs > 0 || p.lease.echoed > 0):
		p.sendExpress(out)
	}
}

// handleRenewal handles an express renewal message. A server that serves in the message's epoch has
// promised no later one, so its echo confirms the leader.
func (p *Replica) handleRenewal(from zab.ServerID, r zab.Renewal, out *Actions) {
	switch {
	case !p.serving || r.Epoch != p.zab.Epoch(): // not for an epoch that this server serves in
	case p.Leads():
		p.handleExpressRequest(from, r, out)
	case from == p.zab.Leader() && r.Boot == p.cfg.Boot:
		p.lease.acceptExpress(r.RequestMs, r.Fence, p.tree.Applied())
		if r.Round > p.lease.echoed {
			p.lease.echoed = r.Round
			p.sendExpress(out)
		}
	}
}

// acceptExpress renews the lease from the time of a granted request, unless the grant may have overtaken
// the close of a session.
func (st *leaseState) acceptExpress(requestMs int64, fence, applied zab.Zxid) {
	if fence <= applied && requestMs <= st.expressMs {
		st.since = max(st.since, requestMs)
	}
}

// handleExpressRequest handles a request or an echo on the leader, and grants what a quorum has
// confirmed.
func (p *Replica) handleExpressRequest(from zab.ServerID, r zab.Renewal, out *Actions) {
	e := &p.lead.express
	h := e.holder(from)
	if h == nil || h.boot != r.Boot || r.Round > e.round {
		return
	}
	h.echoed = max(h.echoed, r.Round)
	if r.RequestMs > h.requestedMs {
		e.request(h, r.RequestMs, p.now, int64(p.cfg.SyncTicks), p.zab, out)
	}
	for len(e.requests) > 0 && e.confirmed(p.cfg.ID, e.requests[0].round, p.zab) {
		q := e.requests[0]
		e.requests = e.requests[1:]
		if q.holder.linked(p.zab) {
			p.grantExpress(q.holder, q.ms, out)
		}
	}
}

func (p *Replica) grantExpress(h *leaseHolder, requestMs int64, out *Actions) {
	lastClose := p.lead.expiry.Extend(h.boot, p.leaseEnd())
	h.grantedMs, h.fence = requestMs, max(h.fence, lastClose)
	if h.link == 0 {
		p.lease.acceptExpress(h.grantedMs, h.fence, p.tree.Applied())
	} else {
		p.lead.express.send(h, p.zab, out)
	}
}
