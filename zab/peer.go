package zab

import "fmt"

// DefaultWindowBytes limits the txns kept in memory for learners that were disconnected for a moment: more than a
// second of writes at full load, and no more than 16 B for each of a million znodes. A learner that was away for
// longer is sent txns from the log.
const DefaultWindowBytes = 16 << 20

// Config is what a Peer needs to know. The owner decides how long a tick is.
type Config struct {
	ID       ServerID
	Ensemble *Ensemble // of the configuration; ID is a member

	// Memberships finds changes of the membership in txns. Nil: the membership is always the configured one.
	Memberships MembershipReader
	// StartsEnsemble makes this server the first of a new ensemble that continues its history: the memberships in the
	// history so far do not count.
	StartsEnsemble bool
	// FoundTicks is how long a leader without a history waits for missing voters, which may have one, before it starts a
	// history with a quorum.
	FoundTicks int

	InitTicks int // without progress, discovery and synchronization are given up after this long
	SyncTicks int // in broadcast, the other side is given up after this much silence
	PingTicks int // between pings; well below SyncTicks

	MaxCounter  uint64 // last counter of an epoch (R22); 0: the constant MaxCounter
	WindowBytes int    // committed txns kept in memory; 0: DefaultWindowBytes
	LinkBytes   int    // limit for the queue of one link, for the owner; not used here
}

// State is what recovery found on the disk, after it made all of it durable (R19).
type State struct {
	AcceptedEpoch Epoch
	CurrentEpoch  Epoch
	Snapshot      Zxid    // the tree stands here: committed (R17); 0: empty
	Horizon       Zxid    // the log is complete after this zxid; 0: from the beginning
	History       History // of (Horizon, last]
	Tail          []Txn   // of (Snapshot, last], in order; accepted, not known to be committed
	Last          []byte  // data of the txn at Snapshot; nil: the log does not have it any more
	Membership    []byte  // Text of the one in force at Snapshot; nil: the history has none up to there

	// Silent: the disk is empty although the server is not new, or it holds a copy of another server's data. The promises
	// and acks of this server are lost, so it must not vote before a leader has synced it (zxid -1 in ZooKeeper).
	Silent bool
	// MaybeWiped: the disk was found empty, the operator did not say that this server is new, and the server has been in no
	// epoch since. The disk may have been wiped.
	MaybeWiped bool
}

// Peer is one server's side of the protocol. Its methods are inputs and questions; see the package
// comment for turns. It is not safe for concurrent use.
type Peer struct {
	cfg Config

	role        Role
	phase       Phase
	incarnation uint64 // counts roles entered and left (R6)
	leftFor     Cause  // why the last role was left
	now         int64  // ticks since New
	epoch       Epoch  // of the leadership this role is part of; 0: not known yet
	leader      ServerID
	asLeader    *leaderState  // only while Leading
	asLearner   *learnerState // only while Following or Observing
	parked      []parkedLink  // only while Looking: links from servers that already follow this one

	// What the log will hold when all records handed out are durable, and (from durableAccepted on) what it
	// holds already. Messages about the former leave in AfterSync; decisions of the moment use the latter.
	acceptedEpoch   Epoch
	currentEpoch    Epoch
	history         History
	window          window // the end of history
	durableAccepted Epoch
	durableCurrent  Epoch
	lastDurable     Zxid

	appended   uint64 // number of the last record handed out
	durable    uint64 // number of the last record known to be durable
	pending    marks
	branchedAt uint64 // record of the last truncation or install: until it is durable, lastDurable
	// may name a txn that is not in history, and nothing is delivered.

	members memberships // of history, from the newest snapshot on

	committed   Zxid // known to be committed; never speculative
	delivered   Zxid
	snapshot    Zxid // newest complete snapshot file
	silent      bool
	entered     bool // an epoch was entered since New; the record of that ends silent in the log
	maybeWiped  bool // see State.MaybeWiped
	askedToVote bool // see AskToVote

	highestClaimed Epoch // highest accepted epoch that any server has sent (D3)
	lockedOutAt    int64 // when a leadership was last given up for D3
	lockedOutYet   bool
	outstanding    struct{ n, bytes int } // proposed here, not delivered

	checked struct{ committed, delivered Zxid } // at the last check
}

// New returns the peer of a server that has just recovered. It is Looking.
func New(cfg Config, s State) *Peer {
	if cfg.MaxCounter == 0 {
		cfg.MaxCounter = MaxCounter
	}
	if cfg.WindowBytes == 0 {
		cfg.WindowBytes = DefaultWindowBytes
	}
	if cfg.Ensemble == nil || !cfg.Ensemble.IsMember(cfg.ID) {
		panic(fmt.Sprintf("zab: server %d is not a member of its own ensemble", cfg.ID))
	}
	if s.History.Base() != s.Horizon {
		panic(fmt.Sprintf("zab: horizon %v, but the history starts at %v", s.Horizon, s.History.Base()))
	}
	p := &Peer{
		cfg:             cfg,
		acceptedEpoch:   s.AcceptedEpoch,
		currentEpoch:    s.CurrentEpoch,
		durableAccepted: s.AcceptedEpoch,
		durableCurrent:  s.CurrentEpoch,
		history:         s.History.Clone(),
		window:          newWindow(s.Snapshot, cfg.WindowBytes),
		lastDurable:     s.History.Last(),
		committed:       s.Snapshot,
		delivered:       s.Snapshot,
		snapshot:        s.Snapshot,
		silent:          s.Silent,
		maybeWiped:      s.MaybeWiped && cfg.Memberships != nil,
		highestClaimed:  s.AcceptedEpoch,
	}
	p.window.baseData = s.Last
	p.members = p.decodeMemberships(s.Membership)
	for i := range s.Tail {
		if !p.window.last().Precedes(s.Tail[i].Zxid) {
			panic(fmt.Sprintf("zab: recovered tail: %v cannot follow %v", s.Tail[i].Zxid, p.window.last()))
		}
		p.window.append(s.Tail[i])
		p.addMembership(&p.members, s.Tail[i])
	}
	if cfg.StartsEnsemble {
		p.members = memberships{{Ensemble: cfg.Ensemble, Alone: true}}
	}
	p.check()
	return p
}

// handler is what one role does with one kind of message, and in which phases.
type handler struct {
	in phases
	do func(*Peer, LinkID, *Message, *Actions)
}

// phases is a set of Phase.
type phases uint8

const (
	election  phases = 1 << Election
	discovery phases = 1 << Discovery
	syncing   phases = 1 << Synchronization
	broadcast phases = 1 << Broadcast
)

// handlers lists which role handles which message in which phases. Any other message closes the link (R32).
// Requests, Touch, Revalidate and its reply do not belong to the protocol and never come here.
var handlers = [numRoles][numKinds]handler{
	Looking: {
		FollowerInfo: {election, (*Peer).onParkedInfo},
	},
	Following: {
		LeaderInfo:   {discovery, (*Peer).onLeaderInfo},
		Diff:         {syncing, (*Peer).onDiff},
		Trunc:        {syncing, (*Peer).onTrunc},
		Snap:         {syncing, (*Peer).onSnap},
		NewLeader:    {syncing, (*Peer).onNewLeader},
		UpToDate:     {syncing, (*Peer).onUpToDate},
		Proposal:     {syncing | broadcast, (*Peer).onProposal},
		Commit:       {syncing | broadcast, (*Peer).onCommit},
		Ping:         {syncing | broadcast, (*Peer).onPing},
		BarrierReply: {broadcast, (*Peer).onBarrierReply},
	},
	Observing: {
		LeaderInfo:   {discovery, (*Peer).onLeaderInfo},
		Diff:         {syncing, (*Peer).onDiff},
		Trunc:        {syncing, (*Peer).onTrunc},
		Snap:         {syncing, (*Peer).onSnap},
		NewLeader:    {syncing, (*Peer).onNewLeader},
		UpToDate:     {syncing, (*Peer).onUpToDate},
		Proposal:     {syncing | broadcast, (*Peer).onProposal},
		Inform:       {syncing | broadcast, (*Peer).onInform},
		Commit:       {syncing | broadcast, (*Peer).onCommit},
		Ping:         {syncing | broadcast, (*Peer).onPing},
		BarrierReply: {broadcast, (*Peer).onBarrierReply},
	},
	Leading: {
		FollowerInfo: {discovery | syncing | broadcast, (*Peer).onFollowerInfo},
		AckEpoch:     {discovery | syncing | broadcast, (*Peer).onAckEpoch},
		Ack:          {syncing | broadcast, (*Peer).onAck},
		PingReply:    {syncing | broadcast, (*Peer).onPingReply},
		Barrier:      {broadcast, (*Peer).onBarrier},
	},
}

// Receive handles one message of the protocol. m and the bytes in it belong to the Peer from now on. Messages
// of links that the Peer has closed are dropped (R6, nemesis N4).
func (p *Peer) Receive(link LinkID, m *Message, out *Actions) {
	if !p.knows(link) {
		return
	}
	p.refresh(link)
	switch {
	case !m.Kind.Valid():
		p.violation(link, m.Kind, "unknown kind", out)
	default:
		h := &handlers[p.role][m.Kind]
		switch {
		case h.do == nil:
			p.violation(link, m.Kind, fmt.Sprintf("not for a server that is %v", p.role), out)
		case h.in&(1<<p.phase) == 0:
			p.violation(link, m.Kind, fmt.Sprintf("not in %v", p.phase), out)
		default:
			h.do(p, link, m, out)
		}
	}
	p.check()
}

// Progress says that bytes moved on a link, for instance those of a snapshot. The link's deadline starts
// again, so a long transfer does not time out (ZOOKEEPER-1465).
func (p *Peer) Progress(link LinkID) {
	p.refresh(link)
	if p.asLeader == nil {
		return
	}
	if ln := p.asLeader.find(link); ln != nil {
		ln.advanced = p.now
		if ln.votes && p.phase == Synchronization {
			p.asLeader.progress = p.now
		}
	}
}

// refresh stores that something was received on a link.
func (p *Peer) refresh(link LinkID) {
	switch {
	case p.asLearner != nil && link == p.asLearner.link:
		p.asLearner.lastHeard = p.now
	case p.asLeader != nil:
		if ln := p.asLeader.find(link); ln != nil {
			ln.lastHeard = p.now
		}
	}
}

// Tick says that one tick has passed.
func (p *Peer) Tick(out *Actions) {
	p.now++
	switch {
	case p.asLeader != nil:
		p.leaderTick(out)
	case p.asLearner != nil:
		p.learnerTick(out)
	}
	p.check()
}

// Durable says that all records up to number seq are on disk. The first record in Persist since New has number 1.
func (p *Peer) Durable(seq uint64, out *Actions) {
	if seq > p.appended {
		panic(fmt.Sprintf("zab: record %d reported durable, only %d were handed out", seq, p.appended))
	}
	p.durable = max(p.durable, seq)
	for {
		m, ok := p.pending.pop(seq)
		if !ok {
			break
		}
		p.lastDurable = m.last
		switch m.kind {
		case RecordAcceptedEpoch:
			p.durableAccepted = m.epoch
		case RecordCurrentEpoch:
			p.durableCurrent, p.maybeWiped = m.epoch, false
			// The initial history comes from a leader with the promises of a quorum in which this server did not count. A restart would
			// find the same, so nobody has to wait until the epoch is established, which may take this server.
			p.silent = false
			if m.install != 0 {
				p.installed(m.install, out)
			}
		default: // a txn or a truncation: only the end of the history moves
		}
	}
	switch {
	case p.asLeader != nil:
		p.leaderDurable(out)
	case p.asLearner != nil:
		p.tryServe(out)
	}
	p.deliver(out)
	p.check()
}

// installed makes the received snapshot the tree, because the record that makes its generation the history is
// durable (R10). A crash before that finds the old history untouched.
func (p *Peer) installed(z Zxid, out *Actions) {
	out.install(z)
	p.delivered = max(p.delivered, z)
	p.committed = max(p.committed, z)
}

// persist hands a record to the log and returns its number.
func (p *Peer) persist(r Record, out *Actions) uint64 {
	out.Persist = append(out.Persist, r)
	p.appended++
	return p.appended
}

func (p *Peer) persistAcceptedEpoch(e Epoch, out *Actions) {
	p.acceptedEpoch = e
	n := p.persist(Record{Kind: RecordAcceptedEpoch, Epoch: e}, out)
	p.pending.push(mark{kind: RecordAcceptedEpoch, first: n, seq: n, last: p.history.Last(), epoch: e})
}

// persistCurrentEpoch records that the history logged so far contains the initial history of e. The same record
// makes a generation that was being installed the history, so no crash finds one without the other (R2, R10).
func (p *Peer) persistCurrentEpoch(e Epoch, install Zxid, out *Actions) {
	p.currentEpoch, p.entered = e, true
	n := p.persist(Record{Kind: RecordCurrentEpoch, Epoch: e}, out)
	p.pending.push(mark{
		kind: RecordCurrentEpoch, first: n, seq: n, last: p.history.Last(), epoch: e, install: install,
	})
	if install != 0 {
		p.branchedAt = n
	}
}

// accept appends t to the history and the log and reports whether it may follow there.
func (p *Peer) accept(t Txn, out *Actions) bool {
	if !p.history.Append(t.Zxid) {
		return false
	}
	p.window.append(t)
	if p.addMembership(&p.members, t) && p.asLeader != nil {
		p.resetEchoes()
	}
	n := p.persist(Record{Kind: RecordTxn, Zxid: t.Zxid, Data: t.Data}, out)
	p.pending.push(mark{kind: RecordTxn, first: n, seq: n, last: t.Zxid})
	return true
}

// commit raises the committed zxid to z, a member of the history, and delivers txns.
func (p *Peer) commit(z Zxid, out *Actions) {
	if z <= p.committed {
		return
	}
	p.committed = z
	p.deliver(out)
}

// Recommit reports that the recovered history was already known to be committed up to z before the
// restart, and delivers those transactions. Call it before any other input. It ignores a zxid that
// is not in the history.
func (p *Peer) Recommit(z Zxid, out *Actions) {
	if p.history.Contains(z) {
		p.commit(z, out)
	}
	p.check()
}

// deliver hands out the txns that are committed and durable here (R16). A commit that comes before the local sync
// waits for it, or a crash could leave a tree with txns that are not in its log (ZOOKEEPER-4882).
func (p *Peer) deliver(out *Actions) {
	if p.durable < p.branchedAt {
		return
	}
	to := min(p.committed, p.lastDurable)
	if to <= p.delivered {
		return
	}
	txns := p.window.between(p.delivered, to)
	out.Deliver = append(out.Deliver, txns...)
	if p.outstanding.n > 0 { // then all of txns were proposed here, because the initial history is delivered before the first proposal
		p.outstanding.n -= len(txns)
		for i := range txns {
			p.outstanding.bytes -= txns[i].Size()
		}
	}
	p.delivered = to
	p.trim()
}

// trim frees the memory of txns that are delivered and, on a leader, sent to all learners.
func (p *Peer) trim() {
	keep := p.delivered
	if l := p.asLeader; l != nil && p.phase >= Synchronization {
		keep = min(keep, l.sent, l.informed)
	}
	p.window.trim(keep)
}

// Snapshotted says that the snapshot file at newest is complete and that the log has all txns after horizon.
// A record of it tells a recovery which snapshot must be there. A snapshot of a generation that was replaced
// meanwhile is not in the history any more and is ignored.
func (p *Peer) Snapshotted(newest, horizon Zxid, out *Actions) {
	if newest > p.snapshot && newest <= p.delivered && p.history.Contains(newest) {
		p.snapshot = newest
		p.members.forget(newest)
		p.persist(Record{Kind: RecordSnapshot, Zxid: newest}, out)
	}
	if horizon > p.history.Base() && horizon <= p.snapshot {
		p.history.Rebase(horizon)
	}
	p.check()
}

// Abdicate leaves the role because the server stops or another server should lead.
func (p *Peer) Abdicate(out *Actions) { p.Resign(Asked, out) }

// Resign leaves the role for a cause that only the server knows.
func (p *Peer) Resign(why Cause, out *Actions) {
	if p.role != Looking {
		p.leave(why, out)
	}
	p.check()
}

// check panics when an invariant is broken. It runs after every input, in production too: a crash loses no data,
// but a server that goes on with a broken history may.
func (p *Peer) check() {
	switch {
	case p.delivered > p.committed:
		p.bug("delivered past what is committed")
	case p.delivered > p.lastDurable:
		p.bug("delivered past what is durable (R16)")
	case p.committed > p.history.Last():
		p.bug("committed past the end of the history")
	case p.durable >= p.branchedAt && p.lastDurable > p.history.Last():
		p.bug("durable past the end of the history")
	case p.committed < p.checked.committed || p.delivered < p.checked.delivered:
		p.bug("zxid regressed")
	case p.currentEpoch > p.acceptedEpoch || p.durableCurrent > p.durableAccepted:
		p.bug("current epoch above the accepted one")
	case p.outstanding.n < 0 || p.outstanding.bytes < 0:
		p.bug("delivered as its own proposals what it did not propose")
	case p.window.last() != p.history.Last():
		p.bug("window does not end where the history ends")
	case p.durable >= p.branchedAt && p.window.base > p.delivered:
		p.bug("window lost a txn that is not delivered")
	case p.snapshot < p.history.Base():
		p.bug("log purged above the newest snapshot")
	case (p.role == Looking) != (p.phase == Election),
		(p.role == Leading) != (p.asLeader != nil),
		(p.role == Following || p.role == Observing) != (p.asLearner != nil):
		p.bug("role and phase disagree")
	case p.asLeader != nil:
		p.checkLeader()
	case p.asLearner != nil && p.epoch != 0 && p.acceptedEpoch != p.epoch:
		p.bug("following a leader of another epoch than the one promised (R3)")
	}
	p.checked.committed, p.checked.delivered = p.committed, p.delivered
}

func (p *Peer) bug(what string) {
	panic(fmt.Sprintf("zab: server %d: %s\n"+
		"%v/%v epoch=%d accepted=%d current=%d durable=%d/%d history=(%v %v] window=(%v %v] "+
		"committed=%v delivered=%v snapshot=%v lastDurable=%v records=%d/%d",
		p.cfg.ID, what, p.role, p.phase, p.epoch, p.acceptedEpoch, p.currentEpoch,
		p.durableAccepted, p.durableCurrent, p.history.Base(), p.history.Last(), p.window.base,
		p.window.last(), p.committed, p.delivered, p.snapshot, p.lastDurable, p.durable, p.appended))
}
