//go:build linux

package main

import (
	"context"
	"math/rand/v2"
	"syscall"
	"time"
)

// injectFaults pauses the server until playing ends, and restarts it now and then. It always leaves
// the server running. After end it restarts no more than is required, so that the slowest scene can
// finish.
func (r *standalone) injectFaults(ctx, playing context.Context, random *rand.Rand, end time.Time) error {
	for restarts := 0; playing.Err() == nil; restarts++ {
		restartAt := time.Now().Add(between(random, 5*time.Second, 25*time.Second))
		due := func() bool { return time.Now().After(restartAt) && (restarts == 0 || time.Now().Before(end)) }
		for !due() && sleep(playing, between(random, 0, 3*time.Second)) {
			if err := r.server.crashed(); err != nil {
				return err
			}
			r.tally.add(pauses, 1)
			r.server.pause(playing, pauseLength(random))
		}
		if playing.Err() != nil {
			break
		}

		kill := restarts > 0 && random.IntN(3) == 0
		if err := r.restart(ctx, random, kill); err != nil {
			return err
		}
	}
	return nil
}

// pauseLength is mostly short, and sometimes so long that all of the server's timers are due at
// once.
func pauseLength(random *rand.Rand) time.Duration {
	return between(random, 0, oneOf(random, 20*time.Millisecond, 400*time.Millisecond, 1200*time.Millisecond))
}

func (r *standalone) restart(ctx context.Context, random *rand.Rand, kill bool) error {
	if err := r.server.checkAlive(ctx); err != nil { // or the restart would hide a hang
		return err
	}
	if kill {
		r.tally.add(kills, 1)
		r.server.kill()
	} else {
		r.tally.add(drains, 1)
		r.server.signal(syscall.SIGTERM)
		sleep(ctx, between(random, 0, 100*time.Millisecond))
		r.server.pause(ctx, pauseLength(random))
		if err := r.server.awaitStop(); err != nil {
			return err
		}
	}

	if err := r.server.start(random.Uint64()); err != nil {
		return err
	}
	return r.server.checkAlive(ctx)
}
