package memory

import (
	"math"
	"math/bits"
	"sync/atomic"
	"time"

	"quoll/internal/flow"
)

// Use is what memory is charged for.
type Use int

// The uses. The first two are bounded elsewhere, because a server cannot refuse a committed
// transaction.
const (
	Tree Use = iota
	Transactions
	Watches
	Connections
	Sockets // input that waits in the kernel
	Requests
	Responses
	Events
	Uses // their number
)

func (u Use) String() string {
	return [Uses]string{"tree", "transactions", "watches", "connections", "sockets", "requests", "responses", "events"}[u]
}

const (
	// ConnectionBytes is the charge for a connection, its stack and its small buffers.
	ConnectionBytes = 16 << 10
	// BufferBytes is the share of requests, and that of responses, without a memory limit.
	BufferBytes = 128 << 20

	leastLimit = 128 << 20 // a smaller limit gets the shares of this one
	unlimited  = math.MaxInt64 / 16
)

// Account tracks a server's memory by use. Each use has a share of the limit, so work that holds one
// kind of memory can wait for another without deadlock. It is safe for concurrent use.
type Account struct {
	limit int64
	uses  [Uses]struct {
		share        int64
		used, queued atomic.Int64
		lanes        [2]lane // for ordinary and for huge reservations, which must not delay the others
	}
}

// lane is a FIFO queue of goroutines that wait for memory.
type lane struct {
	head     chan struct{} // full while a goroutine is first in line
	released chan struct{} // wakes that goroutine
}

// NewAccount divides a limit into shares. The largest request always fits.
func NewAccount(limit Limit, maxRequest int) *Account {
	a := &Account{limit: unlimited}
	requests, responses, events := int64(BufferBytes), int64(BufferBytes), int64(BufferBytes/2)
	if limit > 0 {
		a.limit = min(max(int64(limit), leastLimit), unlimited)
		requests, responses, events = a.limit/32, a.limit/8, max(a.limit/32, 8<<20)
	}
	least := 4 * int64(maxRequest)
	for u, share := range [Uses]int64{
		Watches: a.limit / 6, Connections: a.limit / 5, Sockets: a.limit / 4,
		Requests: max(requests, least), Responses: max(responses, least), Events: max(events, least),
	} {
		a.uses[u].share = share
		for i := range a.uses[u].lanes {
			a.uses[u].lanes[i] = lane{make(chan struct{}, 1), make(chan struct{}, 1)}
		}
	}
	return a
}

// Share returns the most that a use may reserve.
func (a *Account) Share(u Use) int64 { return a.uses[u].share }

// Used returns the bytes charged for a use.
func (a *Account) Used(u Use) int64 { return a.uses[u].used.Load() }

// Set replaces the charge for a use that nothing waits for.
func (a *Account) Set(u Use, n int64) { a.uses[u].used.Store(n) }

// Add charges n bytes unconditionally, or releases them if n is negative.
func (a *Account) Add(u Use, n int64) {
	if n == 0 {
		return
	}
	x := &a.uses[u]
	if x.used.Add(n); n < 0 && x.queued.Load() > 0 {
		flow.Signal(x.lanes[0].released)
		flow.Signal(x.lanes[1].released)
	}
}

// Tight reports whether half of a share is used. The rest is kept for reservations, so optional
// buffering must stop.
func (a *Account) Tight(u Use) bool { return a.Used(u) > a.Share(u)/2 }

// Shortage weighs the bytes that are waited for or used beyond the share. It is 0 if there are none.
func (a *Account) Shortage(u Use) int64 {
	return a.uses[u].queued.Load() + max(0, a.Used(u)-a.Share(u))
}

// Admits reports whether n more bytes fit for Watches, Connections or Sockets, which cannot wait.
// The first two together get a quarter of the limit. Beyond half of its share, a use must also leave
// room for a snapshot's copy of the tree.
func (a *Account) Admits(u Use, n int64) bool {
	if a.Used(u)+n > a.Share(u) || u != Sockets && a.Used(Watches)+a.Used(Connections)+n > a.limit/4 {
		return false
	}
	if !a.Tight(u) {
		return true
	}
	for other := range Uses {
		n += a.Used(other)
	}
	return n+a.Used(Tree) <= a.limit/8*7
}

// Largest returns the largest reservation that can succeed.
func (a *Account) Largest(u Use) int64 { return a.Share(u) / 4 * 3 }

// laneFor returns the queue for a reservation, and how far it may fill the share.
func (a *Account) laneFor(u Use, n int64) (l lane, ceiling int64) {
	x := &a.uses[u]
	if n > x.share/8 {
		return x.lanes[1], x.share / 8 * 7
	}
	return x.lanes[0], x.share
}

func (a *Account) reserveBelow(u Use, n, ceiling int64) bool {
	for used := a.Used(u); used+n <= ceiling; used = a.Used(u) {
		if a.uses[u].used.CompareAndSwap(used, used+n) {
			return true
		}
	}
	return false
}

// TryReserve charges n bytes if they fit and no earlier reservation is waiting.
func (a *Account) TryReserve(u Use, n int64) bool {
	l, ceiling := a.laneFor(u, n)
	return len(l.head) == 0 && a.reserveBelow(u, n, ceiling)
}

// Overdraw is TryReserve for work that cannot wait. It skips the queue, and may exceed the share by
// a quarter.
func (a *Account) Overdraw(u Use, n int64) bool { return a.reserveBelow(u, n, a.Share(u)/4*5) }

// Reserve waits its turn and charges n bytes. It reports false after timeout, when cancel is closed,
// or when needed returns false. That is called periodically once the caller is first in line.
func (a *Account) Reserve(u Use, n int64, timeout time.Duration, cancel <-chan struct{}, needed func() bool) bool {
	l, ceiling := a.laneFor(u, n)
	weight := min(n, a.Share(u)/32) // a few huge reservations are not a long queue
	a.uses[u].queued.Add(weight)
	defer a.uses[u].queued.Add(-weight)
	expired := time.After(timeout)
	select {
	case l.head <- struct{}{}:
		defer func() { <-l.head }()
	case <-cancel:
		return false
	case <-expired:
		return false
	}
	for recheck := time.NewTimer(0); !a.reserveBelow(u, n, ceiling); {
		select {
		case <-l.released:
		case <-recheck.C:
			if recheck.Reset(100 * time.Millisecond); needed != nil && !needed() {
				return false
			}
		case <-cancel:
			return false
		case <-expired:
			return false
		}
	}
	return true
}

// SocketBytes returns how much unsent output one connection may leave in the kernel, or 0 for any
// amount. It divides a sixteenth of the limit, and is a power of two so that it rarely changes.
func (a *Account) SocketBytes() int {
	if a.limit == unlimited {
		return 0
	}
	each := a.limit / 16 / max(1, a.Used(Connections)/ConnectionBytes)
	return 1 << (bits.Len64(uint64(min(max(each, 8<<10), 256<<10))) - 1)
}
