package zab

import (
	"fmt"
	"slices"
)

// leaderState is what a server knows because it leads, or wants to. It dies with the role (R6).
type leaderState struct {
	learners []*learner // by link

	// Discovery.
	infos        Set   // voters that count and sent FOLLOWERINFO, self included
	present      Set   // voters that sent FOLLOWERINFO, whether they count or not
	highest      Epoch // highest accepted epoch in any FOLLOWERINFO
	epochAcks    Set   // voters that promised the epoch and are not more recent, self included
	otherHistory Set   // voters that hold another history under the same zxids

	// Synchronization.
	initial  Zxid  // end of the initial history; fixed when the phase begins
	newAcks  Set   // voters that acked NEWLEADER, self included
	progress int64 // tick of the last progress towards establishing the epoch
	since    int64 // tick at which the role began

	// Broadcast. A new learner gets what was already sent to the voters or the observers in a stream of its own,
	// and everything later in the messages that all share (R15).
	sent       Zxid         // flushed to the voters
	informed   Zxid         // flushed to the observers; all committed
	commitSent Zxid         // highest commit that was sent to all voters
	acks       tally        // the durable end of the history of each voter that acked NEWLEADER
	counting   Zxid         // Since of the membership whose voters acks counts
	sentAt     []Zxid       // sent at the end of each of the last SyncTicks ticks, by tick modulo length
	rounds     confirmation // confirmation rounds and the barriers that wait for them
}

func newLeaderState(p *Peer) *leaderState {
	l := &leaderState{
		highest:  max(p.highestClaimed, p.acceptedEpoch),
		progress: p.now,
		since:    p.now,
		acks:     newTally(p.Ensemble()),
		counting: p.members.last().Since,
		sentAt:   make([]Zxid, p.cfg.SyncTicks+1),
		rounds:   confirmation{echoes: newTally(p.Ensemble())},
	}
	l.infos.Add(p.cfg.ID)
	l.present.Add(p.cfg.ID)
	return l
}

// stage is how far a learner has come on its link.
type stage uint8

const (
	connected  stage = iota // nothing came yet
	informed                // FOLLOWERINFO came
	invited                 // LEADERINFO was sent
	promised                // ACKEPOCH came; waits for the initial history to be fixed
	subscribed              // its stream was sent, and it gets all that is broadcast
	synced                  // acked NEWLEADER
)

// learner is the leader's view of one link.
type learner struct {
	link          LinkID
	server        ServerID
	votes         bool // a follower, which acks proposals; false: an observer
	counts        bool // its promises and acks count, if it is a voter of the membership
	maybeWiped    bool // it may have lost its disk and its promises: it counts from its next link on
	lostPromises  bool // it counts although it may have lost earlier promises: see countAll and countPromises
	otherEnsemble bool // it holds the history of another ensemble
	oldVersion    bool // it runs the first release, which knows no memberships
	newPromise    bool // it promised the epoch on this link; only then the promise can count
	stage         stage
	last          Zxid   // its last zxid, from ACKEPOCH
	sum           uint64 // and the fingerprint of that txn, if it knows it
	sync          string // row of the sync table that was chosen

	delimiter Zxid  // NEWLEADER was sent behind this zxid, so its ack covers everything up to it
	acked     Zxid  // everything up to it is durable there
	lastHeard int64 // tick of the last sign of life
	advanced  int64 // tick at which acked last grew or its stream last moved
	current   bool  // has caught up with the live proposals once
}

func (l *leaderState) add(p *Peer, link LinkID, server ServerID) {
	l.learners = append(l.learners, &learner{link: link, server: server, lastHeard: p.now})
	slices.SortFunc(l.learners, func(a, b *learner) int {
		if a.link < b.link {
			return -1
		}
		return 1
	})
}

func (l *leaderState) find(link LinkID) *learner {
	for _, ln := range l.learners {
		if ln.link == link {
			return ln
		}
	}
	return nil
}

// remove forgets a link. The acks of its server stay counted, because they were about durable txns (R14). Its
// echoes do not, because they are valid only as long as the link lives.
func (l *leaderState) remove(ln *learner) {
	l.learners = slices.DeleteFunc(l.learners, func(other *learner) bool { return other == ln })
	l.rounds.forget(ln)
}

// drop closes the link of a learner, which will connect again.
func (p *Peer) drop(ln *learner, out *Actions) {
	out.Close = append(out.Close, ln.link)
	p.asLeader.remove(ln)
}

// refuse closes the link of a learner that broke no rule but cannot be served now.
func (p *Peer) refuse(ln *learner, k Kind, text string, out *Actions) {
	out.Violations = append(out.Violations, Violation{Link: ln.link, Kind: k, Text: text})
	p.drop(ln, out)
}

// onFollowerInfo handles the first message of a learner. It may complete the quorum that the choice of an epoch
// needs. After that choice the learner gets the same LEADERINFO as the others.
func (p *Peer) onFollowerInfo(link LinkID, m *Message, out *Actions) {
	ln := p.asLeader.find(link)
	if ln.stage != connected {
		p.violation(link, m.Kind, "second one on this link", out)
		return
	}
	if !p.admit(ln, m, out) {
		return
	}
	switch {
	case p.epoch == 0:
		p.tryEpoch(out)
	case ln.otherEnsemble:
		p.inviteOther(ln, out)
	case m.Epoch > p.epoch:
		p.lockedOut(ln, m, out)
	default:
		p.invite(ln, out)
	}
}

// admit checks a FOLLOWERINFO and stores what it says. Only voters count (ZOOKEEPER-2959). A voter that
// introduces itself as an observer has lost its disk and its promises, so it does not count.
func (p *Peer) admit(ln *learner, m *Message, out *Actions) bool {
	voter, fixed := p.Ensemble().IsVoter(ln.server), p.cfg.Memberships == nil
	switch {
	case m.Server != ln.server:
		p.violation(ln.link, m.Kind, fmt.Sprintf("server %d says it is %d", ln.server, m.Server), out)
		return false
	case !voter && !m.Observer && fixed:
		p.violation(ln.link, m.Kind, fmt.Sprintf("server %d wants to vote; here it observes", ln.server), out)
		return false
	case m.Epoch > MaxEpoch:
		p.violation(ln.link, m.Kind, fmt.Sprintf("epoch %d is too large", m.Epoch), out)
		return false
	case m.Epoch == MaxEpoch && p.epoch != MaxEpoch:
		// No epoch could follow. The epochs may be used up by leaders, one after the other, but not by the
		// claim of a single server.
		p.violation(ln.link, m.Kind, fmt.Sprintf("epoch %d is the last one there is: no leader could come after it", m.Epoch), out)
		return false
	}
	l := p.asLeader
	ln.stage = informed
	kin := p.kinshipOf(m)
	ln.votes, ln.otherEnsemble, ln.maybeWiped = !m.Observer, kin == otherHistory, m.MaybeWiped || kin != sameHistory
	ln.oldVersion = m.Members == 0
	if ln.otherEnsemble {
		return true // its promises were made to another ensemble
	}
	l.highest = max(l.highest, m.Epoch)
	p.highestClaimed = max(p.highestClaimed, m.Epoch)
	if ln.votes && p.sameMembership(m) {
		if ln.counts = kin == sameHistory; ln.counts {
			l.infos.Add(ln.server)
		}
		l.present.Add(ln.server)
		p.countAll()
	}
	return true
}

// tryEpoch chooses the epoch when a quorum, self included, has sent its accepted epochs: one more than
// the highest. This server's own promise is durable before the epoch is sent to others (R3, ZOOKEEPER-1291),
// or a crash could make two leaders use the same epoch.
func (p *Peer) tryEpoch(out *Actions) {
	l := p.asLeader
	if p.epoch != 0 || !p.Ensemble().Quorum(l.infos) || p.waitsForVoters() {
		return
	}
	if l.highest >= MaxEpoch {
		panic(fmt.Sprintf("zab: server %d: epoch %d was accepted and is the last one there is: "+
			"export the data and start a new ensemble", p.cfg.ID, l.highest))
	}
	p.epoch = l.highest + 1
	p.highestClaimed = p.epoch
	l.progress = p.now
	p.persistAcceptedEpoch(p.epoch, out)
	for _, ln := range l.learners {
		if ln.stage == informed && !ln.otherEnsemble {
			p.invite(ln, out)
		}
	}
}

func (p *Peer) invite(ln *learner, out *Actions) {
	ln.stage = invited
	out.afterSync(ln.link, &Message{Kind: LeaderInfo, Epoch: p.epoch, Ensemble: p.announcedName()})
}

// inviteOther sends LEADERINFO to a server with the history of another ensemble, which makes that server put its
// data aside. A leader that never gets a quorum must not cause that, so the epoch has to be established first.
func (p *Peer) inviteOther(ln *learner, out *Actions) {
	if ln.otherEnsemble && p.phase == Broadcast && p.Name() != 0 && ln.stage == informed {
		p.invite(ln, out)
	}
}

// countAll also counts voters that may have lost their promises, as soon as all voters are connected: together they
// know everything that any server can know.
func (p *Peer) countAll() {
	l := p.asLeader
	for _, id := range p.Ensemble().Voters() {
		if !l.present.Has(id) {
			return
		}
	}
	for _, ln := range l.learners {
		if l.present.Has(ln.server) && ln.votes && !ln.otherEnsemble {
			ln.lostPromises = ln.lostPromises || !ln.counts
			ln.counts = true
			l.infos.Add(ln.server)
		}
	}
	p.countPromises()
}

// countPromises counts the promises of voters that may have lost earlier ones, as soon as all voters have promised.
// Until then, a voter without a promise may hold a txn that was committed with the lost copy; its promise would show it.
func (p *Peer) countPromises() {
	l := p.asLeader
	var heard Set
	heard.Add(p.cfg.ID)
	for _, ln := range l.learners {
		if ln.stage >= promised {
			heard.Add(ln.server)
		}
	}
	for _, id := range p.Ensemble().Voters() {
		if !heard.Has(id) {
			return
		}
	}
	for _, ln := range l.learners {
		if ln.lostPromises && ln.newPromise && ln.stage >= promised {
			l.epochAcks.Add(ln.server)
		}
	}
}

func (ln *learner) needsAllPromises() bool { return ln.lostPromises }

// lockedOut handles a server that has promised a later epoch to a leader that then failed. The server cannot
// join before the next election, and nothing would start one: the ensemble would run without its fault
// tolerance without a message. So this leader gives up its role; the next epoch will exceed the promised one
// (D3). This interrupts the service for a moment, so it happens at most once in InitTicks. Until then the
// server's link is closed, and it connects again.
func (p *Peer) lockedOut(ln *learner, m *Message, out *Actions) {
	p.refuse(ln, m.Kind, fmt.Sprintf("server %d promised epoch %d, this is %d: a new one is needed",
		ln.server, m.Epoch, p.epoch), out)
	if p.lockedOutYet && p.now-p.lockedOutAt <= int64(p.cfg.InitTicks) {
		return
	}
	p.lockedOutYet, p.lockedOutAt = true, p.now
	p.leave(LockedOut, out)
}

// onAckEpoch handles a promise. In discovery, a promise from a server with a more recent history means that
// the election was wrong; the link of that server is closed and its promise does not count. Later nothing is
// compared: a more recent history then belongs to an epoch that was never established, and synchronization
// cuts it off (X1).
func (p *Peer) onAckEpoch(link LinkID, m *Message, out *Actions) {
	ln := p.asLeader.find(link)
	switch {
	case ln.stage != invited:
		p.violation(link, m.Kind, "not asked for", out)
		return
	case m.Epoch > p.epoch:
		p.violation(link, m.Kind, fmt.Sprintf("current epoch %d in epoch %d", m.Epoch, p.epoch), out)
		return
	}
	ln.last, ln.sum = m.Zxid, m.Sum
	if p.phase != Discovery {
		p.startSync(ln, out)
		return
	}
	if !p.sameBranch(ln, m, out) {
		return
	}
	moreRecent := m.Epoch > p.currentEpoch || m.Epoch == p.currentEpoch && m.Zxid > p.history.Last()
	// A server without weight cannot lead in place of this one. If neither has a txn, its later epoch is nothing to wait for.
	harmless := m.Zxid == 0 && p.history.Last() == 0 && !p.Ensemble().Electable(ln.server)
	if ln.votes && moreRecent && !harmless {
		if p.startsHistory() || p.holdsToken() {
			p.leave(OtherHistory, out) // the history must start from the more recent data
			return
		}
		if slices.ContainsFunc(p.asLeader.learners, (*learner).needsAllPromises) {
			p.leave(Outdated, out) // its quorum includes a wiped voter, which never counts without this promise
			return
		}
		p.refuse(ln, m.Kind, fmt.Sprintf("server %d is more recent: (%d %v), this one is at (%d %v)",
			ln.server, m.Epoch, m.Zxid, p.currentEpoch, p.history.Last()), out)
		return
	}
	ln.stage = promised
	ln.newPromise = !m.NoCount
	if ln.counts && !ln.lostPromises && ln.newPromise {
		p.asLeader.epochAcks.Add(ln.server)
	}
	p.countPromises()
	p.tryInitial(out)
}

// tryInitial ends discovery when a quorum has promised. The history of this server is now the initial
// history of the epoch.
func (p *Peer) tryInitial(out *Actions) {
	l := p.asLeader
	if p.phase != Discovery || p.epoch == 0 || p.durableAccepted != p.epoch {
		return
	}
	l.epochAcks.Add(p.cfg.ID)
	if !p.Ensemble().Quorum(l.epochAcks) || p.awaitsBetterData() || p.mustYield() {
		return
	}
	p.phase = Synchronization
	l.progress = p.now
	l.initial = p.history.Last()
	l.sent, l.informed = l.initial, l.initial
	p.persistCurrentEpoch(p.epoch, 0, out)
	for _, ln := range slices.Clone(l.learners) { // a stream may be refused and drop its learner
		if ln.stage == promised {
			p.startSync(ln, out)
		}
	}
}

// leaderDurable continues what waited for the disk of this server.
func (p *Peer) leaderDurable(out *Actions) {
	switch p.phase {
	case Discovery:
		p.tryInitial(out)
	case Synchronization:
		p.tryEstablish(out)
	default:
		p.asLeader.acks.raise(p.cfg.ID, uint64(p.lastDurable))
		p.tryCommit(out)
	}
}

// leaderTick drops learners, and gives up the role, when they take too long.
func (p *Peer) leaderTick(out *Actions) {
	l := p.asLeader
	kept := l.learners[:0]
	var live Set
	live.Add(p.cfg.ID)
	for _, ln := range l.learners {
		if text := p.overdue(ln); text != "" {
			out.Violations = append(out.Violations, Violation{Link: ln.link, Text: text})
			out.Close = append(out.Close, ln.link)
			l.rounds.forget(ln)
			continue
		}
		kept = append(kept, ln)
		if ln.stage == synced && ln.counts {
			live.Add(ln.server)
		}
	}
	clear(l.learners[len(kept):])
	l.learners = kept
	switch {
	case p.phase == Broadcast && !p.Ensemble().Quorum(live): // R23
		p.leave(QuorumLost, out)
		return
	case p.phase == Broadcast && p.lastDurable < l.sentBefore(p.now) && len(p.Ensemble().Voters()) > 1:
		p.leave(DiskHangs, out) // ZOOKEEPER-2247. A single voter goes on: no other server could lead.
		return
	case p.phase != Broadcast && p.now-l.progress > int64(p.cfg.InitTicks):
		p.leave(NoQuorumInTime, out)
		return
	case p.mustYield():
		p.leave(OtherHistory, out)
		return
	case p.removed():
		p.leave(Removed, out)
		return
	}
	if p.epoch == 0 {
		p.tryEpoch(out) // it may have waited long enough for other voters
		return
	}
	p.reconnectWiped(out)
	for _, ln := range l.learners {
		p.inviteOther(ln, out)
	}
	l.sentAt[p.now%int64(len(l.sentAt))] = l.sent
	if p.phase >= Synchronization && p.now-l.rounds.pinged >= int64(p.cfg.PingTicks) {
		l.rounds.due = true
	}
}

// overdue says why a learner must be dropped, "" if it need not be. A learner whose disk does not sync is useless
// although it answers pings, so its oldest unacked proposal may not be older than SyncTicks. A learner that still
// receives its stream only has to make progress.
func (p *Peer) overdue(ln *learner) string {
	l, limit := p.asLeader, int64(p.cfg.SyncTicks)
	if ln.stage != synced {
		if p.now-ln.lastHeard > int64(p.cfg.InitTicks) {
			return fmt.Sprintf("server %d made no progress for %d ticks", ln.server, p.cfg.InitTicks)
		}
		return ""
	}
	if p.now-ln.lastHeard > limit {
		return fmt.Sprintf("server %d was silent for %d ticks", ln.server, limit)
	}
	if !ln.votes || p.phase != Broadcast {
		return ""
	}
	old := l.sentBefore(p.now)
	switch {
	case ln.acked >= old:
		ln.current = true
	case ln.current, p.now-ln.advanced > limit:
		return fmt.Sprintf("server %d acked up to %v only, %v was sent %d ticks ago",
			ln.server, ln.acked, old, limit)
	}
	return ""
}

// sentBefore returns the last zxid that had been sent to the voters SyncTicks ago. leaderTick calls it before it
// overwrites the same element with the newest one.
func (l *leaderState) sentBefore(now int64) Zxid { return l.sentAt[now%int64(len(l.sentAt))] }

func (p *Peer) checkLeader() {
	l := p.asLeader
	switch {
	case p.leader != p.cfg.ID:
		p.bug("leads for somebody else")
	case p.epoch != 0 && p.acceptedEpoch != p.epoch:
		p.bug("leads an epoch that it did not promise to itself (R3)")
	case p.phase >= Synchronization && p.currentEpoch != p.epoch:
		p.bug("leads an epoch whose initial history is not its own")
	case p.phase == Synchronization && p.history.Last() != l.initial:
		p.bug("history changed before the epoch was established")
	case p.phase == Broadcast && p.committed < l.initial:
		p.bug("established without its initial history")
	case p.history.Last() > l.initial && p.phase == Broadcast && p.history.Last().Epoch() != p.epoch:
		p.bug("proposed in another epoch than its own")
	case l.sent > p.history.Last() || p.phase == Broadcast && l.informed > p.committed:
		p.bug("sent what it does not have, or informed of what is not committed")
	}
}
