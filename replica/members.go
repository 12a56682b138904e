package replica

import (
	"fmt"
	"strings"

	"quoll/internal/lineage"
	"quoll/membership"
	"quoll/tree"
	"quoll/zab"
)

// The membership of an ensemble is stored in its log (zab.Membership). This file reads it from
// there, bootstraps the first one, and drives a change through joint consensus. A change is
// requested either through zoo.cfg (wish.go) or by a client (reconfig.go).

// members decodes memberships for Zab.
type members struct{}

// InTxn implements zab.MembershipReader.
func (m members) InTxn(data []byte) *zab.Membership {
	text, ok := tree.MembershipOf(data)
	if !ok {
		return nil
	}
	return m.Decode(text)
}

// Decode implements zab.MembershipReader.
func (members) Decode(text []byte) *zab.Membership {
	if o, ok := lineage.ParseOrigin(text); ok {
		return &zab.Membership{Name: o.Token, Origin: zab.Zxid(o.Position), Text: text}
	}
	l, err := membership.Parse(text)
	if err != nil {
		return nil // not written by a server
	}
	e, err := l.Ensemble()
	if err != nil {
		return nil
	}
	return &zab.Membership{Ensemble: e, Since: l.Version, Name: l.Name, Alone: l.Alone != 0, Text: text}
}

// founders returns the server list that still binds a server which took part in a bootstrap and
// does not know its outcome, or nil.
func founders(cfg *Config, state *zab.State) *wish {
	origin, token := lineage.ParseOrigin(state.Membership)
	joinedEpoch := state.CurrentEpoch > zab.Zxid(origin.Position).Epoch()
	if cfg.Anew || cfg.Founders == nil || !joinedEpoch || len(state.Membership) > 0 && !token {
		return nil
	}
	if cfg.Founders.Server(cfg.ID) == nil {
		return nil // the list came with another server's directory
	}
	for i := range state.Tail {
		if _, ok := tree.MembershipOf(state.Tail[i].Data); ok {
			return nil
		}
	}
	return newWish(cfg.Founders)
}

// Founders returns the server list with which this server would bootstrap an ensemble. The host
// persists it before the Replica starts, and passes it in the next Config.
func (p *Replica) Founders() *membership.List { return p.cfg.Servers }

// followIfRemoved turns an observer that a reconfig has removed into a non-voting follower, as in
// ZooKeeper. An observer sees only committed transactions, so it cannot acknowledge the change that
// promotes it. Where that acknowledgement is needed, operators remove it and add it as a voter.
func (p *Replica) followIfRemoved() {
	member := p.zab.Ensemble().IsMember(p.cfg.ID)
	p.wasMember = p.wasMember || member
	p.zab.AskToVote(p.cfg.Reconfig && p.wasMember && !member)
}

// reformTicks is the interval at which a leader checks whether a membership change is due.
const reformTicks = 10

// reform takes the next step of a membership change, if one is due: it bootstraps the ensemble,
// completes a change, or begins one that enough servers are configured with.
func (p *Replica) reform(out *Actions) {
	if p.cfg.Servers == nil || !p.zab.Serving() || p.now < p.lead.reformAt {
		return
	}
	p.lead.reformAt = p.now + reformTicks
	m := p.zab.Membership()
	if m.Since > p.tree.Applied() {
		return // the previous step is still in flight
	}
	p.dropOldWishes()
	if p.zab.Founding() {
		l := *p.cfg.Servers
		if l.Name = m.Name; l.Name == 0 || lineage.IsToken(l.Name) {
			var list []byte
			if l.Alone == 0 {
				list = l.Append(nil)
			}
			l.Name = lineage.New(m.Name, list, p.cfg.Boot)
		}
		p.proposeMembership(&l, out)
		return
	}
	if m.Text == nil || p.finish(out) {
		return
	}
	l, err := membership.Parse(m.Text)
	if err != nil {
		return
	}
	if next := p.fulfil(l); next != nil {
		next.Name, next.Old = l.Name, l
		p.proposeMembership(next, out)
	}
}

// proposeMembership proposes l as the membership.
func (p *Replica) proposeMembership(l *membership.List, out *Actions) {
	z := p.zab.NextZxid()
	if z == 0 { // the epoch's counter is exhausted (R22), so the next leader continues
		p.zab.Propose(nil, &out.Actions)
		return
	}
	l.Version = z
	var answers zab.RequestID
	if l.Old == nil {
		answers = l.Request
	}
	p.zab.Propose(p.lead.pending.AppendMembership(l.Append(nil), answers, z, p.wallMs, nil), &out.Actions)
}

// presence lists the servers that are in sync with a leader, including the leader.
type presence struct {
	ids     []zab.ServerID
	set     zab.Set
	ready   zab.Set // whose acks count as soon as they are voters
	earlier zab.Set // that run the first release, which cannot change the membership
}

func (p *Replica) present() presence {
	var s presence
	s.ids = append(s.ids, p.cfg.ID)
	s.set.Add(p.cfg.ID)
	s.ready.Add(p.cfg.ID)
	for _, l := range p.zab.Learners() {
		if l.Synced {
			s.ids = append(s.ids, l.Server)
			s.set.Add(l.Server)
			if l.Ready {
				s.ready.Add(l.Server)
			}
		}
		if l.OldVersion {
			s.earlier.Add(l.Server)
		}
	}
	return s
}

// upgradeFirst explains which servers of the first release block any change, or returns "".
func upgradeFirst(now, next *zab.Ensemble, present presence) string {
	for _, id := range next.Voters() {
		if present.earlier.Has(id) {
			return fmt.Sprintf("server %d runs an earlier version: upgrade it first", id)
		}
	}
	var upgraded zab.Set // they must be a quorum on their own, in case the leader fails mid-change
	for _, id := range present.ids {
		if !present.earlier.Has(id) {
			upgraded.Add(id)
		}
	}
	if !now.Quorum(upgraded) {
		return "too few of the current voters run this version: upgrade more of them first"
	}
	return ""
}

// Obstacles explains why a server without a leader has no quorum, for the host to log. It returns
// "" while the server serves, and when it knows of no reason.
func (p *Replica) Obstacles() string {
	if p.serving {
		return ""
	}
	var reasons []string
	add := func(format string, ids []zab.ServerID) {
		if len(ids) > 0 {
			reasons = append(reasons, fmt.Sprintf(format, ids))
		}
	}
	unreachable, foreign, unsynced := p.election.Obstacles()
	if p.zab.Silent() && p.zab.Ensemble().IsVoter(p.cfg.ID) {
		unsynced = append(unsynced, p.cfg.ID)
	}
	add("servers %v are unreachable", unreachable)
	add("servers %v hold another history", foreign)
	add("servers %v cannot vote until a leader has synced them", unsynced)
	return strings.Join(reasons, "; ")
}
