package recipe

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"reflect"

	"quoll/client"
	"quoll/internal/contention"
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
	return e.campaign(ctx, id, false)
}

// TryCampaign is like Campaign, but fails with ErrLocked instead of waiting for other candidates.
func (e *Election) TryCampaign(ctx context.Context, id string) (*Lease, error) {
	return e.campaign(ctx, id, true)
}

func (e *Election) campaign(ctx context.Context, id string, try bool) (*Lease, error) {
	candidate := e.base
	candidate.data = []byte(id)
	return candidate.acquire(ctx, contention.CuratorLatch, try)
}

// Leader returns the current leader, or ErrNoLeader. The result can be out of date at any time:
// only a lease entitles its holder to act as the leader.
func (e *Election) Leader(ctx context.Context) (Leader, error) {
	for {
		candidates, err := e.base.load(ctx, childNames)
		if err != nil {
			return Leader{}, err
		}
		if leader, err := e.first(ctx, candidates); !errors.Is(err, client.ErrNoNode) {
			return leader, err
		}
	}
}

// first reads the earliest candidate. If it still exists, it is the leader.
func (e *Election) first(ctx context.Context, candidates map[string]Znode) (Leader, error) {
	first, lowest := "", int64(0)
	for p := range candidates {
		if r, sequence := contention.ParseName(p); r != nil && sequence >= 0 && (first == "" || sequence < lowest) {
			first, lowest = p, sequence
		}
	}
	if first == "" {
		return Leader{}, ErrNoLeader
	}
	if lowest > math.MaxInt32 {
		return Leader{}, e.base.exhausted()
	}
	id, stat, err := e.base.client.Get(ctx, first)
	if err == nil && stat.EphemeralOwner == 0 {
		return Leader{}, fmt.Errorf("recipe: election %s: %q is persistent, and so is no candidate; "+
			"use a path that has no other znodes", e.base.path, first)
	}
	return Leader{string(id), int64(stat.Czxid)}, err
}

// Observe yields the current leader and then each change, with the zero Leader while there is none.
// It may skip short-lived leaders. It ends by yielding an error, at the latest when ctx is done.
func (e *Election) Observe(ctx context.Context) iter.Seq2[Leader, error] {
	return observe(ctx, &e.base, childNames, func() func(*mirror) (Leader, bool, error) {
		var last *Leader
		return func(m *mirror) (Leader, bool, error) {
			leader, err := e.first(ctx, m.snapshot())
			err = ignore(err, ErrNoLeader)
			if err != nil || (last != nil && reflect.DeepEqual(leader, *last)) {
				return Leader{}, false, err
			}
			last = &leader
			return leader, true, nil
		}
	})
}
