//go:build linux

package main

import (
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"quoll/transport/wire"
)

const (
	waves            = 8
	maxPausedChanges = 20 // in one wave
	waveWatchers     = 100
	tricklePause     = 40 * time.Millisecond // the longest between two bytes of a watcher's request
)

// floodWatchers sends large events to watchers that are busy sending a request, and so read
// nothing, as kazoo does. The server keeps trying to read ahead of their stuck events until it
// evicts them.
func (s *scene) floodWatchers() error {
	z, err := createZnode(s.admin, s.prefix+strings.Repeat("e", 900_000), nil)
	if err != nil {
		return err
	}
	_, err = s.fill()
	for i := 0; i < waves && err == nil; i++ {
		err = s.floodWave(z)
	}
	return err
}

// floodWave changes z until the server has evicted a wave of watchers. It pauses the server during
// the change that it expects to do that, so that the evictions meet timers that are due and input
// that waits.
func (s *scene) floodWave(z *znode) error {
	var ready sync.WaitGroup
	gone := make(chan struct{}, waveWatchers)
	for range waveWatchers {
		ready.Add(1)
		s.act(func(random *rand.Rand) error {
			defer func() { gone <- struct{}{} }()
			return s.watchWhileSending(random, z.path, sync.OnceFunc(ready.Done))
		})
	}
	ready.Wait()
	evicted := func() bool { return !sleep(s.ctx, 2*tricklePause) || len(gone) > waveWatchers/2 }

	for range s.fittingEvents {
		if err := z.write(s.admin, nil); err != nil {
			return err
		}
	}
	if evicted() {
		s.fittingEvents = max(0, s.fittingEvents-2)
		return nil
	}

	for range maxPausedChanges {
		if _, err := s.admin.Write(s.admin.request(wire.OpSetData, z.set(nil))); err != nil {
			return err
		}
		sleep(s.ctx, between(s.random, 0, 5*time.Millisecond))
		s.server.pause(s.ctx, between(s.random, 250*time.Millisecond, 600*time.Millisecond))
		if err := z.checkSet(s.admin, s.admin.xid); err != nil {
			return err
		}
		if evicted() {
			return nil
		}
		s.fittingEvents++
	}
	return nil
}

// watchWhileSending watches a znode, and sends a request byte by byte until it is disconnected. It
// then checks the events that have arrived.
func (s *scene) watchWhileSending(random *rand.Rand, path []byte, ready func()) error {
	defer ready()
	sleep(s.ctx, between(random, 0, 50*time.Millisecond))
	c, err := s.connect(s.ctx, stalling(random, longSession))
	if err != nil {
		return err
	}
	watch := wire.AddWatchRequest{Path: []byte(sceneRoot), Mode: wire.AddWatchPersistentRecursive}
	err = c.expect(wire.OpAddWatch, watch.Append, (&wire.ErrorResponse{}).Append(nil))
	if err != nil {
		return err
	}
	ready()

	request := c.request(wire.OpExists, (&wire.PathWatchRequest{Path: path[:15_000]}).Append)
	for i := 0; err == nil && i < len(request)-1 && sleep(s.ctx, between(random, 0, tricklePause)); i++ {
		_, err = c.Write(request[i : i+1])
	}
	if !tolerated(err) {
		return err
	}

	for want := changeEvent(path); ; {
		m, err := c.receive()
		if err != nil {
			return err
		}
		s.tally.add(eventsRead, 1)
		err = m.match(wire.XidNotification, wire.OK, want)
		if err != nil {
			return err
		}
	}
}
