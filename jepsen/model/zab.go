package model

import (
	"bytes"
	"fmt"
	"slices"

	"quoll/zab"
	"quoll/zab/zabtest"
)

// Zab models the protocol at the level of its paper (Junqueira, Reed, Serafini: Zab, DSN 2011): a
// state and guarded atomic steps, without messages, roles, links or time. The simulator reports
// what real servers do, and each action must be a step whose guards hold:
//
//	promise   phase 1: a server promises an epoch            Durable, RecordAcceptedEpoch
//	lead      the promise quorum is final, I[e] is fixed     Leads
//	sync      phase 2: a history moves towards I[e]          Durable, RecordTruncate, RecordTxn
//	install   the same, staged on top of a snapshot          Durable, RecordInstall, RecordTxn,
//	                                                         RecordAbandon
//	adopt     the history is I[e], e is the current epoch    Durable, RecordCurrentEpoch
//	propose   phase 3: the leader orders a transaction       Proposes
//	accept    a proposal is in a log                         Durable, RecordTxn
//	commit    a quorum has adopted or accepted               implied by the above; see Commits
//	deliver   a tree advances                                Delivers, Installs
//
// The model tracks durable state only. A real server does many things concurrently, but what it has
// promised, adopted and accepted is defined by its log up to the last sync. Anything beyond that
// cannot affect other servers until it is sent, and by then it is durable. The steps of one server
// therefore occur in log order, and those of different servers in the order of their syncs.
//
// Commitment is computed from the logs alone. z is committed when a quorum of voters has each
// accepted z with epoch(z) as both its current and its last promised epoch, or when z is in I[e]
// and a quorum has adopted e. A copy received during synchronization does not count until its epoch
// is adopted.
//
// A voter that lost its disk (Wiped) does not count until it has adopted an epoch at least as
// recent as any it had promised, and has regained everything committed on its acknowledgment.
//
// All methods take amortized O(voters) time, regardless of history length. The model is unusable
// after an error.
type Zab struct {
	// Members returns the membership that a transaction's data sets. Nil means a static membership.
	Members func(data []byte) *zab.Ensemble
	// ApplyOnCommit lets a server deliver a committed transaction of its adopted epoch before that
	// is on its own disk; see zab.Config.
	ApplyOnCommit bool

	ensemble *zab.Ensemble // all servers
	servers  map[zab.ServerID]*server
	epochs   map[zab.Epoch]*epoch
	txns     map[zab.Zxid]*txn // all that was ever proposed, and the root as 0
	canon    *committedTxns
	highest  zab.Epoch // that any server ever promised

	disabledGuards [numGuards]bool // by tests only
}

// server is a server's durable state, plus the volatile state that constrains its steps.
type server struct {
	id    zab.ServerID
	voter bool

	accepted zab.Epoch // last one promised; the paper's f.p
	current  zab.Epoch // last one adopted; the paper's f.a
	history  branch    // the paper's h
	staged   *branch   // a snapshot and the txns after it, until its epoch is adopted (R10)

	leads     zab.Epoch // of this life; 0: none
	delivered *txn      // last one that its tree shows

	hasTwin    bool      // another disk has had its ID; see Copy
	copied     bool      // its history is that of another server, whose epoch it has to adopt itself
	recovering bool      // it may receive proposals of an epoch before it adopts that epoch (R33)
	lostDisk   bool      // its disk was lost
	mustHold   *txn      // what it must hold again before it counts,
	mustAdopt  zab.Epoch // and the epoch that it must have adopted, or a later one
}

// epoch is the model's state for one epoch.
type epoch struct {
	promised map[zab.ServerID]summary
	led      int          // how often a server began to lead it
	leader   zab.ServerID // 0: none yet
	initial  branch       // I[e], when it is led
	adopted  zab.Set
	// A quorum had adopted it at some time. That stays so when one of them loses its disk: a leader that
	// was replaced meanwhile need not know, and what it proposes needs a quorum of its own.
	established bool
	tip         *txn                 // last proposal; before the first the end of I[e]
	accepted    map[zab.ServerID]int // place up to which each voter has accepted its proposals
}

// summary is how recent a server was when it promised an epoch.
type summary struct {
	current zab.Epoch
	last    zab.Zxid
}

func (a summary) after(b summary) bool {
	return a.current > b.current || (a.current == b.current && a.last > b.last)
}

// NewZab returns the model of an ensemble that has never run.
func NewZab(e *zab.Ensemble) *Zab { return NewZabOf(e, e) }

// NewZabOf returns a model in which some servers are the initial members and the others may join
// later.
func NewZabOf(e, founders *zab.Ensemble) *Zab {
	root := &txn{members: founders}
	m := &Zab{
		ensemble: e,
		servers:  make(map[zab.ServerID]*server),
		epochs:   make(map[zab.Epoch]*epoch),
		txns:     map[zab.Zxid]*txn{0: root},
		canon:    newCommittedTxns(root),
	}
	for _, member := range e.Members() {
		m.servers[member.ID] = m.blank(member.ID)
	}
	return m
}

func (m *Zab) blank(id zab.ServerID) *server {
	return &server{id: id, voter: m.ensemble.IsVoter(id), history: m.prefix(m.txns[0]), delivered: m.txns[0]}
}

// prefix returns the history up to a committed txn.
func (m *Zab) prefix(t *txn) branch { return branch{canon: m.canon, shared: t.place + 1} }

func (m *Zab) epoch(e zab.Epoch) *epoch {
	ep := m.epochs[e]
	if ep == nil {
		ep = &epoch{promised: make(map[zab.ServerID]summary), accepted: make(map[zab.ServerID]int)}
		m.epochs[e] = ep
	}
	return ep
}

// counts reports whether promises, copies and adoptions of s make quorums: observers' never do.
func (s *server) counts() bool { return s.voter && !s.lostDisk }

func (s *server) recency() summary { return summary{s.current, s.history.last().Zxid} }

// Durable reports that the next record of a server's log is durable. Records must be reported in
// log order, each before any message that waited for it is sent. Records that a new process
// recovers must be reported before Restarts.
func (m *Zab) Durable(id zab.ServerID, r zab.Record) error {
	s := m.servers[id]
	switch r.Kind {
	case zab.RecordAcceptedEpoch:
		return m.promise(s, r.Epoch)
	case zab.RecordCurrentEpoch:
		return m.adopt(s, r.Epoch)
	case zab.RecordTxn:
		t := m.txns[r.Zxid]
		if t == nil || t.before == nil || !bytes.Equal(t.Data, r.Data) {
			return m.refuse(s, logged, "log %v", r.Zxid)
		}
		if s.staged == nil && r.Zxid.Epoch() == s.accepted && (s.current == s.accepted || !s.recovering) {
			return m.accept(s, t)
		}
		return m.sync(s, t)
	case zab.RecordTruncate:
		return m.truncate(s, r.Zxid)
	case zab.RecordInstall:
		return m.install(s, r.Zxid)
	case zab.RecordAbandon: // nothing to drop if a process has ended in between
		s.staged = nil
		return nil
	case zab.RecordSnapshot:
		if t := m.txns[r.Zxid]; t == nil || m.fails(snapshotCommitted, m.canon.has(t) && s.history.has(t)) {
			return m.refuse(s, snapshotCommitted, "snapshot(%v)", r.Zxid)
		}
		return nil
	default:
		return fmt.Errorf("model: unexpected record kind %v", r.Kind)
	}
}

// promise is phase 1 of a follower or a prospective leader. The server's current state is what it
// reports to the leader.
func (m *Zab) promise(s *server, e zab.Epoch) error {
	switch {
	case m.fails(promiseHigher, e > s.accepted):
		return m.refuse(s, promiseHigher, "promise(%d)", e)
	case m.fails(promiseNext, e <= m.highest+1):
		return m.refuse(s, promiseNext, "promise(%d), the highest is %d", e, m.highest)
	case m.fails(promiseWhole, s.staged == nil):
		return m.refuse(s, promiseWhole, "promise(%d)", e)
	}
	s.accepted = e
	m.highest = max(m.highest, e)
	if s.counts() {
		// Two copies of a disk may promise one epoch. The leader may have heard either.
		if other, ok := m.epoch(e).promised[s.id]; !ok || !s.hasTwin || other.after(s.recency()) {
			m.epoch(e).promised[s.id] = s.recency()
		}
	}
	return nil
}

// Leads reports that a server has collected its quorum of promises, which fixes its history up to
// last as I[e]. It must be called before any of the server's actions as leader is durable, even if
// the server steps down at the same moment, because its followers may not know that.
func (m *Zab) Leads(id zab.ServerID, e zab.Epoch, last zab.Zxid) error {
	s, ep := m.servers[id], m.epoch(e)
	var promised, older zab.Set
	for voter, then := range ep.promised {
		promised.Add(voter)
		if !then.after(s.recency()) {
			older.Add(voter)
		}
	}
	refuse := func(g guard) error { return m.refuse(s, g, "lead(%d) with I[%d] up to %v", e, e, last) }
	switch {
	case m.fails(leadVoter, m.ensemble.Electable(s.id) && s.counts()):
		return refuse(leadVoter)
	case m.fails(leadPromised, s.accepted == e):
		return refuse(leadPromised)
	case m.fails(leadNew, s.current < e):
		return refuse(leadNew)
	case m.fails(leadOnce, ep.led == 0):
		return refuse(leadOnce)
	case m.fails(leadQuorum, zabtest.Elects(s.history.last().members, promised)):
		return refuse(leadQuorum)
	case m.fails(leadRecent, older == promised || zabtest.Elects(s.history.last().members, older)):
		return refuse(leadRecent)
	case m.fails(leadHistory, s.history.last().Zxid == last):
		return refuse(leadHistory)
	}
	m.bindLostVoters(s, e, older)
	ep.led++
	ep.leader = s.id
	ep.initial = s.history
	ep.tip = s.history.last()
	ep.initial.tail = slices.Clone(ep.initial.tail)
	s.leads = e
	return nil
}

// bindLostVoters handles a leader that needs the promises of lost disks. Their servers must not
// recover in an earlier epoch (R34).
func (m *Zab) bindLostVoters(leader *server, e zab.Epoch, promised zab.Set) {
	intact := promised
	for _, s := range m.servers {
		if s.lostDisk {
			intact.Remove(s.id)
		}
	}
	for _, s := range m.servers {
		if s.lostDisk && promised.Has(s.id) && !zabtest.Elects(leader.history.last().members, intact) {
			s.mustAdopt = max(s.mustAdopt, e)
		}
	}
}

// target returns the epoch that s is synchronizing into, which must have a leader and must not be
// adopted yet. The exception is a server that rejoins an epoch it has adopted before: that is
// allowed while a snapshot is staged.
func (m *Zab) target(s *server, step string, z zab.Zxid) (*epoch, error) {
	ep := m.epoch(s.accepted)
	switch {
	case ep.led == 0:
		return nil, m.refuse(s, syncLed, "%s(%v)", step, z)
	case m.fails(syncOpen, s.current < s.accepted || s.staged != nil):
		return nil, m.refuse(s, syncOpen, "%s(%v)", step, z)
	}
	return ep, nil
}

// sync adds a txn of I[e], under the current epoch that there was. A crash may leave it at that: a
// longer history under an old epoch is as good as a shorter one (R21).
func (m *Zab) sync(s *server, t *txn) error {
	ep, err := m.target(s, "sync", t.Zxid)
	if err != nil {
		return err
	}
	h := &s.history
	if s.staged != nil {
		h = s.staged
	}
	switch {
	case m.fails(syncTxn, ep.initial.has(t) || (s.recovering && t.Zxid.Epoch() == s.accepted)):
		return m.refuse(s, syncTxn, "sync(%v), epoch %d", t.Zxid, s.accepted)
	case t.before != h.last():
		return m.refuse(s, chained, "sync(%v)", t.Zxid)
	}
	h.append(t)
	if m.disabledGuards[commitOwn] && s.staged == nil {
		return m.countCopies(s, t)
	}
	return nil
}

// truncate removes a dead branch: down to where it left I[e], and not further.
func (m *Zab) truncate(s *server, z zab.Zxid) error {
	ep, err := m.target(s, "truncate", z)
	if err != nil {
		return err
	}
	t := m.txns[z]
	if t == nil || s.staged != nil || !s.history.has(t) {
		return m.refuse(s, chained, "truncate(%v)", z)
	}
	next := s.history.at(t.place + 1)
	switch {
	case m.fails(truncateToInitial, ep.initial.has(t)):
		return m.refuse(s, truncateToInitial, "truncate(%v), epoch %d", z, s.accepted)
	case m.fails(truncateLeast, next == nil || !ep.initial.has(next)):
		return m.refuse(s, truncateLeast, "truncate(%v), epoch %d", z, s.accepted)
	}
	s.history.cut(t)
	return nil
}

// install stages a new history that starts from a snapshot. It may end below what the server has
// accepted, so the old history stays in effect until the rest of I[e] has arrived (R10).
func (m *Zab) install(s *server, z zab.Zxid) error {
	t := m.txns[z]
	switch {
	case t == nil || !m.canon.has(t): // what Canon does not hold cannot be shared with it
		return m.refuse(s, installCommitted, "install(%v)", z)
	case m.epoch(s.accepted).led == 0:
		return m.refuse(s, syncLed, "install(%v)", z)
	case s.staged != nil:
		return m.refuse(s, installOnce, "install(%v)", z)
	}
	h := m.prefix(t)
	s.staged = &h
	if m.disabledGuards[installStaged] {
		s.history, s.staged = h, nil
	}
	return nil
}

// adopt ends phase 2: the paper's follower takes the leader's history and its epoch in one step.
// Here it is the step that makes the epoch the current one.
func (m *Zab) adopt(s *server, e zab.Epoch) error {
	ep, h := m.epoch(e), &s.history
	if s.copied && s.current == e && s.staged == nil { // adopted by the source of the copy; a crash may have lost this server's own record of it
		return m.counted(s)
	}
	s.copied = false
	if s.staged != nil {
		h = s.staged
	}
	refuse := func(g guard) error { return m.refuse(s, g, "adopt(%d)", e) }
	if ep.led == 0 {
		return refuse(syncLed)
	}
	end := ep.initial.last()
	switch {
	case m.fails(adoptPromised, s.accepted == e):
		return refuse(adoptPromised)
	case m.fails(adoptNew, s.current < e || (s.current == e && s.staged != nil)):
		return refuse(adoptNew)
	case m.fails(adoptComplete, h.has(end)):
		return m.refuse(s, adoptComplete, "adopt(%d) with I[%d] up to %v", e, e, end.Zxid)
	case m.fails(adoptExact, ep.initial.has(h.last()) || s.staged != nil || (s.recovering && h.last().Zxid.Epoch() == e)):
		return m.refuse(s, adoptExact, "adopt(%d) with I[%d] up to %v", e, e, end.Zxid)
	case m.fails(adoptKeeps, s.current < e || h.has(s.history.last())):
		return refuse(adoptKeeps)
	}
	if s.staged != nil {
		s.history, s.staged = *s.staged, nil
	}
	s.current, s.recovering = e, false
	return m.counted(s)
}

// Proposes reports that a leader has ordered a transaction after the one at before. It must be
// called before the transaction reaches any log. The model retains t.Data.
func (m *Zab) Proposes(id zab.ServerID, t zab.Txn, before zab.Zxid) error {
	s, e := m.servers[id], t.Zxid.Epoch()
	ep := m.epoch(e)
	refuse := func(g guard) error { return m.refuse(s, g, "propose(%v) behind %v", t.Zxid, before) }
	switch {
	case ep.led == 0, m.fails(proposeLeader, ep.leader == s.id && s.leads == e && s.accepted == e):
		return refuse(proposeLeader)
	case m.fails(proposeEstablished, ep.established && ep.adopted.Has(s.id)):
		return refuse(proposeEstablished)
	case !ep.tip.Zxid.Precedes(t.Zxid), before != ep.tip.Zxid, m.txns[t.Zxid] != nil:
		return m.refuse(s, proposeNext, "propose(%v) after %v, but the last proposal is %v",
			t.Zxid, before, ep.tip.Zxid)
	}
	ep.tip = &txn{Txn: t, before: ep.tip, members: ep.tip.members, place: ep.tip.place + 1}
	if m.Members != nil {
		if members := m.Members(t.Data); members != nil {
			ep.tip.members = members
		}
	}
	m.txns[t.Zxid] = ep.tip
	return nil
}

// accept adds a proposal of the epoch that s has promised last, and adopted.
func (m *Zab) accept(s *server, t *txn) error {
	switch {
	case m.fails(acceptAdopted, s.current == t.Zxid.Epoch()):
		return m.refuse(s, acceptAdopted, "accept(%v)", t.Zxid)
	case t.before != s.history.last():
		return m.refuse(s, chained, "accept(%v)", t.Zxid)
	}
	s.history.append(t)
	if m.disabledGuards[acceptAdopted] && s.counts() {
		return m.countCopies(s, t)
	}
	return m.counted(s)
}

// counted counts what s holds under its current epoch: the adoption of that, and its proposals.
func (m *Zab) counted(s *server) error {
	ep := m.epoch(s.current)
	if s.lostDisk && s.current >= s.mustAdopt && s.history.has(s.mustHold) &&
		s.history.last().place >= ep.accepted[s.id] {
		s.lostDisk = false
		s.mustHold = nil
		s.mustAdopt = 0
		for e, later := range m.epochs {
			if e > s.current {
				delete(later.promised, s.id) // the promises of its former disk are void
			}
		}
	}
	if !s.counts() {
		return nil
	}
	if !ep.adopted.Has(s.id) {
		ep.adopted.Add(s.id)
		quorum := zabtest.Quorum(ep.initial.last().members, ep.adopted)
		ep.established = ep.established || quorum
		if !m.fails(commitInitialQuorum, quorum) {
			if err := m.commit(ep.initial.last(), s.current); err != nil {
				return err
			}
		}
	}
	if last := s.history.last(); last.Zxid.Epoch() == s.current {
		return m.countCopies(s, last)
	}
	return nil
}

// countCopies counts a copy of t, and of all proposals of its epoch before it. A first sync adds
// many at once, and may complete the quorum of only the earlier ones.
func (m *Zab) countCopies(s *server, t *txn) error {
	e := t.Zxid.Epoch()
	ep := m.epoch(e)
	counted := min(ep.accepted[s.id], t.place-1)
	for ep.accepted[s.id] = t.place; t.place > counted && t.Zxid.Epoch() == e; t = t.before {
		var holders zab.Set
		for _, id := range m.ensemble.Voters() {
			if ep.accepted[id] >= t.place {
				holders.Add(id)
			}
		}
		if !m.fails(commitQuorum, zabtest.Quorum(t.members, holders)) {
			return m.commit(t, e)
		}
	}
	return nil
}

// commit adds everything up to t to Canon, which may only grow at its end. A quorum of an earlier
// epoch may be complete only after a later one has committed the same, by the last copy of a server
// that the later one went on without: what both have committed, the earlier one has.
func (m *Zab) commit(t *txn, by zab.Epoch) error {
	if m.canon.has(t) {
		for place := t.place; m.canon.by[place] > by; place-- {
			m.canon.by[place] = by
		}
		return nil
	}
	var added []*txn
	for ; !m.canon.has(t); t = t.before {
		added = append(added, t)
	}
	if len(added) > 0 && t != m.canon.last() {
		return &broken{"agreement", fmt.Sprintf(
			"%v and %v are both committed, and neither history extends the other",
			added[0].Zxid, m.canon.last().Zxid)}
	}
	for _, a := range slices.Backward(added) {
		m.canon.txns, m.canon.by = append(m.canon.txns, a), append(m.canon.by, by)
	}
	return nil
}

// committedBy returns the first epoch whose quorum committed t, 0 if none has.
func (m *Zab) committedBy(t *txn) zab.Epoch {
	if !m.canon.has(t) {
		return 0
	}
	return m.canon.by[t.place]
}

// Commits reports that a server considers everything up to z committed: a leader from its acks, a
// learner from its leader.
func (m *Zab) Commits(id zab.ServerID, z zab.Zxid) error {
	if t := m.txns[z]; t == nil || m.fails(commitCanon, m.canon.has(t)) {
		return m.refuse(m.servers[id], commitCanon, "commit(%v)", z)
	}
	return nil
}

// Delivers reports that a server applies a transaction.
func (m *Zab) Delivers(id zab.ServerID, d zab.Txn) error {
	s, t := m.servers[id], m.txns[d.Zxid]
	refuse := func(g guard) error { return m.refuse(s, g, "deliver(%v)", d.Zxid) }
	switch {
	case t == nil, t.before == nil, !bytes.Equal(t.Data, d.Data):
		return refuse(logged)
	case m.fails(deliverCommitted, m.canon.has(t)):
		return refuse(deliverCommitted)
	case m.fails(deliverAdopted, m.committedBy(t) <= s.current):
		return refuse(deliverAdopted)
	case m.fails(deliverNext, t.before == s.delivered):
		return refuse(deliverNext)
	case m.fails(deliverDurable, m.mayShow(s, t)):
		return refuse(deliverDurable)
	}
	s.delivered = t
	return nil
}

// Installs reports that a server has replaced its tree with the leader's snapshot at z.
func (m *Zab) Installs(id zab.ServerID, z zab.Zxid) error {
	return m.installs(id, z, m.servers[id].current)
}

// Resumes reports that a new process starts from a snapshot on its disk. If synchronization was
// interrupted, the snapshot may come from the leader of an epoch that the server has not adopted.
func (m *Zab) Resumes(id zab.ServerID, z zab.Zxid) error { return m.installs(id, z, m.highest) }

// installs expects that z was committed by an epoch up to latest.
func (m *Zab) installs(id zab.ServerID, z zab.Zxid, latest zab.Epoch) error {
	s, t := m.servers[id], m.txns[z]
	refuse := func(g guard) error { return m.refuse(s, g, "install the tree of %v", z) }
	switch {
	case t == nil, m.fails(deliverCommitted, m.canon.has(t)):
		return refuse(deliverCommitted)
	case m.fails(deliverAdopted, m.committedBy(t) <= latest):
		return refuse(deliverAdopted)
	case m.fails(deliverDurable, s.history.has(t)):
		return refuse(deliverDurable)
	case m.fails(installLater, t.place >= s.delivered.place):
		return refuse(installLater)
	}
	s.delivered = t
	return nil
}

// Restarts reports that a server's process has been replaced. Non-durable state, leadership and any
// staged history are lost. The tree is empty until Resumes is called.
func (m *Zab) Restarts(id zab.ServerID) {
	s := m.servers[id]
	s.leads = 0
	s.staged = nil
	s.delivered = m.txns[0]
}

// Recovers reports that a server cannot rule out having lost a disk. Until it adopts an epoch, its
// synchronization includes the proposals of that epoch.
func (m *Zab) Recovers(id zab.ServerID) { m.servers[id].recovering = true }

// Wiped reports that a server has lost its disk, which the paper does not allow for. What it has
// promised and accepted still counts, because no other server can know of the loss.
//
// The server counts again once it holds what it had accepted, unless a later epoch has dropped
// that, and has adopted an epoch no lower than any that was led with its promise.
func (m *Zab) Wiped(id zab.ServerID) {
	old := m.servers[id]
	s := m.blank(old.id)
	m.servers[id], s.hasTwin = s, old.hasTwin
	s.lostDisk = true
	s.recovering = true
	s.mustHold = old.history.last()
	s.mustAdopt = old.mustAdopt
	for !m.canon.has(s.mustHold) {
		s.mustHold = s.mustHold.before
	}
	if old.lostDisk && old.mustHold.place > s.mustHold.place {
		s.mustHold = old.mustHold
	}
	for e, ep := range m.epochs {
		if _, promised := ep.promised[s.id]; (promised && ep.leader != 0 && !old.lostDisk) || ep.adopted.Has(s.id) {
			s.mustAdopt = max(s.mustAdopt, e)
		}
	}
}

// Restored reports that a server's disk was replaced by an older copy, or that corruption removed
// the end of its log. The server now has the given promised and adopted epochs and the history up
// to last, which is committed. It is unaware of the loss and still counts towards quorums, so this
// is allowed only if the other servers do not depend on it: a quorum of them holds everything
// committed, and all of them have promised what it had promised.
func (m *Zab) Restored(id zab.ServerID, accepted, current zab.Epoch, last zab.Zxid) {
	m.forget(id)
	m.servers[id] = m.blank(id)
	s := m.servers[id]
	s.accepted = accepted
	s.current = current
	s.history = m.prefix(m.txns[last])
}

// Copied reports that a server that lost its disk starts from a copy of another server's, whose
// history is entirely committed. The server knows that the promises in the copy are not its own.
func (m *Zab) Copied(id zab.ServerID, accepted, current zab.Epoch, last zab.Zxid) {
	m.Wiped(id)
	s := m.servers[id]
	s.accepted = accepted
	s.current = current
	s.history = m.prefix(m.txns[last])
	s.copied = true
}

// Copy reports that the disk of a server was copied to a second machine. The other methods take that
// machine's address in place of an ID, and its steps count as that server's.
func (m *Zab) Copy(id, address zab.ServerID) {
	m.servers[id].hasTwin = true
	twin := *m.servers[id]
	twin.history.tail = slices.Clone(twin.history.tail)
	m.servers[address] = &twin
	m.Restarts(address)
}

// Swap reports that two stopped machines with one ID have exchanged their disks.
func (m *Zab) Swap(a, b zab.ServerID) { m.servers[a], m.servers[b] = m.servers[b], m.servers[a] }

// forget withdraws the acks of a server, and the promises that another voter has not matched.
func (m *Zab) forget(id zab.ServerID) {
	least := ^zab.Epoch(0) // that all other voters have promised
	for _, voter := range m.ensemble.Voters() {
		if voter != id {
			least = min(least, m.servers[voter].accepted)
		}
	}
	for e, ep := range m.epochs {
		if e > least {
			delete(ep.promised, id)
		}
		delete(ep.accepted, id)
		ep.adopted.Remove(id)
	}
}
