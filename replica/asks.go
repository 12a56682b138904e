package replica

import (
	"cmp"
	"slices"

	"quoll/transport/wire"
	"quoll/zab"
)

// ask is a request from a local connection that the leader resolves without a transaction: either a
// barrier (sync) or a revalidation, which moves a session to this server.
type ask struct {
	Ticket
	id           uint64
	revalidation *zab.Revalidation // nil for a barrier
	confirmed    bool
	at           zab.Zxid // once confirmed, respond when this zxid is applied
}

// Answer is the outcome of a request that did not become a transaction.
type Answer struct {
	Ticket
	Xid  zab.Xid // set for a rejected write
	Code wire.Code
	// Revalidation is set for a handshake that resumes a session. Its Valid field is the verdict.
	Revalidation *zab.Revalidation
	Closed       bool // the request closed a local session
}

// Sync requests a barrier. A quorum confirms the leader at some point after this call, and the
// barrier completes once this server has applied everything that was committed by then (R28).
func (p *Replica) Sync(t Ticket, out *Actions) { p.ask(ask{Ticket: t}, out) }

// Revalidate asks the leader to move a session to this server (R27).
func (p *Replica) Revalidate(t Ticket, r zab.Revalidation, out *Actions) {
	p.resume(t, r.Session)
	p.ask(ask{Ticket: t, revalidation: &r}, out)
}

func (p *Replica) ask(a ask, out *Actions) {
	p.requests.lastN++ // all IDs of this process come from one sequence
	a.id = p.requests.lastN
	if a.revalidation != nil {
		a.revalidation.ID = zab.RequestID{Boot: p.cfg.Boot, N: a.id}
	}
	p.asks = append(p.asks, a)
	if p.serving {
		p.forward(out) // writes that precede a barrier are proposed before it
		p.pose(&p.asks[len(p.asks)-1], out)
	}
	p.advance(out)
}

// pose sends an ask to the leader, or resolves it here if it concerns a local session.
func (p *Replica) pose(a *ask, out *Actions) {
	switch {
	case a.revalidation == nil:
		p.zab.Barrier(a.id, &out.Actions)
	case p.resumeLocally(a.revalidation):
		a.confirmed = true
	case p.Leads():
		p.question(0, *a.revalidation, out)
	default:
		p.zab.ToLeader(&zab.Message{Kind: zab.Revalidate, Revalidation: *a.revalidation}, &out.Actions)
	}
}

// askAgain resends the asks that the previous leader did not resolve. Confirmed ones stay
// confirmed: the zxid that they wait for is committed, so every later history contains it.
func (p *Replica) askAgain(out *Actions) {
	for i := range p.asks {
		if !p.asks[i].confirmed {
			p.pose(&p.asks[i], out)
		}
	}
}

func (p *Replica) confirmed(b zab.BarrierDone, out *Actions) {
	if a := p.asked(b.ID); a != nil {
		a.confirmed, a.at = true, b.Zxid
	} else {
		p.grantLease(b.ID, out)
	}
}

// asked finds a pending ask by ID. The asks are sorted by ID.
func (p *Replica) asked(id uint64) *ask {
	i, ok := slices.BinarySearchFunc(p.asks, id, func(a ask, id uint64) int { return cmp.Compare(a.id, id) })
	if !ok {
		return nil
	}
	return &p.asks[i]
}

func (p *Replica) revalidated(m *zab.Message) {
	if a := p.asked(m.Revalidation.ID.N); a != nil && a.revalidation != nil {
		a.confirmed, a.at = true, m.Zxid
		a.revalidation.Valid = m.Revalidation.Valid
	}
}

// answerAsks completes the confirmed asks whose zxid has been applied, and reports whether there
// were any.
func (p *Replica) answerAsks(out *Actions) bool {
	applied := p.tree.Applied()
	kept := p.asks[:0]
	for _, a := range p.asks {
		if a.confirmed && a.at <= applied && !p.barUndecided(&a) {
			barred := p.bar(&a, out)
			if !barred {
				out.Answers = append(out.Answers, Answer{Ticket: a.Ticket, Revalidation: a.revalidation})
			}
			if a.revalidation != nil {
				p.resumed(a.Ticket, a.revalidation.Session, barred || a.revalidation.Valid, out)
			}
		} else {
			kept = append(kept, a)
		}
	}
	found := len(kept) < len(p.asks)
	clear(p.asks[len(kept):])
	p.asks = kept
	return found
}
