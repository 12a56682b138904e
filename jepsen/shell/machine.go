package shell

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quoll"
	"quoll/log/vfs"
	"quoll/transport/memnet"
	"quoll/zab"
)

// machine is a server's host, with its disk and network address. It outlives the server process.
type machine struct {
	w      *world
	id     zab.ServerID
	host   string
	disk   *vfs.Mem
	server *quoll.Server // nil while it is down
	ending *atomic.Bool  // the server is being stopped, so its exit is expected
	kept   archive
	starts int

	stopped chan struct{} // closed when the planned stop of server is complete; nil without one

	full       atomic.Bool
	hung       atomic.Bool  // no fsync of the log returns
	portClosed atomic.Bool  // the peer port refuses new connections
	slow       atomic.Int64 // extra latency of a log fsync, in µs
	refuses    atomic.Int64 // the number of upcoming accepts that fail
	snapshots  atomic.Int64 // written so far
	stalls     atomic.Int64 // end of a pause, in ms of the run; 0 if it is running

	mu      sync.Mutex
	failing []failure // disk operations that will fail once
}

// failure is a disk operation that fails once.
type failure struct {
	kind vfs.OpKind
	name string // a substring of the file name
}

// dataDir is the directory of a server on its disk.
const dataDir = "/data"

const longestSession = time.Minute

func (m *machine) address() string { return m.host + ":2181" }

// start starts the process.
func (m *machine) start() {
	m.checkReserve()
	p := &m.w.plan
	ending := new(atomic.Bool)
	cfg := quoll.Config{
		DataDir: dataDir, ClientAddress: m.address(), MyID: m.id, TickTime: tickTime, InitLimit: 20, SyncLimit: syncLimit,
		MaxSessionTimeout: longestSession, MaxClientCnxns: -1, ExtendedTypes: true, FourLetterWords: []string{"*"},
		SnapCount: p.SnapCount, PreAllocSize: p.SegmentBytes, ContainerCheckInterval: time.Second,
		LocalSessions: p.Local, LocalSessionsUpgrading: p.Local,
		FS: m.door(), Network: &port{m: m, Host: m.w.net.Host(m.host)}, Logger: slog.New(logHandler{m, ending}),
	}
	if len(m.w.specs) > 1 {
		cfg.Servers = m.w.specs
		cfg.LinkTLS = p.TLS
		cfg.LinkCertificates = m.w.certificates
	}
	m.starts++
	cfg.NoCommitAtFollower = p.Mixed && (int(m.id)+m.starts)%2 == 1
	if p.Relays {
		cfg.ObserverMasterPort = 2191
	}
	s, err := quoll.Start(context.Background(), cfg)
	for errors.Is(err, errOnce) { // as a supervisor would
		s, err = quoll.Start(context.Background(), cfg)
	}
	if errors.Is(err, vfs.ErrFull) {
		m.w.tracef("server %d: cannot start, its disk is full", m.id)
		return // until all faults are over
	}
	if err != nil {
		m.w.fail("SERVE", "server %d failed to start: %v", m.id, err)
		return
	}
	m.server, m.ending = s, ending
	m.w.watchers.Go(func() {
		<-s.Done()
		if !ending.Load() && !errors.Is(s.Err(), quoll.ErrClosed) { // ErrClosed: a planned stop
			m.w.fail("SERVE", "server %d exited unexpectedly: %v", m.id, s.Err())
		}
	})
}

// stop kills the process. Nothing that it does afterwards is visible: its packets are dropped, and
// the next process finds the disk that left returned at the moment of the kill.
func (m *machine) stop(left func(*vfs.Mem) *vfs.Mem) {
	m.cut(left)
	m.bury()
}

// cut is the moment at which the process dies, as seen from outside.
func (m *machine) cut(left func(*vfs.Mem) *vfs.Mem) {
	if m.server == nil {
		return
	}
	m.ending.Store(true)
	for _, other := range m.w.hosts(m) {
		m.w.net.Partition(m.host, other)
	}
	m.disk = left(m.disk)
}

// bury waits for the goroutines of a cut process to exit.
func (m *machine) bury() {
	if m.server == nil {
		return
	}
	m.shutDown()
	for _, other := range m.w.hosts(m) {
		m.w.net.Break(other, m.host)
		m.w.net.Heal(m.host, other)
	}
	m.w.healAgain()
}

// shutDown stops the process without a drain.
func (m *machine) shutDown() {
	if m.server != nil {
		m.ending.Store(true)
		m.countFollowerCommits()
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_ = m.server.Shutdown(ended)
		<-m.server.Done()
		m.server, m.stopped = nil, nil
	}
}

// countFollowerCommits adds the count of a process that is about to end to the result.
func (m *machine) countFollowerCommits() {
	for _, metric := range m.server.Metrics() {
		if metric.Name == "quoll_follower_commits_total" {
			m.w.mu.Lock()
			m.w.res.FollowerCommits += int(metric.Samples[0].Value)
			m.w.mu.Unlock()
		}
	}
}

// heal ends all faults of the machine.
func (m *machine) heal() {
	m.full.Store(false)
	m.slow.Store(0)
	m.refuses.Store(0)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failing = nil
}

// failOnce makes the next operation of a kind fail on a file whose name contains the given text.
func (m *machine) failOnce(kind vfs.OpKind, name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failing = append(m.failing, failure{kind, name})
}

// errOnce is the error of such an operation.
var errOnce = errors.New("input/output error, once")

// door is the disk as the process sees it.
func (m *machine) door() vfs.FS {
	return vfs.NewFault(&archived{FS: m.disk, m: m}, func(op vfs.Op) vfs.Effect {
		if m.full.Load() && op.Kind.Grows() {
			return vfs.Effect{Err: vfs.ErrFull}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		for i, f := range m.failing {
			if f.kind == op.Kind && strings.Contains(op.Name, f.name) {
				m.failing = append(m.failing[:i:i], m.failing[i+1:]...)
				m.w.tracef("disk    server %d: %v %s fails", m.id, op.Kind, op.Name)
				return vfs.Effect{Err: errOnce}
			}
		}
		return vfs.Effect{}
	})
}

// logHandler writes a server's log to the transcript. A paused process blocks where it logs its
// role, because that is in the event loop and holds no contended lock.
type logHandler struct {
	m      *machine
	ending *atomic.Bool // as in machine
}

// Enabled implements slog.Handler.
func (h logHandler) Enabled(_ context.Context, l slog.Level) bool {
	return l >= slog.LevelInfo
}

// Handle implements slog.Handler.
func (h logHandler) Handle(_ context.Context, r slog.Record) error {
	var b strings.Builder
	r.Attrs(func(a slog.Attr) bool {
		fmt.Fprintf(&b, " %s=%v", a.Key, a.Value)
		return true
	})
	h.m.w.tracef("server %d: %s%s", h.m.id, r.Message, b.String())
	switch {
	case r.Message == "role":
		h.m.w.sleepUntil(h.m.stalls.Load())
	case strings.Contains(r.Message, "fed from the log"):
		h.m.w.mu.Lock()
		h.m.w.res.Overflows++
		h.m.w.mu.Unlock()
	case r.Message == "snapshot written" && !h.ending.Load():
		h.m.snapshots.Add(1)
	case strings.Contains(r.Message, "damaged"), strings.Contains(r.Message, "corrupt"): // no disk here corrupts durable data
		h.m.w.fail("I-RECOVER", "server %d: %s%s", h.m.id, r.Message, b.String())
	}
	return nil
}

// WithAttrs implements slog.Handler.
func (h logHandler) WithAttrs([]slog.Attr) slog.Handler { return h }

// WithGroup implements slog.Handler.
func (h logHandler) WithGroup(string) slog.Handler { return h }

// port is the network as a server sees it.
type port struct {
	*memnet.Host
	m *machine
}
