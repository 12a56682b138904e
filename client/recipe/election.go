package recipe

import (
	"context"
	"errors"
	"iter"
	"math"
	"path"

	"quoll/client"
)

// Election chooses one leader among its candidates, in order of arrival. It is compatible with
// Curator's LeaderLatch.
type Election struct{ base base }

// Leader describes the leader of an election.
type Leader struct {
	ID    string // as passed to Campaign
	Token int64  // of the leader's lease
}

// NewElection returns the election at path.
func NewElection(c *client.Client, path string, opts ...Option) *Election {
	return &Election{newBase(c, path, opts)}
}

// Campaign waits until this candidate leads. Release the lease to resign. ctx bounds only the wait.
func (e *Election) Campaign(ctx context.Context, id string) (*Lease, error) {
	candidate := e.base
	candidate.data = []byte(id)
	return candidate.acquire(ctx, curatorLatch, false)
}

// Leader returns the current leader, or ErrNoLeader. The result can be out of date at any time:
// only a lease entitles its holder to act as the leader.
func (e *Election) Leader(ctx context.Context) (Leader, error) {
	for {
		names, err := e.base.client.Children(ctx, e.base.path)
		if ignore(err, client.ErrNoNode) != nil {
			return Leader{}, err
		}
		first, lowest := "", int64(math.MaxInt64)
		for _, name := range names {
			if r, sequence := parseContender(name); r != nil && sequence >= 0 && sequence < lowest {
				first, lowest = name, sequence
			}
		}
		if first == "" {
			return Leader{}, ErrNoLeader
		}
		id, stat, err := e.base.client.Get(ctx, path.Join(e.base.path, first))
		if !errors.Is(err, client.ErrNoNode) {
			return Leader{string(id), int64(stat.Czxid)}, err
		}
	}
}

// Observe yields the current leader and then each change, with the zero Leader while there is none.
// It may skip short-lived leaders. It ends by yielding an error, at the latest when ctx is done.
func (e *Election) Observe(ctx context.Context) iter.Seq2[Leader, error] {
	return observe(ctx, &e.base, func() (Leader, error) {
		leader, err := e.Leader(ctx)
		return leader, ignore(err, ErrNoLeader)
	})
}
