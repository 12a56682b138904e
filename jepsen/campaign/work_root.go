package campaign

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"quoll/transport/client"
	"quoll/transport/wire"
)

// A target that runs already has other users. A run works below a znode of its own, which it creates first and
// removes at the end, however that comes.

const (
	rootName      = "/quoll-jepsen-" // and a number
	removeTimeout = 20 * time.Second
	rootMaxAge    = time.Hour // plus the run's duration; an older root was left by a killed run, and is deleted
)

// prepareRoot creates the znode that a run works below, and checks that every server responds. A
// wrong address is a usage error to report at once, not a finding of the run.
func (b *execution) prepareRoot(ctx context.Context) error {
	if b.Target.Connect != nil {
		return nil // there are no znodes
	}
	for i, address := range b.Target.Addresses {
		s, err := b.Target.session(ctx, address)
		if err != nil {
			return fmt.Errorf("campaign: %s is not serving: %w", address, trimPrefix(err))
		}
		if i == 0 {
			err = b.createRoot(ctx, s)
		} else {
			_, err = s.Sync(ctx, b.workRoot)
			if err == nil { // each server is to know it before a client does
				_, err = s.Exists(ctx, b.workRoot)
			}
		}
		_ = s.Close(ctx) // a session that cannot be closed expires
		if err != nil {
			return fmt.Errorf("campaign: create the run's root znode on %s: %w", address, err)
		}
	}
	return nil
}

func (b *execution) createRoot(ctx context.Context, s *client.Client) (err error) {
	var stale []string
	b.workRoot, stale, err = s.Scratch(ctx, b.Target.Root+rootName, b.For+b.Search+rootMaxAge)
	for _, path := range stale {
		if err == nil {
			err = deleteTree(ctx, s, path)
		}
	}
	return err
}

// trimPrefix removes the prefix of the client's errors.
func trimPrefix(err error) error {
	if inner := errors.Unwrap(err); inner != nil && strings.HasPrefix(err.Error(), "client: no session: ") {
		return inner
	}
	return err
}

// removeRoot removes what the run has made in a target that runs already. It is done after an interrupt, too.
func (b *execution) removeRoot(ctx context.Context) error {
	if b.workRoot == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeTimeout)
	defer cancel()
	s, err := b.Target.session(ctx, b.Target.Addresses...)
	if err == nil {
		defer s.Abandon()
		err = deleteTree(ctx, s, b.workRoot)
		_ = s.Close(ctx) // a session that cannot be closed expires
	}
	if err != nil {
		return fmt.Errorf("campaign: cannot delete %s and its descendants: %w; remove them with "+
			"quoll delete --recursive", b.workRoot, err)
	}
	return nil
}

// deleteTree deletes what a run has worked on.
func deleteTree(ctx context.Context, s *client.Client, root string) error {
	_, err := s.DeleteAll(ctx, root)
	if errors.Is(err, wire.NoAuth) { // a workload has set ACLs
		err = openACLs(ctx, s, root)
		if err == nil {
			_, err = s.DeleteAll(ctx, root)
		}
	}
	return ignoreMissing(err)
}

// openACLs gives all permissions on a znode and all below it to everyone. No workload removes the permission to do that.
func openACLs(ctx context.Context, s *client.Client, znode string) error {
	if _, err := s.SetACL(ctx, znode, wire.OpenACL, wire.AnyVersion); err != nil {
		return ignoreMissing(err)
	}
	names, _, err := s.Children(ctx, znode)
	if err != nil {
		return ignoreMissing(err)
	}
	for _, name := range names {
		err = openACLs(ctx, s, path.Join(znode, name))
		if err != nil {
			return err
		}
	}
	return nil
}

// ignoreMissing drops the error for a znode that is gone already, with its session or its time to live.
func ignoreMissing(err error) error {
	if errors.Is(err, wire.NoNode) {
		return nil
	}
	return err
}
