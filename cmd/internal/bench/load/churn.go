package load

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"time"

	"quoll/cmd/internal/bench/measure"
	"quoll/transport/handshake"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// failurePause keeps a client from spinning while its server refuses it.
const failurePause = 10 * time.Millisecond

// churn runs Conns clients, each of which opens a session, creates an ephemeral and closes the
// session, in a closed loop.
func (r *run) churn(ctx context.Context) (*measure.Report, error) {
	end := r.Warmup + r.Duration
	recorder := measure.NewRecorder(r.Warmup, end)
	r.clock = measure.StartWatch()
	cpu := measure.StartCPU()
	var running sync.WaitGroup
	for i := range r.Conns {
		running.Go(func() {
			c := churner{load: r, server: r.hosts[i%len(r.hosts)], in: bufio.NewReader(nil)}
			prefix := r.family(i) + "/n"
			var path []byte
			for n := int64(0); ctx.Err() == nil; n++ {
				path = strconv.AppendInt(append(path[:0], prefix...), n, 10)
				began := r.clock.Now()
				if began >= end {
					return
				}
				if step, err := c.session(path); err != nil {
					recorder.Fail(measure.Session, began, step+": "+errorName(rootCause(err)))
					time.Sleep(failurePause)
				} else {
					recorder.Ack(measure.Session, began, r.clock.Now())
				}
			}
		})
	}
	running.Wait()
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	return measure.NewReport(r.setup(cpu.Cores()), recorder), nil
}

// rootCause strips the port numbers from a network error, so that equal errors are counted together.
func rootCause(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}

// churner is one client of churn. It does without transport/client, whose goroutines and buffers
// would take CPU time from the servers.
type churner struct {
	load   *run
	server string
	in     *bufio.Reader
	out    []byte
}

// session runs one session, with an ephemeral at path. With an error it names the failed step.
func (c *churner) session(path []byte) (step string, err error) {
	deadline := time.Now().Add(c.load.Timeout)
	dialer := net.Dialer{Deadline: deadline, KeepAlive: -1}
	conn, err := dialer.Dial("tcp", c.server)
	if err != nil {
		return "connect", err
	}
	defer conn.Close()
	// Closing with a reset leaves no socket in TIME_WAIT, so a run of any length has enough ports.
	err = errors.Join(conn.(*net.TCPConn).SetLinger(0), conn.SetDeadline(deadline))
	if err != nil {
		return "connect", err
	}
	c.in.Reset(conn)
	buffered := struct {
		io.Reader
		io.Writer
	}{c.in, conn}
	hello := wire.ConnectRequest{TimeoutMs: int32(c.load.Timeout.Milliseconds()), HasReadOnly: true}
	welcome, err := handshake.Exchange(buffered, hello)
	if err != nil {
		return "handshake", err
	}
	if welcome.SessionID == 0 {
		return "handshake", wire.SessionExpired
	}
	create := wire.CreateRequest{Path: path, Data: c.load.data, ACL: wire.OpenACL, Flags: wire.Ephemeral}
	if err := c.call(conn, 1, wire.OpCreate, create.Append); err != nil {
		return "create", err
	}
	return "close", c.call(conn, 2, wire.OpCloseSession, nil)
}

// call sends a request and waits for its response.
func (c *churner) call(conn net.Conn, xid zab.Xid, op wire.Op, body func([]byte) []byte) error {
	c.out = wire.AppendRequest(c.out[:0], xid, op, body)
	if _, err := conn.Write(c.out); err != nil {
		return err
	}
	head, err := c.in.Peek(wire.LengthSize)
	if err != nil {
		return err
	}
	n, ok := wire.FrameLength([wire.LengthSize]byte(head), c.in.Size()-wire.LengthSize)
	if !ok {
		return wire.ErrMalformed
	}
	frame, err := c.in.Peek(wire.LengthSize + n)
	if err != nil {
		return err
	}
	d := jute.NewDecoder(frame[wire.LengthSize:])
	var h wire.ReplyHeader
	h.Decode(&d)
	switch {
	case d.Err() != nil || h.Xid != xid:
		return fmt.Errorf("%w: not the response to %v", wire.ErrMalformed, op)
	case h.Code != wire.OK:
		return h.Code
	}
	_, err = c.in.Discard(len(frame))
	return err
}
