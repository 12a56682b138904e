package nemesis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"quoll/jepsen/internal/steps"
)

// crashHold is how long a thread is held at each step. The harness must react within that time,
// and a much longer one would make the recovery time out.
const crashHold = 250 * time.Millisecond

// openHold is the hold after an open. It is short, because strace applies it to every file that the
// server opens, and a start opens hundreds.
const openHold = 50 * time.Millisecond

// holds says where the victim is held, which is where the round's crash loses the most. A kill
// comes right after the step, before the next write. A power loss leaves the same disk at any time
// until the next step takes effect, so it comes just before that, when the server has promised the
// most.
func (r *round) holds(opens bool) steps.Options {
	opts := steps.Options{Opens: opens}
	hold := crashHold << min(r.misses, 2) // longer for a harness that has been late before
	if r.powerLoss {
		opts.Before = hold
		return opts
	}
	opts.After = hold
	if r.misses > 0 {
		opts.Before = crashHold // another thread may have been released just in time for its next step
	}
	if r.sample.Call == steps.Open {
		opts.AfterOpen = openHold << r.misses
	}
	return opts
}

// following returns those of the steps that began after the one at an index had ended, and that the
// round's crash has to precede.
func (r *round) following(trace []steps.Step, index int) []steps.Step {
	return slices.DeleteFunc(slices.Clone(trace), func(s steps.Step) bool {
		undone := r.powerLoss && s.Call == steps.Open // like a plain write, it is not durable by itself
		return s.Preceding <= index || undone
	})
}

// crash is what a trace shows of a crash that was meant for the step at an index.
type crash struct {
	done, interrupted []steps.Step
	index             int
	sent              time.Time // the kill, at the latest
}

// late says what the server did between the round's step and its crash, or returns "" if the crash
// hit the step.
func (r *round) late(c *crash) string {
	if later := r.following(c.done, c.index); len(later) > 0 {
		return "after " + later[len(later)-1].String()
	}
	holds := r.holds(true)
	if !r.powerLoss {
		hold := cmp.Or(holds.AfterOpen, holds.After)
		if c.sent.After(c.done[c.index].Ended.Add(hold)) {
			return "after its hold" // plain writes may have followed, which the trace does not show
		}
	}
	if holds.Before == 0 {
		return ""
	}
	for _, next := range r.following(c.interrupted, c.index) {
		if c.sent.After(next.Began.Add(holds.Before)) {
			return "during " + next.String() // it may have taken effect
		}
	}
	return ""
}

func (a *attack) trace(server int, opts steps.Options) (*steps.Tracer, error) {
	ctx, cancel := context.WithTimeout(a.ctx, a.serveLimit())
	defer cancel()
	return steps.Trace(ctx, a.pids(server), a.target.DataDir(server), opts)
}

// crashAfterStep waits for the round's step and crashes the victim, unless over returns true first.
// The victim is down unless the outcome is absent.
func (a *attack) crashAfterStep(r *round, victim int, t *steps.Tracer, over func() bool) result {
	// A name that was counted only once is not known to be random until an attempt has seen
	// another.
	names := a.sweep.census.names(r.seen)
	index := -1
	a.awaitWhileWriting(t.Changed(), func() bool {
		index = r.find(names, t.Steps())
		return index >= 0 || over() || !a.target.Running(victim)
	})
	if index < 0 {
		r.seen = t.Steps()
		return notReached(fmt.Sprintf("the server did not reach step %d of %d: %s", r.part, r.of, r.point.class))
	}
	if r.powerLoss {
		a.awaitNextStep(r, t, index)
	}

	res, sent := a.crashTraced(r, victim, t)
	c := &crash{done: t.Steps(), interrupted: t.InProgress(), index: index, sent: sent}
	a.detail = r.describe(c.done[index])
	if when := r.late(c); when != "" {
		res.outcome = missed
		a.detail = fmt.Sprintf("too late for step %d of %d, %s: %s (%s)",
			r.part, r.of, c.done[index], when, r.circumstances())
	}
	return res
}

// awaitNextStep returns while the step after the one at an index is held, or if none comes soon.
func (a *attack) awaitNextStep(r *round, t *steps.Tracer, index int) {
	var next []steps.Step
	begun := func() bool {
		next = r.following(t.InProgress(), index)
		return len(next) > 0
	}
	if a.await(a.Hold/4, t.Changed(), begun) {
		a.sleep(a.ctx, time.Until(next[0].Began.Add(crashHold/2))) // for what the server sends meanwhile
	}
}

// crashTraced crashes a server, and ends its trace. It also returns by when the kill had been sent.
func (a *attack) crashTraced(r *round, victim int, t *steps.Tracer) (res result, sent time.Time) {
	res = result{outcome: hit, handedOver: time.Now()}
	sent = a.timedKill(victim)
	t.Stop()
	if r.powerLoss {
		res.err = a.Disks[victim].LosePower()
	}
	a.update(func(f *Fault) { f.Crash, f.PowerLoss = true, r.powerLoss })
	res.unconfirmed = a.survived(victim)
	if res.why() != "" {
		res.outcome = missed
	}
	return res, sent
}

// timedKill kills a server, and returns when it sent the signal. Target.Kill also waits for the
// thread that is being held, so for a plain Target only the time of the call is known.
func (a *attack) timedKill(server int) time.Time {
	if t, ok := a.target.(interface {
		TimedKill(servers ...int) time.Time
	}); ok {
		return t.TimedKill(server)
	}
	called := time.Now()
	a.target.Kill(server)
	return called
}
