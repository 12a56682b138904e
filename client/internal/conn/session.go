package conn

import (
	"context"
	"errors"
	"fmt"
	"path"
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
	waiters map[string]map[chan struct{}]struct{}
	safe    context.Context
	unsafe  context.CancelCauseFunc
	timer   *time.Timer // calls checkDeadline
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

// checkDeadline cancels safe if it is due, and otherwise checks again then. It requires mu.
//
// A Quoll server that is cut off from its leader responds until two thirds of the timeout before
// the earliest expiry (see session.Lease). Three fifths leave a margin for a late timer.
func (s *Session) checkDeadline() {
	if s.safe == nil || s.safe.Err() != nil {
		return
	}
	switch left := time.Until(s.LastContact().Add(s.Timeout() * 3 / 5)); {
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
	s.Do(op, encode, func(r transport.Reply) {
		if r.Err == nil { // otherwise this may be running inside Do
			s.conn.mu.Lock()
			defer s.conn.mu.Unlock()
			done(r)
		}
	})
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

// Await calls check, which reads path with a watch and reports whether to wait. If so, Await returns
// when the watch fires or the connection breaks. Either way the caller must read again.
func (s *Session) Await(ctx context.Context, path string, check func() (wait bool, err error)) error {
	fired := make(chan struct{})
	s.conn.mu.Lock()
	if s.waiters[path] == nil {
		s.waiters[path] = map[chan struct{}]struct{}{}
	}
	s.waiters[path][fired] = struct{}{}
	s.conn.mu.Unlock()
	defer func() {
		s.conn.mu.Lock()
		defer s.conn.mu.Unlock()
		if delete(s.waiters[path], fired); len(s.waiters[path]) == 0 {
			delete(s.waiters, path)
		}
	}()
	if wait, err := check(); err != nil || !wait {
		return err
	}
	select {
	case <-fired:
		return nil
	case <-s.ctx.Done():
		return context.Cause(s.ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// wake ends the Await calls for path. It requires mu.
func (s *Session) wake(path string) {
	for fired := range s.waiters[path] {
		close(fired)
	}
	delete(s.waiters, path)
}

// StartCreate sends a create without waiting, so that the next request shares its round trip. The
// returned function waits for the new znode's name and Stat.
func (s *Session) StartCreate(p string, data []byte, mode wire.CreateMode) func(context.Context) (string, wire.Stat, error) {
	var result wire.PathStatResponse
	var name string
	done := make(chan error, 1)
	r := wire.CreateRequest{Path: s.fullPath(p), Data: data, ACL: s.conn.ACL(), Flags: mode}
	s.Do(wire.OpCreate2, r.Append, func(r transport.Reply) {
		err := r.Err
		if r.Code != wire.OK {
			err = &transport.Error{Op: wire.OpCreate, Path: p, Code: r.Code}
		} else if err == nil {
			d := jute.NewDecoder(r.Body)
			result.Decode(&d)
			name, err = path.Base(string(result.Path)), d.Err()
		}
		done <- err
	})
	return func(ctx context.Context) (string, wire.Stat, error) {
		select {
		case err := <-done:
			return name, result.Stat, err
		case <-ctx.Done():
			return "", wire.Stat{}, context.Cause(ctx)
		}
	}
}

// Ensure creates a znode and its ancestors, unless they exist. It is idempotent.
func (s *Session) Ensure(ctx context.Context, p string, mode wire.CreateMode) error {
	for p != "/" {
		_, err := s.Create(ctx, p, nil, s.conn.ACL(), mode)
		if errors.Is(err, wire.NodeExists) {
			return nil
		}
		if !errors.Is(err, wire.NoNode) {
			return err
		}
		if err = s.Ensure(ctx, path.Dir(p), mode); err != nil {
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
