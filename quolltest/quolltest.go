// Package quolltest runs a server or an ensemble inside a test, for use with any ZooKeeper client:
//
//	e := quolltest.Start(t, 3)
//	// Connect to e.ConnectString(), then call e.Expire(session), e.Stop(e.Leader()), ...
//
// A [Link] cuts one client off, or loses one of its requests or responses.
//
// The servers listen on free loopback ports, keep their data in a temporary directory without
// fsync, and stop when the test ends. A method that fails calls Fatal, so call the methods from the
// test's goroutine.
//
// This is one of the six packages meant for applications; package quoll lists them.
package quolltest

import (
	"context"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"quoll"
	"quoll/internal/freeport"
	"quoll/transport/admin"
	"quoll/zab"
)

const (
	host       = "127.0.0.1"
	maxServers = 9
	// timeout bounds every wait. Only a broken ensemble reaches it, not a busy machine.
	timeout = time.Minute
)

// Ensemble is a set of running servers, which are numbered from 0.
type Ensemble struct {
	t         testing.TB
	configs   []quoll.Config
	servers   []*quoll.Server // nil while stopped
	kill      []context.CancelCauseFunc
	passwords passwords
}

// Start starts 1 to 9 servers and waits until they all serve. A single server is standalone.
//
// The servers grant session timeouts from 200 ms to 10 minutes, and have TTL znodes and all
// four-letter words enabled. The configure functions can change that for each server; MyID is the
// server's number plus 1.
func Start(t testing.TB, servers int, configure ...func(*quoll.Config)) *Ensemble {
	t.Helper()
	if servers < 1 || servers > maxServers {
		t.Fatalf("quolltest: %d servers requested: must be 1 to %d", servers, maxServers)
	}
	// The ports stay reserved, so that a stopped server can have them back.
	ports, release, err := freeport.Take(3 * servers)
	if err != nil {
		t.Fatalf("quolltest: %v", err)
	}
	t.Cleanup(release)
	dir := t.TempDir()
	e := &Ensemble{t: t, servers: make([]*quoll.Server, servers), kill: make([]context.CancelCauseFunc, servers)}
	t.Cleanup(func() {
		for i := range e.servers {
			e.Stop(i)
		}
	})
	var members []quoll.ServerSpec
	for i := 0; i < servers && servers > 1; i++ {
		members = append(members, quoll.ServerSpec{ID: zab.ServerID(i + 1), Host: host, LinkPort: ports[3*i+1], ElectionPort: ports[3*i+2]})
	}
	for i := range servers {
		cfg := quoll.Config{
			MyID: zab.ServerID(i + 1), Servers: members, ClientAddress: net.JoinHostPort(host, strconv.Itoa(ports[3*i])),
			DataDir: filepath.Join(dir, strconv.Itoa(i)), NoSync: true, PreAllocSize: 1 << 20,
			TickTime: 100 * time.Millisecond, InitLimit: 300, SyncLimit: 100, MaxSessionTimeout: 10 * time.Minute,
			MaxClientCnxns: -1, FourLetterWords: []string{"*"}, ExtendedTypes: true,
		}
		for _, f := range configure {
			f(&cfg)
		}
		cfg.Network = e.passwords.tap(cfg.Network, cfg.ClientAddress)
		e.configs = append(e.configs, cfg)
		e.start(i)
	}
	e.awaitServing()
	return e
}

// Addrs returns the client addresses of all servers, including stopped ones.
func (e *Ensemble) Addrs() []string {
	addrs := make([]string, len(e.configs))
	for i := range addrs {
		addrs[i] = e.configs[i].ClientAddress
		if addrs[i] == "" {
			addrs[i] = e.configs[i].SecureClientAddress
		}
	}
	return addrs
}

// ConnectString returns Addrs joined by commas.
func (e *Ensemble) ConnectString() string { return strings.Join(e.Addrs(), ",") }

// Stop stops server i abruptly, unless it is already stopped. Requests in flight see a connection
// loss, as after a crash. Its data and the sessions survive.
func (e *Ensemble) Stop(i int) {
	e.t.Helper()
	if e.servers[i] == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	e.kill[i](quoll.ErrClosed)
	if err := e.servers[i].Shutdown(ctx); err != nil {
		e.t.Fatalf("quolltest: stop server %d: %v", i, err)
	}
	e.servers[i] = nil
}

// Restart stops server i if it is running, and starts it with the same data and address. If a
// majority is then running, Restart waits until all running servers serve.
func (e *Ensemble) Restart(i int) {
	e.t.Helper()
	e.Stop(i)
	e.start(i)
	if e.hasMajority() {
		e.awaitServing()
	}
}

// Leader waits for a leader and returns its number. A standalone server counts as the leader.
func (e *Ensemble) Leader() int {
	e.t.Helper()
	for begin := time.Now(); e.hasMajority() && time.Since(begin) < timeout; time.Sleep(10 * time.Millisecond) {
		for i, s := range e.servers {
			if s == nil {
				continue
			}
			if status := s.Status(); status.Serving && (status.Mode == admin.ModeLeader || status.Mode == admin.ModeStandalone) {
				return i
			}
		}
	}
	e.t.Fatalf("quolltest: no leader: a majority of the servers must be running")
	return -1
}

func (e *Ensemble) start(i int) {
	e.t.Helper()
	// Not the test's context: it ends before the cleanups in which clients close their sessions.
	ctx, kill := context.WithCancelCause(context.Background())
	e.kill[i] = kill
	s, err := quoll.Start(ctx, e.configs[i])
	if err != nil {
		e.t.Fatalf("quolltest: start server %d: %v", i, err)
	}
	e.servers[i] = s
}

func (e *Ensemble) hasMajority() bool {
	running := 0
	for _, s := range e.servers {
		if s != nil {
			running++
		}
	}
	return running > len(e.servers)/2
}

func (e *Ensemble) awaitServing() {
	e.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for i, s := range e.servers {
		if s == nil {
			continue
		}
		if err := s.AwaitServing(ctx); err != nil {
			e.t.Fatalf("quolltest: server %d: %v", i, err)
		}
	}
}
