package clients

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"quoll/internal/platform"
)

// A client begins a transfer with ten segments at once, before any loan can be granted. If the kernel
// drops some, TCP slows down for dozens of round trips. The receive buffer of a distant client
// therefore holds that much, except while the connection is throttled.
const (
	distantRoundTrip = 10 * time.Millisecond
	initialFlight    = 32 << 10
)

// kernelBuffers is the state with which a socket limits its memory in the kernel.
type kernelBuffers struct {
	lender        *lender
	input, output loan

	unsent int // the limit on unsent bytes that the kernel knows; 0 if none. The writer owns it.

	// Only the reader changes these, under inputMu. The lender, too, applies them.
	inputShare int // what limitInput has last asked for; 0 if none
	distant    bool
	throttled  bool // kept up to date only if distant

	inputMu    sync.Mutex
	inputLimit int        // what the kernel last allowed without a loan; 0 if there is no limit
	inputSize  int        // what it allows now; 0 if there is no limit
	inputWait  *inputWait // nil unless a request waits for memory

	promised atomic.Int32 // how much of an earlier, larger receive buffer the client may still fill
}

// bufferShare returns the kernel's memory for either direction without a loan, or 0 for any amount.
func (k *socket) bufferShare() int { return 2 * k.pool.SocketBytes(int(k.peers.Load())) }

// limitInput shrinks the kernel's receive buffer if there are too many connections for the default
// size, so that what the server cannot read yet waits in the clients. It also stops the buffer of a
// throttled connection from growing. Only the reader calls it.
func (k *socket) limitInput(throttled bool) {
	if k.raw == nil || k.pool == nil {
		return
	}
	n := k.bufferShare()
	unchanged := n == k.inputShare && (!k.distant || throttled == k.throttled)
	if unchanged || (k.inputShare == 0 && n >= kernelInput && !throttled) {
		return
	}
	distant := n < initialFlight && query(k, platform.RoundTrip) >= distantRoundTrip
	k.inputMu.Lock()
	defer k.inputMu.Unlock()
	k.inputShare = n
	k.distant, k.throttled = distant, throttled
	k.resizeInput()
}

// resizeInput applies the size that the receive buffer should have. The caller holds inputMu.
func (k *socket) resizeInput() {
	n := max(k.inputShare, int(k.input.granted.Load()))
	if k.distant && !k.throttled {
		n = max(n, initialFlight)
	}
	if k.inputWait != nil {
		n = max(n, k.inputWait.restored)
	}
	before := k.inputSize
	if before == 0 { // the kernel has tuned it so far
		before = query(k, platform.ReceiveBuffer)
	}
	_ = k.raw.Control(func(fd uintptr) { // fails only if the socket is closed
		k.inputSize = platform.LimitReceived(fd, n)
		if n > k.inputShare {
			platform.OpenWindow(fd, k.inputSize)
		} else {
			k.inputLimit = k.inputSize
		}
	})
	if 0 < k.inputSize && k.inputSize < before {
		k.promised.Store(max(k.promised.Load(), int32(before)))
	}
}

// unreadLimit returns how much input of a throttled connection waits in the kernel at most, apart
// from a loan.
func (k *socket) unreadLimit() int {
	k.inputMu.Lock()
	defer k.inputMu.Unlock()
	return min(cmp.Or(k.inputLimit, k.inputShare, kernelInput), kernelInput)
}

// countInput records that n bytes were read from the kernel.
func (k *socket) countInput(n int) {
	if n >= tightBuffer && k.promised.Load() > 0 { // a window is rounded up, so small requests never use it up
		k.promised.Add(-int32(n))
	}
	k.lender.count(&k.input, (*inputBuffer)(k), k.inputShare, n)
}

// limitOutput applies the limit on unsent bytes, and returns the share that it is based on. Only the
// writer calls it.
func (k *socket) limitOutput(fd uintptr) (share int) {
	if k.pool == nil {
		return 0
	}
	share = k.bufferShare()
	if n := max(share, int(k.output.granted.Load())) / 2; n != k.unsent {
		k.unsent = n
		platform.LimitUnsent(fd, n/2)
	}
	return share
}

// inputBuffer and outputBuffer are a socket in its roles as kernelBuffer.
type (
	inputBuffer  socket
	outputBuffer socket
)

func (b *inputBuffer) share() int  { return (*socket)(b).bufferShare() }
func (b *outputBuffer) share() int { return (*socket)(b).bufferShare() }

func (b *inputBuffer) roundTrip() time.Duration  { return query((*socket)(b), platform.RoundTrip) }
func (b *outputBuffer) roundTrip() time.Duration { return query((*socket)(b), platform.RoundTrip) }

func (b *inputBuffer) queued() int  { return query((*socket)(b), platform.Unread) }
func (b *outputBuffer) queued() int { return query((*socket)(b), platform.Unsent) }

func (b *inputBuffer) resized() {
	b.inputMu.Lock()
	defer b.inputMu.Unlock()
	(*socket)(b).resizeInput()
}

// resized does nothing, because the writer applies the limit before it writes.
func (b *outputBuffer) resized() {}

// query applies f to the file descriptor. It returns the zero value if there is none.
func query[T any](k *socket, f func(fd uintptr) T) (result T) {
	if k.raw != nil {
		_ = k.raw.Control(func(fd uintptr) { result = f(fd) })
	}
	return result
}
