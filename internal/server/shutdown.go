package server

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"quoll/internal/flow"
	"quoll/zab"
)

// This file is the planned stop. It only delays the moment at which the server leaves, so to Zab
// and the election that still looks like a crash.

const (
	// maxStopWait bounds all waiting, within the ten seconds that Docker allows. Two thirds of it are
	// for a repair and a leader's followers, and one third for the clients.
	maxStopWait = 6 * time.Second
	// maxMoveWait is how much of what is left a leader waits for sessions that are moving.
	maxMoveWait = 500 * time.Millisecond
	// maxTurnWait is how long a blocked loop may delay the drain.
	maxTurnWait = 200 * time.Millisecond
	stopPoll    = 5 * time.Millisecond
)

// ErrUnsaved is returned by Shutdown while the server saves a tree that its files no longer hold.
var ErrUnsaved = errors.New("the tree may exist only in memory, and the server is still trying to save it")

// Shutdown drains the server for at most half of ctx's remaining time, stops it, and waits until it
// has exited or ctx ends. Every acknowledged write is on disk.
func (s *Server) Shutdown(ctx context.Context) error {
	prepareStop(ctx, s)
	s.stop(ErrClosed)
	select {
	case <-s.done:
		return nil
	case <-ctx.Done():
		if s.store.Rescuing() {
			return fmt.Errorf("quoll: shutdown: %w: %w", context.Cause(ctx), ErrUnsaved)
		}
		return fmt.Errorf("quoll: shutdown: %w", context.Cause(ctx))
	}
}

// hasPeers reports whether any server but self votes.
func hasPeers(e *zab.Ensemble, self zab.ServerID) bool {
	return len(e.Voters()) > 1 || !e.IsVoter(self)
}

// prepareStop waits for a repair and for the followers, and drains the clients, unless ctx ends or
// the server stops.
func prepareStop(ctx context.Context, s *Server) {
	if ctx.Err() != nil || s.Err() != nil {
		return
	}
	budget := maxStopWait
	if deadline, ok := ctx.Deadline(); ok {
		budget = min(budget, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	leads := func() bool { return s.role.Load().State == zab.Leading }

	drainBy := time.Now().Add(budget * 2 / 3)
	if s.store.RepairPending() { // memory may hold the only copy
		expedite := sync.OnceFunc(s.store.ExpediteRepair)
		s.turns.await(ctx, budget/2, func() bool {
			expedite()
			return !s.store.RepairPending()
		})
	}

	// The next leader cannot serve before a quorum has what this one has logged.
	logged := sync.OnceValue(func() zab.Zxid { return s.replica.Zab().LastLogged() })
	caughtUp := func() bool { return !followersLag(s.replica.Zab(), logged()) }
	if leads() && !s.turns.await(ctx, time.Until(drainBy), caughtUp) {
		s.logger.Warn("stopping before the followers have caught up, so the next leader may take longer to serve")
	}

	// The clients of a sole voter have no other server, so all of them wait for the slowest.
	var alone atomic.Bool
	if leads() {
		s.turns.await(ctx, maxTurnWait, func() bool {
			s.replica.SuspendExpiry()
			alone.Store(len(s.replica.Zab().Ensemble().Voters()) == 1)
			return true
		})
	}
	limit := budget / 3
	if alone.Load() {
		limit = min(limit, s.clients.ShortestDrainTimeout())
	}

	draining, endDrain := context.WithTimeout(ctx, limit)
	defer endDrain()
	if n := s.clients.Drain(draining); n > 0 {
		s.logger.Info("closing the client connections that remain", "connections", n)
	}

	if leads() {
		s.turns.await(ctx, maxMoveWait, s.replica.SettleMoves)
	}
}

// await runs ready on the loop until it returns true. It reports false if the time is up first,
// even if the loop is blocked.
func (t *turnScheduler) await(ctx context.Context, timeout time.Duration, ready func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	result := make(chan bool, 1)
	inbox := t.inbox
	var retry <-chan time.Time
	for {
		select {
		case inbox <- event{call: func() { result <- ready() }}:
			flow.Signal(t.wake)
			inbox = nil // one check at a time
		case ok := <-result:
			if ok {
				return true
			}
			retry = time.After(stopPoll)
		case <-retry:
			inbox = t.inbox
		case <-ctx.Done():
			return false
		}
	}
}

// followersLag reports whether a quorum without the leader is connected to it, but has yet to
// acknowledge z.
func followersLag(leader *zab.Peer, z zab.Zxid) bool {
	var connected, acked zab.Set
	for _, ln := range leader.Learners() {
		if !ln.Votes {
			continue
		}
		connected.Add(ln.Server)
		if ln.Acked >= z {
			acked.Add(ln.Server)
		}
	}
	return leader.Ensemble().Quorum(connected) && !leader.Ensemble().Quorum(acked)
}
