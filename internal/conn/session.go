package conn

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	transport "quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

// ErrLost is wrapped by the cause of every context that Session.Safe returns.
var ErrLost = errors.New("recipe: lease lost")

// Session is one session of a Conn.
type Session struct {
	*transport.Client
	conn   *Conn
	ctx    context.Context // ends with the session
	cancel context.CancelCauseFunc

	// Conn.mu guards the rest.
	mayLag  bool // its server may be behind what an earlier session has seen
	waiters map[string]map[*Waiter]struct{}
	safe    context.Context
	unsafe  context.CancelCauseFunc
	timer   *time.Timer // calls checkDeadline

	// What is known about the server of the latest connection.
	probed    bool   // it has been asked whether it can resume watches
	resumable bool   // it has said that it can
	identity  uint64 // of its history, if so

	pages nextPages

	refused      bool      // the latest connection has not restored all watches
	refusedSince time.Time // the first of such connections in a row
}

// Ended reports whether the session has expired or was closed.
func (s *Session) Ended() bool { return s.ctx.Err() != nil }

// Safe returns a context that is canceled before the session can expire, which may be already. If
// the session survives, a later call returns a new context.
func (s *Session) Safe() context.Context {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if s.safe == nil || s.safe.Err() != nil {
		s.safe, s.unsafe = context.WithCancelCause(context.Background())
	}
	s.checkDeadline()
	return s.safe
}

// Deadline returns the time at which the session's leases end unless a server responds.
func (s *Session) Deadline() time.Time {
	return s.LastContact().Add(transport.TimingFor(s.Timeout()).Lease)
}

// checkDeadline cancels safe if it is due, and otherwise checks again then. It requires mu.
func (s *Session) checkDeadline() {
	if s.safe == nil || s.safe.Err() != nil {
		return
	}
	switch left := time.Until(s.Deadline()); {
	case s.Ended():
		s.unsafe(fmt.Errorf("%w: %w", ErrLost, context.Cause(s.ctx)))
	case left <= 0:
		s.unsafe(fmt.Errorf("%w: no server has responded recently, so the session may be about to expire", ErrLost))
	case s.timer != nil:
		s.timer.Reset(left)
	default:
		s.timer = time.AfterFunc(left, func() {
			s.conn.mu.Lock()
			defer s.conn.mu.Unlock()
			s.checkDeadline()
		})
	}
}

// catchUp keeps reads from going back in time when a session replaces another. It requires mu.
func (s *Session) catchUp() {
	if s.mayLag {
		r := wire.PathRequest{Path: []byte("/")}
		s.send(wire.OpSync, r.Append, func(r transport.Reply) { s.mayLag = r.Failure() != nil })
	}
}

// send is Do for a caller that holds mu. If there is a reply, done runs with mu held.
func (s *Session) send(op wire.Op, encode func([]byte) []byte, done func(transport.Reply)) {
	s.Do(op, encode, s.locked(done))
}

// locked returns a callback for Do that runs done with mu held, if there is a reply.
func (s *Session) locked(done func(transport.Reply)) func(transport.Reply) {
	return func(r transport.Reply) {
		if r.Err == nil { // otherwise this may be running inside Do
			s.conn.mu.Lock()
			defer s.conn.mu.Unlock()
			done(r)
		}
	}
}

// fullPath returns the path on the server.
func (s *Session) fullPath(p string) []byte { return []byte(path.Join(s.conn.cfg.Transport.Root, p)) }

// notExecuted reports whether a request failed without effect and can succeed on another connection.
func (s *Session) notExecuted(err error) bool {
	if errors.Is(err, wire.SessionMoved) || errors.Is(err, wire.SessionExpired) {
		s.Disconnect() // the next handshake settles what became of the session
		return true
	}
	return errors.Is(err, transport.ErrNotSent) || errors.Is(err, transport.ErrSessionExpired)
}

// Retry runs f, which must be idempotent, until it ends other than by a connection failure. It
// gives up when the session ends.
func (s *Session) Retry(ctx context.Context, f func() error) error {
	for {
		if _, err := s.conn.await(ctx, s); err != nil {
			return err
		}
		if err := f(); !s.notExecuted(err) && !lostReply(err) {
			return err
		}
	}
}

// start sends a request about p, and may be called with mu held. The returned function waits until
// decode has processed the result.
func (s *Session) start(op wire.Op, p string, encode func([]byte) []byte, decode func(*jute.Decoder)) func(context.Context) error {
	return result(op, p, s.request(op, encode), decode)
}

// request sends a request, and returns the channel that receives its reply.
func (s *Session) request(op wire.Op, encode func([]byte) []byte) <-chan transport.Reply {
	done := make(chan transport.Reply, 1)
	s.Do(op, encode, func(r transport.Reply) {
		r.Body = slices.Clone(r.Body)
		done <- r
	})
	return done
}

// result returns a function that waits for the reply to a request about p, and decodes it.
func result(op wire.Op, p string, done <-chan transport.Reply, decode func(*jute.Decoder)) func(context.Context) error {
	return func(ctx context.Context) error {
		r, err := awaitReply(ctx, done)
		if err != nil {
			return err
		}
		return decodeReply(op, p, r, decode)
	}
}

// awaitReply returns an error if there is no reply.
func awaitReply(ctx context.Context, done <-chan transport.Reply) (transport.Reply, error) {
	select {
	case r := <-done:
		return r, r.Err
	case <-ctx.Done():
		return transport.Reply{}, context.Cause(ctx)
	}
}

func decodeReply(op wire.Op, p string, r transport.Reply, decode func(*jute.Decoder)) error {
	if op == wire.OpCreate2 {
		op = wire.OpCreate // in errors
	}
	if r.Code != wire.OK {
		return &transport.Error{Op: op, Path: p, Code: r.Code}
	}
	d := jute.NewDecoder(r.Body)
	decode(&d)
	return d.Err()
}

// StartCreate sends a create without waiting, so that the next request shares its round trip. The
// returned function waits for the new znode's name and Stat.
func (s *Session) StartCreate(p string, data []byte, mode wire.CreateMode) func(context.Context) (string, wire.Stat, error) {
	var created wire.PathStatResponse
	r := wire.CreateRequest{Path: s.fullPath(p), Data: data, ACL: s.conn.ACL(), Flags: mode}
	wait := s.start(wire.OpCreate2, p, r.Append, created.Decode)
	return func(ctx context.Context) (string, wire.Stat, error) {
		err := wait(ctx)
		return path.Base(string(created.Path)), created.Stat, err
	}
}

// Ensure creates a znode and its ancestors, unless they exist. The given number of them, counted from
// p upwards, are containers, and the others persistent. It is idempotent.
func (s *Session) Ensure(ctx context.Context, p string, containers int) error {
	mode := wire.Persistent
	if containers > 0 {
		mode = wire.Container
	}
	for p != "/" {
		_, err := s.Create(ctx, p, nil, s.conn.ACL(), mode)
		if errors.Is(err, wire.NodeExists) {
			return nil
		}
		if !errors.Is(err, wire.NoNode) {
			return err
		}
		if err := s.Ensure(ctx, path.Dir(p), containers-1); err != nil {
			return err
		}
	}
	_, err := s.Exists(ctx, "/")
	if errors.Is(err, wire.NoNode) {
		// Not wrapped: callers respond to NoNode by creating parents.
		return fmt.Errorf("client: the chroot %s does not exist; create it first", s.conn.cfg.Transport.Root)
	}
	return err
}
