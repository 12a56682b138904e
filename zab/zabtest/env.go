package zabtest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"quoll/zab"
)

// Options describes the ensemble. Servers are numbered from 1, voters first.
type Options struct {
	Voters, Observers    int
	Groups               map[int][]zab.ServerID
	Weights              map[zab.ServerID]int
	Init, Sync, Ping     int    // in ticks; the defaults are 50, 20 and 5
	BootstrapTicks       int    // as in zab.Config; it needs List
	WatermarkTicks       int    // the same
	MaxCounter           uint64 // 0: as in zab.Config
	CatchUpBytes         int    // as in zab.Config
	TreeBytes            int    // if not 0, the argument of zab.Peer.OfferSnapshot
	WindowBytes          int    // 0: as in zab.Config
	ReleaseBeforeDurable bool   // send AfterSync messages before calling Peer.Durable
	ApplyOnCommit        bool   // as in zab.Config

	// List, such as "ABC", runs the servers as real ones run: they start with empty disks,
	// bootstrap an ensemble of these voters and keep the membership in the log. The remaining
	// Voters are spares. If List is empty, the membership is fixed, as in the Zab paper.
	List string
	// Guarded sets zab.Config.GuardBootstrap. Every server starts out allowed to bootstrap, whatever
	// the others hold.
	Guarded bool
	// Assisting also allows them to vote for a leader that has data, as they may by default.
	Assisting bool
	// ElectionQuorum and CommitQuorum, if not 0, are the arguments of zab.Ensemble.WithQuorumSizes.
	ElectionQuorum, CommitQuorum int
}

// Env is the simulated world of an ensemble. Its methods are events: each runs one turn of a server
// and then calls the Checker.
type Env struct {
	setup    *setup
	ensemble *zab.Ensemble
	servers  []*Server
	links    []*Link
	lastLink zab.LinkID
	cut      map[[2]zab.ServerID]bool
	hold     map[[2]zab.ServerID]bool // from, to: Run lets nothing arrive
	checker  *Checker
	seen     map[string]int
	broken   error            // the first broken invariant that Env itself checks
	trace    *strings.Builder // nil: no transcript

	commands int // script commands so far
	sent     int // frames so far
	sentIn   int // the command that sent the last delivered message
}

// Server is a peer, its disk and its tree. Peer is nil while the process is down.
type Server struct {
	Subject
	Blocked bool // the disk does not sync

	env     *Env
	host    host
	records []zab.Record // all that are on the disk, for the transcript
	shown   view         // the role as last printed

	followsTwin bool // it dials the twin under that ID
}

// New returns the world of an ensemble whose servers are all down, with empty disks.
func New(opts Options) *Env {
	setDefault(&opts.Init, 50)
	setDefault(&opts.Sync, 20)
	setDefault(&opts.Ping, 5)
	shared := &setup{Options: opts, ensembles: map[string]*zab.Ensemble{}, memberships: map[string]zab.Membership{}}
	e := &Env{setup: shared, ensemble: shared.ensemble(shared.allVoters()), seen: make(map[string]int)}
	e.cut, e.hold = make(map[[2]zab.ServerID]bool), make(map[[2]zab.ServerID]bool)
	var subjects []*Subject
	for _, m := range e.ensemble.Members() {
		s := &Server{ID: m.ID, Disk: NewDisk(), env: e}
		s.host = host{id: m.ID, setup: shared, list: opts.List}
		if !shared.dynamic() || !shared.ensemble(opts.List).IsMember(m.ID) {
			s.host.list = shared.allVoters()
		}
		s.host.wipe()
		e.servers = append(e.servers, s)
		subjects = append(subjects, &s.Subject)
	}
	e.checker = NewChecker(e.ensemble, subjects)
	e.checker.ApplyOnCommit = opts.ApplyOnCommit
	if shared.dynamic() {
		e.checker.BootstrapList = shared.ensemble(opts.List)
		e.checker.Members = func(data []byte) *zab.Ensemble { return shared.memberships[string(data)].Ensemble }
	}
	return e
}

func setDefault(v *int, to int) {
	if *v == 0 {
		*v = to
	}
}

// Servers returns all servers, sorted by ID.
func (e *Env) Servers() []*Server { return e.servers }

// Links returns the links that have at least one open end, oldest first.
func (e *Env) Links() []*Link { return e.links }

// Ensemble returns all servers as one membership.
func (e *Env) Ensemble() *zab.Ensemble { return e.ensemble }

// Err returns the first invariant violation.
func (e *Env) Err() error {
	if err := e.checker.Err(); err != nil {
		return err
	}
	return e.broken
}

// Situations counts the rare situations that the Checker has seen.
func (e *Env) Situations() map[string]int { return e.checker.timesSeen() }

// fail reports an invariant that only an Env can check, because it has the trees and the snapshot files.
func (e *Env) fail(s *Server, name, format string, args ...any) {
	if e.broken == nil {
		b := broken(name, format, args...)
		b.Server = s.ID
		e.broken = b
	}
}

// step runs the Checker's Step and Env's own checks.
func (e *Env) step(servers ...*Server) {
	for _, s := range servers {
		e.checker.Step(&s.Subject)
		p, tree := s.Peer, s.host.tree
		switch n := len(tree); {
		case p == nil:
		case n > 0 && tree[n-1].Zxid != p.Delivered():
			e.fail(s, "I-TREE", "has a tree at %s, but has delivered up to %s", Z(tree[n-1].Zxid), Z(p.Delivered()))
		case !p.NeedsBootstrap() && !p.Recovering() && !p.Membership().Alone && p.Ensemble() != e.checker.Holds(&s.Subject):
			e.fail(s, "I-JOINT", "acts on a membership that is not the last one in its log")
		}
	}
	if err := e.Err(); err != nil {
		e.logf("BROKEN %v", err)
	}
}

// checkSnapshot compares a snapshot that became the tree with the committed txns (I-SNAP).
func (e *Env) checkSnapshot(s *Server, z zab.Zxid) {
	canon := e.checker.Canon()
	if i, ok := e.checker.inCanon(z); z != 0 && (!ok || len(s.host.tree) != i+1) {
		e.fail(s, "I-SNAP", "has a snapshot at %s with %d transactions", Z(z), len(s.host.tree))
		return
	}
	for i, t := range s.host.tree {
		if t.Zxid != canon[i] || !bytes.Equal(t.Data, e.checker.Data(t.Zxid)) {
			e.fail(s, "I-SNAP", "has a snapshot at %s that holds %s at position %d", Z(z), Z(t.Zxid), i)
			return
		}
	}
}

// Seen counts events by name, such as the kinds of message received and of record logged.
// Randomized tests use it to check that every event has occurred.
func (e *Env) Seen() map[string]int { return e.seen }

// Trace writes all further events to b, one per line. A nil b stops tracing.
func (e *Env) Trace(b *strings.Builder) { e.trace = b }

func (e *Env) logf(format string, args ...any) {
	if e.trace != nil {
		fmt.Fprintf(e.trace, format+"\n", args...)
	}
}

// Start starts a process from the contents of the disk. silent means that the disk is unexpectedly
// empty.
func (e *Env) Start(s *Server, silent bool) {
	if s.host.disk.latest().installing {
		s.records = append(s.records, zab.Record{Kind: zab.RecordAbandon})
	}
	if s.host.isTwin {
		e.checker.Duplicated(&s.Subject)
	}
	state := s.host.start(silent)
	s.Life++
	e.checker.Recovered(&s.Subject, &state)
	s.Peer, s.shown = s.host.peer, view{}
	if m := s.Peer.Membership(); m.Alone && s.Peer.NeedsBootstrap() && m.Ensemble == e.checker.Ensemble() {
		e.checker.leaveStandalone(s.Peer.Ensemble())
	}
	e.logf("%s starts: accepted=%d current=%d last=%s", s.name(), state.AcceptedEpoch,
		state.CurrentEpoch, Z(state.History.Last()))
	e.checkSnapshot(s, state.Snapshot)
	e.step(s)
}

// Crash terminates a process and closes its links. The first keep records survive even if they were
// not synced. To simulate killing only the process, keep all of them.
func (e *Env) Crash(s *Server, keep int) {
	if s.Peer == nil {
		return
	}
	s.Peer = nil
	e.checker.Stopped(&s.Subject)
	from, to := s.Unsynced()
	keep = max(from, min(keep, to))
	s.host.crash(keep - from)
	s.records = s.records[:keep]
	s.Disk.lose(keep)
	for _, l := range slices.Clone(e.links) {
		for i := range l.ends {
			if end := &l.ends[i]; end.server == s && end.open {
				e.closeEnd(l, i)
			}
		}
	}
	e.step(s)
}

// Wipe terminates the process of s, if there is one, and replaces its disk with an empty one.
func (e *Env) Wipe(s *Server) {
	e.Crash(s, 0)
	e.checker.Wiped(&s.Subject)
	s.host.wipe()
	s.host.disk.durable.silent = !e.setup.dynamic()
	s.records = nil
	e.seen["disk lost"]++
	e.logf("%s loses its disk", s.name())
}

// ToleratesLoss reports whether Wipe(s) is within the guarantee; see Checker.ToleratesLoss.
func (e *Env) ToleratesLoss(s *Server) bool { return e.checker.ToleratesLoss(&s.Subject) }

// Batch runs several inputs of one server as a single turn, as on a busy server.
func (e *Env) Batch(s *Server, inputs func()) {
	s.host.batched = true
	inputs()
	s.host.batched = false
	e.turn(s, func(*zab.Peer, *zab.Actions) {})
}

func (e *Env) turn(s *Server, input func(*zab.Peer, *zab.Actions)) { s.host.turn(s, input) }

// Sync makes the first n records of a server durable and sends the messages that waited for them.
func (e *Env) Sync(s *Server, n int) bool {
	n = min(n, len(s.records))
	if s.Peer == nil || n <= s.Disk.synced {
		return false
	}
	s.host.sync(s, n-s.Disk.synced)
	if !s.host.batched {
		e.step(s)
	}
	return true
}

// Report calls the peer's Durable and reports whether anything had become durable. Sync does this
// itself unless ReleaseBeforeDurable is set.
func (e *Env) Report(s *Server) bool { return s.host.report(s) }

// Unsynced returns the range of record counts at which a sync may end: from the synced records to
// all appended ones.
func (s *Server) Unsynced() (from, to int) { return s.Disk.synced, len(s.records) }

// Lead makes s the winner of an election.
func (e *Env) Lead(s *Server) { e.turn(s, (*zab.Peer).Lead) }

// Follow notifies s that leader has won an election.
func (e *Env) Follow(s, leader *Server) {
	s.followsTwin = leader.host.isTwin
	e.turn(s, func(p *zab.Peer, out *zab.Actions) { p.Follow(leader.ID, out) })
}

// Propose has a leader propose transactions in one turn and returns their zxids.
func (e *Env) Propose(s *Server, data ...string) []zab.Zxid {
	return e.ProposeFor(s, zab.Set{}, data...)
}

// ProposeFor is Propose for writes that these followers have forwarded, and may commit first.
func (e *Env) ProposeFor(s *Server, followers zab.Set, data ...string) []zab.Zxid {
	if s.Peer.NeedsBootstrap() || s.Peer.Bootstrapping() {
		e.logf("%s cannot propose before the first membership is committed", s.name())
		return nil
	}
	var zs []zab.Zxid
	e.turn(s, func(p *zab.Peer, out *zab.Actions) {
		for _, d := range data {
			z := p.Propose([]byte(d), out)
			if z == 0 {
				e.seen["counter exhausted"]++
				e.logf("%s cannot propose %q", s.name(), d)
				return
			}
			requestLeaderAcks(p, followers)
			zs = append(zs, z)
		}
	})
	return zs
}

// Reconfigure has a leader begin a change to the given voters, such as "ABD". It reports false if
// another change is in progress or no quorum of the new voters is in sync.
func (e *Env) Reconfigure(s *Server, voters string) bool { return s.host.reconfigure(s, voters) }

// Barrier requests a barrier from a server.
func (e *Env) Barrier(s *Server, id uint64) {
	e.checker.asked(&s.Subject, id)
	e.turn(s, func(p *zab.Peer, out *zab.Actions) { p.Barrier(id, out) })
}

// Tick advances a server's clock by one tick.
func (e *Env) Tick(s *Server) { e.turn(s, tick) }

// Abdicate makes a server leave its role.
func (e *Env) Abdicate(s *Server) { e.turn(s, (*zab.Peer).Abdicate) }

// Snapshot writes a snapshot of the tree and, if purge is set, discards the log before it.
func (e *Env) Snapshot(s *Server, purge bool) {
	if input := s.host.writeSnapshot(purge); input != nil {
		e.logf("%s has a snapshot at %s, its log begins after %s",
			s.name(), Z(s.Peer.Delivered()), Z(s.host.disk.horizon))
		e.turn(s, input)
	}
}
