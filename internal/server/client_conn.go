package server

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quoll/metrics"
	"quoll/replica"
	"quoll/secure"
	"quoll/session"
	"quoll/transport/admin"
	"quoll/transport/backup"
	"quoll/transport/wire"
	"quoll/zab"
)

const (
	wordTimeout   = time.Second // for a four-letter word, when there are too few file descriptors for a client
	lookupTimeout = time.Second // to look up the host name of a client
	idleTime      = time.Second // without a request, after which a connection gives back its buffers
	batchFrames   = 64          // requests that are handled before the locks are released
	batchOut      = 256 << 10
	electionShare = 8 // a handshake waits for a leader for this part of its session's timeout
)

// clientConn is the connection of one client: replica.Conn, its socket, and the lock that both need.
//
// One goroutine reads (read). It handles requests as they come and writes the answers that need no txn. Answers from
// the loop are written by the server's writers (client_writers.go). Each write takes all of Out.
type clientConn struct {
	s      *Server
	sock   socket
	remote netip.AddrPort
	since  time.Time

	mu sync.Mutex // guards Conn to stats
	replica.Conn
	arrivals requestTimes
	writing  bool   // a goroutine writes, and goes on until Out is empty
	spare    []byte // for the next Out
	stats    connStats
	times    metrics.Client

	countedBytes int  // that this connection has added to s.clientBytes
	dropped      bool // the connection has ended, and countedBytes is 0

	changed chan struct{} // wakes the reader: the handshake is decided, or a writer has written
	decided atomic.Bool   // the handshake is decided
	closed  chan struct{} // closed by close
	once    sync.Once     // of close

	active      atomic.Bool   // something came since the last report to the leader
	blocked     atomic.Bool   // the reader waits for memory, so the client is not to blame for the silence
	outboxLists atomic.Uint32 // the lists of the outbox that this connection is in: listAnswered, listNotified

	// The fields below are used by the reader only.
	lastBatch    time.Time // when the last batch came
	wasIdle      bool      // idleTime had passed before the last batch, or it was the first
	onlyReads    bool      // there was no leader at the handshake: see client_readers.go
	isClient     bool      // the first bytes were a request and no four-letter word
	wordsOnly    bool      // too few file descriptors are left: it may send a four-letter word and no request
	hostResolved bool      // the host name was looked up
	tlsFirst     bool      // it begins with a TLS handshake
	tlsPossible  bool      // it may begin with a TLS handshake: the first byte tells
}

// accept takes new connections until the listener is closed.
func (s *Server) accept(ctx context.Context, l net.Listener) {
	for {
		nc, err := l.Accept()
		if ctx.Err() != nil {
			return
		}
		if err != nil { // the clients that are connected are not affected
			refusal := refusedBySystem.With("%v", err) // out of file descriptors, most likely
			s.refusals.log(netip.AddrPort{}, 0, &refusal)
			select {
			case <-ctx.Done():
				return
			case <-time.After(100 * time.Millisecond):
			}
			continue
		}
		c := s.newConn(nc)
		c.tlsFirst, c.tlsPossible = l == s.secured, l != s.secured && s.cfg.MixedClientPort
		if err := s.admit(c); err != nil {
			s.stats.rejected.Add(1)
			s.refusals.log(c.remote, 0, err)
			nc.Close()
			continue
		}
		if ctx.Err() != nil { // closeAll has run already
			c.close()
		}
		s.wg.Go(c.read)
	}
}

// admit adds a connection to the table if the limits allow it. When only the reserved file descriptors are left, the
// connection may send a four-letter word, and no request.
func (s *Server) admit(c *clientConn) *replica.Refusal {
	patience := s.cfg.HandshakeTimeout
	if left := s.files.left(c.sock.fd()); left <= 0 {
		if left <= -wordFiles {
			return &refusedFiles
		}
		c.wordsOnly, patience = true, wordTimeout
	}
	if refusal := s.clients.add(c, &s.cfg); refusal != nil {
		return refusal
	}
	c.sock.SetReadDeadline(time.Now().Add(patience))
	return nil
}

func (s *Server) newConn(nc net.Conn) *clientConn {
	now := time.Now()
	c := &clientConn{s: s, since: now, changed: make(chan struct{}, 1), closed: make(chan struct{})}
	c.sock.init(nc)
	if addr, err := netip.ParseAddrPort(nc.RemoteAddr().String()); err == nil {
		c.remote = netip.AddrPortFrom(addr.Addr().Unmap().WithZone(""), addr.Port())
		c.Auth = []zab.AuthID{{Scheme: zab.SchemeIP, ID: c.remote.Addr().String()}}
	}
	binary.LittleEndian.PutUint64(c.Password[:], randomUint64())
	binary.LittleEndian.PutUint64(c.Password[8:], randomUint64())
	return c
}

// read handles what the client sends until the connection ends.
//
// The stack of a goroutine never shrinks to its first size, and each ping makes it grow. So after an idle time this
// goroutine handles what has come and ends, and a new one with a small stack waits for the next request.
func (c *clientConn) read() {
	for {
		if err := c.receive(); err != nil {
			c.s.logger.Debug("client gone", "client", c, "why", err)
			c.s.removeClient(c, err)
			return
		}
		if c.wasIdle {
			c.releaseMemory()
			c.s.wg.Go(c.read)
			return
		}
	}
}

// releaseMemory gives back the buffers of a connection that was idle.
func (c *clientConn) releaseMemory() {
	c.wasIdle = false
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spare = nil
	if len(c.Out) == 0 {
		c.Out = nil
	}
}

// receive waits for the next bytes of the client and handles them: the TLS handshake, a four-letter word, a backup, or
// requests.
func (c *clientConn) receive() error {
	if c.tlsFirst {
		c.tlsFirst = false
		if err := c.startTLS(nil); err != nil {
			return err
		}
	}
	buf, err := c.sock.receive()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return refusedSilence
	} else if err != nil {
		return err
	}
	if !c.isClient && c.tlsPossible {
		c.tlsPossible = false
		if secure.BeginsTLS(buf[0]) {
			first := bytes.Clone(buf)
			c.sock.keep(nil)
			return c.startTLS(first)
		}
	}
	if !c.isClient && len(buf) >= 4 {
		if string(buf[:4]) == backup.Word {
			return c.backup(buf)
		}
		if c.fourLetterWord(buf) {
			return net.ErrClosed
		}
		if c.wordsOnly {
			return refusedFiles
		}
		c.isClient = true
	}
	rest, err := c.handle(buf)
	if err == nil {
		c.sock.keep(rest)
	}
	return err
}

// handle handles all complete requests in buf and returns the rest.
func (c *clientConn) handle(buf []byte) ([]byte, error) {
	for {
		frame, _, err := c.s.frame(buf)
		if frame == nil || err != nil {
			return buf, err
		}
		if err = c.awaitLeader(); err != nil {
			return nil, err
		}
		if err = c.awaitRoom(frame); err != nil {
			return nil, err
		}
		if buf, err = c.batch(buf); err != nil {
			return nil, err
		}
	}
}

// frame cuts the first request off buf. It is nil if the request is not complete yet.
func (s *Server) frame(buf []byte) (frame, rest []byte, err error) {
	if len(buf) < 4 {
		return nil, buf, nil
	}
	n := int32(binary.BigEndian.Uint32(buf))
	if n <= 0 || int(n) > s.cfg.MaxBuffer {
		return nil, nil, wrongLength(buf, s.cfg.MaxBuffer)
	}
	if len(buf) < 4+int(n) {
		return nil, buf, nil
	}
	return buf[4 : 4+n : 4+n], buf[4+n:], nil
}

// awaitLeader waits until clients are served. A client without a session is sent away instead: it finds another server
// sooner than this one finds a leader.
func (c *clientConn) awaitLeader() error {
	if c.onlyReads && !c.s.servesReaders.Load() {
		return refusedReader
	}
	if c.onlyReads || c.s.admits() {
		return nil
	}
	c.mu.Lock()
	timeout, known := c.TimeoutMs, c.Open()
	c.onlyReads = !known && c.s.servesReaders.Load()
	c.ReadOnly = c.onlyReads
	c.mu.Unlock()
	if c.onlyReads {
		return nil
	}
	lease := c.s.lease()
	if !known || !lease.Keeps(timeout, c.s.clock()) {
		return replica.RefusedNoLeader // the leader may have ended its session already, and an answer would hide that
	}
	if !c.s.gate.Pass(time.Duration(timeout)*time.Millisecond, c.closed) {
		return replica.RefusedNoLeader
	}
	return nil
}

// lease returns how long clients may be served without news from the leader.
func (s *Server) lease() session.Lease {
	return session.Lease{SinceMs: s.since.Load(), GraceMs: s.cfg.TickTime.Milliseconds()}
}

// admits reports whether this server takes new clients: it serves, and it has heard from the leader recently.
func (s *Server) admits() bool { return s.gate.IsOpen() && s.lease().Admits(s.clock()) }

// awaitRoom waits before a request is read into memory: while the answers that this client has not read take too much
// memory, and, for a write, while the server has too many open writes. The rest stays in the socket. It waits no
// longer than the session's timeout.
func (c *clientConn) awaitRoom(frame []byte) error {
	hold := replica.OpOf(frame).IsWrite() && !c.s.writable.HasRoom()
	if full, _ := c.isFull(frame); !full && !hold {
		return nil
	}
	c.s.metrics.Waits.Add(1)
	c.blocked.Store(true)
	defer c.blocked.Store(false)
	full, patience := c.isFull(frame)
	if hold && !c.s.writable.Wait(patience, c.closed, c.s.stopped) {
		return refusedNoAnswer
	}
	for ; full; full, patience = c.isFull(frame) {
		select {
		case <-c.changed:
		case <-c.closed:
			return net.ErrClosed
		case <-c.s.stopped:
			return net.ErrClosed
		case <-time.After(patience):
			return refusedNoAnswer
		}
	}
	return nil
}

// isFull reports whether this connection has too many requests or answers in memory, and returns the session's
// timeout.
func (c *clientConn) isFull(frame []byte) (full bool, patience time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	full = c.Waiting() > c.s.share(connPipeBytes, pipeShare) || c.Owes(frame)
	return full && !c.Close, time.Duration(c.TimeoutMs) * time.Millisecond
}

// share returns the limit for one connection: most, or least when all connections together use too much.
func (s *Server) share(most, least int) int {
	if s.clientBytes.Load() > clientBytes {
		return least
	}
	return most
}

// updateUsage adds what this connection holds in memory to the sum of all connections, and sets its limit. Small
// changes are added later, because all connections write the same sum. The caller holds c.mu.
func (c *clientConn) updateUsage() {
	c.times.Waiting(c.WaitingReads(), &c.s.metrics)
	n := c.Sending + c.Unread() + c.Waiting()
	if c.dropped {
		n = 0
	}
	if d := n - c.countedBytes; d > accountBytes || -d > accountBytes || c.dropped {
		c.countedBytes = n
		c.s.clientBytes.Add(int64(d))
	}
	c.OutLimit = c.s.share(connOutBytes, outShare)
}

// dropSlowWatcher closes the connection of a client that does not read its events, and reports whether it did. Answers
// can wait until the client reads, but events cannot. The caller holds c.mu.
func (c *clientConn) dropSlowWatcher() bool {
	if c.UnreadEvents() <= c.s.share(connEventBytes, eventShare) {
		return false
	}
	c.Out = nil
	c.End(refusedEvents)
	c.close()
	return true
}

// batch handles some requests while it holds the locks, then submits to the loop what needs a txn, and writes the
// answers.
func (c *clientConn) batch(buf []byte) (rest []byte, err error) {
	c.resolveHost()
	var w *work
	now := time.Now()
	s := c.s
	counts := s.metrics.Begin(now)
	s.treeMu.RLock()
	c.mu.Lock()
	for n := 0; n < batchFrames && len(c.Out) < batchOut && !c.Joining(); n++ {
		frame, next, ferr := s.frame(buf)
		if frame == nil || ferr != nil {
			err = ferr
			break
		}
		if s.replica.Holds(&c.Conn, frame) {
			break
		}
		c.prepareLogin(frame)
		out := len(c.Out)
		h := s.replica.Handle(&c.Conn, frame)
		s.audit.Submitted(c.ID, c.remote.Addr(), &h)
		buf = next
		c.received(frame, now)
		c.count(&counts, frame, max(0, len(c.Out)-out), now)
		if h.AuthFailed {
			s.stats.authFailed.Add(1)
		}
		if h.Step == replica.StepClose {
			err = net.ErrClosed
			break
		}
		if h.Step != replica.StepNone {
			c.arrivals.sent(h.Seq, now)
			if w == nil {
				w = s.newWork()
			}
			w.add(h)
		}
	}
	joining := c.Joining()
	if c.ReadOnly && !c.decided.Load() && c.Open() { // no loop decides about such a session
		c.decided.Store(true)
		_ = c.sock.SetReadDeadline(time.Time{}) // an error shows in the next read
	}
	c.updateUsage()
	c.active.Store(true)
	c.mu.Unlock()
	s.treeMu.RUnlock()
	if slow, op := counts.End(); slow != nil {
		c.slowRead(slow, wire.Op(op))
	}
	c.lastBatch, c.wasIdle = now, now.Sub(c.lastBatch) > idleTime
	if w != nil && !s.submit(w) {
		return nil, net.ErrClosed
	}
	if ferr := c.flush(); ferr != nil {
		return nil, ferr
	}
	if joining {
		return buf, c.awaitSession()
	}
	return buf, err
}

// awaitSession waits until the session of the handshake is created or refused. Nothing more is read before that. It
// waits no longer than the session's timeout. Without a leader it waits only as long as an election takes: then the
// client may find another server sooner, as in awaitLeader.
func (c *clientConn) awaitSession() error {
	c.mu.Lock()
	timeout := time.Duration(c.TimeoutMs) * time.Millisecond
	c.mu.Unlock()
	share := min(timeout/electionShare, keepTime)
	patience, election := time.NewTimer(timeout), time.NewTimer(share)
	defer patience.Stop()
	defer election.Stop()
	for !c.decided.Load() {
		select {
		case <-c.changed:
			continue
		case <-election.C:
			if c.s.admits() {
				election.Reset(share)
				continue
			}
			return replica.RefusedNoLeader
		case <-c.closed:
		case <-c.s.stopped:
		case <-patience.C:
			return refusedNoAnswer
		}
		return net.ErrClosed
	}
	c.s.logger.Debug("client has a session", "client", c)
	return c.sock.SetReadDeadline(time.Time{})
}

// resolveHost looks up the client's host name once, and only when an ACL in the tree names hosts.
func (c *clientConn) resolveHost() {
	if c.hostResolved {
		return
	}
	c.s.treeMu.RLock()
	asked := c.s.replica.Tree().HasHostACL()
	c.s.treeMu.RUnlock()
	if !asked {
		return
	}
	select {
	case c.s.lookups <- struct{}{}:
		defer func() { <-c.s.lookups }()
	case <-c.closed:
		return
	case <-c.s.stopped:
		return
	}
	c.hostResolved = true
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	names, err := net.DefaultResolver.LookupAddr(ctx, c.remote.Addr().String())
	if err != nil {
		return
	}
	c.mu.Lock()
	for _, name := range names {
		c.AddAuth([]zab.AuthID{{Scheme: zab.SchemeHost, ID: strings.TrimSuffix(name, ".")}})
	}
	c.mu.Unlock()
}

// sendAway closes the connection and notes the reason for the log.
func (c *clientConn) sendAway(r replica.Refusal) {
	c.mu.Lock()
	c.NoteRefusal(r)
	c.mu.Unlock()
	c.close()
}

// close closes the connection. Any goroutine may call it: the reader and the writer notice. It reports whether this
// was the first call.
func (c *clientConn) close() (first bool) {
	c.once.Do(func() {
		first = true
		close(c.closed)
		c.sock.Close()
	})
	return first
}

// removeClient removes a closed connection from the table, with its watches. The loop is told after all requests of
// the connection. err is the reason: a Refusal, or that the client hung up.
func (s *Server) removeClient(c *clientConn, err error) {
	if r, ok := errors.AsType[replica.Refusal](err); ok {
		select {
		case <-c.closed: // closed already, for another reason
		case <-s.stopped:
		default:
			c.mu.Lock()
			c.NoteRefusal(r)
			c.mu.Unlock()
		}
	}
	_ = c.flush() // writes the last answers, such as that to closeSession
	s.treeMu.RLock()
	c.mu.Lock()
	if r := c.Refusal(); r != nil {
		s.refusals.log(c.remote, c.Session, r)
	}
	c.unanswered()
	open := c.Joining() || !c.Idle()
	heard := c.Open() && c.active.Load() && !c.ReadOnly
	s.replica.Drop(&c.Conn)
	c.dropped = true
	c.updateUsage()
	c.mu.Unlock()
	s.treeMu.RUnlock()
	s.clients.remove(c, heard)
	s.audit.Disconnected(c.ID)
	s.metrics.Dropped.Add(1)
	c.close()
	if open {
		w := s.newWork()
		w.add(replica.Handled{Step: replica.StepGone, Ticket: replica.Ticket{Conn: c.ID}})
		s.submit(w)
	}
}

// fourLetterWord answers a four-letter word, if buf starts with one.
func (c *clientConn) fourLetterWord(buf []byte) bool {
	word, ok := admin.Known([4]byte(buf[:4]))
	if !ok {
		return false
	}
	_ = c.sock.write(c.s.words.Answer(word, buf[4:]), c) // an error means that the client has gone
	c.sock.endTLS()
	return true
}

// LogValue names a client in the log as the answer to cons does.
func (c *clientConn) LogValue() slog.Value {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slog.GroupValue(slog.String("address", c.remote.String()), slog.String("session", fmt.Sprintf("0x%x", uint64(c.Session))),
		slog.Duration("timeout", time.Duration(c.TimeoutMs)*time.Millisecond))
}
