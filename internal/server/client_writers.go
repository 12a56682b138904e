package server

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"

	"quoll/internal/flow"
	"quoll/replica"
)

// outbox has the connections for which the loop has new output. A connection is in each list at most once, so the
// lists cannot grow without limit, and the loop never waits here.
type outbox struct {
	mu       sync.Mutex
	answered fifo
	notified fifo // with new events only: many clients may watch one znode, and answers must not wait for all of them
	turns    int  // connections taken from answered since the last one from notified
	wake     chan struct{}
}

// The lists that a connection is in (clientConn.outboxLists).
const (
	listAnswered = 1 << iota
	listNotified
)

// answersPerEvent is how many connections from answered are served before one from notified, so that neither list
// waits for ever.
const answersPerEvent = 4

func (o *outbox) init(writers int) { o.wake = make(chan struct{}, writers) }

// add adds connections and wakes the writers.
func (o *outbox) add(answered, told []*clientConn) {
	o.mu.Lock()
	o.answered.add(answered)
	o.notified.add(told)
	o.mu.Unlock()
	for range min(len(answered)+len(told), cap(o.wake)) {
		flow.Signal(o.wake)
	}
}

// next returns the connection to write to next, or nil.
func (o *outbox) next() *clientConn {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.notified.len() > 0 && (o.answered.len() == 0 || o.turns >= answersPerEvent) {
		o.turns = 0
		c := o.notified.next()
		c.outboxLists.And(^uint32(listNotified)) // before Out is taken: what the loop adds from now on puts c into the list again
		return c
	}
	if o.answered.len() == 0 {
		return nil
	}
	o.turns++
	c := o.answered.next()
	c.outboxLists.And(^uint32(listAnswered))
	return c
}

// fifo is a queue of connections.
type fifo struct {
	conns []*clientConn
	from  int
}

func (f *fifo) len() int { return len(f.conns) - f.from }

func (f *fifo) add(conns []*clientConn) { f.conns = append(f.conns, conns...) }

// keptConns is the capacity that an empty queue keeps.
const keptConns = 4096

func (f *fifo) next() *clientConn {
	c := f.conns[f.from]
	f.conns[f.from] = nil
	f.from++
	switch {
	case f.from < len(f.conns):
	case cap(f.conns) > keptConns:
		*f = fifo{}
	default:
		f.conns, f.from = f.conns[:0], 0
	}
	return c
}

// writeClients is a goroutine that writes the answers of the loop to clients. A few of them serve all connections, so
// they never wait for a client: if a socket does not take everything at once, another goroutine writes the rest.
func (s *Server) writeClients(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.outbox.wake:
		}
		for c := s.outbox.next(); c != nil; c = s.outbox.next() {
			c.writeAnswers()
		}
	}
}

// wakeWriters gives the connections with new output to the writers, once per turn.
func (s *Server) wakeWriters() {
	t := &s.clients
	if len(t.answered)+len(t.notified) == 0 {
		return
	}
	s.outbox.add(t.answered, t.notified)
	clear(t.answered)
	clear(t.notified)
	t.answered, t.notified = t.answered[:0], t.notified[:0]
}

// writeAnswers writes Out as far as the socket takes it at once.
func (c *clientConn) writeAnswers() {
	if !c.beginWrite() {
		return // the goroutine that writes takes the new output, too
	}
	var out replica.Outgoing
	more, err := c.nextOutput(&out)
	for more && err == nil {
		var rest []byte
		if !out.Long() {
			rest, err = c.sock.tryWrite(out.Next())
		}
		if err == nil && (len(rest) > 0 || out.Long()) {
			left := out
			c.s.wg.Go(func() { _ = c.writeAll(rest, &left) })
			return
		}
		if err == nil {
			more, err = c.nextOutput(&out)
		}
	}
	_ = c.endWrite(&out, err)
}

// flush writes all of Out, and returns an error afterwards if the connection is to be closed. Only the reader calls
// it. It waits while another goroutine writes, so no more requests are read from a client that does not read its
// answers.
func (c *clientConn) flush() error {
	for !c.beginWrite() {
		select {
		case <-c.changed:
		case <-c.closed:
			return net.ErrClosed
		}
	}
	return c.writeAll(nil, new(replica.Outgoing))
}

// writeAll writes first, then the rest of out, then Out until it is empty. It may wait for the client.
func (c *clientConn) writeAll(first []byte, out *replica.Outgoing) error {
	err := c.sock.write(first, c)
	for more := true; more && err == nil; {
		for part := out.Next(); len(part) > 0 && err == nil; part = out.Next() {
			err = c.sock.write(part, c)
		}
		if err == nil {
			more, err = c.nextOutput(out)
		}
	}
	return c.endWrite(out, err)
}

// noteProgress notes that the client reads. So it is alive, even if its next request is not read yet.
func (c *clientConn) noteProgress() {
	c.active.Store(true)
	flow.Signal(c.changed)
}

// endWrite ends what beginWrite began. After an error it closes the connection.
func (c *clientConn) endWrite(out *replica.Outgoing, err error) error {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		out.Drop()
		c.sendAway(refusedNotReading)
	case err != nil:
		out.Drop()
		c.close()
	}
	flow.Signal(c.changed)
	return err
}

// beginWrite reports whether the caller may write now. If another goroutine writes already, that one also takes the
// new output.
func (c *clientConn) beginWrite() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writing {
		return false
	}
	c.writing = true
	return true
}

// nextOutput takes all of Out for the goroutine that writes, and takes back the buffer that was written. When Out is
// empty it reports false, which ends the writing, and returns an error if the connection is to be closed.
func (c *clientConn) nextOutput(out *replica.Outgoing) (more bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if spare := out.Spare(); spare != nil && cap(spare) <= keptBuffer {
		c.spare = spare
	}
	c.sent()
	if slow := c.times.Written(&c.s.metrics); slow != nil {
		c.logSlow(slow, c.Session)
	}
	c.Sending = 0
	if c.Paused() {
		c.resumeReads()
	}
	c.Sending = c.Unread()
	c.countOutput()
	*out = c.s.replica.Take(&c.Conn, c.spare)
	if !out.Empty() {
		c.spare = nil
		c.updateUsage()
		return true, nil
	}
	c.writing = false
	c.updateUsage()
	if c.Close {
		return false, net.ErrClosed
	}
	return false, nil
}

// resumeReads makes the answers that had to wait until the client had read earlier ones. The caller holds c.mu. It is
// released for a moment, because the tree's lock must be taken first.
func (c *clientConn) resumeReads() {
	c.mu.Unlock()
	c.s.treeMu.RLock()
	defer c.s.treeMu.RUnlock()
	c.mu.Lock()
	c.s.replica.Resume(&c.Conn)
}
