package compare

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"quoll/cmd/internal/bench/table"
	"quoll/transport/handshake"
	"quoll/transport/wire"
)

// herd is many sessions on plain sockets. They discard what they read, so that the load generator
// needs less time and memory than the servers.
type herd []net.Conn

const herdTimeout = 2 * time.Minute

// dialHerd opens n sessions. The caller must close the herd even if that fails.
func dialHerd(server string, n int) (h herd, err error) {
	hello := wire.ConnectRequest{TimeoutMs: int32(herdTimeout.Milliseconds())}
	for err == nil && len(h) < n {
		first := len(h)
		for range min(n-first, 40) { // fits in ZooKeeper's listen backlog
			c, failed := net.DialTimeout("tcp", server, largeTimeout)
			if failed != nil {
				return h, failed
			}
			c.SetDeadline(time.Now().Add(herdTimeout))
			h = append(h, c)
		}
		err = h[first:].each(func(c net.Conn) error {
			_, failed := handshake.Exchange(c, hello)
			return failed
		})
	}
	return h, err
}

func (h herd) close() {
	for _, c := range h {
		c.Close()
	}
}

// each calls f for all sessions concurrently, and returns the first error.
func (h herd) each(f func(net.Conn) error) error {
	var sessions errgroup.Group
	for _, c := range h {
		sessions.Go(func() error { return f(c) })
	}
	return sessions.Wait()
}

// call has every session send the requests, one at a time. All must succeed.
func (h herd) call(requests ...[]byte) error {
	return h.each(func(c net.Conn) error {
		for _, request := range requests {
			if code, err := exchange(c, request); err != nil {
				return err
			} else if code != wire.OK {
				return fmt.Errorf("a request failed with %s", code.Name())
			}
		}
		return nil
	})
}

// exchange sends a frame and returns the code in the next one.
func exchange(c net.Conn, frame []byte) (wire.Code, error) {
	if _, err := c.Write(frame); err != nil {
		return 0, err
	}
	var head [20]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return 0, err
	}
	return wire.Code(binary.BigEndian.Uint32(head[16:])), discard(c, int(binary.BigEndian.Uint32(head[:]))-16)
}

var discardBuffers = sync.Pool{New: func() any { return new([128 << 10]byte) }}

func discard(c net.Conn, n int) (err error) {
	b := discardBuffers.Get().(*[128 << 10]byte)
	defer discardBuffers.Put(b)
	for ; n > 0 && err == nil; n -= len(b) {
		_, err = io.ReadFull(c, b[:min(n, len(b))])
	}
	return err
}

const (
	herdPath     = largeRoot + "/herd"
	herdValue    = 900_000 // bytes
	herdChildren = 20_000
	herdReads    = 3 // by each session
	burstEvents  = 10_000
)

// burstPath makes the paths of the ephemerals 80 bytes long.
var burstPath = fmt.Sprintf("%s/%057d", largeRoot, 0)

func readRequest(op wire.Op, path string) []byte {
	return wire.AppendRequest(nil, 1, op, (&wire.PathWatchRequest{Path: []byte(path)}).Append)
}

// replayRequests returns the requests with which a client restores its watches on herdChildren
// children of parent.
func replayRequests(parent string) (requests [][]byte) {
	paths := make([]string, herdChildren)
	for i := range paths {
		paths[i] = string(childPath(parent, i))
	}
	for part := range slices.Chunk(paths, 5000) {
		r := wire.SetWatchesRequest{RelativeZxid: math.MaxInt64, Data: part, Exist: []string{}, Child: []string{}}
		requests = append(requests, wire.AppendRequest(nil, 1, wire.OpSetWatches, r.Append))
	}
	return requests
}

// fillHerd creates the znode that herds read, with n children.
func (r *largeRun) fillHerd(n int) error {
	if _, err := r.session.Create(r.ctx, largeRoot, nil, wire.OpenACL, wire.Persistent); err != nil {
		return err
	}
	if err := r.create(r.session, herdPath, 0, n, wire.Persistent); err != nil {
		return err
	}
	_, err := r.session.SetData(r.ctx, herdPath, make([]byte, herdValue), wire.AnyVersion)
	return err
}

// burst returns a function that closes a session with many ephemerals, and waits until the whole
// herd has received the events.
func (r *largeRun) burst(h herd) (func() error, error) {
	owner, err := r.dial()
	if err != nil {
		return nil, err
	}
	watch := wire.AddWatchRequest{Path: []byte(burstPath), Mode: wire.AddWatchPersistentRecursive}
	err = cmp.Or(r.create(owner, burstPath, 0, burstEvents, wire.Ephemeral),
		h.call(wire.AppendRequest(nil, 1, wire.OpAddWatch, watch.Append)))
	if err != nil {
		owner.Abandon()
	}
	return func() error {
		closed, size := make(chan error), burstEvents*(32+len(childPath(burstPath, 0)))
		go func() { closed <- owner.Close(r.ctx) }()
		failed := h.each(func(c net.Conn) error { return discard(c, size) })
		return cmp.Or(<-closed, failed)
	}, err
}

// herdLoad is a load that many sessions put on the leader at once.
type herdLoad struct {
	sessions int
	prepare  func(r *largeRun, h herd) (do func() error, err error)

	cpu, rss, took, wait string // the rows for these figures, if any
}

func rereading(op wire.Op) func(*largeRun, herd) (func() error, error) {
	return func(_ *largeRun, h herd) (func() error, error) {
		request := readRequest(op, herdPath)
		return func() error { return h.call(slices.Repeat([][]byte{request}, herdReads)...) }, h.call(request)
	}
}

var herdLoads = []herdLoad{
	{sessions: 1000, prepare: rereading(wire.OpGetData), cpu: "herd-data", rss: "herd-data-rss"},
	{sessions: 1000, prepare: rereading(wire.OpGetChildren2), cpu: "herd-list", rss: "herd-list-rss"},
	{sessions: 150, prepare: (*largeRun).burst, took: "burst", wait: "burst-wait"},
	{sessions: 500, wait: "watch-storm", prepare: func(r *largeRun, h herd) (func() error, error) {
		return func() error {
			err := h.call(replayRequests(herdPath)...)
			h.close()
			return cmp.Or(err, pause(r.ctx, 2*time.Second))
		}, nil
	}},
}

// herds measures the herd loads on one ensemble after the other.
func (c *comparison) herds() error {
	for _, e := range c.ensembles {
		c.awaitQuiet()
		err := c.herdsOn(e)
		e.Close()
		if err != nil && e.system == table.Quoll {
			return err
		} else if err != nil {
			c.result.Failures = append(c.result.Failures, fmt.Sprintf("%s: %v", e.system, err))
		}
	}
	return nil
}

func (c *comparison) herdsOn(e *ensemble) error {
	leader, err := e.Leader(c.ctx)
	if err != nil {
		return err
	}
	r := &largeRun{ctx: c.ctx, servers: e.Servers()[leader : leader+1]}
	r.session, err = r.dial()
	if err != nil {
		return err
	}
	defer r.session.Abandon()
	err = r.fillHerd(herdChildren)
	if err != nil {
		return err
	}
	p, err := startProbes(c.ctx, e.Servers())
	defer p.close()
	for _, l := range herdLoads {
		if err == nil && slices.ContainsFunc([]string{l.cpu, l.rss, l.took, l.wait}, c.wants) {
			err = c.measureHerd(e, leader, r, p, l)
		}
	}
	return err
}

func (c *comparison) measureHerd(e *ensemble, leader int, r *largeRun, p *probes, l herdLoad) error {
	row := cmp.Or(l.cpu, l.took, l.wait)
	if c.Quick {
		l.sessions /= 50
	}
	h, err := dialHerd(r.servers[0], l.sessions)
	defer h.close()
	if err != nil {
		return fmt.Errorf("row %s: %w", row, err)
	}
	do, err := l.prepare(r, h)
	if err != nil {
		return fmt.Errorf("row %s: %w", row, err)
	}
	if l.wait == "" {
		p = &probes{setup: p.setup} // they would add to the CPU time
	}
	pid := e.Pid(leader)
	_, epoch, err := e.leadership(c.ctx)
	if err != nil {
		return fmt.Errorf("row %s: %w", row, err)
	}
	before := processTime(pid) // Resident reports a missing /proc
	waits, took, err := p.during(c.ctx, do)
	cpu := max(processTime(pid)-before, clockTick)
	rss, failed := e.Resident(leader)
	err = errors.Join(err, c.addDisruption(l.wait, e, epoch, int(p.disconnects.Swap(0))))
	if now, _ := e.Leader(c.ctx); now != leader {
		failed = errors.New("the leader lost its role")
	}
	err = errors.Join(err, failed)
	if err != nil {
		return fmt.Errorf("row %s: %w", row, err)
	}
	c.progress("%s, %s: took %v and %v of the leader's CPU", row, e.system, took.Round(time.Millisecond), cpu)
	for name, v := range map[string]float64{l.cpu: cpu.Seconds(), l.rss: float64(rss) / 1e6, l.took: took.Seconds() * 1e3, l.wait: waits.Longest()} {
		if name != "" && c.wants(name) {
			c.result.Set(name, e.system, v)
		}
	}
	return nil
}
