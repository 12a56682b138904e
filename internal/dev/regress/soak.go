//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// soakEnsemble is what stays the same throughout a soak.
var soakEnsemble = scenario{
	"memory": "limited", "tls": "on", "hosts": "short-names", "site-rtt": "10ms", "client-rtt": "10ms",
}

// soakVaried are the dimensions that each round of a soak takes from its seed.
var soakVaried = []string{
	"sessions", "timeout", "churn", "watches", "watch-kind", "value", "burst", "idle", "mix", "crowd-at",
	"process", "process-at", "process-for", "network", "network-at", "network-for", "overlap", "names",
}

// soakOrder asks for a soak: one scenario after another on the same servers.
type soakOrder struct {
	Seed uint64 // of the first round
	For  time.Duration
}

// soakScenario returns one round of a soak. A restart would hide a leak, so only the last server is
// ever killed.
func soakScenario(seed uint64) scenario {
	s, generated := maps.Clone(soakEnsemble), generate(seed)
	for _, name := range soakVaried {
		if value, ok := generated[name]; ok {
			s[name] = value
		}
	}
	if s["process"] == "rolling-restart" {
		s["process"] = "kill"
	}
	if s["process"] == "kill" || s["process"] == "new-disk" {
		s["process-at"] = "last"
	}
	return s
}

// soak plays the same rounds twice, and fails if the servers hold more after the second pass than
// after the first. Tables keep the capacity of their peak, so only a baseline that follows the same
// peaks tells a leak from a high-water mark. The result's notes are its report.
func soak(ctx context.Context, o order) (r result, err error) {
	progress, err := os.Create(filepath.Join(o.Dir, "soak.log"))
	if err != nil {
		return r, err
	}
	e, err := startEnsemble(o)
	if err != nil {
		return r, err
	}

	passes := soakPasses{
		soakOrder: o.Soak,
		round:     func(seed uint64) (bool, error) { return soakRound(ctx, e, seed, progress) },
	}
	var baseline, final []footprint
	for pass := range 2 {
		fmt.Fprintf(progress, "pass %d\n", pass+1)
		err = passes.play()
		if err != nil {
			return r, err
		}
		baseline = final
		final, err = measureAtRest(ctx, e, baseline)
		if err != nil {
			return r, err
		}
	}

	for i := range final {
		r.Notes = append(r.Notes, fmt.Sprintf("server %d: %s", i+1, final[i].describe(baseline[i])))
	}
	_, peak := e.used()
	err = errors.Join(e.servers.Failed(), checkSoakPeak(e.peakResident()))
	if err != nil {
		return r, fmt.Errorf("%w\n%s", err, strings.Join(r.Notes, "\n"))
	}
	r.Notes = append(r.Notes, fmt.Sprintf(
		"soak: seeds %d-%d, %d rounds twice, %d not started, peak %d MiB, %d with sockets; back at the baseline",
		o.Soak.Seed, o.Soak.Seed+passes.rounds-1, passes.rounds, passes.skipped, e.peakResident()>>20, peak>>20))
	return r, nil
}

// soakPasses plays the passes of a soak.
type soakPasses struct {
	soakOrder
	round   func(seed uint64) (played bool, err error)
	rounds  uint64 // of each pass
	skipped uint64 // in all passes
}

// play plays one pass. The first lasts for half of the soak's time. The next repeats its rounds,
// however long they take.
func (p *soakPasses) play() error {
	first, began := p.rounds == 0, time.Now()
	var rounds, skipped uint64
	for ; rounds < max(p.rounds, 1) || (first && time.Since(began) < p.For/2); rounds++ {
		played, err := p.round(p.Seed + rounds)
		if err != nil {
			return err
		}
		if !played {
			skipped++
		}
	}
	if skipped > rounds/2 {
		return fmt.Errorf("%d of %d rounds did not start; see soak.log", skipped, rounds)
	}

	p.rounds = rounds
	p.skipped += skipped
	return nil
}

// soakRound plays one scenario, and removes its clients and znodes. Some mixes need several times the
// memory limit, so a round that does not start is no error, provided that the servers recover.
func soakRound(ctx context.Context, e *ensemble, seed uint64, progress io.Writer) (played bool, err error) {
	e.Scenario = soakScenario(seed)
	t := newTrial(e)
	err = t.play(ctx)
	t.dismiss()
	fmt.Fprintf(progress, "seed %d: %v\n  %v\n", seed, e.Scenario, t.result)
	fmt.Fprintf(progress, "  peak resident memory so far: %d MiB\n", e.peakResident()>>20)
	if err == nil {
		err = errors.Join(e.servers.Failed(), checkSoakRound(t.result))
	}
	if err == nil {
		err = t.deleteZnodes(ctx)
	}
	if err != nil {
		return false, fmt.Errorf("the round of seed %d (%v): %w", seed, e.Scenario, err)
	}
	return t.result.Figures[notStarted] == 0, nil
}

// checkSoakRound fails on the outcomes that need no baseline.
func checkSoakRound(r result) error {
	for _, name := range []string{writesLost, twoHolders, serversExited, wrongCaches} {
		if r.Figures[name] > 0 {
			return fmt.Errorf("%s: %v", name, r)
		}
	}
	if r.Figures[recovery] >= recoveryTimeout.Seconds() {
		return fmt.Errorf("the servers did not recover: %v", r)
	}
	return nil
}

// checkSoakPeak fails if a server's resident memory has outgrown its container. Socket queues are
// only reported, because the server does not bound the output that is in flight.
func checkSoakPeak(peak int64) error {
	if peak>>20 > containerMiB {
		return fmt.Errorf("a server used %d MiB, but its container has %d; soak.log shows when", peak>>20, containerMiB)
	}
	return nil
}

// dismiss drops the clients without closing their sessions, and heals the network.
func (t *trial) dismiss() {
	for _, m := range t.fleet {
		m.kill()
		<-m.done
	}
	t.crowd.Disconnect()
	t.closeSessions()
	t.network.inject(nil)
}

// closeSessions closes the controller's own sessions.
func (t *trial) closeSessions() {
	for _, c := range t.sessions {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		_ = c.Close(ctx) // otherwise the session expires
		cancel()
	}
	t.sessions = nil
}

// deleteZnodes empties the tree. It tries again if a late write or an election gets in the way.
func (t *trial) deleteZnodes(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, setupLimit)
	defer cancel()
	defer t.closeSessions()
	c := t.connect(ctx, 40*time.Second)
	var err error
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		names, failed := c.Children(ctx, "/")
		err = failed
		if len(names) == 1 {
			return nil
		}
		for _, name := range names {
			if name != "zookeeper" {
				err = errors.Join(err, c.DeleteAll(ctx, "/"+name))
			}
		}
	}
	return fmt.Errorf("delete the znodes: %w", errors.Join(ctx.Err(), err))
}
