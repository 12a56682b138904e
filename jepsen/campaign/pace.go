package campaign

import (
	"context"
	"slices"
	"time"

	"quoll/jepsen/nemesis"
)

// progressTimeout is the longest that a fault waits for the workload to make progress. A server that
// has been restarted gets twice the time of the first start on top.
const progressTimeout = 10 * time.Second

// awaitProgress delays the next fault until the restarted servers are ready and the workload has had
// enough successes to show what the last fault did. Result.stalled reports a lack of those.
func (b *execution) awaitProgress(ctx context.Context) {
	timeout := progressTimeout
	restarted := b.restarted
	b.restarted = nil
	if slices.ContainsFunc(nemesis.Changes(), func(kind string) bool { return slices.Contains(b.res.Kinds, kind) }) {
		restarted = nil // a server that is not a member never becomes ready
	}
	if len(restarted) > 0 {
		timeout += 2 * b.startup
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, server := range restarted {
		poll(ctx, func() bool { return !b.cluster.Running(server) || b.cluster.Mode(ctx, server) != "" })
	}
	b.upgrade.learnVersion(ctx, b.cluster)
	successes, enough := func() int { return b.clients.Progress().OK }, 3*minSuccesses
	if kv, ok := b.clients.(*kvRun); ok { // a store without a quorum may still serve reads
		successes, enough = kv.Writes, minSuccesses
	}
	goal := successes() + enough
	poll(ctx, func() bool { return successes() >= goal })
}

// imageAge is how long all servers go on before a disk is rolled back. No server can detect a rollback
// unless it has learned, and stored, that the disk got further.
const imageAge = 8 * time.Second

// caughtUp reports whether a server can open a session or read a key, for which it needs the current
// state. A Maelstrom node that ignores clients cannot show that.
func (b *execution) caughtUp(ctx context.Context, server int) bool {
	return b.silent || b.Target.serves(ctx, b.cluster.Servers()[server]) == nil
}

// poll waits until done returns true or ctx ends.
func poll(ctx context.Context, done func() bool) {
	for !done() {
		if !pause(ctx, kvRetry) {
			return
		}
	}
}

// beforeHeal moves a key-value workload on to a new key. Otherwise the next write would cover up
// those that the recovery loses.
func (b *execution) beforeHeal() {
	if kv, ok := b.clients.(*kvRun); ok {
		kv.retireKey()
	}
}

// earlyCheckInterval is how often Options.StopEarly checks the history so far.
const earlyCheckInterval = 5 * time.Second

// stopAtViolation ends the workload once its history is not linearizable.
func (r *kvRun) stopAtViolation() {
	for pause(r.issuing, earlyCheckInterval) {
		_, report, err := linearizeKV(r.issuing, kvEntries(r.SoFar().History))
		if err == nil && len(report.Violations) > 0 {
			r.stop()
		}
	}
}
