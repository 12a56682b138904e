package replica

import (
	"fmt"
	"slices"

	"quoll/membership"
	"quoll/tree"
	"quoll/zab"
)

// Membership changes through zoo.cfg. A server's configured list is a wish, a desired membership,
// if it was edited since the membership last changed; otherwise it is stale and has no effect. The
// leader adopts a wish once a quorum of the current voters and a quorum of the new ones have it.

// wish is the server list in one server's configuration.
type wish struct {
	list   *membership.List
	digest uint64 // of its voters
	voters *zab.Ensemble
}

func newWish(l *membership.List) *wish {
	e, err := l.Ensemble()
	if err != nil {
		return nil // this server's list was validated; another server's invalid list is ignored
	}
	return &wish{list: l, digest: e.VotersDigest(), voters: e}
}

// agrees reports whether two servers want the same change of a membership with these voters. For
// a change of the voters nothing else needs to match.
func (w *wish) agrees(other *wish, voters uint64) bool {
	return w.digest == other.digest && (w.digest != voters || compatible(w.list, other.list))
}

// compatible reports whether two lists name the same servers and contradict each other nowhere.
func compatible(a, b *membership.List) bool {
	return len(a.Servers) == len(b.Servers) && !slices.ContainsFunc(a.Servers, func(s membership.Server) bool {
		o := b.Server(s.ID)
		return o == nil || o.Address != s.Address && !o.Anywhere() && !s.Anywhere() ||
			o.Client != s.Client && o.Client != "" && s.Client != ""
	})
}

// Wish returns the version of the membership that the configured voters are to replace, or 0 if
// that is not known yet. The host persists it with a digest of the voters and passes it as
// Config.WishSince.
func (p *Replica) Wish() zab.Zxid { return p.wishSince }

// Edit is like Wish for the whole configured list, including addresses and observers. The host
// passes it as Config.EditSince.
func (p *Replica) Edit() zab.Zxid { return p.editSince }

// wishes returns the configured list if it is to replace the membership. The voters have their own
// version, so that editing an address in a stale file does not also bring back its old voters.
func (p *Replica) wishes() *wish {
	m := p.zab.Membership()
	if p.wish == nil || m.Since == 0 {
		return nil
	}
	if m.Ensemble.VotersDigest() != p.wish.digest {
		if p.wishSince == m.Since {
			return p.wish
		}
		return nil
	}
	if p.editSince == m.Since {
		if now, err := membership.Parse(m.Text); err == nil && !compatible(now, p.wish.list) {
			return p.wish
		}
	}
	return nil
}

// readBefore is the version of a list that was read when the history had no membership. It is not
// a zxid, so the list has no effect if the process exits before it sees the first membership.
const readBefore zab.Zxid = 1

// NoWish is the Config.WishSince and Config.EditSince of a list that must never replace a
// membership.
const NoWish = readBefore

// relate runs when this server begins to serve, and records which membership a newly edited list
// is to replace. In a new ensemble that is the first one, which founded reports.
func (p *Replica) relate(out *Actions) {
	if p.cfg.Servers == nil {
		return
	}
	m := p.zab.Membership()
	if p.wishSince == 0 {
		p.wishSince = max(m.Since, readBefore)
		p.awaitsFirst = m.Since == 0
	}
	if p.editSince == 0 {
		p.editSince = max(m.Since, readBefore)
	}
	if m.Since != 0 {
		p.tellWish(out)
	}
}

// founded sees each transaction that is applied while this server awaits the first membership.
func (p *Replica) founded(txn zab.Txn) {
	if _, ok := tree.MembershipOf(txn.Data); ok {
		p.wishSince, p.editSince, p.awaitsFirst, p.tells = txn.Zxid, txn.Zxid, false, true
	}
}

// tellWish sends this server's wish to the leader.
func (p *Replica) tellWish(out *Actions) {
	if p.Leads() {
		return
	}
	var text []byte // an empty wish withdraws that of an earlier process
	if w := p.wishes(); w != nil {
		l := *w.list
		l.Version = p.zab.Membership().Since // the membership may change while the wish is in flight
		text = l.Append(nil)
	}
	p.zab.ToLeader(&zab.Message{Kind: zab.Wish, Membership: text}, &out.Actions)
}

// wished records a learner's wish, unless it refers to a membership that has been replaced.
func (p *Replica) wished(from zab.ServerID, text []byte) {
	p.dropOldWishes()
	delete(p.lead.wishes, from)
	if l, err := membership.Parse(text); err == nil && (l.Version == 0 || l.Version == p.lead.wishedAt) {
		if w := newWish(l); w != nil {
			p.lead.wishes[from] = w
		}
	}
}

// dropOldWishes forgets all wishes once the membership has changed.
func (p *Replica) dropOldWishes() {
	if since := p.zab.Membership().Since; since != p.lead.wishedAt {
		clear(p.lead.wishes)
		p.lead.wishedAt = since
	}
}

// fulfil returns the list that enough servers wish for. Otherwise it returns nil, and lead.awaits
// says what the best-supported wish lacks.
func (p *Replica) fulfil(now *membership.List) *membership.List {
	p.lead.awaits = ""
	wishes := p.lead.wishes
	if w := p.wishes(); w != nil {
		wishes[p.cfg.ID] = w
	} else {
		delete(wishes, p.cfg.ID)
	}
	if len(wishes) == 0 {
		return nil
	}
	present, current, support := p.present(), p.zab.Membership().Ensemble, 0
	for _, id := range present.ids {
		w := wishes[id]
		if w == nil {
			continue
		}
		var having zab.Set
		var lists []*membership.List
		for _, other := range present.ids {
			if o := wishes[other]; o != nil && w.agrees(o, current.VotersDigest()) {
				having.Add(other)
				if w.voters.IsVoter(other) { // a server that leaves still lists itself as an observer
					lists = append(lists, o.list)
				}
			}
		}
		awaits := missing(current, w.voters, having, present)
		if awaits == "" {
			p.lead.awaits = ""
			return merge(now, lists)
		}
		if having.Len() > support {
			p.lead.awaits, support = awaits, having.Len()
		}
	}
	return nil
}

// missing says what a change from now to next waits for, or returns "" if it may begin. The servers
// that are configured with it must be a quorum of both, so neither a minority of the voters nor any
// number of outsiders can change the membership.
func missing(now, next *zab.Ensemble, having zab.Set, present presence) string {
	if text := upgradeFirst(now, next, present); text != "" {
		return text
	}
	without := func(e *zab.Ensemble, s zab.Set) []zab.ServerID {
		return slices.DeleteFunc(slices.Clone(e.Voters()), s.Has)
	}
	switch {
	case !next.Quorum(present.set):
		return fmt.Sprintf("too few of the new voters %v are running and in sync: start servers %v with the new list",
			next.Voters(), without(next, present.set))
	case !now.Quorum(having):
		return fmt.Sprintf("too few of the current voters %v have the new list (voters %v): if it is intended, restart more of servers %v with it",
			now.Voters(), next.Voters(), without(now, having))
	case !next.Quorum(having):
		return fmt.Sprintf("too few of the new voters %v have the new list: restart more of servers %v with it",
			next.Voters(), without(next, having))
	}
	return ""
}

// merge returns the first of the agreeing lists, completed from the others and from the current
// membership. Operators often write 0.0.0.0 for the local server, and a client address only for it.
func merge(now *membership.List, lists []*membership.List) *membership.List {
	l := *lists[0]
	l.Servers = slices.Clone(l.Servers)
	for i := range l.Servers {
		s := &l.Servers[i]
		for _, other := range slices.Concat(lists[1:], []*membership.List{now}) {
			o := other.Server(s.ID)
			if o != nil && s.Anywhere() && !o.Anywhere() {
				s.Address = o.Address
			}
			if o != nil && s.Client == "" && other != now {
				s.Client = o.Client
			}
		}
	}
	return &l
}

// Awaits says, on the leader, what a membership change through zoo.cfg is waiting for. It returns
// "" if no server wishes for one.
func (p *Replica) Awaits() string { return p.lead.awaits }
