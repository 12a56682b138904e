package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"quoll"
	"quoll/jepsen/certificates"
	"quoll/jepsen/driver"
	"quoll/jepsen/workload"
	"quoll/log/vfs"
	"quoll/secure"
	"quoll/transport"
	"quoll/transport/admin"
	"quoll/transport/memnet"
	"quoll/zab"
)

const (
	tickTime    = 200 * time.Millisecond
	syncLimit   = 10               // ticks
	healTimeout = 60 * time.Second // for a healed ensemble to serve
)

// Failure is a violated check.
type Failure struct {
	Check string
	Text  string
}

// Result is the outcome of a run.
type Result struct {
	Failures   []Failure // in order of occurrence
	Operations int       // sent by clients
	Unknown    int       // operations without a response
	Commits    int       // 0 if the committed sequence is unknown
	Virtual    time.Duration
	Hash       uint64 // of everything that clients observed, with its timing

	FollowerCommits int // txns that a follower committed without waiting for the leader's commit
	Overflows       int // warnings that a server is fed from the log
	WithdrawnWrites int // writes that were unanswered at a goodbye
	Undecided       int // checks of the history that reached no verdict, which fails no run
}

// world is one run.
type world struct {
	plan  Plan
	trace io.Writer
	began atomic.Int64 // start of the workload, or of the run before that, in virtual µs

	certificates secure.Settings // for TLS between the servers

	net        *memnet.Network
	specs      []quoll.ServerSpec
	machines   []*machine
	blocks     map[int]map[way]bool
	healed     atomic.Bool    // all faults are over
	watchers   sync.WaitGroup // goroutines of the run itself
	numSources atomic.Uint64
	outcome    *driver.Outcome

	mu    sync.Mutex
	res   Result
	lates []lateness
}

// Run executes a plan, checks the result and writes a transcript. It seeds the process's global
// randomness, so no other test may run concurrently.
func Run(t *testing.T, plan Plan, trace io.Writer) *Result {
	t.Helper()
	w := &world{plan: plan, trace: trace, blocks: map[int]map[way]bool{}}
	cryptotest.SetGlobalRandom(t, plan.Seed)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(plan.Processors))
	defer transport.TinyQueue.Store(transport.TinyQueue.Swap(int64(plan.QueueBytes)))
	synctest.Test(t, w.run)
	w.checkHistory() // outside the bubble, because the search for a linearization needs a real timeout
	return &w.res
}

// random returns a new, independent source.
func (w *world) random() *rand.Rand { return rand.New(rand.NewPCG(w.plan.Seed, w.numSources.Add(1))) }

// elapsed returns the time of the run.
func (w *world) elapsed() time.Duration { return time.Since(time.UnixMicro(w.began.Load())) }

// now returns it in ms.
func (w *world) now() int64 { return w.elapsed().Milliseconds() }

func (w *world) fail(check, text string, args ...any) {
	w.mu.Lock()
	w.res.Failures = append(w.res.Failures, Failure{check, fmt.Sprintf(text, args...)})
	w.mu.Unlock()
	w.tracef("FAILED  %s: %s", check, fmt.Sprintf(text, args...))
}

func (w *world) broken() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.res.Failures) > 0
}

func (w *world) tracef(text string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := w.res.Virtual // the end
	if at == 0 {
		at = w.elapsed()
	}
	fmt.Fprintf(w.trace, "%12.3f ms  %s\n", float64(at.Microseconds())/1000, fmt.Sprintf(text, args...))
}

// run is the part of a run that uses the virtual clock.
func (w *world) run(t *testing.T) {
	w.began.Store(time.Now().UnixMicro())
	w.net = memnet.New()
	var hosts []string
	for i := range w.plan.servers() {
		m := &machine{w: w, id: zab.ServerID(i + 1), host: fmt.Sprintf("10.0.0.%d", i+1), disk: vfs.NewMem()}
		w.machines, hosts = append(w.machines, m), append(hosts, m.host)
		w.specs = append(w.specs, quoll.ServerSpec{ID: m.id, Host: m.host, LinkPort: 2888, ElectionPort: 3888, Observer: i >= w.plan.Voters})
	}
	if w.plan.TLS {
		var err error
		w.certificates, err = certificates.Write(t.TempDir(), hosts, time.Now())
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range w.machines {
		m.start()
	}
	if w.awaitServing("after startup") {
		w.work()
	}
	for _, m := range w.machines {
		m.shutDown()
	}
	w.watchers.Wait()
	w.res.Virtual = w.elapsed()
}

// work runs the workload under faults, then checks the healed servers.
func (w *world) work() {
	w.began.Store(time.Now().UnixMicro())
	p := &w.plan
	opts := driver.Options{
		Workload: p.Workload, Clients: p.Clients, Absent: min(p.Absent, p.Clients), Pipeline: p.Pipeline, Varied: p.Varied, Seed: p.Seed,
		Session: time.Duration(p.SessionMs) * time.Millisecond, For: time.Duration(p.ForMs) * time.Millisecond, Dial: w.dial,
		Goodbye: true,
	}
	for _, m := range w.machines {
		opts.Servers = append(opts.Servers, m.address())
	}
	ctx := context.Background()
	clients, err := driver.Start(ctx, opts)
	if err != nil {
		w.fail("HARNESS", "%v", err)
		return
	}
	w.play()
	w.healed.Store(true)
	served := w.awaitServing("after all faults")
	clients.Wait()
	if served && w.converge() {
		w.rest()
	}
	if !w.broken() {
		w.checkPunctual(ctx, clients)
	}
	if !w.broken() && len(p.Lasting) > 0 {
		w.checkQuorumServes(ctx, clients)
		if w.awaitServing("after the lasting faults") {
			w.converge()
		}
	}
	if !w.broken() && p.Workload != workload.Bulk { // for Bulk, comparing the trees is enough
		if err := clients.Survey(ctx, healTimeout); err != nil {
			w.fail("SERVE", "%v", err)
		}
	}
	w.outcome = clients.Outcome()
}

// awaitServing waits until all servers serve.
func (w *world) awaitServing(when string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), healTimeout)
	defer cancel()
	for _, m := range w.machines {
		if m.server == nil {
			return false // the failure is already recorded
		}
		if err := m.server.AwaitServing(ctx); err != nil {
			w.fail("SERVE", "server %d did not serve within %v %s: %v", m.id, healTimeout, when, err)
			return false
		}
	}
	return true
}

// await advances the clock until ok returns true.
func (w *world) await(ok func() bool) error {
	for end := time.Now().Add(healTimeout); ; time.Sleep(5 * time.Millisecond) { // the bubble's clock
		switch {
		case ok():
			return nil
		case time.Now().After(end):
			return errors.New("timed out after a minute")
		}
	}
}

// converge waits until all servers are at the same zxid, and checks that their trees are equal.
func (w *world) converge() bool {
	var all []admin.Status
	err := w.await(func() bool {
		all = all[:0]
		for _, m := range w.machines {
			all = append(all, m.server.Status())
		}
		for i := range all {
			if !all[i].Serving || all[i].Zxid != all[0].Zxid {
				return false
			}
		}
		return true
	})
	if err != nil {
		w.fail("CONVERGE", "the servers did not converge: %v", err)
		return false
	}
	for i := range all {
		if all[i].Digests[0] != all[0].Digests[0] {
			w.fail("I-TREE", "servers 1 and %d have different trees at %v", i+1, zab.Zxid(all[0].Zxid))
			return false
		}
	}
	return true
}

// machine returns the machine that an act refers to.
func (w *world) machine(i int) *machine {
	if i == leader {
		for _, m := range w.machines {
			if m.server != nil && m.server.Err() == nil && m.server.Status().Mode == admin.ModeLeader {
				return m
			}
		}
		i = 0
	}
	return w.machines[i%len(w.machines)] // a shrunk plan has fewer
}
