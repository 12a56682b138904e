package clients

import (
	"bytes"
	"sync"
	"sync/atomic"
	"time"

	"quoll/internal/memory"
	"quoll/internal/platform"
)

// The server reads no requests while a response is stuck, and kazoo reads no responses while it sends
// a request. If neither fits in the kernel's buffers, each waits for the other. So a writer that is
// stuck takes input from the kernel, which the reader handles later.

const (
	// The pause between two attempts doubles while there is no input, or no memory for it.
	shortestAheadPause = 2 * time.Millisecond
	longestAheadPause  = time.Second

	pieceOverhead = 64 // what a piece needs besides its bytes
)

// readAhead is the input of a socket that was taken from the kernel on behalf of its reader.
type readAhead struct {
	mu      sync.Mutex   // held for every read from the kernel, which keeps the input in order
	queue   *aheadQueue  // nil if empty
	charged atomic.Int32 // changes only under mu
	off     bool         // the reader would not notice a piece: it waits for the kernel, or has ended
}

type aheadQueue struct {
	pieces [][]byte
	mem    *accountant
}

// beginStall reads ahead from minStall on, until end is called. It neither repeats the write nor
// reports activity, so a client that has stopped reading does not look alive.
func (c *conn) beginStall() (end func()) {
	a := &c.sock.ahead
	a.mu.Lock()
	defer a.mu.Unlock()

	var timer *time.Timer
	pause, ended := minStall, false
	timer = time.AfterFunc(pause, func() {
		limit := c.aheadLimit()
		a.mu.Lock()
		defer a.mu.Unlock()
		if ended {
			return
		}
		pause = min(2*pause, longestAheadPause)
		for c.readPieceAhead(limit) {
			pause = shortestAheadPause
		}
		timer.Reset(pause)
	})
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		ended = true
		timer.Stop()
	}
}

// aheadLimit returns how much the connection may hold ahead. The caller must not hold readAhead.mu:
// an eviction closes the socket under conn.mu, which waits for a reader that needs readAhead.mu.
func (c *conn) aheadLimit() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return connPipeBytes - c.Waiting()
}

// readPieceAhead reports whether it has taken input from the kernel. The caller holds readAhead.mu.
func (c *conn) readPieceAhead(limit int) bool {
	a := &c.sock.ahead
	held := int(a.charged.Load())
	space := limit - held - pieceOverhead
	if a.off || space <= 0 || !c.m.mem.allowsReadAhead(held) {
		return false
	}

	buf := readBuffers.Get().(*[]byte)
	defer releaseBuffer(buf)
	n := query(&c.sock, func(fd uintptr) int {
		received, _ := platform.TryReceive(fd, (*buf)[:min(space, readBuffer)]) // the writer fails too
		return received
	})
	if n <= 0 {
		return false
	}

	if a.queue == nil {
		a.queue = &aheadQueue{mem: &c.m.mem}
	}
	a.queue.pieces = append(a.queue.pieces, bytes.Clone((*buf)[:n]))
	a.charge(n + pieceOverhead)
	return true
}

// allowsReadAhead reports whether a connection that holds so many bytes ahead may take more.
func (a *accountant) allowsReadAhead(held int) bool {
	share := a.pool.Share(memory.Requests)
	if a.ahead.Load()-int64(held) >= share/4 {
		// Clients that never read must leave most of the share to the others. A connection's own bytes
		// do not count, so that among many clients one can always complete its request.
		return false
	}
	if a.pool.Available(memory.Requests) < share/8*5 {
		return false // at half the share the pool is tight, which throttles every pipeline
	}
	return !a.pool.Tight(memory.Requests) && a.pool.Shortage(memory.Requests) == 0
}

// take moves the start of the queue to b. The caller holds mu.
func (a *readAhead) take(b []byte) (n int) {
	q := a.queue
	n = copy(b, q.pieces[0])
	q.pieces[0] = q.pieces[0][n:]
	released := n
	if len(q.pieces[0]) == 0 {
		q.pieces[0], q.pieces = nil, q.pieces[1:]
		released += pieceOverhead
	}
	a.charge(-released)
	return n
}

// discard drops the queue, and ends reading ahead for good.
func (a *readAhead) discard() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.queue != nil {
		a.charge(-int(a.charged.Load()))
	}
	a.off = true
}

// charge accounts for a change in the size of the queue, and drops an empty one. The caller holds mu.
func (a *readAhead) charge(n int) {
	a.queue.mem.pool.Add(memory.Requests, int64(n))
	a.queue.mem.ahead.Add(int64(n))
	if a.charged.Add(int32(n)) == 0 {
		a.queue = nil
	}
}

// inputHeld returns the memory of the requests that have been received but not yet handled.
func (c *conn) inputHeld() int64 { return int64(c.heldInput.Load() + c.sock.ahead.charged.Load()) }
