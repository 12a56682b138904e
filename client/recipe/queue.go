package recipe

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"strconv"
	"strings"

	"quoll/internal/conn"
	"quoll/transport/wire"
)

// This file is the queue under all locks, semaphores and elections. Each contender creates an
// ephemeral sequential znode and watches the last earlier contender that blocks it, so a release
// wakes only those who can proceed.

// role is a kind of contender, known by the marker before the sequence number in its name.
type role struct {
	marker string
	shared bool
	family string // other libraries' contenders wait only for those of their own family
}

var (
	curatorMutex  = &role{"lock-", false, "mutex"} // also go-zookeeper's
	curatorLatch  = &role{"latch-", false, "latch"}
	curatorWriter = &role{"__WRIT__", false, "rw"}
	curatorReader = &role{"__READ__", true, "rw"}
	kazooWriter   = &role{"__lock__", false, "kazoo"}
	kazooReader   = &role{"__rlock__", true, "kazoo"}

	roles = []*role{curatorMutex, curatorLatch, curatorWriter, curatorReader, kazooWriter, kazooReader}
)

// sequenceDigits is the width to which servers pad a sequence number.
const sequenceDigits = 10

// parseContender returns the role and sequence number in a znode's name, or a nil role.
func parseContender(name string) (*role, int64) {
	// The lowest numbers are a minus sign and ten digits.
	for cut := len(name) - sequenceDigits; cut >= max(0, len(name)-sequenceDigits-1); cut-- {
		for _, r := range roles {
			if strings.HasSuffix(name[:cut], r.marker) {
				if sequence, err := strconv.ParseInt(name[cut:], 10, 32); err == nil {
					return r, sequence
				}
			}
		}
	}
	return parseBeyond32Bits(path.Base(name))
}

// parseBeyond32Bits is parseContender for a server whose counter does not overflow, such as
// ClickHouse Keeper. Such a number could also be a timestamp in an unrelated name, so it counts
// only in a name that a known library makes.
func parseBeyond32Bits(name string) (*role, int64) {
	prefix := strings.TrimRight(name, "0123456789")
	sequence, _ := strconv.ParseInt(name[len(prefix):], 10, 64) // 0 without digits; it saturates
	if sequence <= math.MaxInt32 {
		return nil, 0
	}
	for _, r := range roles {
		known := r.family == kazooWriter.family || strings.HasPrefix(prefix, "_c_")
		if known && strings.HasSuffix(prefix, r.marker) {
			return r, sequence
		}
	}
	return nil, 0
}

// exhausted is the error for a path whose counter has reached the end of ZooKeeper's range. There
// it sticks, wraps around or outgrows other libraries, so it no longer orders contenders.
func (b *base) exhausted() error {
	return fmt.Errorf("recipe: %s has run out of sequence numbers; delete it while it has no children", b.path)
}

// as returns the role that stands for a Curator role in the recipe's layout.
func (b *base) as(r *role) *role {
	switch {
	case !b.kazoo:
		return r
	case r.shared:
		return kazooReader
	default:
		return kazooWriter
	}
}

// blocker returns the contender that the znode named own must wait for, or "" if it holds the lock.
func (b *base) blocker(names []string, own string) (blocker string, err error) {
	mine, place := parseContender(own)
	if mine == nil {
		return "", fmt.Errorf("recipe: %s does not end with a sequence number of %d digits, so contenders cannot "+
			"be ordered; use a server that numbers znodes as ZooKeeper does", path.Join(b.path, own), sequenceDigits)
	}
	present, last := false, int64(-1)
	for _, name := range names {
		r, sequence := parseContender(name)
		present = present || name == own
		if (r == nil || (r.family != mine.family && !isOurs(name))) && !b.warned.Swap(true) {
			b.conn.Log().Warn("a znode under a lock has a different layout; if it belongs to a semaphore or another library, its owner may not wait for this client",
				"path", b.path, "znode", name)
		}
		switch {
		case r == nil: // not a contender
		case sequence < 0 || place >= math.MaxInt32:
			return "", b.exhausted()
		case sequence < place && sequence > last && (!r.shared || !mine.shared):
			blocker, last = name, sequence
		}
	}
	if !present {
		return "", errDeleted
	}
	return blocker, nil
}

// acquire queues in the given role. With try, it fails with ErrLocked instead of waiting.
func (b *base) acquire(ctx context.Context, r *role, try bool) (*Lease, error) {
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
func (b *base) queue(ctx context.Context, s *conn.Session, r *role, wait waitFunc) (*Lease, error) {
	n := &node{base: b, session: s, prefix: b.uniquePrefix() + b.as(r).marker, mode: wire.EphemeralSequential}
	return n.hold(ctx, func(names []string) (admitted bool, err error) {
		blocker, err := b.blocker(names, n.name)
		if err == nil && blocker == "" {
			err = b.refuseRivals(ctx, lockKind, names)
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
