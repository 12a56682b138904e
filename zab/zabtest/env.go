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
	MaxCounter           uint64 // 0: as in zab.Config
	WindowBytes          int    // 0: as in zab.Config
	ReleaseBeforeDurable bool   // send AfterSync messages before calling Peer.Durable
}

// Env is the simulated world of an ensemble. Its methods are events: each runs one turn of a server
// and then calls the Checker.
type Env struct {
	opts     Options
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
}

// Server is a peer, its disk and its tree. Peer is nil while the process is down.
type Server struct {
	Subject
	Blocked bool // the disk does not sync

	files    files
	tree     []zab.Txn // what was applied, from the beginning
	held     []heldEnvelope
	dialing  zab.ServerID
	answers  []zab.BarrierDone
	shown    string // role as last printed
	batched  bool   // several inputs belong to one turn
	reported int    // records that the peer knows to be durable, of all on the disk
	out      zab.Actions
}

// heldEnvelope waits in AfterSync for the first records of the disk.
type heldEnvelope struct {
	records int
	env     zab.Envelope
}

// New returns the world of an ensemble whose servers are all down, with empty disks.
func New(opts Options) *Env {
	setDefault(&opts.Init, 50)
	setDefault(&opts.Sync, 20)
	setDefault(&opts.Ping, 5)
	cfg := zab.EnsembleConfig{Groups: opts.Groups, Weights: opts.Weights}
	for i := range opts.Voters {
		cfg.Voters = append(cfg.Voters, zab.ServerID(i+1))
	}
	for i := range opts.Observers {
		cfg.Observers = append(cfg.Observers, zab.ServerID(opts.Voters+i+1))
	}
	ensemble, err := zab.NewEnsemble(cfg)
	if err != nil {
		panic(err)
	}
	e := &Env{opts: opts, ensemble: ensemble, seen: make(map[string]int)}
	e.cut, e.hold = make(map[[2]zab.ServerID]bool), make(map[[2]zab.ServerID]bool)
	var subjects []*Subject
	for _, m := range ensemble.Members() {
		s := &Server{Subject: Subject{ID: m.ID, Disk: NewDisk()}}
		s.files.snapshots = make(map[zab.Zxid][]zab.Txn)
		e.servers = append(e.servers, s)
		subjects = append(subjects, &s.Subject)
	}
	e.checker = NewChecker(ensemble, subjects)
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

// Ensemble returns the membership.
func (e *Env) Ensemble() *zab.Ensemble { return e.ensemble }

// Err returns the first invariant violation.
func (e *Env) Err() error {
	if err := e.checker.Err(); err != nil {
		return err
	}
	return e.broken
}

// Situations counts the rare situations that the Checker has seen.
func (e *Env) Situations() map[string]int { return e.checker.Seen() }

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
		if n := len(s.tree); s.Peer != nil && n > 0 && s.tree[n-1].Zxid != s.Peer.Delivered() {
			e.fail(s, "I-TREE", "has a tree at %s, but has delivered up to %s", Z(s.tree[n-1].Zxid), Z(s.Peer.Delivered()))
		}
	}
	if err := e.Err(); err != nil {
		e.logf("BROKEN %v", err)
	}
}

// checkSnapshot compares a snapshot that became the tree with the committed txns (I-SNAP).
func (e *Env) checkSnapshot(s *Server, z zab.Zxid) {
	canon := e.checker.Canon()
	if i, ok := e.checker.InCanon(z); z != 0 && (!ok || len(s.tree) != i+1) {
		e.fail(s, "I-SNAP", "has a snapshot at %s with %d transactions", Z(z), len(s.tree))
		return
	}
	for i, t := range s.tree {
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
	state := s.recover()
	state.Silent = silent
	s.Life++
	e.checker.Recovered(&s.Subject, &state)
	s.Peer = zab.New(zab.Config{
		ID: s.ID, Ensemble: e.ensemble,
		InitTicks: e.opts.Init, SyncTicks: e.opts.Sync, PingTicks: e.opts.Ping,
		MaxCounter: e.opts.MaxCounter, WindowBytes: e.opts.WindowBytes,
	}, state)
	s.held, s.dialing, s.shown, s.reported = nil, 0, "", s.Disk.synced
	s.tree = slices.Clone(s.files.snapshots[state.Snapshot])
	e.logf("%s starts: accepted=%d current=%d last=%s", Name(s.ID), state.AcceptedEpoch,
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
	s.lose(max(from, min(keep, to)))
	for _, l := range slices.Clone(e.links) {
		for i := range l.ends {
			if end := &l.ends[i]; end.server == s && end.open {
				e.closeEnd(l, i)
			}
		}
	}
	e.step(s)
}

// Batch runs several inputs of one server as a single turn, as on a busy server.
func (e *Env) Batch(s *Server, inputs func()) {
	s.batched = true
	inputs()
	s.batched = false
	e.turn(s, func(*zab.Peer, *zab.Actions) {})
}

// turn runs one input and what ends a turn.
func (e *Env) turn(s *Server, input func(*zab.Peer, *zab.Actions)) {
	input(s.Peer, &s.out)
	if s.batched {
		return
	}
	s.Peer.Flush(&s.out)
	e.perform(s)
	e.step(s)
}

// perform performs the actions, as a real server does.
func (e *Env) perform(s *Server) {
	out := &s.out
	e.checker.Turn(&s.Subject, out)
	for _, v := range out.Violations {
		e.seen["refused "+v.Kind.String()]++
		if v.Kind == 0 {
			e.logf("%s gives %s up: %s", Name(s.ID), Name(e.peerOf(v.Link)), v.Text)
		} else {
			e.logf("%s refuses %v from %s: %s", Name(s.ID), v.Kind, Name(e.peerOf(v.Link)), v.Text)
		}
	}
	for _, r := range out.Persist {
		e.seen["logged "+r.Kind.String()]++
		e.logf("%s appends %s", Name(s.ID), DescribeRecord(r))
	}
	s.files.records = append(s.files.records, out.Persist...)
	e.checker.Appended(&s.Subject, out.Persist)
	for _, env := range out.AfterSync {
		s.held = append(s.held, heldEnvelope{records: len(s.files.records), env: env})
	}
	e.release(s) // nothing to wait for: at once
	for _, env := range out.Send {
		e.post(s, env)
	}
	e.apply(s)
	for _, id := range out.Close {
		if l, i := e.find(id); l != nil {
			e.logf("%s closes the link to %s", Name(s.ID), Name(l.ends[1-i].server.ID))
			e.closeEnd(l, i)
		}
	}
	if out.Disconnect {
		s.dialing = 0
	}
	if out.Connect != 0 {
		s.dialing = out.Connect
	}
	for _, b := range out.Barriers {
		e.seen["barrier answered"]++
		e.logf("%s may answer %d at %s", Name(s.ID), b.ID, Z(b.Zxid))
		e.checker.Answered(&s.Subject, b)
		s.answers = append(s.answers, b)
	}
	out.Reset()
	e.showRole(s)
}

// apply installs and delivers.
func (e *Env) apply(s *Server) {
	if z := s.out.Install; z != 0 {
		e.seen["installed"]++
		e.logf("%s installs the snapshot at %s", Name(s.ID), Z(z))
		file, ok := s.files.snapshots[z]
		if !ok {
			e.fail(s, "I-SNAP", "installs a snapshot at %s that it does not have", Z(z))
			return
		}
		s.tree = slices.Clone(file)
		e.checker.Installed(&s.Subject, z)
		e.checkSnapshot(s, z)
	}
	if d := s.out.Deliver; len(d) > 0 {
		e.seen["delivered"] += len(d)
		e.logf("%s delivers %s", Name(s.ID), txns(d))
		for _, t := range d {
			s.tree = append(s.tree, t)
			e.checker.Responds(&s.Subject, t.Zxid) // as if each txn were a client's of this server
			e.checker.Delivered(&s.Subject, t)
		}
	}
}

func (e *Env) showRole(s *Server) {
	p := s.Peer
	role := fmt.Sprintf("%v/%v", p.Role(), p.Phase())
	if p.Epoch() != 0 {
		role += fmt.Sprintf(" epoch=%d", p.Epoch())
	}
	if role != s.shown {
		if s.shown != "" || p.Role() != zab.Looking {
			e.logf("%s is %s", Name(s.ID), role)
		}
		s.shown = role
	}
}

// release sends the messages that waited for records that are durable now.
func (e *Env) release(s *Server) {
	for len(s.held) > 0 && s.held[0].records <= s.Disk.synced {
		env := s.held[0].env
		s.held = s.held[1:]
		if l, i := e.find(env.Link); l != nil && l.ends[i].open {
			e.checker.Leaves(&s.Subject, env)
			e.post(s, env)
		}
	}
}

// post puts a message on its link, and behind it the txns that Envelope.History asks for.
func (e *Env) post(s *Server, env zab.Envelope) {
	l, i := e.find(env.Link)
	if l == nil || !l.ends[i].open || !l.ends[1-i].open {
		return
	}
	to := &l.ends[1-i]
	m := *env.Msg // the receiver owns it
	p := inFlight{msg: &m}
	if m.Kind == zab.Snap {
		file, ok := s.files.snapshots[m.Zxid]
		if !ok {
			e.fail(s, "I-SNAP", "sends a snapshot at %s that it does not have", Z(m.Zxid))
		}
		p.file = file
	}
	to.inbox = append(to.inbox, p)
	for _, t := range s.read(env.History) {
		to.inbox = append(to.inbox, inFlight{msg: &zab.Message{Kind: zab.Proposal, Txns: []zab.Txn{t}}})
	}
}

// Sync makes the first n records of a server durable and sends the messages that waited for them.
func (e *Env) Sync(s *Server, n int) bool {
	n = min(n, len(s.files.records))
	if s.Peer == nil || n <= s.Disk.synced {
		return false
	}
	e.checker.Synced(&s.Subject, n-s.Disk.started)
	_, last := s.Disk.Last()
	e.logf("%s syncs its log: last=%s", Name(s.ID), Z(last))
	if !e.opts.ReleaseBeforeDurable {
		e.Report(s)
	}
	e.release(s)
	if !s.batched {
		e.step(s)
	}
	return true
}

// Report calls the peer's Durable and reports whether anything had become durable. Sync does this
// itself unless ReleaseBeforeDurable is set.
func (e *Env) Report(s *Server) bool {
	if s.Peer == nil || s.reported == s.Disk.synced {
		return false
	}
	s.reported = s.Disk.synced
	e.turn(s, func(p *zab.Peer, out *zab.Actions) {
		p.Durable(uint64(s.Disk.synced-s.Disk.started), out)
	})
	return true
}

// Unsynced returns the range of record counts at which a sync may end: from the synced records to
// all appended ones.
func (s *Server) Unsynced() (from, to int) { return s.Disk.synced, len(s.files.records) }

// Lead makes s the winner of an election.
func (e *Env) Lead(s *Server) { e.turn(s, (*zab.Peer).Lead) }

// Follow notifies s that leader has won an election.
func (e *Env) Follow(s, leader *Server) {
	e.turn(s, func(p *zab.Peer, out *zab.Actions) { p.Follow(leader.ID, out) })
}

// Propose has a leader propose transactions in one turn and returns their zxids.
func (e *Env) Propose(s *Server, data ...string) []zab.Zxid {
	var zs []zab.Zxid
	e.turn(s, func(p *zab.Peer, out *zab.Actions) {
		for _, d := range data {
			z := p.Propose([]byte(d), out)
			if z == 0 {
				e.seen["counter exhausted"]++
				e.logf("%s cannot propose %q", Name(s.ID), d)
				return
			}
			zs = append(zs, z)
		}
	})
	return zs
}

// Barrier requests a barrier from a server.
func (e *Env) Barrier(s *Server, id uint64) {
	e.checker.Asked(&s.Subject, id)
	e.turn(s, func(p *zab.Peer, out *zab.Actions) { p.Barrier(id, out) })
}

// Tick advances a server's clock by one tick.
func (e *Env) Tick(s *Server) { e.turn(s, (*zab.Peer).Tick) }

// Abdicate makes a server leave its role.
func (e *Env) Abdicate(s *Server) { e.turn(s, (*zab.Peer).Abdicate) }

// Snapshot writes a snapshot of the tree and, if purge is set, discards the log before it.
func (e *Env) Snapshot(s *Server, purge bool) {
	z := s.Peer.Delivered()
	if z == 0 || s.Disk.durable.history.logged(z) == nil || s.Disk.all.aside.last != nil {
		return
	}
	s.files.snapshots[z] = slices.Clone(s.tree)
	s.files.own = append(s.files.own, z)
	if purge && s.Disk.all.history.logged(z) != nil {
		s.files.horizon = z
	}
	e.logf("%s has a snapshot at %s, its log begins after %s", Name(s.ID), Z(z), Z(s.files.horizon))
	e.turn(s, func(p *zab.Peer, out *zab.Actions) { p.Snapshotted(z, s.files.horizon, out) })
}
