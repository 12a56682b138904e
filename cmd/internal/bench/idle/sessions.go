package idle

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"quoll/secure"
	"quoll/transport/client"
	"quoll/transport/handshake"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// dialers is how many sessions are opened at the same time. More would only fill the backlog of the listener.
const dialers = 32

// sessions is a set of sessions that only ping. Ping runs from before Open until Close or Abandon;
// the other methods must not be called concurrently.
type sessions struct {
	Timeout time.Duration       // of the sessions, each of which pings three times in it
	Watch   string              // path of a znode that every session watches; "": none
	TLS     *secure.Credentials // nil: the connections are plain
	Dial    client.DialFunc     // nil: TCP
	OnEvent func()              // is called for each event of a watch
	OnLoss  func(error)         // is called for each session that has lost its connection for good

	Ephemerals string    // parent under which every session creates an ephemeral; "": none
	Failover   *failover // nil: sessions end with their connections

	closing atomic.Bool // connections may end

	mu      sync.Mutex
	all     []*session
	readers sync.WaitGroup
}

// session is one of Sessions. Only its reader changes it.
type session struct {
	hello  wire.ConnectRequest // resumes it
	server string
	in     *bufio.Reader
	conn   atomic.Pointer[net.Conn] // nil: it is looking for a server, or has expired
}

// snapshot returns the sessions that have been opened so far.
func (s *sessions) snapshot() []*session {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}

// Len returns how many sessions there are.
func (s *sessions) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.all)
}

// Open opens n sessions, spread over servers.
func (s *sessions) Open(ctx context.Context, servers []string, n int) error {
	jobs := make(chan string) // a server for each session
	failed := make(chan error, dialers)
	var dials sync.WaitGroup
	for range dialers {
		dials.Go(func() {
			for server := range jobs {
				if err := s.openWithRetries(ctx, server); err != nil {
					failed <- err
					return
				}
			}
		})
	}
	err := func() error {
		for i := range n {
			select {
			case jobs <- servers[i%len(servers)]:
			case err := <-failed:
				return err
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		return nil
	}()
	close(jobs)
	dials.Wait()
	if err != nil {
		return err
	}
	select {
	case err = <-failed:
	default:
	}
	return err
}

// refusedPause is between two attempts to open a session.
const refusedPause = 100 * time.Millisecond

// openWithRetries opens one session. A busy server refuses new sessions until it has renewed its
// lease, so this retries for one session timeout, as clients do.
func (s *sessions) openWithRetries(ctx context.Context, server string) error {
	for end := time.Now().Add(s.Timeout); ; time.Sleep(refusedPause) {
		err := s.open(ctx, server)
		if err == nil || ctx.Err() != nil || time.Now().After(end) || !refused(err) {
			return err
		}
	}
}

// refused reports whether the server closed the connection. That is a reset instead of EOF if it
// had not read the handshake yet.
func refused(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// errNoSession means that a server refused a new session, or reported an old one as expired.
var errNoSession = errors.New("the server refused the session")

// open opens one session and starts the goroutine that reads what the server sends to it.
func (s *sessions) open(ctx context.Context, server string) error {
	one := &session{
		hello: wire.ConnectRequest{TimeoutMs: int32(s.Timeout.Milliseconds()), HasReadOnly: true},
		in:    bufio.NewReaderSize(nil, 64),
	}
	err := s.connect(ctx, one, server, s.Timeout, func(conn net.Conn) error {
		if s.Ephemerals != "" {
			path := fmt.Appendf(nil, "%s/%d", s.Ephemerals, one.hello.SessionID)
			create := wire.CreateRequest{Path: path, ACL: wire.OpenACL, Flags: wire.Ephemeral}
			if err := one.call(conn, 1, wire.OpCreate, create.Append); err != nil {
				return fmt.Errorf("create %s: %w", path, err)
			}
		}
		if s.Watch != "" {
			get := wire.PathWatchRequest{Path: []byte(s.Watch), Watch: true}
			if err := one.call(conn, 2, wire.OpGetData, get.Append); err != nil {
				return fmt.Errorf("watch %s: %w", s.Watch, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.all = append(s.all, one)
	s.mu.Unlock()
	s.readers.Go(func() { s.read(ctx, one) })
	return nil
}

// connect opens or resumes a session on a server, and runs setup on the new connection.
func (s *sessions) connect(
	ctx context.Context, one *session, server string, timeout time.Duration, setup func(net.Conn) error,
) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := (&client.Options{Dial: s.Dial, TLS: s.TLS}).Connect(ctx, server)
	if err != nil {
		return err
	}
	conn.SetDeadline(time.Now().Add(timeout))
	one.in.Reset(conn)
	welcome, err := handshake.Exchange(conn, one.hello)
	if err == nil && welcome.SessionID == 0 {
		err = errNoSession
	}
	if err == nil {
		one.hello.SessionID, one.hello.Password = welcome.SessionID, welcome.Password
		err = setup(conn)
	}
	if err != nil {
		conn.Close()
		return fmt.Errorf("session on %s: %w", server, err)
	}
	conn.SetDeadline(time.Time{})
	one.server = server
	one.conn.Store(&conn)
	return nil
}

// read reads what servers send to a session, until the session ends.
func (s *sessions) read(ctx context.Context, one *session) {
	for {
		h, err := one.next()
		switch {
		case err == nil:
			if h.Xid == wire.XidNotification {
				s.OnEvent()
			}
		case s.closing.Load():
			return
		case s.Failover == nil:
			s.OnLoss(fmt.Errorf("session on %s was dropped by the server: %w", one.server, err))
			return
		case !s.resume(ctx, one):
			return
		}
	}
}

// call sends a request and waits for its response.
func (one *session) call(conn net.Conn, xid zab.Xid, op wire.Op, body func([]byte) []byte) error {
	if _, err := conn.Write(wire.AppendRequest(nil, xid, op, body)); err != nil {
		return err
	}
	for {
		switch h, err := one.next(); {
		case err != nil:
			return err
		case h.Xid == xid && h.Code != wire.OK:
			return h.Code
		case h.Xid == xid:
			return nil
		}
	}
}

// next reads a response and returns its header. The body, which may be large, is skipped.
func (one *session) next() (h wire.ReplyHeader, err error) {
	var head [wire.LengthSize + 16]byte
	_, err = io.ReadFull(one.in, head[:])
	if err != nil {
		return h, err
	}
	n, ok := wire.FrameLength([wire.LengthSize]byte(head[:]), wire.MaxFrame)
	if !ok || n < 16 {
		return h, wire.ErrMalformed
	}
	d := jute.NewDecoder(head[wire.LengthSize:])
	h.Decode(&d)
	one.hello.LastZxidSeen = max(one.hello.LastZxidSeen, h.Zxid)
	_, err = one.in.Discard(n - 16)
	return h, err
}

// pingParts is in how many parts the sessions ping, one part after the other. Real clients do not ping all at once either.
const pingParts = 50

// Ping pings all open sessions until ctx is canceled. Start it before Open, so that the first
// sessions do not expire while the rest are opened.
func (s *sessions) Ping(ctx context.Context) error {
	frame := wire.AppendRequest(nil, wire.XidPing, wire.OpPing, nil)
	ticker := time.NewTicker(s.Timeout / 3 / pingParts)
	defer ticker.Stop()
	for part := 0; ; part = (part + 1) % pingParts {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
		all := s.snapshot()
		for i := part; i < len(all); i += pingParts {
			conn := all[i].conn.Load()
			if conn == nil {
				continue
			}
			// With Failover, the session's reader handles a broken connection.
			if _, err := (*conn).Write(frame); err != nil && ctx.Err() == nil && s.Failover == nil {
				return fmt.Errorf("ping of session %d: %w", i, err)
			}
		}
	}
}

// Close closes every session that has a connection.
func (s *sessions) Close() error {
	s.closing.Store(true)
	frame := wire.AppendRequest(nil, 3, wire.OpCloseSession, nil)
	for _, one := range s.all {
		if conn := one.conn.Load(); conn != nil {
			(*conn).SetDeadline(time.Now().Add(s.Timeout))
			if _, err := (*conn).Write(frame); err != nil {
				return fmt.Errorf("close a session: %w", err)
			}
		}
	}
	s.readers.Wait()
	return nil
}

// Abandon closes the connections that are still open, but not their sessions.
func (s *sessions) Abandon() {
	s.closing.Store(true)
	for _, one := range s.all {
		one.disconnect()
	}
	s.readers.Wait()
}

func (one *session) disconnect() {
	if conn := one.conn.Swap(nil); conn != nil {
		(*conn).Close()
	}
}
