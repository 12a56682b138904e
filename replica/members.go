package replica

import (
	"fmt"

	"quoll/membership"
	"quoll/tree"
	"quoll/zab"
)

// The membership of the ensemble is in the log (zab.Membership). What a server's configuration lists is a wish when
// it was changed since the server read it last: the leader makes the wish the membership, in two txns, as soon
// as those who have it are a quorum and in sync. One that was not changed since is old and means nothing.

// members reads memberships for Zab.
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
	l, err := membership.Parse(text)
	if err != nil {
		return nil // no server has written it
	}
	e, err := l.Ensemble()
	if err != nil {
		return nil
	}
	return &zab.Membership{Ensemble: e, Since: l.Version, Name: l.Name, Alone: l.Alone != 0, Text: text}
}

// wish is the list of servers that the configuration of one of them has.
type wish struct {
	list   *membership.List
	digest uint64 // of its voters
	voters *zab.Ensemble
}

func newWish(l *membership.List) *wish {
	e, err := l.Ensemble()
	if err != nil {
		return nil // the configuration was checked; that of another server is its own concern
	}
	return &wish{list: l, digest: e.VotersDigest(), voters: e}
}

// founders returns the list that binds a server which was part of an epoch and has no membership in its history.
func founders(cfg *Config, state *zab.State) *wish {
	if cfg.Anew || cfg.Founders == nil || state.CurrentEpoch == 0 || len(state.Membership) > 0 {
		return nil
	}
	for i := range state.Tail {
		if _, ok := tree.MembershipOf(state.Tail[i].Data); ok {
			return nil
		}
	}
	return newWish(cfg.Founders)
}

// Founders returns the list with which this server founds an ensemble if it belongs to none. The host keeps it for the
// next Config, before the Replica does anything.
func (p *Replica) Founders() *membership.List { return p.cfg.Servers }

// Wish returns since which membership the list of the configuration is a wish, for the host to keep beside a
// digest of the list and to hand in with the next Config; 0: not known yet.
func (p *Replica) Wish() zab.Zxid { return p.wishSince }

// wishes returns the list of the configuration if it is to become the membership.
func (p *Replica) wishes() *wish {
	m := p.zab.Membership()
	switch {
	case p.wish == nil || m.Since == 0 || m.Ensemble.VotersDigest() == p.wish.digest:
		return nil
	case p.wishSince != m.Since: // the membership has changed since the list was read
		return nil
	}
	return p.wish
}

// readBefore is the wishSince of a list that was read when the history had no membership. It is no zxid, so the list means nothing if
// the process ends before it has seen the first one.
const readBefore zab.Zxid = 1

// NoWish is the Config.WishSince of a list that is never to replace a membership.
const NoWish = readBefore

// relate notes, when this server begins to serve, which membership a new list of the configuration is to replace. In a new
// ensemble that is the first one: founded tells of it.
func (p *Replica) relate(out *Actions) {
	if p.cfg.Servers == nil {
		return
	}
	m := p.zab.Membership()
	if p.wishSince == 0 {
		p.wishSince = max(m.Since, readBefore)
		p.awaitsFirst = m.Since == 0
	}
	if m.Since != 0 {
		p.tellWish(out)
	}
}

// founded is told of each txn that was applied while this server waits for the first membership of its ensemble.
func (p *Replica) founded(txn zab.Txn) {
	if _, ok := tree.MembershipOf(txn.Data); ok {
		p.wishSince, p.awaitsFirst, p.tells = txn.Zxid, false, true
	}
}

// tellWish tells the leader which membership this server wishes.
func (p *Replica) tellWish(out *Actions) {
	if p.Leads() {
		return
	}
	var text []byte // none takes back what an earlier process wished
	if w := p.wishes(); w != nil {
		l := *w.list
		l.Version = p.wishSince // the membership may change while the wish is on its way
		text = l.Append(nil)
	}
	p.zab.ToLeader(&zab.Message{Kind: zab.Wish, Membership: text}, &out.Actions)
}

// wished notes the wish of a learner, unless it names a membership that was replaced since.
func (p *Replica) wished(from zab.ServerID, text []byte) {
	p.dropOldWishes()
	delete(p.lead.wishes, from)
	if l, err := membership.Parse(text); err == nil && (l.Version == 0 || l.Version == p.lead.wishedAt) {
		if w := newWish(l); w != nil {
			p.lead.wishes[from] = w
		}
	}
}

// reformTicks spaces the looks at whether a change of the membership is due.
const reformTicks = 10

// reform has the leader take the next step of a change of the membership, if one is due: found the ensemble,
// complete a change, or begin one that enough servers wish.
func (p *Replica) reform(out *Actions) {
	if p.cfg.Servers == nil || !p.zab.Serving() || p.now < p.lead.reformAt {
		return
	}
	p.lead.reformAt = p.now + reformTicks
	m := p.zab.Membership()
	if m.Since > p.tree.Applied() {
		return // it is under way
	}
	p.dropOldWishes()
	if p.zab.Founding() {
		l := *p.cfg.Servers
		if l.Name = m.Name; l.Name == 0 {
			l.Name = p.cfg.Boot
		}
		p.proposeMembership(&l, out)
		return
	}
	if m.Text == nil {
		return
	}
	if p.finish(out) {
		return
	}
	l, err := membership.Parse(m.Text)
	if err != nil {
		return
	}
	p.lead.awaits = ""
	if next := p.fulfil(l); next != nil {
		next.Name, next.Old = l.Name, l
		p.proposeMembership(next, out)
	}
}

// dropOldWishes forgets all wishes when the membership has changed since, which overtakes them.
func (p *Replica) dropOldWishes() {
	if since := p.zab.Membership().Since; since != p.lead.wishedAt {
		clear(p.lead.wishes)
		p.lead.wishedAt = since
	}
}

// proposeMembership proposes a list as the membership.
func (p *Replica) proposeMembership(l *membership.List, out *Actions) {
	z := p.zab.NextZxid()
	if z == 0 { // the epoch's counter is used up (R22): the next leader goes on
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

// fulfil returns the list that enough servers wish, or nil; then lead.awaits says what is missing.
func (p *Replica) fulfil(now *membership.List) *membership.List {
	wishes := p.lead.wishes
	if w := p.wishes(); w != nil {
		wishes[p.cfg.ID] = w
	} else {
		delete(wishes, p.cfg.ID)
	}
	if len(wishes) == 0 {
		return nil
	}
	present := p.present()
	current := p.zab.Membership().Ensemble
	for _, id := range present.ids {
		w := wishes[id]
		if w == nil || w.digest == current.VotersDigest() {
			continue
		}
		var having zab.Set
		for _, other := range present.ids {
			if o := wishes[other]; o != nil && o.digest == w.digest {
				having.Add(other)
			}
		}
		if p.lead.awaits = missing(current, w.voters, having, present); p.lead.awaits == "" {
			return merge(now, w.list, wishes)
		}
	}
	return nil
}

// present is who is in sync with a leader, itself included.
type presence struct {
	ids     []zab.ServerID
	set     zab.Set
	ready   zab.Set // whose acks count as soon as they are voters
	earlier zab.Set // of an earlier version, which knows of no changes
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

// missing says what a change from one membership to the next waits for, "" if it may begin. Those who wish it must be
// a quorum of the next one, and more than half of the voters who stay; so a single server with a wrong list
// changes nothing.
func missing(now, next *zab.Ensemble, having zab.Set, present presence) string {
	var stay, agree int
	for _, id := range next.Voters() {
		if now.IsVoter(id) {
			stay++
			if having.Has(id) {
				agree++
			}
		}
	}
	if text := upgradeFirst(now, next, present); text != "" {
		return text
	}
	switch {
	case !next.Quorum(present.set):
		return "too few of the servers in the new list are there and in sync"
	case !next.Quorum(having), stay > 0 && 2*agree <= stay:
		return "too few servers have the new list: restart more of them with it"
	}
	return ""
}

// upgradeFirst names servers of an earlier version that stand in the way of any change, "" if none do.
func upgradeFirst(now, next *zab.Ensemble, present presence) string {
	for _, id := range next.Voters() {
		if present.earlier.Has(id) {
			return fmt.Sprintf("server %d runs an earlier version: upgrade it first", id)
		}
	}
	var upgraded zab.Set // they alone must be able to go on, should this leader fail during the change
	for _, id := range present.ids {
		if !present.earlier.Has(id) {
			upgraded.Add(id)
		}
	}
	if !now.Quorum(upgraded) {
		return "too few servers of the present list run this version: upgrade more of them first"
	}
	return ""
}

// merge returns the wished list with an address for each server that others can dial: many operators write 0.0.0.0
// for the server itself, so the word of the others counts.
func merge(now, next *membership.List, wishes map[zab.ServerID]*wish) *membership.List {
	l := *next
	l.Servers = append([]membership.Server(nil), next.Servers...)
	for i := range l.Servers {
		s := &l.Servers[i]
		told := now.Server(s.ID)
		for _, from := range next.Servers {
			if w := wishes[from.ID]; w != nil && from.ID != s.ID {
				if other := w.list.Server(s.ID); other != nil && !other.Anywhere() {
					told = other
					break
				}
			}
		}
		if told != nil && s.Anywhere() {
			s.Address = told.Address
		}
	}
	return &l
}

// Awaits says what a wished change of the membership waits for, on the leader; "" when nothing is wished.
func (p *Replica) Awaits() string { return p.lead.awaits }
