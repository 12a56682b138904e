package clients

import (
	"io"
	"net"
	"runtime"
	"time"

	"quoll/internal/platform"
)

// authSlice is the longest turn. A handshake that takes longer is waiting for DNS or a revocation
// list, and must not hold up the others.
const authSlice = 20 * time.Millisecond

// authQueues limits the TLS handshakes that compute at the same time. Thousands of them would fill the
// scheduler's queue and delay heartbeats for seconds. Those to which the server has already
// responded have a queue of their own, so that work which has been started is finished.
type authQueues struct{ fresh, responded chan struct{} }

func (q *authQueues) init() {
	n := max(1, runtime.GOMAXPROCS(0)/2)
	q.fresh, q.responded = make(chan struct{}, n), make(chan struct{}, n)
}

// authTurn is one handshake's place in the authQueues. It has none while it waits for its client.
type authTurn struct {
	queues    *authQueues
	closed    <-chan struct{}
	socket    *socket
	deadline  time.Time
	responded bool

	queue chan struct{}
	slice *time.Timer // ends the turn; nil if there is none
}

func (c *conn) newAuthTurn() *authTurn {
	return &authTurn{queues: &c.m.authQueues, closed: c.closed, socket: &c.sock, deadline: c.deadline}
}

// begin waits for a turn. The client gets the time back that it has waited. No work is spent on one
// that has given up meanwhile, or its retries would keep the queue full for ever.
func (t *authTurn) begin() error {
	queue, start := t.queues.fresh, time.Now()
	if t.responded {
		queue = t.queues.responded
	}
	select {
	case queue <- struct{}{}: // got the turn
	case <-t.closed:
		return net.ErrClosed
	}
	t.queue, t.slice = queue, time.AfterFunc(authSlice, func() { <-queue })
	waited := time.Since(start)
	if waited > authSlice && query(t.socket, platform.PeerClosed) {
		return io.EOF
	}
	t.deadline = t.deadline.Add(waited)
	return t.socket.SetReadDeadline(t.deadline)
}

func (t *authTurn) end() {
	if t.slice != nil && t.slice.Stop() {
		<-t.queue
	}
	t.slice = nil
}

// read reads from the client between two turns.
func (t *authTurn) read(b []byte) (int, error) {
	t.end()
	n, err := t.socket.Read(b)
	if err == nil {
		err = t.begin()
	}
	if err != nil {
		return 0, err
	}
	return n, nil
}
