package replica

import (
	"cmp"
	"slices"

	"quoll/transport/wire"
	"quoll/zab"
)

// leaderQuery is a request from a local connection that the leader resolves without a transaction:
// either a barrier (sync) or a revalidation, which moves a session to this server.
type leaderQuery struct {
	Ticket
	id           uint64
	revalidation *zab.Revalidation // nil for a barrier
	after        uint64            // a barrier also waits for this request, which logs a move
	sent         bool              // to the current leader
	confirmed    bool
	at           zab.Zxid // once confirmed, respond when this zxid is applied
}

// Response is the outcome of a request that did not become a transaction.
type Response struct {
	Ticket
	Xid  zab.Xid // set for a rejected write
	Code wire.Code
	// Revalidation is set for a handshake that resumes a session. Its Valid field is the verdict.
	Revalidation *zab.Revalidation
	Closed       bool // the request closed a local session
}

// Sync requests a barrier. A quorum confirms the leader at some point after this call, and the
// barrier completes once this server has applied everything that was committed by then (R28).
func (p *Replica) Sync(t Ticket, out *Actions) {
	p.startQuery(leaderQuery{Ticket: t, after: p.resumptions.lastMove}, out)
}

// revalidate asks the leader to move a session to this server (R27).
func (p *Replica) revalidate(t Ticket, r zab.Revalidation, out *Actions) {
	p.beginResumption(r.Session)
	p.startQuery(leaderQuery{Ticket: t, revalidation: &r}, out)
}

func (p *Replica) startQuery(a leaderQuery, out *Actions) {
	p.requests.lastN++ // all IDs of this process come from one sequence
	a.id = p.requests.lastN
	if a.revalidation != nil {
		a.revalidation.ID = zab.RequestID{Boot: p.cfg.Boot, N: a.id}
	}
	p.queries = append(p.queries, a)
	if p.serving {
		p.forward(out) // writes that precede a barrier are proposed before it
		p.sendQuery(&p.queries[len(p.queries)-1], out)
	}
	p.advance(out)
}

// sendQuery sends a query to the leader, or resolves it here if it concerns a local session.
func (p *Replica) sendQuery(a *leaderQuery, out *Actions) {
	switch {
	case a.revalidation == nil:
		p.zab.Barrier(a.id, &out.Actions)
	case p.resumeLocally(a.revalidation):
		a.confirmed = true
	case !p.requests.sentThrough(a.id): // it must not overtake a write from an older connection
		return
	case p.Leads():
		p.queueRevalidation(0, *a.revalidation, out)
	default:
		p.zab.ToLeader(&zab.Message{Kind: zab.Revalidate, Revalidation: *a.revalidation}, &out.Actions)
	}
	a.sent = true
}

// sendQueries sends the queries that the current leader has not received. Confirmed ones outlive
// their leader: the zxid that they wait for is committed, so every later history contains it.
func (p *Replica) sendQueries(out *Actions) {
	for i := range p.queries {
		if !p.queries[i].confirmed && !p.queries[i].sent {
			p.sendQuery(&p.queries[i], out)
		}
	}
}

func (p *Replica) handleBarrierDone(b zab.BarrierDone, out *Actions) {
	if a := p.findQuery(b.ID); a != nil {
		a.confirmed, a.at = true, b.Zxid
	} else {
		p.grantLease(b.ID, out)
	}
}

// findQuery finds a pending query by ID. The queries are sorted by ID.
func (p *Replica) findQuery(id uint64) *leaderQuery {
	i, ok := slices.BinarySearchFunc(p.queries, id, func(a leaderQuery, id uint64) int { return cmp.Compare(a.id, id) })
	if !ok {
		return nil
	}
	return &p.queries[i]
}

func (p *Replica) handleRevalidateReply(m *zab.Message) {
	if a := p.findQuery(m.Revalidation.ID.N); a != nil && a.revalidation != nil {
		a.confirmed, a.at = true, m.Zxid
		a.revalidation.Valid = m.Revalidation.Valid
	}
}

// completeQueries completes the confirmed queries whose zxid has been applied, and reports whether
// there were any.
func (p *Replica) completeQueries(out *Actions) bool {
	applied := p.tree.Applied()
	kept := p.queries[:0]
	for _, a := range p.queries {
		if a.confirmed && a.at <= applied && p.requests.completed(a.after) {
			fenced := p.fenceLocalSession(&a, out)
			if !fenced {
				out.Responses = append(out.Responses, Response{Ticket: a.Ticket, Revalidation: a.revalidation})
			}
			if a.revalidation != nil {
				p.finishResumption(a.Ticket, a.revalidation, fenced, out)
			}
		} else {
			kept = append(kept, a)
		}
	}
	found := len(kept) < len(p.queries)
	clear(p.queries[len(kept):])
	p.queries = kept
	return found
}
