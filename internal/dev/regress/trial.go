//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quoll/client"
	"quoll/internal/dev/regress/crowd"
)

const (
	// calm is how long the fleet works undisturbed before the events, and again after the recovery.
	calm = 3 * time.Second
	// setupLimit bounds the writes that prepare a scenario, and the start of the fleet.
	setupLimit = 2 * time.Minute
	// eventsLimit bounds the writes that cause a mix's events, which could take longer than trialLimit
	// over a lossy link. Watchers that are left waiting count as refused.
	eventsLimit = 3 * time.Minute
)

// errNotStarted is a failure of the servers under test, as opposed to one of the campaign.
var errNotStarted = errors.New("the scenario did not start")

// trial is one run of a scenario on one build.
type trial struct {
	*ensemble
	crowd    crowd.Crowd
	fleet    fleet
	sessions []*client.Client // the controller's own
	result   result
}

func newTrial(e *ensemble) *trial {
	return &trial{ensemble: e, result: result{Figures: map[string]float64{}, Began: time.Now()}}
}

// playOnce runs a trial on new servers. It leaves the cleaning up to the end of the process.
func playOnce(ctx context.Context, o order) (result, error) {
	e, err := startEnsemble(o)
	if err != nil {
		return result{}, err
	}
	t := newTrial(e)
	err = t.play(ctx)
	return t.result, err
}

func (t *trial) play(ctx context.Context) error {
	err := t.prepare(ctx)
	if err == nil {
		t.result.Began = time.Now()
		err = t.gather(ctx)
	}
	if errors.Is(err, errNotStarted) {
		t.result.count(notStarted, err.Error())
		t.result.Ended = time.Now()
		return nil
	}
	if err != nil {
		return err
	}
	return t.measure(ctx)
}

// background runs a task, and returns a function that cancels it and waits for it.
func background(ctx context.Context, task func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { task(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// connect opens a session of the controller. It returns nil if ctx is done first.
func (t *trial) connect(ctx context.Context, timeout time.Duration) *client.Client {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		c, err := client.Connect(ctx, strings.Join(t.addresses(clientPort), ","),
			client.WithSessionTimeout(timeout), client.WithLogger(slog.New(slog.DiscardHandler)))
		if err == nil {
			t.sessions = append(t.sessions, c)
			return c
		}
	}
	return nil
}

func (t *trial) mustServe(ctx context.Context) error {
	took, err := t.awaitServing(ctx, recoveryTimeout)
	if took == recoveryTimeout {
		return fmt.Errorf("%w: not all servers serve", errNotStarted)
	}
	return err
}

// prepare gives the ensemble its data and its past. Over a lossy link that would take many minutes.
func (t *trial) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, setupLimit)
	defer cancel()
	t.network.preparing.Store(true)
	defer t.network.preparing.Store(false)
	s, c := t.Scenario, &t.crowd
	if err := t.mustServe(ctx); err != nil {
		return err
	}
	c.Admin = t.connect(ctx, 40*time.Second)
	if c.Admin == nil {
		return fmt.Errorf("%w: no server accepts a session", errNotStarted)
	}
	if seed := s.number("mix"); seed > 0 {
		c.Mix = crowd.Generate(uint64(seed))
	}
	c.Mix = c.WithIdle(s.number("idle"))
	c.Servers, c.SecureServers = t.addresses(clientPort), t.addresses(securePort)
	c.Roam = true
	roots := []string{"/acks", "/burst", "/cached", "/clock", "/large", "/locks", "/watched"}
	err := errors.Join(c.Create(ctx, len(roots), 0, func(i int) string { return roots[i] }), c.Populate(ctx),
		c.Fill(ctx, crowd.Limit/3*s.number("fill")/100))
	if err != nil {
		return fmt.Errorf("%w: %w", errNotStarted, err)
	}
	switch s.get("past") {
	case "long-log":
		t.burst(ctx, 30_000, 1000)
	case "elections":
		for i := 0; i < 2 && err == nil; i++ {
			t.burst(ctx, 1500, 100)
			t.servers.Stop(t.find(ctx, "leader"))
			err = t.mustServe(context.WithoutCancel(ctx))
		}
	}
	return err
}

// burst writes to a znode that nobody watches, as fast as it can.
func (t *trial) burst(ctx context.Context, writes, size int) {
	var made atomic.Int64
	var writers sync.WaitGroup
	value := make([]byte, size)
	for range 500 {
		writers.Go(func() {
			for ctx.Err() == nil && made.Add(1) <= int64(writes) {
				_, _ = t.crowd.Admin.Set(ctx, "/burst", value, client.AnyVersion) // it is only load
			}
		})
	}
	writers.Wait()
}

// gather connects the crowd, and then the fleet.
func (t *trial) gather(ctx context.Context) (err error) {
	var servers []int
	for i := range t.Scenario.size() {
		servers = append(servers, i)
	}
	if role := t.Scenario.get("crowd-at"); role != "all" {
		servers = []int{t.find(ctx, role)}
	}
	t.crowd.Connect(400, servers...)
	defer background(ctx, t.crowd.Wait)()
	t.fleet, err = startFleet(ctx, t.ensemble)
	if err != nil {
		return err
	}
	ready, err := t.fleet.awaitReady(setupLimit)
	if err == nil && !ready {
		return fmt.Errorf("%w: the fleet could not open its sessions and set its watches", errNotStarted)
	}
	return err
}

// keepTime writes /clock and changes the cached subtree, so that stale reads can be recognized.
func (t *trial) keepTime(ctx context.Context) (clock []tick) {
	const cached = 50 // znodes
	c := t.connect(ctx, 6*time.Second)
	for n := 0; ctx.Err() == nil; n++ {
		if stat, err := c.Set(ctx, "/clock", nil, client.AnyVersion); err == nil {
			clock = append(clock, tick{time.Now(), int64(stat.Version)})
		}
		_, _ = c.Create(ctx, fmt.Sprint("/cached/", n), nil) // a cache must agree with either result
		_ = c.Delete(ctx, fmt.Sprint("/cached/", n-cached), client.AnyVersion)
		time.Sleep(100 * time.Millisecond)
	}
	return clock
}

// measure has the crowd work, plays the events, waits for the recovery and collects the outcomes.
func (t *trial) measure(ctx context.Context) error {
	r := &t.result
	r.Ready = time.Now()
	before, _ := t.used()
	var clock []tick
	stopClock := background(ctx, func(ctx context.Context) { clock = t.keepTime(ctx) })
	working, stopWork := context.WithTimeout(ctx, eventsLimit)
	t.crowd.Work(working)
	stopWork()
	stopCrowd := background(ctx, t.crowd.Wait)
	time.Sleep(calm)
	stopBurst := background(ctx, func(ctx context.Context) { t.burst(ctx, t.Scenario.number("burst"), 10) })
	if err := t.disturb(ctx, r); err != nil {
		return err
	}
	took, err := t.awaitServing(ctx, recoveryTimeout)
	if err != nil {
		return err
	}
	recovered := time.Now()
	time.Sleep(calm)
	stopBurst()
	if took < recoveryTimeout {
		t.fleet.awaitWrites(recovered, recoveryTimeout/3)
	}
	stopClock()
	r.Stopped = time.Now()
	cpu, peak := t.used()
	r.Figures[recovery] = took.Seconds()
	r.Figures[serverCPU] = (cpu - before).Seconds()
	r.Figures[peakMemory] = float64(peak >> 20)
	observations, err := t.fleet.stop()
	r.tally(observations, clock)
	if r.sound() { // otherwise the crowd would search for a server until its sessions expire
		stopCrowd()
	}
	for _, failure := range t.crowd.Failures() {
		r.count(clientsRefused, failure.Error())
	}
	for i := range t.Scenario.size() {
		if exited := t.servers.Ended(i); exited != nil {
			r.count(serversExited, strings.Split(exited.Error(), ";")[0])
		}
	}
	t.verify(ctx, observations)
	r.Ended = time.Now()
	return err
}

// verify looks for the acknowledged writes. Servers that cannot list them have not recovered.
func (t *trial) verify(ctx context.Context, observations []observation) {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout/3)
	defer cancel()
	for _, c := range []*client.Client{t.crowd.Admin, nil} {
		if c == nil { // the first may have seen a zxid that no longer exists
			c = t.connect(ctx, 10*time.Second)
		}
		attempt, stop := context.WithTimeout(ctx, recoveryTimeout/9)
		defer stop()
		if c == nil || c.Sync(attempt) != nil {
			continue
		}
		if children, err := c.Children(ctx, "/acks"); err == nil {
			t.result.checkWrites(observations, children)
			return
		}
	}
	t.result.Figures[recovery] = recoveryTimeout.Seconds()
	t.result.Notes = append(t.result.Notes, "the acknowledged writes could not be read back")
}
