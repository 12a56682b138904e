package recipe

import (
	"context"
	"errors"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"quoll/internal/conn"
	"quoll/transport/wire"
)

// errDeleted means that another client deleted a recipe's znode.
var errDeleted = errors.New("its znode was deleted")

// node is an ephemeral child of a recipe's path. It belongs to one session and is never carried
// over to the next. Whichever replies are lost, create makes it at most once and remove finds it.
type node struct {
	*base
	session *conn.Session
	prefix  string // the name without its sequence number
	mode    wire.CreateMode

	sent  bool   // a create may have taken effect
	name  string // empty until known
	token int64  // the czxid
}

func (n *node) fullPath() string { return path.Join(n.path, n.name) }

// create creates the znode and its parents. If listed is not nil, it may receive the parent's
// children, read after the create and in the same round trip.
func (n *node) create(ctx context.Context, listed *[]string) error {
	s, data := n.session, n.data
	if data == nil {
		data = []byte{} // null data makes Curator's GroupMember throw
	}

	return s.Retry(ctx, func() error {
		if err := n.find(ctx); err != nil || n.name != "" {
			return err
		}

		for {
			n.sent = true
			result := s.StartCreate(path.Join(n.path, n.prefix), data, n.mode)
			var names []string
			if listed != nil {
				names, _, _ = s.Children(ctx, n.path) // on an error, the caller lists again
			}

			name, stat, err := result(ctx)
			if err == nil {
				n.name, n.token = name, int64(stat.Czxid)
				if listed != nil {
					*listed = names
				}
				return nil
			}

			if _, refused := errors.AsType[wire.Code](err); refused {
				n.sent = false
			}
			if errors.Is(err, wire.SystemError) && n.outOfNumbers(ctx) {
				return n.exhausted()
			}
			if !errors.Is(err, wire.NoNode) {
				return err
			}
			if err := s.Ensure(ctx, n.path, n.containers); err != nil {
				return err
			}
		}
	})
}

// outOfNumbers reports whether the znode needs a sequence number, and its parent has none left.
func (n *node) outOfNumbers(ctx context.Context) bool {
	if !n.mode.Sequential() {
		return false
	}
	parent, err := n.session.Exists(ctx, n.path)
	return err == nil && parent.Creates() == math.MaxInt32
}

// find sets name if a create whose reply was lost has taken effect.
func (n *node) find(ctx context.Context) error {
	if !n.sent {
		return nil
	}
	// The session may have moved to a server that has not applied the create yet.
	if _, err := n.session.Sync(ctx, n.path); err != nil {
		return err
	}
	name := n.prefix
	if n.mode.Sequential() {
		names, _, err := n.session.Children(ctx, n.path)
		i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, n.prefix) })
		if i < 0 {
			return ignore(err, wire.NoNode)
		}
		name = names[i]
	}
	stat, err := n.session.Exists(ctx, path.Join(n.path, name))
	if err == nil && stat.EphemeralOwner == n.session.SessionID() && (n.token == 0 || n.token == int64(stat.Czxid)) {
		n.name, n.token = name, int64(stat.Czxid)
	}
	return ignore(err, wire.NoNode)
}

// remove deletes the znode, however long that takes, unless the session ends first. It returns
// errDeleted if the znode was already gone.
func (n *node) remove() error {
	ctx, attempts := context.Background(), 0
	return n.session.Retry(ctx, func() error {
		attempts++
		if !n.mode.Sequential() {
			n.name = "" // another member may have taken the name over
		}
		if n.name == "" {
			if err := n.find(ctx); err != nil || n.name == "" {
				return err
			}
		}
		err := n.session.Delete(ctx, n.fullPath(), wire.AnyVersion)
		if errors.Is(err, wire.NoNode) && attempts == 1 {
			return errDeleted
		}
		return ignore(err, wire.NoNode)
	})
}

// abandon removes the znode after a failed or canceled wait. It gives the server a moment, so that
// a caller who tries again does not queue behind itself, and then continues in the background.
func (n *node) abandon() {
	if !n.sent {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := ignore(n.remove(), errDeleted); err != nil && !n.session.Ended() {
			n.conn.Log().Error("cannot delete a znode, which blocks others until the session ends", "path", n.path, "error", err)
		}
	}()
	if _, state, changed := n.conn.State(); state == conn.Connected {
		select {
		case <-done: // the removal has ended
		case <-changed: // the removal continues in the background
		case <-time.After(time.Second): // the removal continues in the background
		}
	}
}

// awaitChange waits until the znode at p may have changed, unless it does not exist.
func awaitChange(ctx context.Context, s *conn.Session, p string) error {
	return s.Await(ctx, func(w *conn.Waiter) (bool, error) {
		_, err := w.Stat(ctx, p)
		return err == nil, ignore(err, wire.NoNode)
	})
}

// awaitDeletion waits until the znode at p no longer is the one with this czxid.
func awaitDeletion(ctx context.Context, s *conn.Session, p string, czxid int64) error {
	return s.Retry(ctx, func() error {
		for present := true; present; {
			err := s.Await(ctx, func(w *conn.Waiter) (bool, error) {
				stat, err := w.Stat(ctx, p)
				present = err == nil && int64(stat.Czxid) == czxid
				return present, ignore(err, wire.NoNode)
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// ignore returns err unless it is the expected one.
func ignore(err, expected error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
}
