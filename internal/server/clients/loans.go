package clients

import (
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"quoll/internal/memory"
)

// The kernel's socket buffers are divided among all connections (Pool.SocketBytes). With thousands
// of them, a share holds only a few packets, and a distant client can move no more than that per
// round trip. This file lends larger buffers to the connections that are moving data.

const (
	loanPeriod = 25 * time.Millisecond // between reviews of the loans
	loanHold   = time.Second           // how long a loan outlasts the demand for it
	maxLoan    = 512 << 10             // the share of a connection on a server with few clients
	fairLoan   = 64 << 10              // competition reduces no loan below this

	// queryPeriod is how often the kernel is asked about a buffer without a loan. There may be
	// thousands of those, and only a loan must be returned as soon as its socket is closed.
	queryPeriod = 10 * loanPeriod

	// loanFactor is the size of a loan in bytes moved per round trip. Half of a buffer is the kernel's
	// overhead, and the rest lets a sender in slow start keep doubling its rate.
	loanFactor = 16
)

// kernelBuffer is one direction of a socket. Its sizes are in bytes of the kernel's memory. A closed
// socket has no round trip and holds nothing.
type kernelBuffer interface {
	share() int // its size without a loan
	roundTrip() time.Duration
	queued() int
	resized() // applies a change of its loan
}

// loan is the state of one kernelBuffer with the lender.
type loan struct {
	moved   atomic.Int64 // bytes since the last measurement
	granted atomic.Int32 // the size that the buffer may have; 0 if there is no loan
	listed  atomic.Bool  // it has a borrower in the lender's list
	counted atomic.Int64 // when moved last reached half a share without a borrower, in Unix nanoseconds
}

// borrower is a buffer that has a loan, or has moved enough to be considered for one.
type borrower struct {
	*loan
	buffer   kernelBuffer
	measured time.Time // when moved was last reset
	wanted   int       // the largest recent demand
	wantedAt time.Time
	charged  int // to the pool; more than granted until the kernel's queue has drained

	roundTrip time.Duration
	queried   time.Time // when roundTrip was read
}

// lender grants and recalls loans. Its goroutine runs only while there are borrowers.
type lender struct {
	pool  *memory.Pool
	start func(func()) // starts a goroutine

	mu      sync.Mutex
	added   []*borrower // since the last review
	running bool
}

// count records that a buffer has moved n bytes. Its share is 0 if it has no limit.
func (l *lender) count(x *loan, buffer kernelBuffer, share, n int) {
	if share == 0 || share >= maxLoan {
		return
	}
	moved := x.moved.Add(int64(n))
	if moved < int64(share/2) || x.listed.Load() {
		return
	}
	now := time.Now()
	took := time.Duration(now.UnixNano() - x.counted.Swap(now.UnixNano()))
	if took > loanHold && n < share/2 { // occasional requests have added up, which is no demand
		x.moved.Store(int64(n))
		return
	}
	wasListed := x.listed.Swap(true)
	if wasListed {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.added = append(l.added, &borrower{loan: x, buffer: buffer, measured: now})
	if !l.running {
		l.running = true
		l.start(l.run)
	}
}

// run reviews the loans until there are none.
func (l *lender) run() {
	var borrowers []*borrower
	for running := true; running; {
		time.Sleep(loanPeriod)
		l.mu.Lock()
		borrowers = append(borrowers, l.added...)
		l.added = nil
		running = len(borrowers) > 0
		l.running = running
		l.mu.Unlock()
		borrowers = l.review(borrowers, time.Now())
	}
}

// review adapts every loan to its demand and to the memory available, and returns the borrowers
// that remain.
func (l *lender) review(borrowers []*borrower, now time.Time) []*borrower {
	wanting := 0
	for _, b := range borrowers {
		b.measure(now)
		if b.wanted > 0 {
			wanting++
		}
	}
	total := l.pool.Used(memory.SocketLoans) + l.pool.AvailableForLoans()
	most := floorPowerOfTwo(max(fairLoan, int(min(total/int64(max(1, wanting)), maxLoan))))
	return slices.DeleteFunc(borrowers, func(b *borrower) bool {
		l.resize(b, min(b.wanted, most))
		done := b.wanted == 0 && b.charged == 0
		if done {
			b.listed.Store(false)
		}
		return done
	})
}

// measure updates the demand. It rises at once, and falls only after loanHold and a whole round trip.
func (b *borrower) measure(now time.Time) {
	if b.charged > 0 || now.Sub(b.queried) >= queryPeriod {
		b.roundTrip, b.queried = b.buffer.roundTrip(), now
	}
	roundTrip := b.roundTrip
	if roundTrip == 0 {
		b.wanted = 0
		return
	}
	moved := b.moved.Load()
	elapsed := now.Sub(b.measured)
	complete := elapsed >= roundTrip
	if complete {
		b.moved.Add(-moved)
		b.measured = now
		moved = moved * int64(roundTrip) / int64(elapsed)
	}
	wanted := floorPowerOfTwo(int(min(loanFactor*moved, maxLoan)))
	if wanted <= b.buffer.share() {
		wanted = 0
	}
	if wanted >= b.wanted || (complete && now.Sub(b.wantedAt) >= loanHold) {
		b.wanted, b.wantedAt = wanted, now
	}
}

// resize changes a loan to n bytes, or to as many as fit. The kernel cannot give back what it has
// accepted, so a loan is charged before it is granted, and until the queue fits in the smaller size.
func (l *lender) resize(b *borrower, n int) {
	n = min(n, floorPowerOfTwo(int(min(int64(b.charged)+l.pool.AvailableForLoans(), maxLoan))))
	share := b.buffer.share()
	if n <= share {
		n = 0
	}
	if n > b.charged {
		l.charge(b, n)
	}
	before := b.granted.Swap(int32(n))
	if before != int32(n) {
		b.buffer.resized()
	}
	if n < b.charged && b.buffer.queued() <= max(n, share) {
		l.charge(b, n)
	}
}

func (l *lender) charge(b *borrower, n int) {
	l.pool.Add(memory.SocketLoans, int64(n-b.charged))
	b.charged = n
}

// floorPowerOfTwo rounds n down, so that sizes rarely change. It returns 0 unless n is positive.
func floorPowerOfTwo(n int) int {
	if n <= 0 {
		return 0
	}
	return 1 << (bits.Len(uint(n)) - 1)
}
