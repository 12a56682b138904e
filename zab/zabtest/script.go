package zabtest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/datadriven"

	"quoll/zab"
)

// Script runs the commands of a trace file. Servers are written as letters, and zxids as
// epoch:counter.
//
//	ensemble voters=3 [observers= init= sync= ping= maxcounter= window= catchup= tree= election= commit=]
//	ensemble voters=4 list=ABC  as real servers run: see Options.List
//	ensemble voters=5 groups=AB:CD:E weights=2:1:1:1:0  hierarchical quorums; either may be omitted
//	ensemble tree=1         a leader takes its tree to have this size, and may wait for a snapshot
//	ensemble list=ABC guarded [assisting]  with the guard against empty disks: see Options.Guarded
//	ensemble list=ABC watermarks=10  leaders publish watermarks at this interval, in ticks
//	copy C                  copy what is durable on C's disk to a second machine, c, which is down
//	store A                 the watermarks become durable, ahead of the next record
//	list A D voters=ABD     edit these servers' lists for their next start; also voters=standalone
//	reconfig A voters=ABD   the leader begins a membership change
//	zookeeper / convert A   all servers begin as ZooKeeper; stop A and move it to Quoll
//	start A B [silent]      start processes; silent: after losing the disk
//	establish A B C         start what is down; all leave their roles, A leads, the others follow
//	lead A / follow B A     set an election result, right or wrong; ends the previous role
//	elect                   hold a correct election among the servers that are Looking
//	connect B               B's pending dial succeeds
//	deliver A B [n=2]       the next messages from A arrive at B
//	sync A [n=1]            the disk syncs everything, or the next n records
//	fsync instant           from now on, disks sync within each turn; fsync manual undoes that
//	propose A x y           in one turn
//	propose A x for=BC      these followers get the leader's ack, and may commit first
//	barrier A id=1
//	tick [A] [n=5] [run]    run: perform all pending events between ticks
//	tick A idle             a tick in which no timeout expires
//	snapshot A [purge]
//	hold A B / release A B  during run, what A sends does not arrive at B
//	block A / unblock A     the disk stops syncing during run
//	crash A B [kill]        power failure, losing unsynced data; kill: the page cache survives
//	crash A keep=2          two unsynced records survive
//	wipe A                  crash, and replace the disk with an empty one
//	hangup A B              A loses its link to B; what A has sent still arrives
//	break A B               the link breaks; cut A B: also prevents new links until heal A B
//	abdicate A
//	forge A B kind=Commit [zxid= epoch=]  inject an invalid message from A to B
//	run                     perform pending events until none are left
//	show, log A
//	converge                heal faults, restart servers, and check that all agree
//
// Every command accepts the argument quiet, which hides its events.
type Script struct {
	env *Env
}

type command func(s *Script, d *datadriven.TestData, servers []*Server) error

var commands = map[string]command{
	"start":     (*Script).start,
	"zookeeper": (*Script).zooKeeper,
	"convert":   (*Script).convert,
	"establish": (*Script).establish,
	"lead": each(func(e *Env, s *Server) {
		e.Abdicate(s)
		e.Lead(s)
	}),
	"follow":   (*Script).follow,
	"elect":    func(s *Script, _ *datadriven.TestData, _ []*Server) error { s.env.Elect(); return nil },
	"connect":  each(func(e *Env, s *Server) { e.Connect(s) }),
	"deliver":  (*Script).deliver,
	"sync":     (*Script).sync,
	"propose":  (*Script).propose,
	"barrier":  (*Script).barrier,
	"tick":     (*Script).tick,
	"snapshot": (*Script).snapshot,
	"block":    each(func(_ *Env, s *Server) { s.Blocked = true }),
	"unblock":  each(func(_ *Env, s *Server) { s.Blocked = false }),
	"crash":    (*Script).crash,
	"wipe":     each((*Env).Wipe),
	"copy":     (*Script).copyDisk,
	"store":    each(func(e *Env, s *Server) { e.StoreWatermarks(s) }),
	"hangup":   (*Script).hangUp,
	"list":     (*Script).list,
	"reconfig": (*Script).reconfig,
	"fsync":    (*Script).fsync,
	"break":    (*Script).breakLink,
	"cut":      func(s *Script, _ *datadriven.TestData, on []*Server) error { s.env.Cut(on[0], on[1]); return nil },
	"heal":     func(s *Script, _ *datadriven.TestData, on []*Server) error { s.env.Heal(on[0], on[1]); return nil },
	"hold": func(s *Script, _ *datadriven.TestData, on []*Server) error {
		s.env.hold[[2]zab.ServerID{on[0].ID, on[1].ID}] = true
		return nil
	},
	"release": func(s *Script, _ *datadriven.TestData, on []*Server) error {
		delete(s.env.hold, [2]zab.ServerID{on[0].ID, on[1].ID})
		return nil
	},
	"abdicate": each((*Env).Abdicate),
	"forge":    (*Script).forge,
	"run":      func(s *Script, _ *datadriven.TestData, _ []*Server) error { s.env.Run(); return nil },
	"show":     (*Script).show,
	"log":      (*Script).log,
	"converge": (*Script).converge,
}

func each(do func(*Env, *Server)) command {
	return func(s *Script, _ *datadriven.TestData, on []*Server) error {
		for _, server := range on {
			do(s.env, server)
		}
		return nil
	}
}

// Handle runs one command and returns its events, one per line.
func (s *Script) Handle(d *datadriven.TestData) (string, error) {
	if d.Cmd == "ensemble" {
		return "", s.ensemble(d)
	}
	do, ok := commands[d.Cmd]
	if !ok || s.env == nil {
		return "", fmt.Errorf("unknown command %q, or no ensemble yet", d.Cmd)
	}
	var b strings.Builder
	s.env.trace = &b
	if d.HasArg("quiet") {
		s.env.trace = nil
	}
	on := s.servers(d)
	s.env.commands++
	if err := do(s, d, on); err != nil && s.env.Err() == nil {
		return "", err
	}
	if err := s.env.Err(); err != nil {
		return b.String(), err
	}
	return b.String(), nil
}

// servers returns the servers that a command names.
func (s *Script) servers(d *datadriven.TestData) (on []*Server) {
	for _, arg := range d.CmdArgs {
		if d.Cmd == "propose" && len(on) > 0 {
			break // the rest is data
		}
		if server := s.named(arg.Key); server != nil && len(arg.Vals) == 0 {
			on = append(on, server)
		}
	}
	return on
}

// named returns the server with this name, or nil.
func (s *Script) named(name string) *Server {
	if i := slices.IndexFunc(s.env.servers, func(server *Server) bool { return server.name() == name }); i >= 0 {
		return s.env.servers[i]
	}
	return nil
}

func (s *Script) ensemble(d *datadriven.TestData) error {
	o := Options{
		Voters: number(d, "voters", 3), Observers: number(d, "observers", 0), List: value(d, "list"),
		Init: number(d, "init", 0), Sync: number(d, "sync", 0), Ping: number(d, "ping", 0),
		MaxCounter: uint64(number(d, "maxcounter", 0)), WindowBytes: number(d, "window", 0), ApplyOnCommit: true,
		TreeBytes:    number(d, "tree", 0),
		CatchUpBytes: number(d, "catchup", max(1, cmp.Or(number(d, "window", 0), zab.DefaultWindowBytes)/2)),
	}
	o.Guarded, o.Assisting = d.HasArg("guarded"), d.HasArg("assisting")
	o.WatermarkTicks = number(d, "watermarks", 0)
	if o.WatermarkTicks > 0 && o.List == "" {
		return errors.New("watermarks belong to a history with an identity: add a list, as in list=ABC")
	}
	if d.HasArg("election") || d.HasArg("commit") {
		o.ElectionQuorum, o.CommitQuorum = number(d, "election", o.Voters/2+1), number(d, "commit", o.Voters/2+1)
		if min(o.ElectionQuorum, o.CommitQuorum) < 1 || max(o.ElectionQuorum, o.CommitQuorum) > o.Voters {
			return fmt.Errorf("quorum sizes must be between 1 and %d", o.Voters)
		}
	}
	if d.HasArg("groups") || d.HasArg("weights") {
		if o.ElectionQuorum != 0 {
			return errors.New("give either quorum sizes, or groups and weights")
		}
		if err := o.setHierarchy(value(d, "groups"), value(d, "weights")); err != nil {
			return err
		}
	}
	if err := (&setup{Options: o}).checkVoters(o.List); err != nil && d.HasArg("list") {
		return err
	}
	s.env = New(o)
	return nil
}

func (s *Script) list(d *datadriven.TestData, on []*Server) error {
	list := value(d, "voters")
	for _, server := range on {
		voters := strings.Trim(votersOf(server.ID, list), "()")
		if err := s.env.setup.checkVoters(voters); err != nil {
			return err
		}
		if !s.env.setup.ensemble(voters).IsMember(server.ID) {
			return fmt.Errorf("the list of %s must include that server", server.name())
		}
		server.host.list = list
	}
	return nil
}

func (s *Script) reconfig(d *datadriven.TestData, on []*Server) error {
	voters := value(d, "voters")
	if err := s.env.setup.checkVoters(voters); err != nil {
		return err
	}
	if !s.env.Reconfigure(on[0], voters) {
		return fmt.Errorf("%s must lead, with a quorum of %s in sync and no change in progress", on[0].name(), voters)
	}
	return nil
}

func (s *Script) fsync(d *datadriven.TestData, _ []*Server) error {
	s.env.setup.instantSync = d.HasArg("instant")
	if s.env.setup.instantSync {
		return s.sync(d, s.env.servers)
	}
	return nil
}

func (s *Script) hangUp(_ *datadriven.TestData, on []*Server) error {
	l, i, err := s.link(on[1], on[0])
	if err == nil {
		s.env.hangUp(l, i)
	}
	return err
}

func number(d *datadriven.TestData, key string, otherwise int) int {
	for _, arg := range d.CmdArgs {
		if arg.Key == key && len(arg.Vals) == 1 {
			n, err := strconv.Atoi(arg.Vals[0])
			if err != nil {
				panic(err)
			}
			return n
		}
	}
	return otherwise
}

func (s *Script) start(d *datadriven.TestData, on []*Server) error {
	for _, server := range on {
		s.env.Start(server, d.HasArg("silent"))
	}
	return nil
}

func (s *Script) establish(_ *datadriven.TestData, on []*Server) error {
	trace := s.env.trace
	s.env.trace = nil
	for _, server := range on {
		if server.Peer == nil {
			s.env.Start(server, false)
		}
	}
	s.env.Run() // links that broke are noticed
	for _, server := range on {
		s.env.Abdicate(server)
	}
	if !on[0].Peer.MayLead() {
		return errMayNotLead(on[0])
	}
	s.env.Lead(on[0])
	var names strings.Builder
	for _, server := range on[1:] {
		s.env.Follow(server, on[0])
		names.WriteString(" " + server.name())
	}
	s.env.Run()
	s.env.trace = trace
	if !on[0].Peer.Serving() {
		return fmt.Errorf("%s did not establish an epoch", on[0].name())
	}
	s.env.logf("%s leads epoch %d, with it:%s", on[0].name(), on[0].Peer.Epoch(), names.String())
	return nil
}

func (s *Script) follow(_ *datadriven.TestData, on []*Server) error {
	s.env.Abdicate(on[0])
	s.env.Follow(on[0], on[1])
	return nil
}

// link returns the newest link between two servers and the end that b has.
func (s *Script) link(a, b *Server) (*Link, int, error) {
	for _, l := range slices.Backward(s.env.links) {
		for i := range l.ends {
			if l.ends[i].server == b && l.ends[1-i].server == a && l.ends[i].open {
				return l, i, nil
			}
		}
	}
	return nil, 0, fmt.Errorf("no link from %s to %s", a.name(), b.name())
}

func (s *Script) deliver(d *datadriven.TestData, on []*Server) error {
	for range number(d, "n", 1) {
		l, i, err := s.link(on[0], on[1])
		if err != nil {
			return err
		}
		if !s.env.Deliver(l, i) {
			return fmt.Errorf("no message in flight from %s to %s", on[0].name(), on[1].name())
		}
	}
	return nil
}

func (s *Script) sync(d *datadriven.TestData, on []*Server) error {
	for _, server := range on {
		from, to := server.Unsynced()
		s.env.Sync(server, min(to, from+number(d, "n", to-from)))
	}
	return nil
}

func (s *Script) propose(d *datadriven.TestData, on []*Server) error {
	var data []string
	for _, arg := range d.CmdArgs[1:] {
		if arg.Key != "quiet" && (arg.Key != "for" || len(arg.Vals) == 0) {
			data = append(data, arg.Key)
		}
	}
	var followers zab.Set
	for _, letter := range value(d, "for") {
		if letter < 'A' || int(letter-'A') >= len(s.env.servers) {
			return fmt.Errorf("for=%s must name servers of the ensemble, as in for=BC", value(d, "for"))
		}
		followers.Add(zab.ServerID(letter - 'A' + 1))
	}
	s.env.ProposeFor(on[0], followers, data...)
	return nil
}

func (s *Script) barrier(d *datadriven.TestData, on []*Server) error {
	s.env.Barrier(on[0], uint64(number(d, "id", 1)))
	return nil
}

func (s *Script) tick(d *datadriven.TestData, on []*Server) error {
	if len(on) == 0 {
		on = s.env.servers
	}
	for range number(d, "n", 1) {
		for _, server := range on {
			switch {
			case server.Peer == nil:
			case d.HasArg("idle"):
				server.host.idleTick(server)
			default:
				s.env.Tick(server)
			}
		}
		if d.HasArg("run") {
			s.env.Run()
		}
	}
	return nil
}

func (s *Script) snapshot(d *datadriven.TestData, on []*Server) error {
	for _, server := range on {
		s.env.Snapshot(server, d.HasArg("purge"))
	}
	return nil
}

func (s *Script) crash(d *datadriven.TestData, on []*Server) error {
	for _, server := range on {
		keep := server.Disk.synced + number(d, "keep", 0)
		if d.HasArg("kill") {
			keep = len(server.records)
		}
		s.env.Crash(server, keep)
	}
	return nil
}

func (s *Script) breakLink(_ *datadriven.TestData, on []*Server) error {
	l, _, err := s.link(on[0], on[1])
	if err == nil {
		s.env.Break(l)
	}
	return err
}

func (s *Script) forge(d *datadriven.TestData, on []*Server) error {
	l, i, err := s.link(on[0], on[1])
	if err != nil {
		return err
	}
	m := &zab.Message{Epoch: zab.Epoch(number(d, "epoch", 0)), Server: on[0].ID}
	for k := zab.FollowerInfo; k.Valid(); k++ {
		if d.HasArg("kind") && k.String() == value(d, "kind") {
			m.Kind = k
		}
	}
	if v := value(d, "zxid"); v != "" {
		var epoch zab.Epoch
		var counter uint64
		if _, err := fmt.Sscanf(v, "%d:%d", &epoch, &counter); err != nil {
			return err
		}
		m.Zxid = zab.MakeZxid(epoch, counter)
		m.Commit = m.Zxid
		m.Txns = []zab.Txn{{Zxid: m.Zxid, Data: []byte("forged")}}
	}
	s.env.sent++
	l.ends[i].inbox = append(l.ends[i].inbox, inFlight{msg: *m, id: s.env.sent})
	s.env.checker.Forged = true
	return nil
}

func value(d *datadriven.TestData, key string) string {
	for _, arg := range d.CmdArgs {
		if arg.Key == key && len(arg.Vals) == 1 {
			return arg.Vals[0]
		}
	}
	return ""
}

func (s *Script) show(*datadriven.TestData, []*Server) error {
	for _, server := range s.env.servers {
		p := server.Peer
		if p == nil {
			s.env.logf("%s down", server.name())
			continue
		}
		s.env.logf("%s %v/%v epoch=%d vote=(%d %s) logged=%s committed=%s delivered=%s %s",
			server.name(), p.Role(), p.Phase(), p.Epoch(), p.CurrentEpoch(), Z(p.LastDurable()),
			Z(p.LastLogged()), Z(p.Committed()), Z(p.Delivered()), p.SyncMode())
		for _, l := range p.Learners() {
			s.env.logf("  %s synced=%v by %q acked=%s", Name(l.Server), l.Synced, l.Sync, Z(l.Acked))
		}
	}
	return nil
}

func (s *Script) log(_ *datadriven.TestData, on []*Server) error {
	for _, server := range on {
		for i, r := range server.records {
			mark := ""
			if i >= server.Disk.synced {
				mark = "  (not synced)"
			}
			s.env.logf("%s%s", DescribeRecord(r), mark)
		}
	}
	return nil
}

// converge shows only the end: what every server has agreed on.
func (s *Script) converge(*datadriven.TestData, []*Server) error {
	trace := s.env.trace
	s.env.trace = nil
	err := s.env.Converge()
	s.env.trace = trace
	if err != nil {
		return err
	}
	server := s.env.servers[0]
	s.env.logf("all agree in epoch %d, led by %s: %s", server.Peer.Epoch(), Name(server.Peer.Leader()),
		describeTree(server.host.tree))
	return nil
}

func describeTree(ts []zab.Txn) string {
	if len(ts) == 0 {
		return "nothing"
	}
	var b strings.Builder
	for i, t := range ts {
		if i > 0 {
			b.WriteString(" ")
		}
		fmt.Fprintf(&b, "%s %s", Z(t.Zxid), t.Data)
	}
	return b.String()
}
