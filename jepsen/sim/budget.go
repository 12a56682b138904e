package sim

import (
	"quoll/replica"
	"quoll/tree"
)

// budget are the bounds that the shell of a server keeps (loop.go of the root), or those of a plan, which
// are so small that runs come to them (I-BUDGET).
type budget struct {
	txn   int // bytes of a txn
	frame int // of a request; the server closes the connection of a client that sends a larger one
	pipe  int // of requests of a connection that wait; the rest waits in the socket
	out   int // of answers to reads behind a write; the rest waits until the client has read them
	asks  int // questions of a server to its leader
}

func budgetOf(p *Plan) budget {
	b := budget{txn: tree.DefaultMaxTxnBytes, frame: 1 << 20, pipe: 4 << 20, out: replica.DefaultOutLimit, asks: 1000}
	for _, small := range []struct {
		limit *int
		plan  int
	}{{&b.txn, p.TxnBytes}, {&b.frame, p.FrameBytes}, {&b.pipe, p.PipeBytes}, {&b.out, p.OutBytes}} {
		if small.plan > 0 {
			*small.limit = small.plan
		}
	}
	return b
}

// requestCost is about what a write takes in a server's queue besides its body (request.cost).
const requestCost = 512

// checkLimits checks that no queue of a server is longer than its limit (I-BUDGET): requests of a
// connection, questions, and writes, which are those of its connections and what is with the leader.
func (s *server) checkLimits() {
	b := &s.w.budget
	most := flyingBytes
	for _, c := range s.conns {
		if n := c.Waiting(); n > b.pipe+b.frame+requestCost {
			s.w.fail("I-BUDGET", s.id,
				"%d bytes are queued for a connection, but reading should pause at %d", n, b.pipe)
		}
		most += b.pipe / minWaiting * (b.frame + requestCost)
		if n := c.Sending + c.Unread() - c.UnreadEvents(); s.w.plan.OutBytes > 0 && n > s.w.plan.answers(s.peer.Tree().NodeCount()) {
			s.w.fail("I-BUDGET", s.id,
				"%d bytes of replies are queued for a client, but reads should pause at %d",
				n, b.out)
		}
	}
	bytes, asks := s.peer.Backlog()
	if bytes > most || asks > b.asks {
		s.w.fail("I-BUDGET", s.id, "%d bytes of writes and %d queries are queued for %d connections",
			bytes, asks, len(s.conns))
	}
}

// answers bounds what a client has not read of its answers: those that may wait and one more, and as many in front of
// a write, which may have grown since they were measured. A list of children names at most all znodes.
func (p *Plan) answers(znodes int) int {
	largest := max(greedBytes+400, nameBytes*znodes)
	if p.FrameBytes > 0 { // long names, and with them long lists
		largest = p.FrameBytes
	}
	return p.OutBytes + (p.OutBytes/answerBytes+2)*largest
}

const (
	answerBytes = 100     // counts an answer at least (replica/backpressure.go)
	nameBytes   = 32      // of a child in a list, at most: the workloads have short names
	flyingBytes = 8 << 20 // of the requests that are with the leader at most (replica/requests.go)
	minWaiting  = 64      // a request that waits counts so much at least (replica/conn.go)
)

// room reports whether another frame of a connection may be handled. If not, the connection is looked at
// again when something was answered, and given up when nothing is for as long as its session lives.
func (s *server) room(c *conn, frame []byte) bool {
	if c.Waiting() <= s.w.budget.pipe && !s.peer.Holds(&c.Conn, frame) || c.Close {
		return true
	}
	if !c.stalled {
		c.stalled = true
		c.stalls++
		s.w.cover.Add("connection waits for room")
		stall := c.stalls
		s.w.after(int64(c.TimeoutMs)*1000, func() {
			if c.alive() && c.stalled && c.stalls == stall {
				s.hangUp(c)
			}
		})
	}
	return false
}

// resume goes on with a connection that was waiting for room.
func (s *server) resume(c *conn) {
	if !c.stalled || c.Waiting() > s.w.budget.pipe {
		return
	}
	c.stalled = false
	s.w.after(s.busy(clientTask), func() {
		if c.alive() {
			s.pump(c)
		}
	})
}
