//go:build linux

package crowd

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
)

// mixTimeout is the session timeout. A client gives up after two thirds of it without a byte.
const mixTimeout = 40 * time.Second

var (
	errExpired = errors.New("the session has expired")

	discardBuffers = sync.Pool{New: func() any { return new([128 << 10]byte) }}
)

// sharedLink is the time until which a group's network is busy.
type sharedLink struct {
	sync.Mutex
	busy time.Time
}

// mixClient is one session of a mix.
type mixClient struct {
	*group
	run    *Crowd
	n, id  int // in its group and in the mix
	link   *sharedLink
	server int

	conn     net.Conn
	buffered *bufio.Reader // only for events, because there are thousands of other clients
	session  wire.ConnectResponse
	heard    time.Time
	failed   bool
}

func (c *mixClient) check(err error) {
	if err != nil {
		c.failed = true
		c.run.fail(fmt.Errorf("%s client %d: %w", c.job, c.n, err))
		if c.job != jobWatch { // a leak does not end with its first error
			c.close()
		}
	}
}

func (c *mixClient) close() {
	if c.conn != nil {
		c.conn.Close()
	}
}

func (c *mixClient) Read(b []byte) (int, error) {
	if c.buffered != nil {
		return c.buffered.Read(b)
	}
	return linkReader{c}.Read(b)
}

// linkReader reads at the speed of the group's link.
type linkReader struct{ *mixClient }

func (c linkReader) Read(b []byte) (int, error) {
	c.conn.SetReadDeadline(time.Now().Add(mixTimeout * 2 / 3))
	n, err := c.conn.Read(b)
	c.heard = time.Now()
	if rate := c.group.link; rate > 0 && n > 1000 {
		c.link.Lock()
		delay := max(0, time.Until(c.link.busy)) + time.Duration(n)*time.Second/time.Duration(rate)
		c.link.busy = time.Now().Add(delay)
		c.link.Unlock()
		time.Sleep(delay)
	}
	return n, err
}

func (c *mixClient) send(frame []byte) error {
	c.conn.SetWriteDeadline(time.Now().Add(mixTimeout * 2 / 3))
	_, err := c.conn.Write(frame)
	return err
}

func (c *mixClient) skip(n int) (err error) {
	b := discardBuffers.Get().(*[128 << 10]byte)
	defer discardBuffers.Put(b)
	for ; n > 0 && err == nil; n -= len(b) {
		_, err = io.ReadFull(c, b[:min(n, len(b))])
	}
	return err
}

// receive reads n responses, and skips events. A znode need not exist.
func (c *mixClient) receive(n int) error {
	for n > 0 {
		var head [20]byte
		if _, err := io.ReadFull(c, head[:]); err != nil {
			return err
		}
		if code := wire.Code(binary.BigEndian.Uint32(head[16:])); code != wire.OK && code != wire.NoNode {
			return errors.New(code.Name())
		}
		if rest := int(binary.BigEndian.Uint32(head[:])) - 16; rest > 0 {
			if err := c.skip(rest); err != nil {
				return err
			}
		}
		if int32(binary.BigEndian.Uint32(head[4:])) != int32(wire.XidNotification) {
			n--
		}
	}
	return nil
}

func (c *mixClient) call(op wire.Op, body func([]byte) []byte) error {
	if err := c.send(wiretest.Request(1, op, body)); err != nil {
		return err
	}
	return c.receive(1)
}

func (c *mixClient) ping() error { return c.call(wire.OpPing, nil) }

// ethernet gives loopback connections the segment size, and so the socket buffers, of a real network.
var ethernet = net.Dialer{Timeout: mixTimeout, Control: func(_, _ string, raw syscall.RawConn) error {
	return raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1460) })
}}

func (c *mixClient) connect() error {
	c.run.dialing <- struct{}{}
	defer func() { <-c.run.dialing }()
	address := c.run.Servers[c.server]
	if c.tls {
		address = c.run.SecureServers[c.server]
	}
	conn, err := ethernet.Dial("tcp", address)
	if err != nil {
		return err
	}
	c.conn = conn
	if c.tls {
		c.conn.SetReadDeadline(time.Now().Add(mixTimeout))
		c.conn = tls.Client(c.conn, &tls.Config{InsecureSkipVerify: true}) // our own server
	}
	hello := wire.ConnectRequest{
		TimeoutMs: int32(mixTimeout.Milliseconds()), SessionID: c.session.SessionID, Password: c.session.Password,
		HasReadOnly: true,
	}
	if err := c.send(wiretest.Frame(hello.Append(nil))); err != nil {
		return err
	}
	response := make([]byte, wire.LengthSize+37)
	if _, err := io.ReadFull(c, response); err != nil {
		return err
	}
	d := jute.NewDecoder(response[wire.LengthSize:])
	c.session.Decode(&d)
	if c.session.TimeoutMs == 0 {
		return errExpired
	}
	return nil
}

// watched returns the client's own paths, in parts that fit in a request.
func (c *mixClient) watched() func(func([]string) bool) {
	return func(yield func([]string) bool) {
		const perRequest = 100
		for first, n := 0, c.size/mixPathBytes; c.job == jobWatch && first < n; first += perRequest {
			paths := make([]string, min(perRequest, n-first))
			for i := range paths {
				paths[i] = mixPath(fmt.Sprint("/", c.id), first+i)
			}
			if !yield(paths) {
				return
			}
		}
	}
}

func (c *mixClient) setWatches() error {
	if c.job == jobEvents {
		watch := wire.AddWatchRequest{Path: []byte("/events"), Mode: wire.AddWatchPersistentRecursive}
		return c.call(wire.OpAddWatch, watch.Append)
	}
	for paths := range c.watched() {
		var frames []byte
		for _, path := range paths {
			frames = wire.AppendRequest(frames, 1, wire.OpExists, wiretest.ReadAndWatch(path))
		}
		if err := c.send(frames); err != nil {
			return err
		}
		if err := c.receive(len(paths)); err != nil {
			return err
		}
	}
	return nil
}

// keepAlive pings. If the crowd roams, a client that gets no response tries the other servers, until
// its session must have expired.
func (c *mixClient) keepAlive() error {
	deadline := time.Now().Add(mixTimeout)
	err := c.ping()
	for err != nil && c.run.Roam && !errors.Is(err, errExpired) && time.Now().Before(deadline) {
		time.Sleep(time.Second)
		err = c.move((c.server + 1) % len(c.run.Servers))
	}
	return err
}

// move resumes the session and its watches on a server.
func (c *mixClient) move(server int) error {
	c.close()
	c.server = server
	c.buffered = nil
	if err := c.connect(); err != nil {
		return err
	}
	if c.job == jobEvents {
		return c.setWatches()
	}
	for paths := range c.watched() {
		replay := wire.SetWatchesRequest{RelativeZxid: math.MaxInt64, Data: []string{}, Exist: paths, Child: []string{}}
		if err := c.call(wire.OpSetWatches, replay.Append); err != nil {
			return err
		}
	}
	return nil
}

func readRequest(op wire.Op, path string) []byte { return wiretest.Request(1, op, wiretest.Read(path)) }

var largeRequests sync.Map // by group, so that the clients share them

// requests returns what the client sends for its job, and the number of responses.
func (c *mixClient) requests() (frames []byte, n int) {
	shared := func(op wire.Op, body func() func([]byte) []byte) []byte {
		build, _ := largeRequests.LoadOrStore(c.group, sync.OnceValue(func() []byte { return wiretest.Request(1, op, body()) }))
		return build.(func() []byte)()
	}
	switch c.job {
	case jobData:
		return slices.Concat(readRequest(wire.OpGetData, fmt.Sprint("/values/", c.n%mixValues)),
			readRequest(wire.OpGetData, fmt.Sprint("/values/", c.n*7%mixValues))), 2
	case jobChildren:
		return readRequest(wire.OpGetChildren, "/list"), 1
	case jobMultiRead:
		get := []wire.MultiOp{{Op: wire.OpGetData, Path: []byte("/list")}}
		return shared(wire.OpMultiRead, func() func([]byte) []byte {
			return wiretest.Multi(slices.Repeat(get, c.size/mixSmall)...)
		}), 1
	case jobWrite:
		return shared(wire.OpSetData, func() func([]byte) []byte {
			return wiretest.SetData("/values", strings.Repeat("x", c.size), wire.AnyVersion)
		}), 1
	case jobCount:
		return bytes.Repeat(wiretest.Request(1, wire.OpGetAllChildrenNumber, wiretest.OnPath("/small")), 64), 64
	default:
		return nil, 0
	}
}

func (c *mixClient) work() error {
	frames, n := c.requests()
	for range 1 + c.more {
		if err := c.send(frames); err != nil {
			return err
		}
	}
	if c.n%3 == 0 {
		time.Sleep(c.pause)
	}
	if c.job != jobEvents {
		return c.receive(n + c.more)
	}
	const step = 100 // events between two checks whether a ping is due
	pings := 0
	c.buffered = bufio.NewReaderSize(linkReader{c}, 64<<10)
	for left, pinged := c.size/mixPathBytes, time.Now(); left > 0; left -= step {
		if time.Since(pinged) > mixTimeout/4 {
			pings, pinged = pings+1, time.Now()
			if err := c.send(wiretest.Request(1, wire.OpPing, nil)); err != nil {
				return err
			}
		}
		responses, err := c.events(min(step, left))
		pings -= responses
		if err != nil {
			return err
		}
	}
	return c.receive(pings)
}

// events reads n events, and returns the number of responses between them.
func (c *mixClient) events(n int) (responses int, err error) {
	var frame [2 * mixPathBytes]byte
	for n > 0 {
		_, err = io.ReadFull(c, frame[:20])
		if err != nil {
			return responses, err
		}
		rest := binary.BigEndian.Uint32(frame[:]) - 16
		if rest == 0 {
			responses++
			continue
		}
		_, err = io.ReadFull(c, frame[:rest])
		if err != nil {
			return responses, err
		}
		n--
	}
	return responses, nil
}
