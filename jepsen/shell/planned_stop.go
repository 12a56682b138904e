package shell

import (
	"context"
	"math/rand/v2"
	"time"
)

const (
	plannedStop = "planned stop"
	// maxStopWait is how long a server may wait before it stops, with a margin for its polling.
	maxStopWait = 6*time.Second + 5*time.Millisecond
)

// drawStops generates planned stops, and faults that begin shortly before or during each.
func drawStops(r *rand.Rand, p *Plan) (acts []Act) {
	add := func(kind string, atMs int) {
		acts = append(acts, Act{
			AtMs: min(max(atMs, 0), p.ForMs), Kind: kind, Server: pick(r, leader, r.IntN(p.servers())),
			Other: r.IntN(p.servers()), ForMs: r.IntN(3000), N: r.IntN(10_000),
		})
	}
	for range 1 + r.IntN(4) {
		at := r.IntN(p.ForMs)
		add(plannedStop, at)
		for range r.IntN(4) {
			add(pick(r, "slow disk", "slow disk", "slow disk", "isolate", "one way"), at+100-r.IntN(400))
		}
	}
	return acts
}

// beginStop asks the process to stop, as SIGTERM does. It does not wait, so other faults can hit
// the drain.
func (m *machine) beginStop() {
	if m.server == nil || m.stopped != nil {
		return
	}
	s, stopped := m.server, make(chan struct{})
	m.stopped = stopped
	ctx, abort := context.WithCancel(context.Background())
	limit := time.AfterFunc(maxStopWait, func() {
		if s.Err() == nil {
			m.w.fail("STOP", "server %d is still waiting %v after it was asked to stop", m.id, maxStopWait)
			abort()
		}
	})
	m.w.watchers.Go(func() {
		defer close(stopped)
		defer abort()
		defer limit.Stop()
		began := time.Now()
		_ = s.Shutdown(ctx) // fails only after abort
		m.w.tracef("server %d: stopped after %v", m.id, time.Since(began))
	})
}

// endStop restarts a process whose planned stop is complete. One that is still draining stays down
// until all faults end, because waiting for it would prolong the others.
func (m *machine) endStop() {
	select {
	case <-m.stopped:
		m.shutDown()
		m.start()
	default:
	}
}

// awaitStop waits for the end of a planned stop, if there is one.
func (m *machine) awaitStop() {
	if m.stopped != nil {
		<-m.stopped
		m.shutDown()
	}
}
