package zab

import "slices"

// Membership says which servers the ensemble consists of from one txn on. Each server uses the last one in its own
// history, whether that is committed or not. Each txn is committed by a quorum of the membership that is in force at
// its zxid. docs/PROTOCOL.md explains why any two quorums have a server in common.
type Membership struct {
	Ensemble *Ensemble // who votes; joint while one list replaces another
	Since    Zxid      // the txn that set it; 0: the history has none, and the configuration counts
	Name     uint64    // of the ensemble, drawn at random when it was founded; servers with another name hold another history
	Alone    bool      // set by a standalone server, which may become the first server of an ensemble
	Text     []byte    // as in the txn; it is sent with a snapshot

	// Origin is the zxid of restored, imported or recovered data whose history has not started
	// yet. Name is then a token, Since is 0, and the configuration supplies the Ensemble.
	Origin Zxid
}

// MembershipReader finds memberships in txns. The owner of a Peer implements it, because it knows how they are encoded.
type MembershipReader interface {
	// InTxn returns the membership that a txn sets, nil if it sets none. It is called for each txn.
	InTxn(data []byte) *Membership
	// Decode returns the membership of a Text, nil if it holds none.
	Decode(text []byte) *Membership
}

// memberships are the memberships of a history, oldest first. The first is in force at the newest snapshot.
type memberships []Membership

func (ms memberships) last() *Membership { return &ms[len(ms)-1] }

// truncate drops the memberships of txns after p. The first one stays, because it is committed.
func (ms *memberships) truncate(p Zxid) {
	n := len(*ms)
	for n > 1 && (*ms)[n-1].Since > p {
		n--
	}
	*ms = (*ms)[:n:n]
}

// forget drops those that were replaced at or before z.
func (ms *memberships) forget(z Zxid) {
	n := 0
	for n+1 < len(*ms) && (*ms)[n+1].Since <= z {
		n++
	}
	*ms = slices.Delete(*ms, 0, n)
}

// at returns the membership in force at z. It is in force from the txn that sets it.
func (ms memberships) at(z Zxid) *Membership {
	n := len(ms) - 1
	for n > 0 && ms[n].Since > z {
		n--
	}
	return &ms[n]
}

// Membership returns the last membership in the history of this server.
func (p *Peer) Membership() *Membership { return p.members.last() }

// Ensemble returns the membership that this server uses now.
func (p *Peer) Ensemble() *Ensemble {
	if p.Founding() {
		return p.cfg.Ensemble
	}
	return p.members.last().Ensemble
}

// Founding reports whether this server belongs to no ensemble yet: its history has no membership, or one of a
// standalone server while the configuration names other servers. Then the configuration counts, and a quorum of such
// servers with the same list can found an ensemble.
func (p *Peer) Founding() bool {
	if p.cfg.Memberships == nil {
		return false
	}
	m := p.members.last()
	return m.Since == 0 || m.Alone && m.Ensemble.VotersDigest() != p.cfg.Ensemble.VotersDigest()
}

// MayLead reports whether this server may be elected. A server that a change removes may be elected as long as it does
// not know that the change is committed: its history may be the only one that is recent enough to complete the change.
func (p *Peer) MayLead() bool {
	m := p.members.last()
	return !p.silent && (p.Ensemble().Electable(p.cfg.ID) ||
		m.Since > p.committed && len(p.members) > 1 && p.members[len(p.members)-2].Ensemble.Electable(p.cfg.ID))
}

// addMembership adds the membership that a txn sets, if it sets one, and reports whether it did.
func (p *Peer) addMembership(ms *memberships, t Txn) bool {
	if p.cfg.Memberships == nil {
		return false
	}
	m := p.cfg.Memberships.InTxn(t.Data)
	if m == nil {
		return false
	}
	m.Since = t.Zxid
	*ms = append(*ms, *m)
	return true
}

// decodeMemberships returns the memberships of a history that starts with a snapshot.
func (p *Peer) decodeMemberships(text []byte) memberships {
	if p.cfg.Memberships != nil && len(text) > 0 {
		if m := p.cfg.Memberships.Decode(text); m != nil {
			if m.Origin != 0 {
				m.Ensemble = p.cfg.Ensemble
			}
			return memberships{*m}
		}
	}
	return memberships{{Ensemble: p.cfg.Ensemble}}
}

// waitsForVoters reports whether this leader is about to start a history and still waits for voters
// that may have more recent data.
func (p *Peer) waitsForVoters() bool {
	l := p.asLeader
	if !p.Founding() || p.currentEpoch != 0 && !p.holdsToken() || p.now-l.since >= int64(p.cfg.FoundTicks) {
		return false
	}
	return slices.ContainsFunc(p.Ensemble().Voters(), func(id ServerID) bool { return !l.present.Has(id) })
}

// resetEchoes counts the replies to pings by the membership that this leader has just appended. Txns before it are
// still committed by the voters of the previous one (tryCommit).
func (p *Peer) resetEchoes() {
	l := p.asLeader
	l.rounds.echoes = newTally(p.Ensemble())
	l.rounds.echoes.set(p.cfg.ID, l.rounds.last)
	l.rounds.due = true
}

// resetAcks counts acks by the voters of m from now on. Acks that they have already sent stay counted.
func (p *Peer) resetAcks(m *Membership) {
	l := p.asLeader
	old := l.acks
	l.acks, l.counting = newTally(m.Ensemble), m.Since
	for _, r := range old.reached {
		l.acks.raise(r.server, r.value)
	}
	for _, ln := range l.learners {
		if ln.counts {
			l.acks.raise(ln.server, uint64(ln.acked))
		}
	}
	l.acks.raise(p.cfg.ID, uint64(p.lastDurable))
}

// removed reports whether a completed change has removed this leader from the voters.
func (p *Peer) removed() bool {
	m := p.members.last()
	return p.phase == Broadcast && p.cfg.Memberships != nil && m.Since != 0 && m.Since <= p.committed &&
		m.Ensemble.next == nil && !p.Founding() && !m.Ensemble.IsVoter(p.cfg.ID)
}

// reconnectWiped closes the links of servers that did not count because their disk may have been wiped, and that are
// synced now. They connect again at once, and count. One that is no voter yet does so before a change makes it one.
func (p *Peer) reconnectWiped(out *Actions) {
	if p.phase != Broadcast {
		return
	}
	for _, ln := range slices.Clone(p.asLeader.learners) {
		if ln.maybeWiped && !ln.counts && ln.stage == synced && (ln.votes || p.Ensemble().IsVoter(ln.server)) {
			p.drop(ln, out)
		}
	}
}

// MayVote reports whether this server follows a leader instead of observing it: it is a voter, is configured as one, or was asked to vote.
func (p *Peer) MayVote() bool {
	return !p.silent && (p.Ensemble().IsVoter(p.cfg.ID) || p.cfg.Ensemble.IsVoter(p.cfg.ID) || p.askedToVote)
}

// AskToVote says whether another server takes this one for a voter. An observer may have missed the txn that made it one, and without its
// vote there may be no leader to send it that txn. To follow is always safe: the leader counts by its own membership.
func (p *Peer) AskToVote(asked bool) { p.askedToVote = asked }

// after returns the membership that replaced the one in force at z.
func (ms memberships) after(z Zxid) *Membership {
	i := slices.IndexFunc(ms, func(m Membership) bool { return m.Since > z })
	return &ms[i]
}

// startsHistory reports whether this leader would start the history of a new ensemble. A quorum cannot prove that no
// server has a history yet, so every connected voter must have sent its last zxid first.
func (p *Peer) startsHistory() bool {
	return p.Founding() && p.currentEpoch == 0 && p.history.Last() == 0
}

// awaitsBetterData reports whether this leader is about to start a history and must first hear a
// connected voter, which may have more recent data. A quorum cannot rule that out.
func (p *Peer) awaitsBetterData() bool {
	return (p.startsHistory() || p.holdsToken()) && slices.ContainsFunc(p.asLeader.learners, func(ln *learner) bool {
		return ln.votes && !ln.otherEnsemble && (ln.stage == informed || ln.stage == invited)
	})
}

// mustYield reports whether this leader would bootstrap an empty ensemble although a connected
// server holds data.
func (p *Peer) mustYield() bool {
	return p.phase == Discovery && p.startsHistory() &&
		slices.ContainsFunc(p.asLeader.learners, func(ln *learner) bool { return ln.otherEnsemble })
}

// truncateLimit returns the zxid up to which the history of this server must not be cut off. A standalone server has
// committed everything that it has.
func (p *Peer) truncateLimit() Zxid {
	if p.members.last().Alone {
		return p.history.Last()
	}
	return p.committed
}
