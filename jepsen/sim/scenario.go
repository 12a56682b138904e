package sim

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"quoll/log"
	"quoll/session"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// scenario is a script that is being played.
type scenario struct {
	w        *World
	tracer   Tracer
	clients  map[string]*scriptClient
	frozen   map[*server]*snapshotView // snapshots that are begun
	params   map[string]string
	reserved map[string]bool // words that cannot be names
	planned  bool            // the world follows a plan
	ended    bool            // converge has run
	checks   []string        // Plan.Checks as the script set it; a disabled rule narrows the plan's

	camera           *camera // nil unless the run is filmed
	expectsViolation bool

	// Experiments.
	regions   []region
	metrics   []Metric
	loadBytes int64 // that load clients have written, times the servers
	loadReads bool  // some load client reads
	overload  error // set when they reach a limit

	// The outcome of the command.
	output   []string
	repeated string // the last line printed
	repeats  int    // and how often

	// Of each server, as it was shown last: what it does, its incarnation, and whether that had a role.
	shown        []string
	incarnations map[*server]uint64
	served       map[*server]bool
}

func newScenario(tracer Tracer) *scenario {
	p := &scenario{
		tracer: tracer, clients: map[string]*scriptClient{}, params: map[string]string{},
		frozen:   map[*server]*snapshotView{},
		reserved: map[string]bool{"param": true, "plan": true, "each": true, "all": true, "leader": true},
	}
	for name := range statements {
		p.reserved[name] = name != "image" && name != "rollback" // stored scenarios may use these as names
	}
	return p
}

// printf adds a line to the outcome. It counts a line that repeats.
func (p *scenario) printf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if n := len(p.output); n > 0 && p.repeated == text {
		p.repeats++
		p.output[n-1] = fmt.Sprintf("%s (%d times)", text, p.repeats)
		return
	}
	p.output = append(p.output, text)
	p.repeated = text
	p.repeats = 1
}

// do executes a line and collects its outcome.
func (p *scenario) do(line string) (err error) {
	p.output, p.repeated = nil, ""
	line, err = p.substitute(uncommented(line))
	if err != nil || line == "" {
		return err
	}
	if p.w != nil && !p.planned {
		p.w.emit(0, "statement", 0, 0, func() Step { return Step{Text: line} })
	}
	err = p.dispatch(line)
	if err != nil || p.w == nil {
		return err
	}
	if !p.ended {
		p.changes()
	}
	if p.w.violation != nil {
		return p.w.violation
	}
	return p.overload
}

// dispatch parses a line and calls its handler.
func (p *scenario) dispatch(line string) error {
	words := strings.Fields(line)
	name := words[0]
	rest := strings.TrimPrefix(line, name)
	st, known := statements[name]
	switch {
	case name == "expect" && p.clients[name] == nil:
		return p.expect(words[1:])
	case p.ended:
		return errors.New("converge must be the last statement")
	case name == "param":
		return p.define(line)
	case name == "plan":
		return p.replay(rest)
	case p.clients[name] != nil:
		return p.clients[name].do(rest)
	case !known:
		return fmt.Errorf("unknown statement or client %q", name)
	case p.w == nil && name != "ensemble":
		return errors.New("no ensemble has been declared yet")
	}
	c, err := p.parse(words, st.usage)
	if err != nil {
		return err
	}
	return st.do(p, c)
}

// each does something for each server that is named.
func each(do func(*scenario, *server) error) func(*scenario, *command) error {
	return func(p *scenario, c *command) error {
		for _, s := range c.servers {
			if err := do(p, s); err != nil {
				return err
			}
		}
		return nil
	}
}

// build creates a world without randomness. Each latency has its lower bound above the upper one,
// which makes it constant.
func (p *scenario) build(c *command) error {
	if p.w != nil {
		return errDeclared
	}
	voters := c.number("voters", 3)
	observers := c.number("observers", 0)
	spares := c.number("spares", 0)
	tick := c.number("tick", 100) // tickTime in ms; the plan counts in ticks of 10 ms
	plan := Plan{
		Seed: 1, Voters: voters, Observers: observers, Spares: spares, Workload: "mixed",
		LatencyUs: [2]int64{200, 100}, FsyncUs: [2]int64{500, 0}, RestartUs: 1_000, TickUs: 10_000,
		DriftUs:   make([]int64, voters+observers+spares),
		InitTicks: c.number("init", tick), SyncTicks: c.number("sync", tick/2), PingTicks: tick / 20, ReportTicks: tick / 20,
		SuspectTicks: c.number("suspect", 70),
		MoveMs:       session.MoveMs,
		MaxCounter:   uint64(c.number("maxcounter", 0)), WindowBytes: c.number("window", 0),
		SnapCount: 1_000_000, SnapRetain: c.number("retain", 3), SegmentBytes: int64(c.number("segment", 16<<10)),
		ApplyWhenDurable: c.number("waitdisk", 0) == 1,
		CommitAtFollower: c.number("followercommit", 0) == 1,
		SnapPieces:       int64(c.number("pieces", 0)), SessionMs: int32(c.number("session", 20*tick)), Pipeline: 1 << 20, PauseFactor: 100,
	}
	if err := p.setQuorums(c, &plan); err != nil {
		return err
	}
	if list, ok := c.values["checks"]; ok {
		checks, err := SelectChecks(nil, strings.Split(list, ","))
		if err != nil {
			return err
		}
		plan.Checks = checks
	}

	p.enter(plan)
	for _, s := range p.w.servers {
		s.faults.keepDown = 1
	}
	p.w.net.start()
	p.w.nemesis.start(p.w)
	return nil
}

// enter creates the scenario's world, with all servers down.
func (p *scenario) enter(plan Plan) {
	p.w, p.checks = newWorld(plan, p.tracer), plan.Checks
	p.w.traffic = newTraffic(p.w)
	p.incarnations, p.served = map[*server]uint64{}, map[*server]bool{}
	for _, s := range p.w.servers {
		p.shown = append(p.shown, describeServer(s))
	}
}

// start starts a process. A log that cannot be read is refused as production refuses it, with its words.
func (p *scenario) start(s *server) error {
	if s.up {
		return fmt.Errorf("%s is running", zabtest.Name(s.id))
	}
	if s.faults.corrupted {
		l, _, err := log.Open(s.logOptions(s.mem.Kill()))
		if err != nil {
			p.printf("%s refuses to start: %v", zabtest.Name(s.id), err)
			return nil
		}
		_ = l.Close()
	}
	before, fresh := maps.Clone(p.w.cover), s.neverUsed
	s.faults.keepDown = 0
	s.boot()
	s.faults.keepDown = 1
	var found []string
	for _, name := range p.w.cover.Names() {
		what, recovery := strings.CutPrefix(name, "recovery: ")
		if recovery && p.w.cover[name] > before[name] && !strings.HasPrefix(what, "torn") {
			found = append(found, what)
		}
	}
	switch {
	case !s.up:
		p.printf("%s does not start: %s", zabtest.Name(s.id), strings.Join(found, ", "))
	case !fresh:
		p.printf("%s finds %s: last %s, promised %d, current %d", zabtest.Name(s.id), strings.Join(found, ", "),
			zabtest.Z(s.logged), s.peer.Zab().AcceptedEpoch(), s.peer.Zab().CurrentEpoch())
	}
	p.shown[s.id-1], p.served[s] = describeServer(s), false
	return nil
}

func (p *scenario) run(c *command) error {
	p.w.until(p.w.now + c.micros("TIME"))
	return nil
}

// await runs until a server reaches a phase, so that the next statement takes effect there.
func (p *scenario) await(c *command) error {
	phases := map[string]zab.Phase{"discovery": zab.Discovery, "synchronization": zab.Synchronization, "broadcast": zab.Broadcast}
	s := c.servers[0]
	in := func() bool { return s.up && s.peer.Zab().Phase() == phases[c.words[0]] }
	p.waitFor(in)
	if !in() {
		return errors.New("the server never reaches that phase")
	}
	return nil
}

// converge heals all faults and checks the history.
func (p *scenario) converge(*command) error {
	w := p.w
	for _, view := range p.frozen {
		view.drop()
	}
	p.ended = true
	if p.planned {
		w.finish()
	} else {
		p.recoverAll()
	}
	if w.violation != nil {
		return w.violation
	}
	which := "all"
	if p.checks != nil {
		which = "the selected"
	}
	p.printf("%d requests were answered, %d txns committed, and %s checks hold",
		p.countResponses(), len(w.record.Commits), which)
	return nil
}

// recoverAll ends every fault, waits for the servers to converge, and checks the history.
func (p *scenario) recoverAll() {
	w := p.w
	w.faultsOver = true
	for _, s := range w.servers {
		w.core.Add(s.id)
	}
	for _, s := range w.servers {
		s.recoverMachine()
	}
	w.net.heal(w.core.Has)
	for _, c := range w.clients {
		if c.silent {
			c.silent = false
			c.redial()
		}
	}
	w.converge(w.checkSessionsExpire)
	if w.violation == nil {
		p.output = nil // what clients received meanwhile depends on which sessions expired
		p.printTrees()
	}
	w.checkHistory()
}

func (p *scenario) countResponses() (n int) {
	for i := range p.w.record.Ops {
		if p.w.record.Ops[i].Known() {
			n++
		}
	}
	return n
}

// names of sessions, for people: those of their clients.
func (p *scenario) owner(id zab.SessionID) string {
	for _, c := range p.w.clients {
		for i := range p.w.record.Conns {
			if conn := &p.w.record.Conns[i]; conn.Client == c.id && conn.Session == id {
				return c.name()
			}
		}
	}
	return fmt.Sprintf("session %x", id)
}
