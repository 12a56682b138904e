//go:build linux

package main

import (
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"quoll/transport/wire"
)

const (
	waves        = 8
	waveChanges  = 60 // at most
	waveWatchers = 100
	tricklePause = 40 * time.Millisecond // the longest between two bytes of a watcher's request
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

// floodWave changes z until the server evicts a wave of watchers. It pauses the server after the
// first of them, so that the other evictions meet timers that are due and input that waits.
func (s *scene) floodWave(z *znode) error {
	var evicted atomic.Bool
	pause := between(s.random, 250*time.Millisecond, 600*time.Millisecond)
	onReset := sync.OnceFunc(func() {
		s.server.pause(s.ctx, pause)
		evicted.Store(true)
	})

	var ready sync.WaitGroup
	for range waveWatchers {
		ready.Add(1)
		s.act(func(random *rand.Rand) error {
			return s.watchWhileSending(random, z.path, sync.OnceFunc(ready.Done), onReset)
		})
	}
	ready.Wait()

	for i := 0; i < waveChanges && !evicted.Load(); i++ {
		if err := z.write(s.admin, nil); err != nil {
			return err
		}
	}
	return nil
}

// watchWhileSending watches a znode, and sends a request byte by byte until it is disconnected. It
// then checks the events that have arrived.
func (s *scene) watchWhileSending(random *rand.Rand, path []byte, ready, onReset func()) error {
	defer ready()
	sleep(s.ctx, between(random, 0, 50*time.Millisecond))
	c, err := s.server.connect(s.ctx, stalling(random, longSession))
	if err != nil {
		return err
	}
	watch := wire.AddWatchRequest{Path: []byte(sceneRoot), Mode: wire.AddWatchPersistentRecursive}
	err = c.expect(wire.OpAddWatch, watch.Append, (&wire.ErrorResponse{}).Append(nil))
	if err != nil {
		return err
	}
	s.actors.Go(func() {
		if c.awaitReset() {
			onReset()
		}
	})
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

// awaitReset waits until the server has reset the connection, without reading from it. It reports
// false if the client closes it first.
func (c *conn) awaitReset() bool {
	raw, err := c.socket.SyscallConn()
	if err != nil {
		return false
	}
	_ = c.socket.SetReadDeadline(time.Time{}) // the wait fails too
	err = raw.Read(func(fd uintptr) bool {
		n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd)}}, 0) // which always reports a hangup
		return n > 0
	})
	return err == nil
}
