package transport

import (
	"slices"

	"quoll/zab"
)

// A server that was away, or has an old configuration, may have no address of the leader: that one has joined since. The address is in the
// log, which only the leader sends. So when a member names a leader that is not known here, this server asks that member where the leader is.
// A guest is never asked: it must not decide where this server connects to.

// lookups are the questions and answers between this server and one other. meshPeer.mu guards them.
type lookups struct {
	asked  zab.ServerID // what this server wants to know
	unsent bool         // and has not asked yet
	answer Address      // to be sent; no ID: nothing
}

// lookUp asks the server for the address of id, if that is not known.
func (p *meshPeer) lookUp(id zab.ServerID) {
	m := p.mesh
	if m.found != nil && id != 0 && !m.addresses.member(id) && m.addresses.member(p.id) {
		p.sendLookup(func(l *lookups) { l.asked, l.unsent = id, true })
	}
}

func (p *meshPeer) sendLookup(change func(*lookups)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.lookups)
	if p.sender != nil {
		signal(p.sender.wake)
	}
}

// appendLookups appends the frames that wait. If they are lost, the next notification causes them again.
func (p *meshPeer) appendLookups(e *encoder, v version) {
	p.mu.Lock()
	l := p.lookups
	p.lookups = lookups{asked: l.asked}
	p.mu.Unlock()
	if v >= version2 && l.unsent {
		e.address(Address{ID: l.asked})
	}
	if v >= version2 && l.answer.ID != 0 {
		e.address(l.answer)
	}
}

// takeLookup answers a question, which has an ID only, or passes an answer on.
func (p *meshPeer) takeLookup(a Address) {
	m := p.mesh
	if a.Link == "" {
		m.mu.Lock()
		members := m.members
		m.mu.Unlock()
		if i := slices.IndexFunc(members, func(member Address) bool { return member.ID == a.ID && member.Link != "" }); i >= 0 {
			p.sendLookup(func(l *lookups) { l.answer = members[i] })
		}
		return
	}
	p.mu.Lock()
	wanted := a.ID != 0 && a.ID == p.lookups.asked
	p.mu.Unlock()
	if wanted {
		m.found(p.id, a)
	}
}

const addressFields = 3

// address appends the frame of a question or an answer.
func (e *encoder) address(a Address) {
	start := e.begin(kindAddress, addressFields)
	e.uint(uint64(a.ID))
	e.string(a.Link)
	e.string(a.Election)
	e.finish(start)
}

// address decodes such a frame that was opened.
func (d *decoder) address(fields int) (Address, error) {
	d.fields(kindAddress, fields, addressFields)
	a := Address{ID: d.server(), Link: d.string(), Election: d.string()}
	return a, d.end()
}
