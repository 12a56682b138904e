package driver

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"quoll/internal/dns"
	"quoll/jepsen/history"
	"quoll/jepsen/workload"
	"quoll/transport/wire"
)

// Options configures the clients.
type Options struct {
	Servers []string // host:port; index i is the server with ID i+1
	// Root is the znode under which the clients work; "" means the whole tree. It must exist and
	// must not be used by anything else.
	Root     string
	Workload string // one of workload.Names
	Clients  int
	Rate     float64 // total requests per second; 0 lets the workload set the pace
	Pipeline int     // outstanding requests per client; 0 means 8
	// Absent is the number of clients, counted from the last, that occasionally drop their
	// connection without notice and stay away until their session expires. Their session timeout is
	// a quarter of the other clients'.
	Absent  int
	Session time.Duration // requested session timeout; 0 means 6 s
	For     time.Duration // how long the clients issue new requests
	Seed    uint64        // seeds the workload and the choice of servers

	// Dialer opens the TCP connections if Dial is nil.
	Dialer net.Dialer
	// Dial connects to a server.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Authenticate, if not nil, is called on each connection once its session is established.
	Authenticate func(conn net.Conn, address string) error
	// Varied makes each connection request a different timeout, from half to twice Session.
	Varied bool
	// Omit lists the optional operations that the servers lack; see Probe.
	Omit []wire.Op
	// Goodbye makes every other client ask for Quoll's goodbye. After one, it sends its unanswered
	// requests again, and the history has only their last attempt.
	Goodbye bool
}

// Fault is a reply that the protocol does not allow. It is a violation in itself.
type Fault struct {
	At     history.Moment
	Client int
	Text   string
}

// Outcome is the result of a run.
type Outcome struct {
	History *history.History
	Began   time.Time // wall-clock time of moment 0
	Faults  []Fault
	Due     map[int]int64 // scheduled times of late operations in µs, by index in History.Ops
	Late    int           // requests delayed by a full pipeline or a lost connection
	Unsent  int           // requests that were due but never sent

	WithdrawnWrites int // writes that were unanswered at a goodbye
}

// Progress is the current status of a run.
type Progress struct {
	Elapsed              time.Duration
	OK, Failed, Unknown  int // outcomes so far; Failed counts codes other than OK
	Connected, Clients   int
	LastAcknowledged     time.Duration // time since the last reply
	AcknowledgedInSecond int           // replies in the previous second
}

// Run is a run in progress. Its recorder and clients share one lock, because a history is totally
// ordered.
type Run struct {
	opts  Options
	began time.Time

	length     atomic.Int64 // Options.For, unless Stop has shortened it
	raisedRate atomic.Int64 // see RaiseRate
	paused     atomic.Bool
	stopWait   func() // ends the wait for outstanding requests

	mu      sync.Mutex
	record  history.Recorder
	faults  []Fault
	due     map[int]int64
	late    int
	unsent  int
	clients []*client

	withdrawn       map[int]bool // by index in record.Ops
	withdrawnWrites int

	audited             int // operations that Audit has looked at
	writes              int // that have succeeded
	ok, failed, unknown int
	recent              []int64 // times of the replies in the last second, µs
}

const (
	defaultPipeline = 8
	defaultSession  = 6 * time.Second
)

func newRun(opts Options) *Run {
	if opts.Pipeline == 0 {
		opts.Pipeline = defaultPipeline
	}
	if opts.Dial == nil {
		opts.Dial = dns.DialContext(&opts.Dialer)
	}
	if opts.Session == 0 {
		opts.Session = defaultSession
	}
	r := &Run{opts: opts, began: time.Now(), due: map[int]int64{}, withdrawn: map[int]bool{}, stopWait: func() {}}
	r.record.Now = func() int64 { return time.Since(r.began).Microseconds() }
	return r
}

// Start starts the clients, which run until opts.For has elapsed or ctx is done. Call Wait to
// finish the run.
func Start(ctx context.Context, opts Options) (*Run, error) {
	if len(opts.Servers) == 0 || opts.Clients < 1 || opts.For <= 0 || opts.Absent > opts.Clients {
		return nil, errors.New("driver: servers, clients and a duration are required")
	}
	r := newRun(opts)
	r.length.Store(int64(opts.For))
	ctx, r.stopWait = context.WithDeadline(ctx, r.end().Add(finalTimeout))
	const endless = 1 << 40 // operations: the time ends a run
	gens := workload.Sized(opts.Workload, opts.Clients, endless, rand.New(rand.NewPCG(opts.Seed, 7)))
	workload.Omit(gens, opts.Omit)
	for i, g := range gens {
		c := newClient(r, i, g)
		c.absent.wanted = i >= opts.Clients-opts.Absent
		r.clients = append(r.clients, c)
	}
	for _, c := range r.clients {
		c.done.Add(1)
		go c.run(ctx)
	}
	return r, nil
}

// end returns when the clients stop issuing requests.
func (r *Run) end() time.Time { return r.began.Add(time.Duration(r.length.Load())) }

// Stop ends the workload now instead of after Options.For. Call Wait afterwards.
func (r *Run) Stop() {
	r.length.Store(int64(min(r.opts.For, time.Since(r.began))))
	time.AfterFunc(finalTimeout, r.stopWait)
}

// RaiseRate makes the clients send at least so many requests per second, until it is called with 0.
// It has no effect if the workload sets the pace.
func (r *Run) RaiseRate(rate int) { r.raisedRate.Store(int64(rate)) }

// Pause makes the clients hold back the workload's requests, or send them again. They keep their
// sessions meanwhile.
func (r *Run) Pause(on bool) { r.paused.Store(on) }

// Writes returns how many of the workload's writes have succeeded so far.
func (r *Run) Writes() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.writes
}

// Wait waits for the clients to finish, which allows outstanding requests some time to complete.
// Survey may then add the servers' final state to the history.
func (r *Run) Wait() {
	for _, c := range r.clients {
		c.done.Wait()
	}
	r.stopWait()
}

// Outcome finalizes the history and returns the result of the run.
func (r *Run) Outcome() *Outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.record.End = r.record.Moment()
	r.removeWithdrawn()
	return &Outcome{
		History: &r.record.History, Began: r.began, Faults: r.faults, Due: r.due, Late: r.late, Unsent: r.unsent,
		WithdrawnWrites: r.withdrawnWrites,
	}
}

// Progress returns the current status of the run.
func (r *Run) Progress() Progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := Progress{Elapsed: time.Since(r.began), OK: r.ok, Failed: r.failed, Unknown: r.unknown, Clients: len(r.clients)}
	for _, c := range r.clients {
		if c.joined {
			p.Connected++
		}
	}
	now := r.record.Now()
	r.forget(now)
	p.AcknowledgedInSecond = len(r.recent)
	p.LastAcknowledged = p.Elapsed
	if n := len(r.recent); n > 0 {
		p.LastAcknowledged = time.Duration(now-r.recent[n-1]) * time.Microsecond
	}
	return p
}

// forget drops the reply times that are older than a second.
func (r *Run) forget(now int64) {
	n := 0
	for n < len(r.recent) && r.recent[n] < now-time.Second.Microseconds() {
		n++
	}
	r.recent = append(r.recent[:0], r.recent[n:]...)
}

// fault notes what a server did. The caller holds mu.
func (r *Run) fault(client int, format string, args ...any) {
	r.faults = append(r.faults, Fault{At: r.record.Moment(), Client: client, Text: fmt.Sprintf(format, args...)})
}
