// Package network connects the servers under test to each other and to their clients, and injects
// network faults: one-way and two-way partitions, delay and packet loss.
//
// There are two implementations. Switch puts each server in its own network namespace and forwards
// the packets itself, so it can inject any packet-level fault and no server can bypass it. It needs
// root on Linux, but only namespaces and TUN from the kernel, not a packet filter or netem, which
// many kernels lack. Proxies needs no privileges: each server is configured to reach its peers
// through TCP proxies that can hold back data. A server that advertises its real address, as
// ZooKeeper's election does, partly bypasses them.
//
// Invariants: a cut link is silent, like an unplugged cable, and resets no connection; Heal undoes
// every fault.
package network

import (
	"math/rand/v2"
	"sync"
	"time"
)

// Clients is the endpoint that represents all clients.
const Clients = -1

// Network injects and heals faults on the links between endpoints. An endpoint is a server index or
// Clients.
type Network interface {
	// Kind describes the implementation for reports.
	Kind() string
	// Host returns the address at which a server listens.
	Host(server int) string
	// Within wraps command so that it runs in the given server's network.
	Within(server int, command []string) []string
	// Via returns the address that endpoint from must dial to reach address on server to.
	Via(from, to int, address string) (string, error)
	// Cut silently blocks all traffic from one endpoint to another.
	Cut(from, to int)
	// Shape delays traffic from one endpoint to another by delay plus up to jitter. A packet-level
	// network also drops the given fraction of packets.
	Shape(from, to int, delay, jitter time.Duration, loss float64)
	// Heal undoes every Cut and Shape.
	Heal()
	// Close releases everything that the network set up.
	Close() error
}

// way is the state of one direction between two endpoints.
type way struct {
	cut           bool
	delay, jitter time.Duration
	loss          float64
	cutAt         int64 // see CutAt; 0 means never
}

// ways holds the directions between all endpoints. Use newWays to create one.
type ways struct {
	mu   sync.Mutex
	n    int // endpoints; servers come first, Clients last
	all  []way
	base []time.Duration // by direction: the delay of distance, which is no fault
	hit  []int64         // by direction: packets or writes that were dropped, held back or delayed
	rnd  *rand.Rand

	carried []int64 // by direction: see Carried
}

func newWays(servers int) *ways {
	n := servers + 1
	return &ways{
		n: n, all: make([]way, n*n), base: make([]time.Duration, n*n), hit: make([]int64, n*n),
		rnd: rand.New(rand.NewPCG(1, uint64(servers))), carried: make([]int64, n*n),
	}
}

func (w *ways) index(from, to int) int { return (from+w.n)%w.n*w.n + (to+w.n)%w.n }

func (w *ways) at(from, to int) *way { return &w.all[w.index(from, to)] }

// Disturbed returns a counter that grows whenever traffic from one endpoint to another is dropped,
// held back or delayed. It shows whether a fault had any effect.
func (w *ways) Disturbed(from, to int) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hit[w.index(from, to)]
}

// Cut implements Network.
func (w *ways) Cut(from, to int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.at(from, to).cut = true
}

// Shape implements Network.
func (w *ways) Shape(from, to int, delay, jitter time.Duration, loss float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	x := w.at(from, to)
	x.delay = delay
	x.jitter = jitter
	x.loss = loss
}

// Heal implements Network.
func (w *ways) Heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.all)
}

// chooseFate decides whether a packet is lost, and how long it is delayed.
func (w *ways) chooseFate(from, to int) (lost bool, late time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	x := w.at(from, to)
	if x.cut || (x.loss > 0 && w.rnd.Float64() < x.loss) {
		w.hit[w.index(from, to)]++
		return true, 0
	}
	late = x.delay
	if x.jitter > 0 {
		late += time.Duration(w.rnd.Int64N(int64(x.jitter)))
	}
	if late > 0 {
		w.hit[w.index(from, to)]++
	}
	return false, late + w.base[w.index(from, to)]
}
