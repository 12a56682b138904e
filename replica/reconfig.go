package replica

import (
	"errors"
	"fmt"

	"quoll/membership"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// A client with the right to do so asks for another membership with reconfig. That is the same change as the one that a
// configuration wishes (members.go): two txns. The second one answers the client, whoever leads by then, because the list
// names the request. The client's server sends nothing behind a reconfig until that is answered (requestQueue.next), so
// answers keep their order.

// RefusedChange says why a leader refused a client another membership. Clients get a code only.
type RefusedChange struct {
	N   int // counts the refusals of this leader
	Why string
}

// RefusedChange returns the last refusal, for the host to log.
func (p *Replica) RefusedChange() RefusedChange { return p.lead.refused }

// reconfigure begins the change that r asks for. Any other code than OK is the answer instead.
func (p *Replica) reconfigure(r *zab.Request, origin zab.ServerID, out *Actions) wire.Code {
	next, code, err := p.requested(r, origin)
	switch {
	case err != nil:
		p.lead.refused = RefusedChange{N: p.lead.refused.N + 1, Why: err.Error()}
	case next != nil:
		p.proposeMembership(next, out)
	}
	return code
}

// requested returns the list that r asks for, or why there is none. The checks come in ZooKeeper's order. No list and OK:
// the change has begun under an earlier leader, or earlier in this epoch.
func (p *Replica) requested(r *zab.Request, origin zab.ServerID) (*membership.List, wire.Code, error) {
	m := p.zab.Membership()
	var now *membership.List
	if m.Text != nil {
		now, _ = membership.Parse(m.Text) // it was read before, or it would not be the membership
	}
	var q wire.ReconfigRequest
	d := jute.NewDecoder(r.Body)
	q.Decode(&d)
	present := p.present()
	switch {
	case now != nil && now.Request == r.ID:
		return nil, wire.OK, nil
	case !p.cfg.Reconfig:
		return nil, wire.ReconfigDisabled, errors.New("clients may not change the membership: reconfigEnabled is not true on the leader")
	case d.Err() != nil:
		return nil, wire.MarshallingError, fmt.Errorf("the request cannot be read: %w", d.Err())
	case present.earlier.Has(origin): // it would send more behind this request
		return nil, wire.ReconfigDisabled, fmt.Errorf("the client is at server %d, which runs an earlier version: upgrade it first", origin)
	case !p.lead.pending.Alive(r.Session):
		return nil, wire.SessionExpired, nil
	case m.Alone || p.cfg.Servers == nil || p.cfg.Servers.Alone != 0:
		return nil, wire.Unimplemented, errors.New("this server stands alone: with standaloneEnabled=false and its server line it is an ensemble that can grow")
	case now == nil || now.Old != nil || m.Since > p.zab.Committed(): // a follower may have answered the last one before it is applied here
		return nil, wire.ReconfigInProgress, errors.New("another change of the membership is under way")
	case q.ConfigID != -1 && zab.Zxid(q.ConfigID) != now.Version:
		return nil, wire.BadVersion, fmt.Errorf("the membership has version %x, the client expects %x", uint64(now.Version), uint64(q.ConfigID))
	}
	next, err := now.Change(membership.Change{Joining: q.Joining, Leaving: q.Leaving, Members: q.NewMembers})
	if err != nil {
		return nil, wire.BadArguments, err
	}
	if text := unready(m.Ensemble, next, present); text != "" {
		return nil, wire.NewConfigNoQuorum, errors.New(text)
	}
	if !p.lead.pending.MayReconfigure(r.Auth) {
		return nil, wire.NoAuth, errors.New("the client may not write /zookeeper/config")
	}
	next.Old, next.Request = now, r.ID
	return next, wire.OK, nil
}

// unready says why a change to next cannot begin, "" if it can.
func unready(now *zab.Ensemble, next *membership.List, present presence) string {
	e, err := next.Ensemble()
	if err != nil {
		return err.Error()
	}
	if text := upgradeFirst(now, e, present); text != "" {
		return text
	}
	if !e.Quorum(present.ready) {
		return fmt.Sprintf("of the voters %v in the new list too few are there and in sync: start the new ones with a list that names them as participants, and wait until they serve",
			e.Voters())
	}
	return ""
}

// finish proposes the second txn of a change as soon as the first one is committed and applied. It reports whether it did.
func (p *Replica) finish(out *Actions) bool {
	m := p.zab.Membership()
	if _, next := m.Ensemble.Change(); next == nil || !p.serving || !p.zab.Serving() || m.Since > p.tree.Applied() {
		return false
	}
	l, err := membership.Parse(m.Text)
	if err != nil {
		return false // it was read before, or it would not be the membership
	}
	l.Old = nil
	p.proposeMembership(l, out)
	return true
}

// changed turns the outcome of the txn that completes a change into the answer for the client who asked for it.
func (p *Replica) changed(req *request) {
	r := &p.result
	if r.Code != wire.OK || wire.Op(req.Op) != wire.OpReconfig {
		return
	}
	n, _ := p.tree.Lookup([]byte(configPath))
	r.Op, r.Header.Session, r.Xid = wire.OpReconfig, req.Session, req.Xid
	r.Data, r.Stat = p.shown([]byte(configPath), n)
}
