package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"quoll/jepsen/history"
	"quoll/jepsen/model"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// World is the entire state of one run. Runs share nothing.
type World struct {
	plan     Plan
	now      int64 // µs since the start
	queue    queue
	rnd      *rand.Rand
	ensemble *zab.Ensemble // all machines; see members
	servers  []*server
	clients  []*client
	resumers resumers
	readers  readers
	net      network
	oracle   oracle
	nemesis  nemesis
	copies   copies
	traffic  *traffic // only in a scenario
	camera   *camera  // only in the lab

	meter     *meter // nil unless a scenario measures
	slowestUs int64  // the longest latency or fsync that a scenario has set

	checker suspendableChecker
	paper   *model.Zab          // use it through withModel
	digests map[zab.Zxid]uint64 // of the tree, as the first server to apply it had it
	record  history.Recorder
	opIndex map[request]int             // to the operation in record.Ops
	ended   map[zab.Zxid]history.Moment // of ends of sessions: when the first server had applied them
	expired map[zab.SessionID]zab.Zxid  // those ends that no client had asked for

	budget      budget
	faultsOver  bool    // the faults are over
	core        zab.Set // servers that are healed for good then
	joinUs      int64   // the bound of L-JOIN
	pausedUntil int64   // until when something is put off by a pause of a process

	terms map[zab.Epoch]leaderTerm

	membership      lastMembership
	configuredLists map[uint64]zab.Zxid // by the digest of a list: what a machine that got it had logged when it began to serve with it
	listsRead       map[string]listRead // by the text of a serverlist file
	checkCounts     map[string]int      // how often each check was evaluated
	violation       *Violation
	cover           Coverage
	steps           int64
	hash            uint64
	tracer          Tracer
	lastLink        zab.LinkID
	lastConn        uint64
	boots           uint64
	messages        int64 // numbers what travels, for traces
}

// request names what a client asked for, over all of its connections.
type request struct {
	session zab.SessionID
	xid     zab.Xid
}

// Violation is evidence that a guarantee does not hold.
type Violation struct {
	Check  string `json:"check"` // its name in docs/study/RULES.md, such as I-ACK or C-MONO
	Text   string `json:"text"`
	At     int64  `json:"at_us"`
	Server int    `json:"server,omitempty"`

	// Explanation says in a plain sentence what went wrong.
	Explanation string `json:"explanation,omitempty"`
	// LostWrite means that the Explanation names an acknowledged write that a new leader lacks.
	LostWrite bool `json:"lost_write,omitempty"`
}

// Error implements error.
func (v *Violation) Error() string { return v.Check + ": " + v.Text }

// Describe returns the violation for a reader: its explanation, then the check's own finding.
func (v *Violation) Describe() string {
	where := ""
	if v.Server != 0 {
		where = " on server " + name(v.Server)
	}
	return fmt.Sprintf("%s\n%s%s at %.3f s: %s", v.Explanation, v.Check, where, float64(v.At)/1e6, strings.TrimSpace(v.Text))
}

// Result is the outcome of a run.
type Result struct {
	Seed      uint64     `json:"seed"`
	Violation *Violation `json:"violation,omitempty"`
	Hash      uint64     `json:"hash"` // hash of all events
	Steps     int64      `json:"steps"`
	VirtualUs int64      `json:"virtual_us"`
	Ops       int        `json:"ops"`     // client operations with a known outcome
	Commits   int        `json:"commits"` // length of the committed sequence
	Cover     Coverage   `json:"-"`

	// History holds the clients' observations and the committed sequence.
	History *history.History `json:"-"`
}

// Run executes a plan. tracer, if not nil, receives every step.
func Run(plan Plan, tracer Tracer) (res *Result) {
	w := newWorld(plan, tracer)
	defer func() {
		if p := recover(); p != nil { // check() of the code under test, as a rule
			w.panicked(p)
			res = w.result()
		}
	}()
	w.run()
	return w.result()
}

func newWorld(plan Plan, tracer Tracer) *World {
	w := &World{
		plan: plan, rnd: rand.New(rand.NewPCG(plan.Seed, 0x51a0)), tracer: tracer, hash: 14695981039346656037,
		digests: map[zab.Zxid]uint64{}, opIndex: map[request]int{}, ended: map[zab.Zxid]history.Moment{}, cover: Coverage{},
		expired: map[zab.SessionID]zab.Zxid{},
		terms:   map[zab.Epoch]leaderTerm{}, checkCounts: map[string]int{}, configuredLists: map[uint64]zab.Zxid{},
		listsRead: map[string]listRead{}, joinUs: electUs,
	}
	w.record.Now = func() int64 { return w.now }
	founders, err := zab.NewEnsemble(plan.ensemble())
	if err != nil {
		panic(err)
	}
	if plan.commitQuorum > 0 {
		founders = founders.WithQuorumSizes(plan.electionQuorum, plan.commitQuorum)
	}
	ensemble, err := zab.NewEnsemble(plan.machines())
	if err != nil {
		panic(err)
	}
	w.ensemble = ensemble
	cfg := plan.ensemble()
	list := listOf(&cfg)
	w.budget = budgetOf(&w.plan)
	w.net.init(w)
	var subjects []*zabtest.Subject
	for _, m := range ensemble.Members() {
		s := newServer(w, m.ID)
		if founders.IsMember(m.ID) {
			s.config.list = list
		}
		s.config.rank, s.config.preferTicks = plan.rank(m.ID), plan.PreferTicks
		s.subject.Observes = plan.observes(m.ID)
		w.servers = append(w.servers, s)
		subjects = append(subjects, s.subject)
	}
	w.checker.Checker = zabtest.NewChecker(ensemble, subjects)
	w.paper = model.NewZabOf(ensemble, founders)
	w.checker.ApplyOnCommit, w.paper.ApplyOnCommit = !plan.ApplyWhenDurable, !plan.ApplyWhenDurable
	w.checker.TxnBytes = w.budget.txn
	w.checker.Members = membersIn
	w.paper.Members = membersIn
	w.checker.BootstrapList = founders
	w.checker.OnDurable = w.durable
	w.checker.Heeds = plan.checks
	w.checker.Examined = w.checkCounts
	w.startClients()
	return w
}

// run is the whole life of the world.
func (w *World) run() {
	w.joinUs = w.plan.joinUs()
	w.resumers.start(w)
	w.begin()
	w.finish()
}

// begin schedules the servers' first start and the faults of the plan.
func (w *World) begin() {
	for i, s := range w.servers {
		w.after(int64(i)*w.between(0, 20_000), s.boot)
	}
	w.readers.start(w)
	w.net.start()
	w.nemesis.start(w)
	if slices.ContainsFunc(w.plan.DriftUs, func(us int64) bool { return us != 0 }) {
		w.cover.Add("clock drifts")
	}
	if len(w.plan.Weights) > 0 {
		w.cover.Add("weights count")
	}
}

// finish runs the rest of the fault phase, heals the core and checks the history.
func (w *World) finish() {
	w.until(max(w.now, w.plan.FaultUs))
	w.discardTwin()
	w.checkQuorumServes(w.plan.excusedWaits())
	w.readers.finish()
	w.heal()
	w.converge(w.checkSessionsWrite, w.checkPace, w.checkSessionsExpire, w.checkEmptyQueues)
	w.resumers.finish()
	w.checkHistory()
	w.endInDisaster()
}

// until lets the world run up to a time or a violation.
func (w *World) until(t int64) {
	for w.violation == nil && len(w.queue.heap) > 0 && w.queue.heap[0].at <= t {
		w.next()
	}
	if w.violation == nil {
		w.now = t
	}
}

// next lets the next event happen.
func (w *World) next() {
	e, _ := w.queue.pop()
	w.camera.beforeEvent(e.at)
	w.now = max(w.now, e.at)
	w.steps++
	e.do()
	w.resumers.step()
	w.readers.step()
	w.camera.afterEvent()
}

// after plans an event.
func (w *World) after(us int64, do func()) { w.queue.push(w.now+us, do) }

// between returns a random number in [lo, hi].
func (w *World) between(lo, hi int64) int64 {
	if hi <= lo {
		return lo
	}
	return lo + w.rnd.Int64N(hi-lo+1)
}

// chance is true in p of 1000 cases.
func (w *World) chance(p int) bool { return p > 0 && w.rnd.IntN(1000) < p }

// fail records the first violation and ends the run.
func (w *World) fail(check string, server zab.ServerID, format string, args ...any) {
	if !checkNames[check] { // Plan.Checks could not name it
		panic("unknown simulator check " + check)
	}
	if w.violation != nil || !w.plan.checks(check) || (w.checker.suspended && !slices.Contains(disasterChecks, check)) {
		return
	}
	v := &Violation{
		Check: check, Server: int(server), Explanation: checkDescriptions[check],
		Text: w.inNotation(fmt.Sprintf(format, args...)),
	}
	if lost := w.lostWrite(); check == "I-LC" && lost != "" {
		v.Explanation, v.LostWrite = lost, true
	}
	w.endWith(v)
}

// endWith ends the run with a violation.
func (w *World) endWith(v *Violation) {
	v.At, w.violation = w.now, v
	w.emit(zab.ServerID(v.Server), "violation", 0, 0, func() Step {
		return Step{Text: v.Error() + "\n" + v.Explanation, Type: v.Check}
	})
}

// panicked records a panic that is being recovered.
func (w *World) panicked(p any) {
	if w.violation == nil && w.plan.checks(panicked) {
		trace := stack()
		w.endWith(&Violation{
			Check: panicked, Text: w.inNotation(fmt.Sprintf("%v\n%s", p, trace)), Explanation: explainPanic(trace),
		})
	}
}

// addToHash adds to the hash of the run.
func (w *World) addToHash(values ...uint64) {
	h := w.hash
	for _, v := range values {
		h = (h ^ v) * 1099511628211
		h ^= h >> 29
	}
	w.hash = h
}

func (w *World) server(id zab.ServerID) *server { return w.servers[id-1] }

func (w *World) result() *Result {
	for name, n := range w.checkCounts {
		if w.plan.checks(name) { // one that is off could not have failed
			w.cover[checkedPrefix+name] = n
		}
	}
	ops := 0
	for i := range w.record.Ops {
		if w.record.Ops[i].Known() {
			ops++
		}
	}
	return &Result{
		Seed: w.plan.Seed, Violation: w.violation, Hash: w.hash, Steps: w.steps, VirtualUs: w.now, Ops: ops,
		Commits: len(w.record.Commits), Cover: w.cover, History: &w.record.History,
	}
}

// pollChecker fails the run if the Checker has found a violation.
func (w *World) pollChecker() {
	if err := w.checker.Err(); err != nil && w.violation == nil {
		w.fail(err.Name, err.Server, "%s", err.Text)
	}
}

// compareDigest demands that trees of the same zxid are equal (I-TREE), whoever holds them.
func (w *World) compareDigest(s zab.ServerID, what string, z zab.Zxid, digest uint64) {
	known, ok := w.digests[z]
	if !ok {
		w.digests[z] = digest
		return
	}
	w.checkCounts["I-TREE"]++
	if known != digest {
		w.fail("I-TREE", s, "%s at %v differs from another server's: digest %x here, %x there",
			what, z, digest, known)
	}
}
