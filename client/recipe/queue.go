package recipe

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"

	"quoll/internal/conn"
	"quoll/internal/contention"
	"quoll/transport/wire"
)

// This file is the queue under all locks, semaphores and elections. Each contender creates an
// ephemeral sequential znode and watches the last earlier contender that blocks it, so a release
// wakes only those who can proceed.

// exhausted is the error for a path whose counter has reached the end of ZooKeeper's range. There
// it sticks, wraps around or outgrows other libraries, so it no longer orders contenders.
func (b *base) exhausted() error {
	return fmt.Errorf("recipe: %s has run out of sequence numbers; delete it while it has no children", b.path)
}

// as returns the role that stands for a Curator role in the recipe's layout.
func (b *base) as(r *contention.Role) *contention.Role {
	switch {
	case !b.kazoo:
		return r
	case r.Shared:
		return contention.KazooReader
	default:
		return contention.KazooWriter
	}
}

// blocker returns the contender that the znode named own must wait for, or "" if it holds the lock.
func (b *base) blocker(names []string, own string) (blocker string, err error) {
	mine, place := contention.ParseName(own)
	if mine == nil {
		return "", fmt.Errorf("recipe: %s does not end with a sequence number of %d digits, so contenders cannot "+
			"be ordered; use a server that numbers znodes as ZooKeeper does", path.Join(b.path, own), contention.SequenceDigits)
	}
	present, last := false, int64(-1)
	for _, name := range names {
		r, sequence := contention.ParseName(name)
		present = present || name == own
		if (r == nil || (r.Family != mine.Family && !contention.IsOurs(name))) && !b.warned.Swap(true) {
			b.conn.Log().Warn("a znode under a lock has a different layout; if it belongs to a semaphore or another library, its owner may not wait for this client",
				"path", b.path, "znode", name)
		}
		switch {
		case r == nil: // not a contender
		case sequence < 0 || place >= math.MaxInt32:
			return "", b.exhausted()
		case sequence < place && sequence > last && (!r.Shared || !mine.Shared):
			blocker, last = name, sequence
		}
	}
	if !present {
		return "", errDeleted
	}
	return blocker, nil
}

// acquire queues in the given role. With try, it fails with ErrLocked instead of waiting.
func (b *base) acquire(ctx context.Context, r *contention.Role, try bool) (*Lease, error) {
	wait := awaitChange
	if try {
		wait = func(context.Context, *conn.Session, string) error { return ErrLocked }
	}
	return b.contend(ctx, func(s *conn.Session) (*Lease, error) { return b.queue(ctx, s, r, wait) })
}

// contend repeats attempt for as long as it loses its place with its znode or its session.
func (b *base) contend(ctx context.Context, attempt func(*conn.Session) (*Lease, error)) (*Lease, error) {
	if err := b.check(); err != nil {
		return nil, err
	}
	for {
		s, err := b.conn.Session(ctx)
		if err != nil {
			return nil, err
		}
		lease, err := attempt(s)
		if err == nil || (!errors.Is(err, errDeleted) && !s.Ended()) {
			return lease, err
		}
	}
}

// waitFunc waits until the contender at the path blocker may have left, or gives up with an error.
type waitFunc func(ctx context.Context, s *conn.Session, blocker string) error

// queue makes one attempt to acquire, within one session.
func (b *base) queue(ctx context.Context, s *conn.Session, r *contention.Role, wait waitFunc) (*Lease, error) {
	n := &node{base: b, session: s, prefix: b.uniquePrefix() + b.as(r).Marker, mode: wire.EphemeralSequential}
	return n.hold(ctx, func(names []string) (admitted bool, err error) {
		blocker, err := b.blocker(names, n.name)
		if err == nil && blocker == "" {
			err = b.refuseRivals(ctx, contention.Lock, names)
		}
		if err != nil || blocker == "" {
			return err == nil, err
		}
		return false, wait(ctx, s, path.Join(b.path, blocker))
	})
}

// hold creates the znode, and passes its parent's children to admit until that returns true. admit
// waits for a change before it returns false. On an error the znode is removed.
func (n *node) hold(ctx context.Context, admit func(names []string) (bool, error)) (lease *Lease, err error) {
	var listed []string
	step := func() (failure error) {
		names := listed
		listed = nil
		if names == nil {
			names, _, failure = n.session.Children(ctx, n.path)
			if ignore(failure, wire.NoNode) != nil {
				return failure
			}
		}
		admitted, failure := admit(names)
		// After a very late reply the session may already be gone; then the listing is repeated.
		if admitted {
			if safe := n.session.Safe(); safe.Err() == nil {
				lease = newLease(safe, n)
			}
		}
		return failure
	}
	err = n.create(ctx, &listed)
	for err == nil && lease == nil {
		err = n.session.Retry(ctx, step)
	}
	if err != nil {
		n.abandon()
	}
	return lease, err
}
