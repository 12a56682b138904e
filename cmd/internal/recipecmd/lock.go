package recipecmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/alecthomas/kong"

	"quoll/client"
	"quoll/client/recipe"
	"quoll/cmd/internal/cli"
)

// lockCmd holds a mutex, a read lock or one lease of a semaphore.
type lockCmd struct {
	Wait   *time.Duration `placeholder:"DURATION" help:"Give up after this long, with exit code 124; 0 tries once. Default: wait forever."`
	Shared bool           `xor:"kind" help:"Share the lock with other --shared holders."`
	Limit  *int           `xor:"kind" placeholder:"N" help:"Allow N holders at a time. All contenders for the path must use the same N."`
	Holder
}

// Validate is called by the command line's parser.
func (l *lockCmd) Validate(parsed *kong.Context) error {
	switch {
	case l.Wait != nil && *l.Wait < 0:
		return fmt.Errorf("--wait %v: must not be negative", *l.Wait)
	case l.Limit != nil && *l.Limit < 1:
		return fmt.Errorf("--limit %d: must be at least 1", *l.Limit)
	}
	return l.Holder.Validate(parsed)
}

// Run performs the command.
func (l *lockCmd) Run(c *cli.Console) error {
	return session(c, &l.Target, l.Command, func(s *client.Client) error {
		lease, err := l.acquire(c.Ctx, s)
		if errors.Is(err, recipe.ErrLocked) {
			return fail(c, exitBusy, fmt.Errorf("lock %s: not acquired within %v (--wait)", l.Path, *l.Wait))
		}
		if err != nil {
			return err
		}
		if l.Limit != nil && !l.Kazoo {
			l.warnOfOtherLocks(lease.Context(), c, s)
		}
		return l.hold(c, lease)
	})
}

// warnOfOtherLocks reports a child of a semaphore's path that is not part of the semaphore. A lock
// without --limit gives its own warning about the semaphore's znodes.
func (l *lockCmd) warnOfOtherLocks(ctx context.Context, c *cli.Console, s *client.Client) {
	names, _ := s.Children(ctx, l.Path.String()) // hold reports a lost lease
	for _, name := range names {
		if name != "locks" && name != "leases" {
			fmt.Fprintf(c.Err, "quoll: warning: %s also contains %s; --limit does not wait for a lock without --limit, so use separate paths\n",
				cli.Printable(l.Path.String()), cli.Printable(name))
			return
		}
	}
}

// acquire returns recipe.ErrLocked if --wait elapses.
func (l *lockCmd) acquire(ctx context.Context, s *client.Client) (*recipe.Lease, error) {
	var wait, try func(context.Context) (*recipe.Lease, error)
	switch path := l.Path.String(); {
	case l.Limit != nil:
		r := recipe.NewSemaphore(s, path, *l.Limit, l.options()...)
		wait, try = r.Acquire, r.TryAcquire
	case l.Shared:
		r := recipe.NewRWMutex(s, path, l.options()...)
		wait, try = r.RLock, r.TryRLock
	default:
		r := recipe.NewMutex(s, path, l.options()...)
		wait, try = r.Lock, r.TryLock
	}
	if l.Wait == nil {
		return wait(ctx)
	}
	if *l.Wait > 0 {
		waiting, cancel := context.WithTimeout(ctx, *l.Wait)
		defer cancel()
		if lease, err := wait(waiting); !errors.Is(err, context.DeadlineExceeded) {
			return lease, err
		}
	}
	// A last attempt tells a busy lock from a slow or unreachable server.
	ctx, cancel := context.WithTimeout(ctx, l.Timeout)
	defer cancel()
	return try(ctx)
}
