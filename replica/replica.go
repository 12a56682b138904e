package replica

import (
	"quoll/election"
	"quoll/membership"
	"quoll/session"
	"quoll/tree"
	"quoll/zab"
)

// Config is what a Replica must be told once. Spans of time are in ticks of TickMs milliseconds.
type Config struct {
	ID       zab.ServerID
	Ensemble *zab.Ensemble // of the configuration
	Tree     tree.Options

	// Servers is the list that Ensemble was made of. The ensemble's own list is in its log, and this one becomes it
	// when it was changed (members.go). Nil: Ensemble counts for ever.
	Servers *membership.List
	// Founders is the list with which this server ran before. It counts, and not Servers, if this server has begun to
	// found an ensemble with it and does not know what came of that. Nil: none.
	Founders *membership.List
	// Copy is true if the data directory was copied from another server and has not joined an
	// ensemble since.
	Copy bool
	// WishSince is what Wish returned when the host last ran with this list; 0: it is new to this server.
	WishSince zab.Zxid
	// EditSince is what Edit returned when the host last ran with this list; 0 if the list is new.
	EditSince zab.Zxid
	// Anew: the operator says that a new ensemble begins with these data, whatever others do who have them, too.
	Anew bool
	// Reconfig lets clients change the membership if the ACL of /zookeeper/config allows them to write it.
	Reconfig bool
	// FoundTicks is how long a new ensemble waits for servers of its list that are not there: they may have data.
	FoundTicks int

	// Boot marks the requests of this process (zab.RequestID) and must differ from that of every
	// other process of the ensemble, past ones included: the shell draws it at random.
	Boot uint64

	TickMs      int64 // length of a tick
	BucketTicks int64 // sessions expire at multiples of it
	InitTicks   int   // connect, discovery and synchronization, counted from the last progress
	SyncTicks   int   // silence after which a leader or a learner is given up
	PingTicks   int   // between the leader's pings
	GraceTicks  int   // for which clients are served without the leader's word, at least (session.Lease); 0: two pings
	KeepTicks   int   // for which their connections are kept while there is no leader; 0: not at all
	ReaderTicks int   // without a leader until clients that only read are served (read_only.go); 0: never

	FinalizeTicks  int // wait for a better vote once a quorum agrees
	ResendTicks    int // first re-send of an unanswered vote; doubles up to MaxResendTicks
	MaxResendTicks int

	MaxCounter  uint64 // 0: zab.MaxCounter; tests exhaust it (R22)
	WindowBytes int    // txns kept in memory for learners that were away; 0: zab.DefaultWindowBytes
	LeadBytes   int    // txns that a leader has outstanding before requests wait; 0: DefaultLeadBytes

	// RequireAuth are schemes: a client needs an identity of one of them before it may ask for anything else. Nil: it needs none.
	RequireAuth []string
	// LocalSessions: a new session is known to this server only, until its client writes (local.go). LocalUpgrades: it may create
	// ephemerals, too.
	LocalSessions, LocalUpgrades bool
	// EnsembleNames are those of this ensemble: a client that wants another one is to try other servers. Nil: any name is right.
	EnsembleNames []string
	// LoginOptional lets a client whose login with SASL failed go on without it.
	LoginOptional bool

	MinSessionMs, MaxSessionMs int32 // a client's wish is clamped to these

	ReapTicks   int64 // between the leader's searches for containers and TTL znodes to remove; 0: never
	ReapBatch   int   // removals proposed in one search, at most
	NeverUsedMs int64 // age at which a container that never had a child may go; 0: never

	ListMost int // children from which on a list is encoded beside the tree; 0: DefaultListMost

	ConfigText string // what /zookeeper/config shows
	ConfigMs   int64  // when it was read, in ms since 1970
}

// WatchTable is session.Watches as a Replica uses it. The shell passes one behind a lock, since
// connections register watches beside each other; the simulator passes the bare one.
type WatchTable interface {
	Add(c session.ConnID, path string, m session.Mode)
	Has(c session.ConnID, path string, t session.WatcherType) bool
	Remove(c session.ConnID, path string, t session.WatcherType) bool
	RemoveConn(c session.ConnID)
	Trigger(e session.EventType, path []byte, emit func(session.ConnID))
}

// Replica is the whole server as one deterministic state machine: election, Zab, sessions, the tree
// and the order of answers. It has no goroutine, lock, clock, randomness, file, socket or logger:
// the same inputs give the same outputs, bit by bit, so that a seed replays a failure and a
// simulator runs what production runs.
//
// Inputs are methods; each appends to the Actions it is given, and none blocks or fails. One
// goroutine owns a Replica. Handle and Drop (conn.go) may run beside it, but not beside Apply
// or Install: the shell holds a read lock for the former and the write lock for the latter.
type Replica struct {
	cfg Config

	zab      *zab.Peer
	election *election.Election
	tree     *tree.Tree
	rules    *tree.Rules
	watches  WatchTable
	views    ViewTable

	looking bool          // an election is under way for this incarnation
	own     election.Vote // in that election
	serving bool          // clients are served: Zab serves and what it delivered is applied
	retired int64         // tick at which that was last over
	full    bool          // the disk has no room: writes are refused, reads go on

	now    int64 // ticks since the start (R31: monotonic, for every deadline)
	wallMs int64 // the clock on the wall, as data only

	lead        leading  // the leader's role; empty otherwise
	standing    standing // with the leader
	locals      localSessions
	requests    requestQueue // writes of local connections, in order, until they are answered
	resumptions resumptions  // sessions that clients have come back with
	asks        []ask        // barriers and revalidations of local connections, until answered

	wish      *wish    // the configuration's list
	wishSince zab.Zxid // the membership that its voters are to replace; 0 if not known yet
	editSince zab.Zxid // the same for its addresses and observers

	awaitsFirst bool // the list was read before the ensemble had a membership, and the first one was not applied yet
	tells       bool // the leader is to be told the wish

	result tree.Result     // of the txn being applied, reused
	firing firing          // the event being told
	elect  election.Out    // of the election's last input, reused
	block  []byte          // txns are cut from blocks, not allocated one by one
	reqs   []zab.Request   // scratch
	ids    []zab.SessionID // scratch
}

// Actions is everything that a turn of inputs asks of the world. The embedded part carries the
// order of durability in its type: Send may leave at once, AfterSync only behind Persist.
type Actions struct {
	zab.Actions
	Votes   []election.Send // rest on durable state only, so they may leave at once
	Answers []Answer        // to requests that need no txn
}

// Reset empties a and keeps its memory.
func (a *Actions) Reset() {
	a.Actions.Reset()
	a.Votes = a.Votes[:0]
	a.Answers = a.Answers[:0]
}

// New makes a server of what recovery found: the tree at the newest snapshot and, in state,
// the history behind it. The tree stays at the snapshot until an epoch is established, since the
// txns after it are accepted but not known to be committed.
func New(cfg Config, state zab.State, t *tree.Tree, watches WatchTable, views ViewTable) *Replica {
	if cfg.ListMost == 0 {
		cfg.ListMost = DefaultListMost
	}
	if cfg.LeadBytes == 0 {
		cfg.LeadBytes = DefaultLeadBytes
	}
	if cfg.GraceTicks == 0 {
		cfg.GraceTicks = 2 * cfg.PingTicks
	}
	p := &Replica{cfg: cfg, tree: t, watches: watches, views: views}
	p.rules = tree.NewRules(cfg.Tree)
	if cfg.LocalSessions {
		p.locals = newLocalSessions(cfg.BucketTicks)
	}
	p.firing.emit = p.firing.tell // once: a function made for each change would be an allocation for each
	protocol := zab.Config{
		ID: cfg.ID, Ensemble: cfg.Ensemble, MaxCounter: cfg.MaxCounter, WindowBytes: cfg.WindowBytes,
		InitTicks: cfg.InitTicks, SyncTicks: cfg.SyncTicks, PingTicks: cfg.PingTicks,
	}
	if cfg.Servers != nil {
		p.wish, p.wishSince, p.editSince = newWish(cfg.Servers), cfg.WishSince, cfg.EditSince
		protocol.Memberships, state.Membership = members{}, t.Membership()
		protocol.StartsEnsemble, protocol.FoundTicks = cfg.Anew, cfg.FoundTicks
		if w := founders(&cfg, &state); w != nil {
			p.cfg.Servers, protocol.Ensemble = w.list, w.voters
		}
	}
	p.zab = zab.New(protocol, state)
	p.election = election.New(election.Config{
		ID: cfg.ID, Ensemble: cfg.Ensemble, AcceptNonMembers: cfg.Servers != nil, FinalizeTicks: cfg.FinalizeTicks,
		ResendTicks: cfg.ResendTicks, MaxResendTicks: cfg.MaxResendTicks,
	})
	return p
}

// Start enters the first election.
func (p *Replica) Start(out *Actions) { p.advance(out) }

// Clock tells the time on the wall in ms since 1970. It is data in txns and nothing else (R31).
func (p *Replica) Clock(wallMs int64) { p.wallMs = wallMs }

// Tick tells that a tick has passed.
func (p *Replica) Tick(out *Actions) {
	p.now++
	p.zab.Tick(&out.Actions)
	if p.looking {
		p.election.Tick(&p.elect)
		p.vote(out)
	}
	if p.serving && p.Leads() && !p.zab.Bootstrapping() {
		p.expire(out)
		p.reap(out)
		p.reform(out)
	}
	if p.serving {
		p.expireLocally()
	}
	p.forgetResumptions()
	p.advance(out)
}

// Notification applies a notification of the election from another server.
func (p *Replica) Notification(from zab.ServerID, n election.Notification, out *Actions) {
	if n.AsksVote && p.looking && !p.zab.MayVote() && !p.zab.Silent() {
		p.zab.AskToVote(true)
		p.look(out)
	}
	p.election.Receive(from, n, &p.elect)
	p.vote(out)
	p.advance(out)
}

// MeshUp tells that notifications reach id and come from it.
func (p *Replica) MeshUp(id zab.ServerID, out *Actions) {
	p.election.Connected(id, &p.elect)
	p.vote(out)
	p.advance(out)
}

// MeshDown tells that id cannot be reached.
func (p *Replica) MeshDown(id zab.ServerID, out *Actions) {
	p.election.Disconnected(id)
	if id == p.zab.Leader() && p.zab.Phase() == zab.Discovery {
		p.zab.Abdicate(&out.Actions) // it died before it could lead: dialing it is in vain
	}
	p.count(out)
	p.advance(out)
}

// LinkUp tells of a new link to or from server; dialed means that Connect asked for it.
func (p *Replica) LinkUp(link zab.LinkID, server zab.ServerID, dialed bool, out *Actions) {
	p.zab.LinkUp(link, server, dialed, &out.Actions)
	p.advance(out)
}

// LinkDown tells that a link is gone. It is the last that is heard of it.
func (p *Replica) LinkDown(link zab.LinkID, out *Actions) {
	p.zab.LinkDown(link, &out.Actions)
	p.count(out)
	p.advance(out)
}

// count has the election look whether those are still there on whose votes this server is about to
// lead: without them it would wait out the init window, and keep everybody else from an election.
func (p *Replica) count(out *Actions) {
	if p.Leads() && !p.zab.Serving() {
		p.election.Linked(p.zab.Linked(), &p.elect)
		p.vote(out)
	}
}

// Progress tells that bytes of a snapshot or of a history flow on link: it is not dead.
func (p *Replica) Progress(link zab.LinkID) { p.zab.Progress(link) }

// Durable tells that the first seq records handed out in Persist are on disk.
func (p *Replica) Durable(seq uint64, out *Actions) {
	p.zab.Durable(seq, &out.Actions)
	if p.looking && p.ballot() != p.own {
		p.look(out) // what was under way when the election began is durable now, and may be acknowledged
	}
	p.advance(out)
}

// Receive applies a message that came over link.
func (p *Replica) Receive(link zab.LinkID, m *zab.Message, out *Actions) {
	switch m.Kind {
	case zab.Requests, zab.Touch, zab.Revalidate, zab.Wish:
		p.fromLearner(link, m, out)
	case zab.RevalidateReply:
		if p.zab.IsLeaderLink(link) {
			p.revalidated(m)
			p.grantedBy(&m.Revalidation)
		}
	default:
		p.zab.Receive(link, m, &out.Actions)
	}
	p.advance(out)
}

// DiskFull tells whether the log has room. Without any, a server that stands alone refuses writes with a clear error
// and goes on with reads. A member of an ensemble stops serving at once, so that its clients go to the other servers.
func (p *Replica) DiskFull(full bool, out *Actions) {
	changed := p.full != full
	p.full = full
	if changed && full && (!p.Leads() || len(p.cfg.Ensemble.Voters()) > 1) {
		p.zab.Resign(zab.DiskFull, &out.Actions)
	}
	if changed && p.looking { // a server without room does not vote; one that has some again does
		p.look(out)
	}
	p.advance(out)
}

// Snapshotted tells the newest complete snapshot and from where on the log is complete.
func (p *Replica) Snapshotted(newest, horizon zab.Zxid, out *Actions) {
	p.zab.Snapshotted(newest, horizon, &out.Actions)
	p.advance(out)
}

// Abdicate leaves the role, if there is one, for another election.
func (p *Replica) Abdicate(out *Actions) {
	p.zab.Abdicate(&out.Actions)
	p.advance(out)
}

// Flush ends a turn: what the turn gathered leaves in one message per link.
func (p *Replica) Flush(out *Actions) {
	if p.serving {
		p.forward(out)
	}
	p.requests.leave()
	p.zab.Flush(&out.Actions)
	p.advance(out)
}

// Caught tells, after a turn was performed, that everything in Deliver is applied. It reports
// whether that gave rise to anything in out.
func (p *Replica) Caught(out *Actions) bool {
	answered := p.requests.freed
	p.requests.freed = false
	if p.Leads() && p.lead.pending != nil {
		p.lead.pending.Committed(p.tree.Applied())
		answered = p.answerQuestions(out) || answered
		answered = p.finish(out) || answered
	}
	if p.zab.Serving() && !p.serving && p.tree.Applied() == p.zab.Delivered() {
		p.serve(out)
		return true
	}
	if p.tells && p.serving {
		p.tells, answered = false, true
		p.tellWish(out)
	}
	return p.answerAsks(out) || answered
}

// advance brings the parts together after each input: an ended role starts an election, a broken
// barrier is asked again, an answered one waits for its zxid.
func (p *Replica) advance(out *Actions) {
	for _, b := range out.Barriers {
		p.confirmed(b, out)
	}
	out.Barriers = out.Barriers[:0]
	if p.serving && !p.zab.Serving() {
		p.retire()
	}
	if p.zab.Role() == zab.Looking && !p.looking {
		p.look(out)
	}
}

// look starts an election.
func (p *Replica) look(out *Actions) {
	p.retire()
	p.looking = true
	p.own = p.ballot()
	if p.cfg.Servers != nil {
		s := election.Identity{
			Name: p.zab.Name(), HistoryName: p.zab.Membership().Name, Ensemble: p.zab.Ensemble(),
			Supports: p.zab.MayVote() && !p.full, MaybeWiped: p.zab.MaybeWiped(),
		}
		// The stored membership does not bind a server whose data no quorum of it relies on.
		if p.cfg.Copy || !s.Ensemble.IsVoter(p.cfg.ID) {
			s.Configured = p.cfg.Ensemble
		}
		p.election.SetIdentity(s)
	}
	p.election.Start(p.own, &p.elect)
	p.vote(out)
}

// ballot returns the vote for this server: what is durable, never what is applied (R5, R11). It is the
// zero one when this server may not be voted for.
func (p *Replica) ballot() election.Vote {
	if p.full || !p.zab.MayLead() {
		return election.Vote{}
	}
	return election.Vote{Leader: p.cfg.ID, Zxid: p.zab.LastDurable(), Epoch: p.zab.CurrentEpoch()}
}

// vote passes on what the election asked for, and acts on its decision.
func (p *Replica) vote(out *Actions) {
	out.Votes = append(out.Votes, p.elect.Send...)
	leader, deserted := p.elect.Decided, p.elect.Deserted
	p.elect.Reset()
	if deserted && !p.looking && !p.zab.Serving() {
		// The voters of an epoch that is not established have gone to look for another leader:
		// waiting out the init window would be in vain (ZOOKEEPER-3109).
		p.zab.Abdicate(&out.Actions)
		return
	}
	if leader == 0 || !p.looking {
		return
	}
	p.looking = false
	if leader == p.cfg.ID {
		p.zab.Lead(&out.Actions)
	} else {
		p.zab.Follow(leader, &out.Actions)
	}
}

// serve begins to serve clients. Everything of the epoch's initial history is applied, so a
// request that is still unanswered is not in it: it was never committed and never will be, and
// goes out again, in order, before anything newer (R6), so each is answered exactly once.
func (p *Replica) serve(out *Actions) {
	p.serving = true
	p.zab.AskToVote(false) // it knows the members now
	state := election.Following
	switch p.zab.Role() {
	case zab.Leading:
		state = election.Leading
		p.lead.begin(p)
	case zab.Observing:
		state = election.Observing
	default:
	}
	p.election.Confirm(state, p.zab.Epoch(), &p.elect)
	p.vote(out)
	p.relate(out)
	if p.Leads() {
		p.reform(out)
	} else {
		p.askLease(0, out)
	}
	if p.locals.expiry != nil {
		p.locals.expiry.Reset(p.now)
	}
	p.requests.unsend()
	p.forward(out)
	p.askAgain(out)
}

// retire ends serving. The tree stays: it holds committed txns only, so it is a prefix of every
// history to come (D2). Requests and asks stay too; everything else of the role is dropped (R6).
func (p *Replica) retire() {
	if p.serving {
		p.retired = p.now
	}
	p.serving = false
	old := &p.standing
	p.standing = standing{since: old.since, unconfirmed: old.unconfirmed, leaderTakesIDs: old.leaderTakesIDs}
	p.lead = leading{}
}

// Leads reports whether this server is the leader, or is about to be.
func (p *Replica) Leads() bool { return p.zab.Role() == zab.Leading }

// Serving reports whether clients are served.
func (p *Replica) Serving() bool { return p.serving }

// Tree returns the tree; it changes only in Apply and Install.
func (p *Replica) Tree() *tree.Tree { return p.tree }

// Zab returns the broadcast protocol's state, for questions only.
func (p *Replica) Zab() *zab.Peer { return p.zab }

// Looking reports whether an election is under way.
func (p *Replica) Looking() bool { return p.looking }
