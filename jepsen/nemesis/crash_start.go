package nemesis

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"time"

	"quoll/jepsen/cluster"
	"quoll/jepsen/internal/steps"
)

// A round of a start, on three servers:
//
//	A and B commit x, while C is cut off.
//	B is killed. It starts, and crashes after one step.
//	B restarts and forms a majority with C. They must still have x.
//
// A start ends backgroundTime after the first write that needs the server.

// backgroundTime is how long a server that serves may still be busy with its start, such as with
// compacting what it has replayed.
const backgroundTime = 5 * time.Second

// killBeforeStart kills a follower that a bare majority depends on, or else any server. It
// does so only if they commit writes first.
func (a *attack) killBeforeStart() (c cast, victim int, ok bool) {
	order := a.leaderFirst()
	victim = order[len(order)-1]
	if a.canPartition() {
		c = newCast(order)
		victim = c.laggards[0]
		a.connect(c.pivot, c.laggards)
	}
	if !a.commit(phaseWrites) {
		return cast{}, 0, false
	}
	a.target.Kill(a.addVictim(victim))
	return c, victim, true
}

// stopBeforeExec is a command prefix that stops its process before the server's first instruction.
var stopBeforeExec = []string{"sh", "-c", `kill -STOP $$ && exec "$@"`, "sh"}

// startTraced starts a server under a tracer. It leaves the server running even if that fails.
func (a *attack) startTraced(server int, opts steps.Options) (*steps.Tracer, error) {
	a.Launch(server, stopBeforeExec)
	err := a.start(server)
	a.Launch(server, nil)
	if err != nil {
		return nil, err
	}
	defer a.target.Resume(server)

	// The end of the run must not cut this short: a Resume that precedes the stop is lost.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(a.ctx), a.serveLimit())
	defer cancel()
	err = cluster.Await(ctx, "the server to wait for its tracer", func() bool {
		return !a.target.Running(server) || isStopped(a.target.Pid(server))
	})
	if err != nil {
		return nil, err
	}
	return a.trace(server, opts)
}

func isStopped(pid int) bool {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return bytes.Contains(status, []byte("\nState:\tT"))
}

// countStart observes a start after a kill.
func (a *attack) countStart(r *round) result {
	_, victim, ok := a.killBeforeStart()
	if !ok {
		return tooFewWrites
	}
	res := result{outcome: hit, handedOver: time.Now()} // so that a report names this kill if it loses data
	t, err := a.startTraced(victim, steps.Options{Opens: true})
	if err != nil {
		res.outcome, res.err = missed, err
		return res
	}
	defer t.Stop()

	res.outcome, res.unconfirmed = a.awaitStart(victim)
	found := &a.sweep.census
	found.traces[r.kind.name] = t.Steps()
	a.detail = fmt.Sprintf("killed, and took %d steps to start", found.count(found.traces[r.kind.name]))
	return res
}

// awaitStart returns at the end of a server's start. Unless that is a hit, it says why.
func (a *attack) awaitStart(server int) (o outcome, why string) {
	// Until the server serves, a write that succeeds may be one that it acknowledged before the
	// kill.
	serves := func() bool { return !a.target.Running(server) || a.target.Mode(a.ctx, server) != "" }
	if a.await(a.serveLimit(), nil, serves) && a.await(a.roundLimit(), nil, a.written(1)) {
		a.pauseClients(true) // the steps of ordinary load have their own fault
		a.sleep(a.ctx, backgroundTime)
		a.pauseClients(false)
		return hit, ""
	}
	if !a.target.Running(server) {
		return missed, "the server exited during its start"
	}
	return stuck, "the start did not finish"
}

// crashInStart crashes a server that is starting after a kill.
func (a *attack) crashInStart(r *round) result {
	c, victim, ok := a.killBeforeStart()
	if !ok {
		return tooFewWrites
	}
	t, err := a.startTraced(victim, r.holds(a.sweep.opens))
	if err != nil {
		return failed(err)
	}
	defer t.Stop()

	// No write can succeed for a while, and tracing slows a start down more than anything else.
	firstWrite, names := a.written(phaseWrites), a.sweep.census.names(r.seen)
	a.await(a.serveLimit(), t.Changed(), func() bool {
		return r.find(names, t.Steps()) >= 0 || firstWrite() || !a.target.Running(victim)
	})

	// The holds of the earlier steps delay the background work too.
	holds := r.holds(false)
	due := time.Now().Add(2*backgroundTime + time.Duration(r.part)*(holds.Before+holds.After))
	recovered := a.recovered(t.Steps)
	return a.crashAndHandOver(r, c, victim, t, func() bool { return recovered() && time.Now().After(due) })
}
