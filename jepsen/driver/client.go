package driver

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"quoll/jepsen/history"
	"quoll/jepsen/workload"
	"quoll/transport/handshake"
	"quoll/transport/wire"
	"quoll/zab"
)

// client is one client of a run. Run.mu guards its fields, except those that are marked as
// belonging to its goroutine.
type client struct {
	r      *Run
	id     int
	gen    workload.Client
	rnd    *rand.Rand // of the workload
	ownRnd *rand.Rand // of the goroutine: servers and pauses
	// arrivals decides when requests are due, whatever becomes of them.
	arrivals *rand.Rand
	done     sync.WaitGroup

	// The session.
	session        zab.SessionID
	password       []byte
	sessionTimeout time.Duration // as negotiated; 0: there is no session
	seen           int64         // last zxid
	nextXid        zab.Xid
	watches        history.Watches
	retries        []retry

	// The connection.
	nc         net.Conn
	number     int // in History.Conns
	joined     bool
	asking     bool  // the request for a goodbye is outstanding
	broken     error // why it must be closed; nil: it works
	open       []int // outstanding operations, in order
	receivedAt time.Time
	changed    chan struct{} // signals that a field above has changed; capacity 1

	ownTimeout time.Duration // of the session; from here on the goroutine's own
	sentAt     time.Time
	due        time.Time   // when the next request is due, or the last one was
	planned    bool        // it is the next one
	thought    *history.Op // the next request, without a rate
	over       bool        // the workload has done its share
	absent     absence
}

func newClient(r *Run, id int, gen workload.Client) *client {
	return &client{
		r: r, id: id, gen: gen, nextXid: 1, changed: make(chan struct{}, 1), due: r.began,
		arrivals: rand.New(rand.NewPCG(r.opts.Seed, uint64(2_000_000+id))),
		rnd:      rand.New(rand.NewPCG(r.opts.Seed, uint64(100+id))), ownRnd: rand.New(rand.NewPCG(r.opts.Seed, uint64(1_000_000+id))),
	}
}

const (
	dialTimeout  = 2 * time.Second        // for a connection, and for the reply to a handshake
	redialPause  = 100 * time.Millisecond // at most
	finalTimeout = 10 * time.Second       // for outstanding replies after the last request
)

// run is the goroutine of the client.
func (c *client) run(ctx context.Context) {
	defer c.done.Done()
	for ctx.Err() == nil && (time.Now().Before(c.r.end()) || c.waiting()) {
		if err := c.connect(ctx); err == nil {
			c.serve(ctx)
			c.stayAway(ctx)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(c.ownRnd.Int64N(int64(redialPause)))):
		}
	}
	c.hangUp(context.Cause(ctx))
	end := c.r.end()
	if now := time.Now(); now.Before(end) { // an interrupt
		end = now
	}
	c.countUnsent(end)
}

// countUnsent counts what was due before the end and never left.
func (c *client) countUnsent(end time.Time) {
	if c.r.opts.Rate == 0 || c.over {
		return
	}
	n := 0
	for c.plan(); c.due.Before(end); c.plan() {
		n++
		c.planned = false
	}
	c.r.mu.Lock()
	c.r.unsent += n
	c.r.mu.Unlock()
}

// waiting reports whether a request is outstanding or has to be sent again.
func (c *client) waiting() bool {
	c.r.mu.Lock()
	defer c.r.mu.Unlock()
	return len(c.open)+len(c.retries) > 0
}

// connect dials some server and goes through the handshake.
func (c *client) connect(ctx context.Context) error {
	i := c.ownRnd.IntN(len(c.r.opts.Servers))
	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c.r.mu.Lock()
	timeoutMs := int32(c.requestedTimeout().Milliseconds())
	c.number = c.r.record.Dial(history.Conn{Client: c.id, Server: zab.ServerID(i + 1), Asked: c.session, SeenZxid: c.seen, TimeoutMs: timeoutMs})
	req := wire.ConnectRequest{
		LastZxidSeen: c.seen, TimeoutMs: timeoutMs, SessionID: c.session, Password: c.password, HasReadOnly: true,
	}
	c.r.mu.Unlock()
	nc, err := c.r.opts.Dial(dialing, "tcp", c.r.opts.Servers[i])
	if err != nil {
		c.r.mu.Lock()
		c.r.record.Close(c.number)
		c.r.mu.Unlock()
		return err
	}
	err = c.handshake(nc, i, &req)
	if err != nil {
		_ = nc.Close()
		c.r.mu.Lock()
		c.r.record.Close(c.number)
		c.r.mu.Unlock()
	}
	return err
}

var (
	errOver = errors.New("the session has expired")
	errLeft = errors.New("the client disconnected")
)

// handshake sends the connect request and handles the reply.
func (c *client) handshake(nc net.Conn, server int, req *wire.ConnectRequest) error {
	_ = nc.SetDeadline(time.Now().Add(dialTimeout)) // it fails where Write does
	resp, err := handshake.Exchange(nc, *req)
	if errors.Is(err, handshake.ErrUndecodable) {
		c.r.mu.Lock()
		c.r.fault(c.id, "%v", err)
		c.r.mu.Unlock()
	}
	if err != nil {
		return err
	}
	if o := &c.r.opts; o.Authenticate != nil && resp.SessionID != 0 {
		if err := o.Authenticate(nc, o.Servers[server]); err != nil {
			return err // the history records the handshake as incomplete
		}
	}
	_ = nc.SetDeadline(time.Time{})
	c.r.mu.Lock()
	defer c.r.mu.Unlock()
	c.r.record.Join(c.number, resp.SessionID, resp.TimeoutMs)
	if resp.SessionID == 0 {
		c.r.record.Close(c.number)
		c.expired()
		return errOver
	}
	c.session, c.password = resp.SessionID, slices.Clone(resp.Password)
	c.sessionTimeout = time.Duration(resp.TimeoutMs) * time.Millisecond
	c.nc = nc
	c.joined = true
	c.asking = c.wantsGoodbye()
	c.broken = nil
	c.receivedAt = time.Now()
	return nil
}

// serve uses the connection until it ends.
func (c *client) serve(ctx context.Context) {
	gone, nc := make(chan struct{}), c.nc
	go func() {
		defer close(gone)
		c.readFrames(nc)
	}()
	c.sentAt = time.Now()
	c.r.mu.Lock()
	c.ownTimeout = c.sessionTimeout
	again := c.watches
	seen := c.seen
	retries := c.retries
	c.retries = nil
	c.r.mu.Unlock()

	c.requestGoodbye()
	if !again.Empty() {
		c.ask(c.newXid(), again.Again(seen), time.Time{})
	}
	for _, r := range retries {
		c.ask(r.xid, r.op, r.due)
	}

	for ctx.Err() == nil {
		end := c.r.end()
		wake := c.next(end)
		select {
		case <-ctx.Done():
		case <-time.After(time.Until(wake)):
		case <-c.changed:
		}
		if c.mustClose() || c.beginAbsence(time.Now()) || (time.Now().After(end) && !c.waiting()) {
			break
		}
	}
	c.hangUp(cmp.Or(context.Cause(ctx), errLeft)) // later replies are ignored
	<-gone
}

// mustClose reports whether to close the connection: it broke, or the server has fallen silent.
func (c *client) mustClose() bool {
	c.r.mu.Lock()
	defer c.r.mu.Unlock()
	if c.broken == nil && time.Since(c.receivedAt) > c.sessionTimeout*2/3 {
		c.broken = errors.New("the server is unresponsive")
	}
	return c.broken != nil
}

// next sends what is due and returns when to look again.
func (c *client) next(end time.Time) time.Time {
	now := time.Now()
	ping := c.sentAt.Add(c.ownTimeout / 3)
	if !now.Before(ping) {
		c.write(wire.AppendRequest(nil, wire.XidPing, wire.OpPing, nil))
		ping = now.Add(c.ownTimeout / 3)
	}
	for now.Before(end) && !c.over && !c.r.paused.Load() {
		c.plan()
		if now.Before(c.due) {
			return earlier(ping, c.due)
		}
		if !c.hasCapacity() {
			break // a reply wakes us
		}
		if !c.request() {
			break
		}
	}
	return earlier(ping, now.Add(50*time.Millisecond))
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// plan schedules the next request, unless it is already scheduled. An open-loop load does not wait
// for replies: each request is scheduled relative to the time at which the previous one was due,
// however late that one was sent. A delayed request is sent as soon as possible, and its latency
// counts from when it was due.
func (c *client) plan() {
	if c.planned {
		return
	}
	c.planned = true
	if c.r.opts.Rate > 0 {
		mean := float64(c.r.opts.Clients) / max(c.r.opts.Rate, float64(c.r.raisedRate.Load()))
		c.due = c.due.Add(time.Duration(c.arrivals.ExpFloat64() * mean * float64(time.Second)))
	} else if op, thinks, ok := c.nextOp(); ok {
		c.thought, c.due = &op, time.Now().Add(thinks)
	}
}

// hasCapacity reports whether the pipeline can take another request.
func (c *client) hasCapacity() bool {
	c.r.mu.Lock()
	defer c.r.mu.Unlock()
	return len(c.open) < c.r.opts.Pipeline
}

// request sends the workload's next operation. In a closed-loop load, plan has already generated
// it.
func (c *client) request() bool {
	op := c.thought
	c.thought = nil
	if op == nil {
		next, _, ok := c.nextOp()
		if !ok {
			return false
		}
		op = &next
	}
	c.planned = false
	due := time.Time{}
	if c.r.opts.Rate > 0 {
		due = c.due
	}
	c.ask(c.newXid(), *op, due)
	return true
}

// nextOp returns the workload's next operation and the think time that precedes it.
func (c *client) nextOp() (op history.Op, thinks time.Duration, ok bool) {
	c.r.mu.Lock()
	defer c.r.mu.Unlock()
	op, pause, ok := c.gen.Next(c.rnd)
	c.over = !ok
	return op, time.Duration(pause) * time.Microsecond, ok
}

// lateTolerance is what the timers and processors of a busy machine may add to the time at which a request leaves.
const lateTolerance = 20 * time.Millisecond

// newXid numbers a request. Only the client's goroutine calls it.
func (c *client) newXid() zab.Xid {
	c.nextXid++
	return c.nextXid - 1
}

// ask sends an operation and records it, in one order with all others. A due of zero is now.
func (c *client) ask(xid zab.Xid, op history.Op, due time.Time) {
	c.r.mu.Lock()
	n := c.r.record.Call(history.Operation{
		Client: c.id, Conn: c.number, Session: c.session, Server: c.r.record.Conns[c.number].Server, Xid: xid, Op: op,
	})
	c.open = append(c.open, n)
	if !due.IsZero() {
		c.r.due[n] = due.Sub(c.r.began).Microseconds()
		if time.Since(due) > lateTolerance {
			c.r.late++
		}
	}
	c.r.mu.Unlock()
	c.write(c.r.encode(xid, &op))
}

// write sends a frame. If that fails, it marks the connection as broken.
func (c *client) write(frame []byte) {
	c.sentAt = time.Now()
	_ = c.nc.SetWriteDeadline(c.sentAt.Add(c.ownTimeout))
	if _, err := c.nc.Write(frame); err != nil {
		c.r.mu.Lock()
		c.markBroken(err)
		c.r.mu.Unlock()
	}
}

// markBroken marks the connection as one to be closed. The caller holds mu.
func (c *client) markBroken(err error) {
	if c.broken == nil {
		c.broken = err
	}
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// hangUp closes the connection. The outcome of open operations stays unknown, except after a goodbye.
func (c *client) hangUp(why error) {
	c.r.mu.Lock()
	defer c.r.mu.Unlock()
	if c.nc == nil {
		return
	}
	_ = c.nc.Close()
	if c.broken == nil {
		c.broken = why
	}
	c.r.record.Close(c.number)
	c.nc, c.joined = nil, false
	if errors.Is(c.broken, errGoodbye) {
		c.withdraw()
	}
	open := c.open
	c.open = nil
	for _, n := range open {
		c.r.unknown++
		c.notifyWorkload(n, nil)
	}
	if c.thought != nil { // it was meant for this connection, and never left
		c.gen.Done(c.thought, nil, false)
		c.thought, c.planned = nil, false
	}
	if c.session == 0 {
		c.gen.Lost()
	}
}

// expired forgets the session. The workload is notified once all operations of the session have
// ended. The caller holds mu.
func (c *client) expired() {
	c.session = 0
	c.password = nil
	c.sessionTimeout = 0
	c.watches = history.Watches{}
	for i := range c.retries {
		c.gen.Done(&c.retries[i].op, nil, false)
	}
	c.retries = nil
	if c.nc == nil {
		c.gen.Lost()
	}
}

// maxFrame is more than any server sends.
const maxFrame = 64 << 20

// readFrame reads one, into b if it fits.
func readFrame(nc io.Reader, b []byte) ([]byte, error) {
	var length [wire.LengthSize]byte
	if _, err := io.ReadFull(nc, length[:]); err != nil {
		return nil, err
	}
	n := int(int32(binary.BigEndian.Uint32(length[:])))
	if n < 0 || n > maxFrame {
		return nil, fmt.Errorf("invalid frame length %d", n)
	}
	if n > cap(b) {
		b = make([]byte, n)
	}
	b = b[:n]
	_, err := io.ReadFull(nc, b)
	return b, err
}
