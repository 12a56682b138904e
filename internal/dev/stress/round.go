//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	clients = 6

	// overtime is how much longer a round may take until everything has happened in it, as on a busy
	// machine.
	overtime = 4 * time.Minute

	retryPause = 50 * time.Millisecond
)

// round is one server under the clients, scenes and faults of one seed.
type round struct {
	seed   uint64
	dir    string
	server server
	tally  tally

	fail context.CancelCauseFunc
}

// run plays the round for its planned length, and then until everything that is required has
// happened.
func (r *round) run(ctx context.Context, program string, length time.Duration) error {
	defer r.server.close()
	ctx, r.fail = context.WithCancelCause(ctx)
	defer r.fail(nil)
	random := rand.New(rand.NewPCG(r.seed, 0))
	if err := r.prepare(ctx, program); err != nil {
		return err
	}

	playing, stop := context.WithCancel(ctx)
	defer stop()
	var actors sync.WaitGroup
	for i := range clients {
		cl := &client{round: r, name: fmt.Sprint("client", i), random: fork(random)}
		actors.Go(func() { r.repeat(playing, cl.session) })
	}
	actors.Go(func() { r.repeat(playing, r.stallListing) })
	end, faults := time.Now().Add(length), fork(random)
	actors.Go(func() { r.report(r.injectFaults(ctx, playing, faults, end)) })
	r.report(r.playScenes(playing, random, end))
	stop()
	actors.Wait()

	if ctx.Err() != nil {
		return errors.Join(r.server.crashed(), context.Cause(ctx))
	}
	return r.finish(ctx)
}

// prepare starts a new server, and creates the parent of the scenes' znodes.
func (r *round) prepare(ctx context.Context, program string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := errors.Join(os.RemoveAll(r.dir), r.server.configure(program, r.dir))
	if err == nil {
		err = r.server.start(r.seed)
	}
	if err != nil {
		return err
	}
	c, err := r.awaitSession(ctx)
	if err != nil {
		return err
	}
	_, err = createZnode(c, sceneRoot, nil)
	return err
}

// report fails the round, unless a correct server may cause err.
func (r *round) report(err error) {
	if !tolerated(err) {
		r.fail(err)
	}
}

// repeat calls attempt until ctx ends.
func (r *round) repeat(ctx context.Context, attempt func(context.Context) error) {
	for sleep(ctx, retryPause) {
		r.report(attempt(ctx))
	}
}

// playScenes provokes each eviction in turn until end, and then those that have not occurred.
func (r *round) playScenes(ctx context.Context, random *rand.Rand, end time.Time) error {
	for number := 0; sleep(ctx, retryPause); {
		missing, err := r.missing()
		if err != nil {
			return err
		}
		over := time.Now().After(end)
		if over && len(missing) == 0 {
			return nil
		}
		if time.Since(end) > overtime {
			return fmt.Errorf("the round has not tested enough; it had no %s", strings.Join(missing, ", and no "))
		}

		for _, i := range random.Perm(len(evictions)) {
			e := &evictions[i]
			if e.provoke != nil && (time.Now().Before(end) || slices.Contains(missing, e.label())) {
				number++
				r.report(r.playScene(ctx, fork(random), number, e.provoke))
				sleep(ctx, retryPause)
			}
		}
	}
	return nil
}

// missing returns what is required, and has not happened yet.
func (r *round) missing() (names []string, err error) {
	log, err := os.ReadFile(r.server.logFile)
	if err != nil {
		return nil, err
	}
	counts := r.tally.snapshot()
	for _, name := range required {
		if counts[name] == 0 {
			names = append(names, name)
		}
	}
	for i := range evictions {
		if e := &evictions[i]; e.count(string(log)) == 0 {
			names = append(names, e.label())
		}
	}
	return names, nil
}

// awaitSession returns a connection with a new session, which is a write that the event loop has
// committed.
func (r *round) awaitSession(ctx context.Context) (*conn, error) {
	for range hangTimeout / retryPause {
		c, err := r.connect(ctx, connOptions{timeout: longSession})
		if err == nil || !tolerated(err) {
			return c, err
		}
		err = r.server.crashed()
		if err != nil {
			return nil, err
		}
		if !sleep(ctx, retryPause) {
			return nil, ctx.Err()
		}
	}
	return nil, fmt.Errorf("%w: it has accepted no session for %v", errHang, hangTimeout)
}

// checkAlive fails if the server has crashed or hangs.
func (r *round) checkAlive(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	_, err := r.awaitSession(ctx)
	return err
}

// finish stops the server, and examines what it has left behind.
func (r *round) finish(ctx context.Context) error {
	if err := r.checkAlive(ctx); err != nil {
		return err
	}
	r.server.signal(syscall.SIGTERM)
	if err := r.server.awaitStop(); err != nil {
		return err
	}

	log, err := os.ReadFile(r.server.logFile)
	if err != nil {
		return err
	}
	if strings.Contains(string(log), "the event loop is stuck") {
		return fmt.Errorf("%w: it has reported a stuck event loop", errHang)
	}
	for i := range evictions {
		r.tally.add(evictions[i].label(), evictions[i].count(string(log)))
	}
	return nil
}
