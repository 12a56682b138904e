package recipe

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"time"

	"quoll/client"
	"quoll/client/internal/conn"
	"quoll/transport/wire"
)

// Semaphore admits a limited number of holders in order of arrival. It is compatible with Curator's
// InterProcessSemaphoreV2. All clients must use the same limit.
//
// Contenders queue at a mutex. Its holder adds a znode to the slots, waits until they are within
// the limit, and releases the mutex.
type Semaphore struct {
	gate, slots base
	path        string
	limit       int
}

// NewSemaphore returns the semaphore at p, which admits limit holders.
func NewSemaphore(c *client.Client, p string, limit int, opts ...Option) *Semaphore {
	b := newBase(c, p, opts)
	s := &Semaphore{gate: b, slots: b, path: p, limit: limit}
	if b.kazoo {
		s.gate.path = p + "-__lock__"
	} else {
		s.gate.path, s.slots.path = path.Join(p, "locks"), path.Join(p, "leases")
	}
	return s
}

// Acquire waits for a slot. ctx bounds only the wait, not the lease.
func (s *Semaphore) Acquire(ctx context.Context) (*Lease, error) { return s.acquire(ctx, false) }

// TryAcquire is like Acquire, but fails with ErrLocked if all slots are taken.
func (s *Semaphore) TryAcquire(ctx context.Context) (*Lease, error) {
	for {
		lease, err := s.acquire(ctx, true)
		if !errors.Is(err, ErrLocked) {
			return lease, err
		}
		// The mutex may only have been held by another contender on its way to a free slot.
		stat, err := s.slots.client.Stat(ctx, s.slots.path)
		if err = ignore(err, wire.NoNode); err != nil {
			return nil, err
		}
		if int(stat.NumChildren) >= s.limit {
			return nil, ErrLocked
		}
		// Queue at the mutex for a moment, rather than poll it.
		brief, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		lease, err = s.acquire(brief, false)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			return lease, err
		}
	}
}

func (s *Semaphore) acquire(ctx context.Context, try bool) (*Lease, error) {
	if s.limit < 1 {
		return nil, fmt.Errorf("recipe: semaphore %s: the limit is %d and must be at least 1", s.path, s.limit)
	}
	if err := conn.CheckPath(s.path); err != nil {
		return nil, err
	}
	return s.slots.contend(ctx, func(session *conn.Session) (*Lease, error) {
		if err := s.agreeOnLimit(ctx, session); err != nil {
			return nil, err
		}
		gate, err := s.gate.queue(ctx, session, curatorMutex, try)
		if err != nil {
			return nil, err
		}
		gate.monitor.Stop()
		defer gate.node.abandon()
		defer gate.cancel(nil)
		return s.takeSlot(ctx, session, try)
	})
}

// takeSlot runs under the mutex. Its count includes its own znode, so it is safe without the mutex,
// which only provides order and progress.
func (s *Semaphore) takeSlot(ctx context.Context, session *conn.Session, try bool) (*Lease, error) {
	n := &node{base: &s.slots, session: session, prefix: s.slots.uniquePrefix() + "lease-", mode: wire.EphemeralSequential}
	if s.slots.kazoo {
		n.prefix, n.mode = s.slots.uniquePrefix(), wire.Ephemeral
	}
	return n.hold(ctx, func(names []string) (bool, error) {
		switch {
		case !slices.Contains(names, n.name):
			return false, errDeleted
		case len(names) <= s.limit:
			return true, nil
		case try:
			return false, ErrLocked
		}
		return false, session.Await(ctx, n.path, func() (bool, error) {
			now, _, err := session.WatchChildren(ctx, n.path)
			return len(now) > s.limit && slices.Contains(now, n.name), ignore(err, wire.NoNode)
		})
	})
}

// agreeOnLimit stores or checks the limit, which kazoo keeps in the semaphore's znode.
func (s *Semaphore) agreeOnLimit(ctx context.Context, session *conn.Session) error {
	if !s.slots.kazoo {
		return nil
	}
	return session.Retry(ctx, func() error {
		for {
			data, stat, err := session.Data(ctx, s.path)
			switch {
			case errors.Is(err, wire.NoNode):
				err = session.Ensure(ctx, s.path, wire.Persistent)
			case err != nil:
			case len(data) == 0:
				_, err = session.SetData(ctx, s.path, []byte(strconv.Itoa(s.limit)), stat.Version)
			case string(data) == strconv.Itoa(s.limit):
				return nil
			default:
				return fmt.Errorf("recipe: semaphore %s has the limit %.20q, not %d", s.path, data, s.limit)
			}
			if ignore(err, wire.BadVersion) != nil {
				return err
			}
		}
	})
}
