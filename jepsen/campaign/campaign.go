package campaign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"quoll/internal/verdict"
	"quoll/jepsen/check"
	"quoll/jepsen/cluster"
	"quoll/jepsen/driver"
	"quoll/jepsen/nemesis"
	"quoll/jepsen/network"
	"quoll/jepsen/workload"
)

// Options configures a test run.
type Options struct {
	Target  Target
	Servers int // ensemble size, if the run starts the target

	Workload string
	Nemesis  []string // fault kinds; "all" means every available kind
	Seed     uint64
	For      time.Duration
	Rate     float64 // total requests per second; 0 lets the workload set the pace
	Clients  int
	Pipeline int // outstanding requests per client; 0 means the driver's default
	Session  time.Duration
	Network  string // one of the Network constants
	LinkTLS  bool   // use TLS between the servers that the run starts
	Strict   bool   // check plain reads for linearizability too

	Dir  string // holds the servers' directories, which are kept if the run fails
	Keep bool   // keep the directories even if the run passes

	Search time.Duration // time limit for C-LINW; 0 means DefaultSearch
	Checks []string      // the checks to apply, from CheckNames; nil means all
}

// Network kinds.
const (
	NetworkAuto       = "auto"       // namespaces if available, otherwise proxies
	NetworkNamespaces = "namespaces" // see network.Switch
	NetworkProxies    = "proxies"
	NetworkNone       = "none" // the loopback interface, without network faults
)

// DefaultSearch is the default time limit for C-LINW on one history.
const DefaultSearch = 30 * time.Second

// Verdict is the result of one check.
type Verdict struct {
	Check    string `json:"check"`
	Means    string `json:"means"` // the guarantee, in one sentence
	Outcome  string `json:"outcome"`
	Why      string `json:"why,omitempty"`
	Evidence int    `json:"evidence"` // the number of cases examined
}

// Outcomes of a check.
const (
	Holds         = verdict.Holds
	Violated      = verdict.Violated
	Undecided     = verdict.Undecided
	NotExercised  = verdict.NotExercised
	NotApplicable = verdict.NotApplicable
)

// Result is the outcome of a run.
type Result struct {
	Options    Options
	Version    string // as reported by the servers
	NetworkIs  string
	Began      time.Time
	Outcome    *driver.Outcome
	Figures    *driver.Figures
	Faults     []nemesis.Fault
	Kinds      []string // enabled fault kinds
	Skipped    []string // unavailable fault kinds, with reasons
	Record     *Record
	Verdict    verdict.Verdict // valid, invalid or inconclusive
	Reason     string          // why it is not valid
	Verdicts   []Verdict
	Violations []check.Violation
	Logs       []Line
	Left       error // why the run's znodes remain in an external target; nil if they were removed
}

// OK reports whether the run has no violations. It may still be inconclusive: see Verdict.
func (r *Result) OK() bool { return Good(r.Verdicts) }

// Good reports whether none of the verdicts is a violation.
func Good(verdicts []Verdict) bool {
	return !slices.ContainsFunc(verdicts, func(v Verdict) bool { return v.Outcome == Violated })
}

// execution is a run of one test.
type execution struct {
	Options
	cluster  *cluster.Cluster // nil: the target runs already
	network  network.Network
	mounts   []string
	prefix   [][]string // of the next start of each server
	lost     []error    // why not everything served at the end
	doubts   []string   // why the run is inconclusive unless it shows a violation
	workRoot string     // the znode that the clients work below; "": the root
	res      *Result
}

// Run runs a test. It calls progress, if not nil, about once per second.
func Run(ctx context.Context, opts Options, progress func(driver.Progress, []nemesis.Fault)) (*Result, error) {
	if opts.Search == 0 {
		opts.Search = DefaultSearch
	}
	if opts.Target.Addresses != nil {
		if len(opts.Nemesis) > 0 {
			return nil, errors.New("campaign: faults in an external ensemble need custom break " +
				"and heal commands; cannot inject " + strings.Join(opts.Nemesis, ", "))
		}
		opts.Servers = len(opts.Target.Addresses)
	}
	b := &execution{Options: opts, res: &Result{Options: opts}}
	err := b.run(ctx, progress)
	if b.res.Left = b.removeRoot(ctx); err != nil {
		err = errors.Join(err, b.res.Left)
	}
	failed := err != nil && ctx.Err() == nil || err == nil && !b.res.OK() // a run that was interrupted has not failed
	err = errors.Join(err, b.close(failed || opts.Keep))
	if err != nil {
		return nil, err
	}
	return b.res, nil
}

func (b *execution) run(ctx context.Context, progress func(driver.Progress, []nemesis.Fault)) error {
	servers, err := b.start(ctx)
	if err != nil {
		return err
	}
	n, err := b.nemesis()
	if err != nil {
		return err
	}
	library, root, err := b.startRecipes(ctx, servers)
	if err != nil {
		return err
	}
	defer library.close(ctx)
	r, err := driver.Start(ctx, driver.Options{
		Servers: servers, Root: root, Workload: b.Workload, Clients: b.Clients, Absent: b.absentClients(), Pipeline: b.Pipeline, Rate: b.Rate, Session: b.Session, For: b.For, Seed: b.Seed,
		Dial: b.Target.dial, Authenticate: b.Target.Access.Authenticate,
	})
	if err != nil {
		return err
	}
	b.res.Began = time.Now()
	breaking, stop := context.WithTimeout(ctx, b.For-b.For/10) // the last tenth of the time is for recovery
	defer stop()
	broke := make(chan error, 1)
	go func() { broke <- b.breakThings(breaking, n) }()
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.Wait()
	}()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for running := true; running; {
		select {
		case <-done:
			running = false
		case <-tick.C:
			if progress != nil {
				progress(r.Progress(), n.faultsSoFar())
			}
		}
	}
	stop()
	if err = b.recovered(<-broke); err != nil {
		return err
	}
	library.drain(ctx, b)
	if err = context.Cause(ctx); err != nil {
		return err
	}
	timeout := surveyTimeout
	if len(b.lost) > 0 {
		timeout = lostTimeout
	}
	if err = r.Survey(ctx, timeout); err != nil {
		b.lost = append(b.lost, err)
	}
	if err = context.Cause(ctx); err != nil {
		return err
	}
	b.res.Outcome, b.res.Faults = r.Outcome(), n.faultsSoFar()
	b.res.Outcome.History.Leases = library.leases()
	b.res.Figures = driver.Measure(b.res.Outcome, b.For.Microseconds())
	b.judge()
	b.readLogs()
	return nil
}

// absentClients is how many clients let their sessions expire: one in five, where a workload is about that.
func (b *execution) absentClients() int {
	if !workload.Mortal(b.Workload) || b.Clients < 2 {
		return 0
	}
	return max(1, b.Clients/5)
}

// start makes the ensemble and waits until it serves; it returns where clients connect.
func (b *execution) start(ctx context.Context) ([]string, error) {
	if b.Target.Addresses != nil {
		if err := b.prepareRoot(ctx); err != nil {
			return nil, err
		}
		b.res.Version = b.Target.version(ctx, b.Target.Addresses[0])
		return b.Target.Addresses, nil
	}
	if err := b.connect(); err != nil {
		return nil, err
	}
	b.prefix = make([][]string, b.Servers)
	started := make([]bool, b.Servers)
	if b.LinkTLS {
		b.res.NetworkIs += ", with TLS between the servers"
	}
	var err error
	sweepMounts()
	for i := range b.Servers {
		if err = b.mount(i); err != nil {
			return nil, err
		}
	}
	b.cluster, err = cluster.Start(cluster.Options{
		Dir: b.Dir, Size: b.Servers, Command: b.Target.Command, Network: b.network, TickMs: tickMs, Reconfig: b.reconfigures(),
		Extra: b.config(), LinkTLS: b.LinkTLS,
		Prepare: func(i int, data string) error {
			if started[i] {
				return nil
			}
			started[i] = true
			return os.WriteFile(filepath.Join(data, "initialize"), nil, 0o600)
		},
		Prefix: func(i int) []string { return b.prefix[i] },
	})
	if err != nil {
		return nil, err
	}
	waiting, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err = b.cluster.AwaitServing(waiting); err != nil {
		return nil, err
	}
	b.res.Version = b.Target.version(ctx, b.cluster.Servers()[0])
	return b.cluster.Servers(), nil
}

// config are the lines of zoo.cfg that every server gets.
func (b *execution) config() []string {
	// A server whose disk was wiped must not take itself for a new one.
	lines := []string{"db.autocreate=false", "zookeeper.snapshot.trust.empty=false"}
	names := func(line string) bool { return strings.HasPrefix(line, "snapCount=") }
	if !slices.ContainsFunc(b.Target.Extra, names) {
		lines = append(lines, fmt.Sprintf("snapCount=%d", snapCount(b.Seed)), "autopurge.purgeInterval=1")
	}
	return append(lines, b.Target.Extra...)
}

// snapCount draws how many txns lie between snapshots: so few that a short run has many of them, is
// purged, and brings a server that was away up by a snapshot. ZooKeeper takes 2 or more, and either kind of
// server waits for anything between half of it and all.
func snapCount(seed uint64) int {
	const least, most = 100, 2000
	return least + rand.New(rand.NewPCG(seed, 0x54a9)).IntN(most-least+1)
}

const (
	startTimeout  = 90 * time.Second
	surveyTimeout = 30 * time.Second
	lostTimeout   = 2 * time.Second // of servers that are known not to serve
	tickMs        = 500             // of the servers: what takes ticks is to happen within a short run, and often
)

// connect makes the network that was asked for.
func (b *execution) connect() (err error) {
	switch kind := b.Network; {
	case kind == NetworkNone:
		b.res.NetworkIs = "loopback"
		return nil
	case kind == NetworkProxies, kind == NetworkAuto && (runtime.GOOS != "linux" || os.Getuid() != 0):
		b.network = network.NewProxies(b.Servers)
	case kind == NetworkAuto, kind == NetworkNamespaces:
		s, err := network.NewSwitch(b.Servers)
		if s != nil {
			b.network = s
		}
		if err != nil && kind == NetworkAuto {
			_ = b.network.Close()
			b.network, err = network.NewProxies(b.Servers), nil
		}
		if err != nil {
			return err
		}
	default:
		return fmt.Errorf("campaign: unknown network %q: use auto, namespaces, proxies or none",
			kind)
	}
	b.res.NetworkIs = b.network.Kind()
	return nil
}

// close ends everything.
func (b *execution) close(keep bool) error {
	var all []error
	if b.cluster != nil {
		b.cluster.Close()
	}
	if b.network != nil {
		all = append(all, b.network.Close())
	}
	all = append(all, b.unmount(keep))
	return errors.Join(all...)
}
