package load

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"quoll/cmd/internal/bench/measure"
	"quoll/transport/client"
)

// worker loads one connection. It has a slot for each request that may be in flight. The callback of a response starts
// the next operation of its slot, so the worker's own goroutine does only two things: it starts what is due in an open
// loop, and it replaces a session that has expired.
type worker struct {
	load     *run
	id       int // of the connection
	recorder *measure.Recorder
	stopAt   time.Duration // no operation is due from here on; 0: the run ends when budget is spent
	prefix   []byte        // of the paths of the znodes that it creates
	finished chan struct{} // has a value when all slots are free and no operation is left to start
	expired  chan struct{} // has a value when the session has ended

	mu          sync.Mutex
	conn        *client.Client
	rng         *rand.Rand
	free        []*slot
	tables      []*table      // its share of Options.Tables, without those that have a multi in flight
	budget      int           // operations to start; -1: no bound
	interval    time.Duration // between two operations of an open loop; 0: a closed loop
	nextDue     time.Duration // of an open loop
	created     int64         // znodes so far
	sessionOver bool          // operations wait for a new session
}

func newWorker(r *run, id int, conn *client.Client) *worker {
	w := &worker{
		load: r, id: id, stopAt: r.Warmup + r.Duration, prefix: []byte(r.family(id) + "/n"),
		finished: make(chan struct{}, 1), expired: make(chan struct{}, 1),
		conn: conn, rng: rand.New(rand.NewPCG(r.Seed, uint64(id))), budget: -1,
	}
	if r.Fill > 0 {
		w.stopAt = 0
		w.budget = (r.Fill + r.Conns - 1 - id) / r.Conns
	}
	if r.Rate > 0 {
		w.interval = time.Duration(float64(r.Conns) / r.Rate * float64(time.Second))
		w.nextDue = w.interval * time.Duration(id) / time.Duration(r.Conns)
	}
	if r.Gap {
		w.interval = r.Pace
	}
	if r.Tables != nil {
		w.tables = r.Tables.share(id, r.Conns)
	}
	for range r.Inflight {
		w.free = append(w.free, newSlot(w))
	}
	return w
}

// run returns when all operations of the worker have ended.
func (w *worker) run(ctx context.Context) {
	var pace *time.Timer // of an open loop
	var paced, drained <-chan time.Time
	if w.interval > 0 {
		pace = time.NewTimer(0)
		paced = pace.C
	}
	if w.stopAt > 0 {
		drained = time.After(w.stopAt + drainTime - w.load.clock.Now())
	}
	until := w.load.Until
	w.startDue(w.load.clock.Now())
	for {
		select {
		case <-w.finished:
			return
		case <-paced:
			w.startDue(w.load.clock.Now())
			pace.Reset(w.untilDue())
			continue
		case <-until:
			until, paced = nil, nil
			drained = time.After(drainTime)
			w.stop()
			continue
		case <-w.expired:
			if w.replaceSession(ctx) {
				w.startDue(w.load.clock.Now())
				continue
			}
		case <-ctx.Done():
		case <-drained:
		}
		// Requests in flight end now, as lost. Nothing is recorded after this.
		w.mu.Lock()
		conn, notBegun := w.conn, w.notBegun()
		w.mu.Unlock()
		conn.Abandon()
		w.recorder.Skip(notBegun)
		return
	}
}

// stop lets no more operations start. The worker finishes when those in flight have ended.
func (w *worker) stop() {
	w.mu.Lock()
	w.budget = 0
	w.mu.Unlock()
	w.startDue(w.load.clock.Now()) // reports the end if none is in flight
}

// notBegun returns how many operations of an open loop were due and did not start. The caller holds mu.
func (w *worker) notBegun() int64 {
	if w.load.Rate == 0 || w.nextDue >= w.stopAt {
		return 0
	}
	return int64((w.stopAt - w.nextDue) / w.interval)
}

// untilDue returns how long an open loop has nothing to start. While no slot is free, the callbacks of responses start
// what is due, and the worker only looks every millisecond whether they have caught up.
func (w *worker) untilDue() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	wait := max(w.nextDue-w.load.clock.Now(), 0)
	if len(w.free) == 0 || w.sessionOver {
		wait = max(wait, time.Millisecond)
	}
	return wait
}

// startDue starts every operation that is due at now, as long as there is a free slot.
func (w *worker) startDue(now time.Duration) {
	for {
		w.mu.Lock()
		s := w.nextOperation(now)
		w.mu.Unlock()
		if s == nil {
			return
		}
		s.send()
	}
}

// nextOperation returns a slot with the next operation, ready to be sent; nil: none may start now. The caller holds mu.
func (w *worker) nextOperation(now time.Duration) *slot {
	due := now
	if w.interval > 0 {
		due = w.nextDue
	}
	over := w.budget == 0 || (w.stopAt > 0 && (due >= w.stopAt || now >= w.stopAt+drainTime))
	if over && len(w.free) == w.load.Inflight {
		select {
		case w.finished <- struct{}{}:
		default:
		}
	}
	if over || w.sessionOver || len(w.free) == 0 || due > now {
		return nil
	}
	s := w.free[len(w.free)-1]
	w.free = w.free[:len(w.free)-1]
	if w.budget > 0 {
		w.budget--
	}
	w.nextDue += w.interval
	if w.load.Gap {
		due, w.nextDue = now, max(w.nextDue, now)
	}
	s.due, s.conn = due, w.conn
	s.choose()
	return s
}

// takeTable removes a random table from w.tables. The caller holds mu.
func (w *worker) takeTable() *table {
	i, last := w.rng.IntN(len(w.tables)), len(w.tables)-1
	t := w.tables[i]
	w.tables[i] = w.tables[last]
	w.tables = w.tables[:last]
	return t
}

// release takes back a slot whose operation has ended. sessionOver: so has its session.
func (w *worker) release(s *slot, sessionOver bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.free = append(w.free, s)
	if s.kind == measure.Multi {
		w.tables = append(w.tables, s.table)
	}
	if sessionOver && !w.sessionOver {
		w.sessionOver = true
		w.expired <- struct{}{}
	}
}

// replaceSession opens a new session after one that has expired; false: the run ended first.
func (w *worker) replaceSession(ctx context.Context) bool {
	w.recorder.SessionLost()
	for ctx.Err() == nil && (w.stopAt == 0 || w.load.clock.Now() < w.stopAt) {
		conn, err := client.Dial(ctx, w.load.clientOptions(w.id))
		if err == nil {
			w.mu.Lock()
			w.conn, w.sessionOver = conn, false
			w.mu.Unlock()
			return true
		}
		pause := time.NewTimer(time.Millisecond)
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
		}
	}
	return false
}

// closeSession ends the worker's session. One that cannot be closed expires, which does not affect a benchmark.
func (w *worker) closeSession(ctx context.Context) {
	w.mu.Lock()
	conn := w.conn
	w.mu.Unlock()
	_ = conn.Close(ctx)
}
