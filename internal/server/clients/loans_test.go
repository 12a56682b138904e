package clients

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/internal/memory"
)

const (
	loanLimit = 256 << 20
	tinyShare = 8 << 10
	farAway   = 80 * time.Millisecond
)

// fakeBuffer is a kernelBuffer whose sender fills half of it in every round trip.
type fakeBuffer struct {
	loan
	mu      sync.Mutex
	trip    time.Duration
	size    int
	waiting int
	queries int // of the round trip
}

func (b *fakeBuffer) share() int { return tinyShare }

func (b *fakeBuffer) roundTrip() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queries++
	return b.trip
}

func (b *fakeBuffer) queued() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting
}

func (b *fakeBuffer) resized() { b.change(func() { b.size = int(b.granted.Load()) }) }

func (b *fakeBuffer) change(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

func (b *fakeBuffer) window() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(b.size, tinyShare) / 2
}

// transfer moves n bytes, and returns the number of round trips.
func (b *fakeBuffer) transfer(l *lender, n int) (trips int) {
	for ; n > 0; trips++ {
		window := b.window()
		l.count(&b.loan, b, tinyShare, window)
		n -= window
		time.Sleep(b.roundTrip())
	}
	return trips
}

// withLender runs a test on a virtual clock. The lender must return everything and stop afterwards.
func withLender(t *testing.T, test func(t *testing.T, l *lender)) {
	synctest.Test(t, func(t *testing.T) {
		var wg sync.WaitGroup
		l := &lender{pool: memory.NewPool(loanLimit, 1<<20), start: wg.Go}
		test(t, l)
		wg.Wait()
		require.Zero(t, l.pool.Used(memory.SocketLoans))
	})
}

func TestLoanFollowsTheTransfer(t *testing.T) {
	withLender(t, func(t *testing.T, l *lender) {
		b := &fakeBuffer{trip: farAway}
		require.Less(t, b.transfer(l, 900_000), 8, "its share alone takes 220 round trips")
		time.Sleep(loanHold - 2*farAway)
		require.EqualValues(t, maxLoan, l.pool.Used(memory.SocketLoans))
		time.Sleep(4 * farAway)
		require.Zero(t, l.pool.Used(memory.SocketLoans))
		require.Equal(t, tinyShare/2, b.window())
	})
}

func TestNearbyClientBorrowsNothing(t *testing.T) {
	withLender(t, func(t *testing.T, l *lender) {
		b := &fakeBuffer{trip: 50 * time.Microsecond}
		for range 1000 { // 4 MB/s
			l.count(&b.loan, b, tinyShare, 4000)
			time.Sleep(time.Millisecond)
			require.Zero(t, l.pool.Used(memory.SocketLoans))
		}
	})
}

// Small requests add up to half a share sooner or later. Thousands of such clients would take all
// the loans.
func TestOccasionalRequestsBorrowNothing(t *testing.T) {
	for interval, want := range map[time.Duration]bool{loanHold / 8: false, loanHold / 32: true} {
		withLender(t, func(t *testing.T, l *lender) {
			b := &fakeBuffer{trip: farAway}
			borrowed := false
			for range 200 {
				l.count(&b.loan, b, tinyShare, tinyShare/2/16)
				time.Sleep(interval)
				borrowed = borrowed || l.pool.Used(memory.SocketLoans) > 0
			}
			require.Equal(t, want, borrowed)
			require.Less(t, b.transfer(l, 900_000), 8)
		})
	}
}

func TestLoanIsChargedUntilTheKernelHasDrained(t *testing.T) {
	withLender(t, func(t *testing.T, l *lender) {
		b := &fakeBuffer{trip: farAway}
		b.transfer(l, 900_000)
		b.change(func() { b.waiting = tinyShare + 1 })
		time.Sleep(time.Minute)
		require.Equal(t, tinyShare/2, b.window())
		require.EqualValues(t, maxLoan, l.pool.Used(memory.SocketLoans))
		b.change(func() { b.waiting = tinyShare })
	})
}

// Thousands of clients may wait for a loan, so most reviews must cost them no system call.
func TestOnlyLoansAreQueriedInEveryReview(t *testing.T) {
	for watches, want := range map[int64]int{0: 20, loanLimit: 2} {
		withLender(t, func(t *testing.T, l *lender) {
			l.pool.Set(memory.Watches, watches)
			b := &fakeBuffer{trip: farAway}
			l.count(&b.loan, b, tinyShare, maxLoan)
			time.Sleep(2*queryPeriod + loanPeriod/2)
			b.change(func() { require.Equal(t, want, b.queries) })
		})
	}
}

func TestBusyClientsShareTheLoans(t *testing.T) {
	withLender(t, func(t *testing.T, l *lender) {
		var early sync.WaitGroup
		for range 100 {
			early.Go(func() { (&fakeBuffer{trip: farAway}).transfer(l, 5_000_000) })
		}
		time.Sleep(time.Second)
		require.Less(t, (&fakeBuffer{trip: farAway}).transfer(l, 900_000), 32)
		early.Wait()
	})
}

// Whatever the demand, every buffer is covered by a charge, the charges stay within their cap, and
// no other use has less room.
func TestLoansAreChargedAndCapped(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := &lender{pool: memory.NewPool(loanLimit, 1<<20), start: func(func()) {}}
		without := memory.NewPool(loanLimit, 1<<20)
		buffers := make([]fakeBuffer, 40)
		var borrowers []*borrower
		now := time.Now()
		for range 20 {
			tree := rapid.Int64Range(0, loanLimit/2).Draw(t, "tree")
			for _, pool := range []*memory.Pool{l.pool, without} {
				pool.Set(memory.Tree, tree)
				pool.Set(memory.Views, tree*2)
				pool.Set(memory.Watches, tree/2)
			}
			for i := range buffers[:rapid.IntRange(0, len(buffers)).Draw(t, "busy")] {
				b := &buffers[i]
				b.trip = farAway
				b.waiting = rapid.IntRange(0, b.window()).Draw(t, "waiting")
				l.count(&b.loan, b, tinyShare, b.window())
			}
			for _, b := range l.added {
				b.measured = now
			}
			now = now.Add(rapid.SampledFrom([]time.Duration{loanPeriod, farAway, loanHold}).Draw(t, "period"))
			borrowers = l.review(append(borrowers, l.added...), now)
			l.added = nil

			var held int64
			for i := range buffers {
				if n := max(buffers[i].size, buffers[i].waiting); n > tinyShare {
					held += int64(n)
				}
			}
			require.LessOrEqual(t, held, l.pool.Used(memory.SocketLoans))
			require.LessOrEqual(t, l.pool.Used(memory.SocketLoans), int64(loanLimit/32))
			require.Equal(t, without.Available(memory.Sockets), l.pool.Available(memory.Sockets))
			require.Equal(t, without.Available(memory.Requests), l.pool.Available(memory.Requests))
			require.Equal(t, without.AvailableForClients(memory.Newcomer), l.pool.AvailableForClients(memory.Newcomer))
		}
	})
}

func TestNothingIsLentFromAFullPool(t *testing.T) {
	withLender(t, func(t *testing.T, l *lender) {
		l.pool.Set(memory.Watches, loanLimit/8*7-loanLimit/16)
		require.Equal(t, 10, (&fakeBuffer{trip: farAway}).transfer(l, 10*tinyShare/2))
	})
}
