package idle

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"quoll/transport/wire"
)

// failover lets sessions survive the loss of one server. A session that loses its connection
// resumes on one of the other servers, which are used in turn, and sets its watch again.
type failover struct {
	victim    string
	survivors []string
	onDone    func() // all sessions of the victim have resumed or expired
	onExpiry  func()

	slots     chan struct{} // one for each session that is connecting
	attempts  atomic.Int64
	displaced atomic.Int64 // sessions that have yet to leave the victim
}

// newFailover returns the Failover for n sessions that Open spreads over servers.
func newFailover(servers []string, victim string, n int, onDone, onExpiry func()) (*failover, error) {
	at := slices.Index(servers, victim)
	if at < 0 || at >= n || len(servers) < 2 {
		return nil, fmt.Errorf("--failover=%s: must be one of several --servers, and get a session", victim)
	}
	f := &failover{
		victim: victim, survivors: slices.Delete(slices.Clone(servers), at, at+1),
		onDone: onDone, onExpiry: onExpiry, slots: make(chan struct{}, dialers),
	}
	f.displaced.Store(int64((n - at + len(servers) - 1) / len(servers)))
	return f, nil
}

// resume moves a session that has lost its connection, and reports whether it has a new one.
func (s *sessions) resume(ctx context.Context, one *session) bool {
	f, from := s.Failover, one.server
	one.disconnect()
	giveUp := time.Now().Add(2 * s.Timeout)
	err := s.tryResume(ctx, one)
	for err != nil && !errors.Is(err, errNoSession) {
		if s.closing.Load() {
			return false
		}
		if ctx.Err() != nil || time.Now().After(giveUp) {
			s.OnLoss(fmt.Errorf("resume a session of %s: %w", from, err))
			return false
		}
		time.Sleep(refusedPause)
		err = s.tryResume(ctx, one)
	}
	if from == f.victim && f.displaced.Add(-1) == 0 {
		f.onDone()
	}
	if err != nil {
		f.onExpiry()
	}
	if s.closing.Load() { // Close or Abandon may have passed this session
		one.disconnect()
		return false
	}
	return err == nil
}

// tryResume tries the next server, for as long as ZooKeeper's Java client would.
func (s *sessions) tryResume(ctx context.Context, one *session) error {
	f := s.Failover
	f.slots <- struct{}{}
	defer func() { <-f.slots }()
	server := f.survivors[f.attempts.Add(1)%int64(len(f.survivors))]
	return s.connect(ctx, one, server, s.Timeout/time.Duration(len(f.survivors)+1), func(conn net.Conn) error {
		if s.Watch == "" {
			return nil
		}
		watches := wire.SetWatchesRequest{
			RelativeZxid: one.hello.LastZxidSeen, Data: []string{s.Watch}, Exist: []string{}, Child: []string{},
		}
		return one.call(conn, wire.XidSetWatches, wire.OpSetWatches, watches.Append)
	})
}
