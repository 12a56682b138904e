//go:build linux

package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"
)

const (
	// overtime is how much longer a round may take until everything has happened in it, as on a
	// busy machine.
	overtime = 4 * time.Minute

	retryPause = 50 * time.Millisecond
)

// round is what all kinds of rounds have: the new servers, clients and faults of one seed.
type round struct {
	seed    uint64
	program string
	dir     string
	length  time.Duration // as planned
	tally   tally

	fail context.CancelCauseFunc
}

// edgesFile is where all servers of the round record the order of their locks.
func (r *round) edgesFile() string { return filepath.Join(r.dir, "edges") }

// report fails the round, unless a correct server may cause err.
func (r *round) report(err error) {
	if !tolerated(err) {
		r.fail(err)
	}
}

// repeat calls attempt until ctx ends.
func (r *round) repeat(ctx context.Context, attempt func(context.Context) error) {
	for sleep(ctx, retryPause) {
		r.report(attempt(ctx))
	}
}

// finished reports whether a round that was planned to stop at end may do so, given what is
// required and has not happened yet. It fails once the overtime is used up.
func finished(end time.Time, missing []string) (bool, error) {
	if len(missing) > 0 && time.Since(end) > overtime {
		return false, fmt.Errorf("the round has not tested enough; it had no %s", strings.Join(missing, ", and no "))
	}
	return len(missing) == 0 && time.Now().After(end), nil
}

// persist repeats attempt until it succeeds. failure describes a server that prevents that for
// hangTimeout.
func persist(ctx context.Context, failure string, attempt func() error) error {
	for begin := time.Now(); time.Since(begin) < hangTimeout; {
		if err := attempt(); err == nil || !tolerated(err) {
			return err
		}
		if !sleep(ctx, retryPause) {
			return ctx.Err()
		}
	}
	return fmt.Errorf("%w: it has %s for %v", errHang, failure, hangTimeout)
}
