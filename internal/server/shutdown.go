package server

import (
	"context"
	"fmt"
	"time"

	"quoll/internal/flow"
	"quoll/zab"
)

// This file is the planned stop. It only delays the moment at which the server leaves, so to Zab
// and the election that still looks like a crash.

const (
	// maxStopWait bounds all waiting, within the ten seconds that Docker allows. Two thirds of it are
	// for a leader's followers, and one third for the clients.
	maxStopWait  = 6 * time.Second
	followerPoll = 5 * time.Millisecond
)

// Shutdown drains the server for at most half of ctx's remaining time, stops it, and waits until it
// has exited or ctx ends. Every acknowledged write is on disk.
func (s *Server) Shutdown(ctx context.Context) error {
	prepareStop(ctx, s)
	s.stop(ErrClosed)
	select {
	case <-s.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("quoll: shutdown: %w", context.Cause(ctx))
	}
}

// prepareStop waits for the followers and drains the clients, unless ctx ends or the server stops.
func prepareStop(ctx context.Context, s *Server) {
	if ctx.Err() != nil || s.Err() != nil {
		return
	}
	budget := maxStopWait
	if deadline, ok := ctx.Deadline(); ok {
		budget = min(budget, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()

	if s.role.Load().State == zab.Leading && !awaitFollowers(ctx, &s.turns, budget*2/3) {
		s.logger.Warn("stopping before the followers have caught up, so the next leader may take longer to serve")
	}

	draining, endDrain := context.WithTimeout(ctx, budget/3)
	defer endDrain()
	if n := s.clients.Drain(draining); n > 0 {
		s.logger.Info("closing the client connections that remain", "connections", n)
	}
}

// awaitFollowers waits until the other voters have what this leader has logged so far, since the
// next leader cannot serve before a quorum does. It reports false if it gave up.
func awaitFollowers(ctx context.Context, turns *turnScheduler, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, ok := requestReplication(ctx, turns)
	for target := r.logged; ok && r.lags(target); r, ok = requestReplication(ctx, turns) {
		select {
		case <-time.After(followerPoll): // check again
		case <-ctx.Done():
			return false
		}
	}
	return ok
}

// replication is a leader's view of its followers. Other servers have no learners.
type replication struct {
	logged   zab.Zxid
	ensemble *zab.Ensemble
	learners []zab.LearnerStatus
}

// requestReplication queries the loop, which may be blocked. It reports false if ctx ends first.
func requestReplication(ctx context.Context, turns *turnScheduler) (r replication, ok bool) {
	reply := make(chan replication, 1)
	select {
	case turns.inbox <- event{replicationReply: reply}:
		flow.Signal(turns.wake)
	case <-ctx.Done(): // the next select returns
	}
	select {
	case r = <-reply:
		return r, true
	case <-ctx.Done():
		return r, false
	}
}

// lags reports whether a quorum without the leader is connected, but has yet to acknowledge z.
func (r replication) lags(z zab.Zxid) bool {
	var connected, acked zab.Set
	for _, ln := range r.learners {
		if !ln.Votes {
			continue
		}
		connected.Add(ln.Server)
		if ln.Acked >= z {
			acked.Add(ln.Server)
		}
	}
	return r.ensemble.Quorum(connected) && !r.ensemble.Quorum(acked)
}
