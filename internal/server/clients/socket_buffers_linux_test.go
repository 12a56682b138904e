package clients

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"quoll/internal/memory"
	"quoll/internal/platform"
)

// remote is a real buffer with the round trip of another region.
type remote struct{ kernelBuffer }

func (remote) roundTrip() time.Duration { return farAway }

// crowdedSocket returns one of 2,100 connections, with the segments of Ethernet, and its client.
func crowdedSocket(t *testing.T) (*socket, net.Conn) {
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, 1460) })
	}}
	l, err := config.Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	far, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { far.Close() })
	near, err := l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { near.Close() })

	k := &socket{pool: memory.NewPool(loanLimit, 1<<20), peers: new(atomic.Int32)}
	k.init(near)
	k.peers.Store(2100)
	k.lender = &lender{pool: k.pool, start: func(func()) {}}
	k.limitInput(false)
	return k, far
}

// reviewAsDistant reviews the socket's one borrower, and returns a function that recalls its loan.
func reviewAsDistant(t *testing.T, k *socket) (recall func()) {
	borrowers := k.lender.added
	require.Len(t, borrowers, 1)
	b := borrowers[0]
	require.Positive(t, b.buffer.roundTrip())
	b.buffer = remote{b.buffer}
	k.lender.review(borrowers, b.measured.Add(farAway))
	return func() { k.lender.review(borrowers, b.measured.Add(loanHold)) }
}

func receiveBuffer(k *socket) int { return query(k, platform.ReceiveBuffer) }

func TestReadsLeaveNoGarbageWhileMemoryIsTight(t *testing.T) {
	k, _ := crowdedSocket(t)
	k.pool.Set(memory.Requests, loanLimit)
	var size int
	allocations := testing.AllocsPerRun(1000, func() {
		_ = k.fill(func(b []byte) (int, error) {
			size = len(b)
			return 0, syscall.EAGAIN
		})
	})
	require.Equal(t, tightBuffer, size)
	require.Zero(t, allocations) // rounded down; the race detector drops a quarter of a pool's items
}

func TestInitialFlightFitsUnlessThrottled(t *testing.T) {
	k, _ := crowdedSocket(t)
	share := receiveBuffer(k)
	k.distant = true
	(*inputBuffer)(k).resized()
	require.Equal(t, initialFlight, receiveBuffer(k))
	k.limitInput(true)
	require.Equal(t, share, receiveBuffer(k))
}

func TestReceiveBufferGrowsForADistantSender(t *testing.T) {
	k, far := crowdedSocket(t)
	share := receiveBuffer(k)
	require.Less(t, share, 16<<10)
	var sender sync.WaitGroup
	defer sender.Wait()
	sender.Go(func() { _, _ = far.Write(make([]byte, 40_000)) })
	for left := 40_000; left > 0; k.keep(nil) {
		b, err := k.receive()
		require.NoError(t, err)
		left -= len(b)
	}

	recall := reviewAsDistant(t, k)
	require.Greater(t, receiveBuffer(k), 256<<10)
	require.Equal(t, share, k.unreadLimit(), "a request that waits is charged as before")
	recall()
	require.Equal(t, share, receiveBuffer(k))
	require.Zero(t, k.pool.Used(memory.SocketLoans))
}

func TestUnsentOutputGrowsForADistantReceiver(t *testing.T) {
	k, far := crowdedSocket(t)
	send := func(n int) {
		for b := make([]byte, n); len(b) > 0; {
			rest, err := k.tryWrite(b)
			require.NoError(t, err)
			_, err = io.CopyN(io.Discard, far, int64(len(b)-len(rest)))
			require.NoError(t, err)
			b = rest
		}
	}
	send(40_000)
	require.Equal(t, tinyShare/2, k.unsent)

	recall := reviewAsDistant(t, k)
	send(1)
	require.Equal(t, maxLoan/2, k.unsent)
	require.Equal(t, tinyShare/2, k.pieceSize(), "a loan does not cover encrypted output on the heap")
	recall()
	send(1)
	require.Equal(t, tinyShare/2, k.unsent)
	require.Zero(t, k.pool.Used(memory.SocketLoans))
}
