package server

import (
	"context"
	"time"

	"quoll/internal/ops"
	"quoll/internal/storage"
	"quoll/replica"
	"quoll/transport"
	"quoll/zab"
)

// The bounds of all queues of a server. When a queue is full, the socket in front of it is not read. What
// they add up to is in docs/ARCHITECTURE.md, "Bounds". The bounds of the Replica are
// FlyingBytes and DefaultLeadBytes (replica/requests.go) and zab.DefaultWindowBytes.
const (
	inboxEvents = 256 // batches of messages from other servers, and reports
	turnBatches = 64  // how many of each one turn takes, so that ticks are not late

	linkQueueBytes = 64 << 20 // per link; a learner that lags more is dropped and syncs again
)

// event is what other goroutines send to the loop: an Input for the Replica, or a message for the loop itself.
type event struct {
	replica.Input
	bytes    int // of the txns in Messages
	snapshot *storage.Snapshot
	found    *transport.Address                 // a server that another one has told of
	asksFor  chan<- *storage.Snapshot           // of what is applied now; the channel has room for the answer
	expiries chan<- map[zab.SessionID]time.Time // asks when sessions expire; the channel has room for the answer
}

// post sends an event to the loop. It waits while the inbox is full.
func (s *Server) post(e event) {
	select {
	case s.inbox <- e:
	case <-s.ctx.Done():
	}
}

// loop is the goroutine that owns s.replica and s.act.
func (s *Server) loop(ctx context.Context) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	clock := tickClock{counted: time.Now()}
	s.replica.Clock(clock.counted.UnixMilli())
	s.replica.Start(&s.act)
	s.turn()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			now := time.Now()
			for range clock.due(now) {
				s.tick(now)
			}
		case e := <-s.inbox:
			s.hear(e)
		case b := <-s.clients.Batches():
			s.clients.Proceed(b, &s.act)
		case <-s.store.Synced(): // collect tells the Replica
		}
		s.collect()
		s.turn()
		s.shared.Views.Sweep()
	}
}

// collect takes more inputs into the same turn. They share one write and one fsync.
func (s *Server) collect() {
	now := time.Now()
	s.meter.Writes.Turn(now)
	s.replica.Clock(now.UnixMilli())
	if n, grown := s.store.Durable(); grown {
		s.replica.Durable(n, &s.act)
	}
	for range min(len(s.inbox), turnBatches) {
		s.hear(<-s.inbox)
	}
	for range min(len(s.clients.Batches()), turnBatches) {
		s.clients.Proceed(<-s.clients.Batches(), &s.act)
	}
}

// turn ends a turn: it carries out what the Replica asks for, and updates what other goroutines read.
func (s *Server) turn() {
	s.replica.Turn((*host)(s), &s.act)
	s.store.EndTurn()
	s.clients.AfterTurn()
	s.publish()
	s.members.AfterTurn()
	if w := s.replica.QuotaWarnings(); len(w) > 0 {
		s.quotaLog.log(time.Now(), w)
	}
}

// publish updates the state that other goroutines read: the gate after every turn, the rest when the role has changed
// or a report to the leader is due.
func (s *Server) publish() {
	p := s.replica
	z, old := p.Zab(), s.role.Load()
	same := old.Serving == p.Serving() && old.State == z.Role() && old.Phase == z.Phase()
	replaced := old.Members.Since != z.Membership().Since
	if same && !replaced && !s.clients.ReportDue() {
		return
	}
	r := &ops.Role{
		Serving: p.Serving(), Since: old.Since, State: z.Role(), Phase: z.Phase(), Sync: z.SyncMode(), Left: z.Left(),
		Incarnation: z.Incarnation(), Leader: z.Leader(), Learners: z.Learners(), Members: *z.Membership(), Logged: z.LastLogged(),
		Outstanding: p.Open(), LocalSessions: p.LocalSessions(), Awaits: p.Awaits(),
	}
	if !same {
		s.logger.Info("role", "role", r.State.String(), "phase", r.Phase.String(), "epoch", z.Epoch(), "leader", z.Leader(),
			"zxid", z.LastLogged(), "left", string(z.Left()))
	}
	if !z.AwaitsSnapshot() {
		s.store.DropReceived()
	}
	if r.Serving && !old.Serving {
		r.Since = time.Now()
	}
	s.meter.RoleChanged(old, r)
	s.role.Store(r)
}

func (s *Server) tick(now time.Time) {
	s.store.Tick(now)
	s.meter.Tick(now)
	s.replica.Tick(&s.act)
	s.clients.Tick(now, &s.act)
}

func (s *Server) hear(e event) {
	s.replica.Hear(&e.Input, &s.act)
	s.store.Consume(e.bytes)
	if done := e.snapshot; done != nil {
		if s.store.FinishSnapshot(done); done.Err == nil {
			s.replica.Snapshotted(done.Zxid, done.Horizon, &s.act)
		}
	}
	if e.found != nil {
		s.members.Found(*e.found)
	}
	if e.asksFor != nil {
		s.store.RequestSnapshot(e.asksFor)
	}
	if e.expiries != nil {
		e.expiries <- s.expiries()
	}
}
