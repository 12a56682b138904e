//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"quoll/transport/jute"
	"quoll/transport/wire"
)

const (
	sceneRoot = "/scenes"

	// fillValues of the largest size bring the tree near its budget, which leaves little memory to
	// lend.
	fillValues = 30

	longSession = 30 * time.Second
)

// scene is one attempt to provoke an eviction. A restart of the server may cut it short.
type scene struct {
	*standalone
	ctx    context.Context // ends with the scene, which closes its connections
	random *rand.Rand
	prefix string // of its znodes
	admin  *conn  // for the requests that prepare it
	actors sync.WaitGroup
}

// playScene removes the znodes of earlier scenes, and calls provoke.
func (r *standalone) playScene(
	ctx context.Context, random *rand.Rand, number int, provoke func(*scene) error,
) (err error) {
	s := &scene{standalone: r, random: random, prefix: fmt.Sprint(sceneRoot, "/", number, "-")}
	defer s.actors.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.ctx = ctx

	s.admin, err = r.server.connect(ctx, connOptions{timeout: longSession})
	if err != nil {
		return err
	}
	m, err := s.admin.call(wire.OpGetChildren, (&wire.PathWatchRequest{Path: []byte(sceneRoot)}).Append)
	if err != nil {
		return err
	}
	d := jute.NewDecoder(m.body)
	for _, name := range wire.DecodeStrings(&d) {
		err = remove(s.admin, []byte(sceneRoot+"/"+name))
		if err != nil {
			return err
		}
	}
	return provoke(s)
}

// act runs one of the scene's clients concurrently.
func (s *scene) act(actor func(random *rand.Rand) error) {
	random := fork(s.random)
	s.actors.Go(func() { s.report(actor(random)) })
}

// fill grows the tree nearly to its budget.
func (s *scene) fill() (values []*znode, err error) {
	for i := range fillValues {
		z, err := createZnode(s.admin, fmt.Sprint(s.prefix, i), randomValue(s.random, largestValue))
		if errors.Is(err, errRefused) && len(values) > 0 {
			break // the other clients have taken the rest
		}
		if err != nil {
			return nil, err
		}
		values = append(values, z)
	}
	return values, nil
}

// stallTransfers has more clients stop within a large request, or before large responses, than the
// buffers have memory for.
func (s *scene) stallTransfers() error {
	const clients, timeout = 80, 4 * time.Second
	values, err := s.fill()
	if err != nil {
		return err
	}
	for range clients {
		s.act(func(random *rand.Rand) error {
			c, err := s.server.connect(s.ctx, stalling(random, timeout))
			if err != nil {
				return err
			}
			var p pipeline
			for range oneOf(random, 0, 0, 1, 3) {
				p.get(c, oneOf(random, values...), false)
			}
			write := wire.SetDataRequest{Path: []byte("/missing"), Data: randomValue(random, largestValue)}
			request := c.request(wire.OpSetData, write.Append)
			_, err = c.Write(slices.Concat(p.requests, request[:1+random.IntN(len(request)-1)]))
			if !tolerated(err) {
				return err
			}

			sleep(s.ctx, between(random, timeout/4, timeout/2))
			for _, check := range p.checks {
				if err := check(); err != nil {
					return err
				}
			}
			return nil
		})
	}
	sleep(s.ctx, timeout*3/4) // a request is overdue after a quarter of its session timeout
	return nil
}

// crowdOutReadAhead has a client send without end behind a stuck response. Watches and other stuck
// responses then take the memory of what the server has read ahead.
func (s *scene) crowdOutReadAhead() error {
	const readers, writes = 5, 30
	z, err := createZnode(s.admin, s.prefix+"value", randomValue(s.random, 30_000)) // too small to be shared
	if err != nil {
		return err
	}
	s.act(func(random *rand.Rand) error {
		c, failed := s.beginLargeRead(random, z)
		write := wire.SetDataRequest{Path: []byte("/missing"), Data: randomValue(random, largestValue)}
		for i := 0; i < writes && failed == nil; i++ {
			_, failed = c.Write(c.request(wire.OpSetData, write.Append))
		}
		return failed
	})
	sleep(s.ctx, time.Second)

	err = s.hoardWatches()
	for i := 0; i < readers && err == nil; i++ {
		_, err = s.beginLargeRead(s.random, z)
	}
	sleep(s.ctx, 500*time.Millisecond)
	return err
}

// beginLargeRead connects a client that asks for a hundred copies of z in one response, and reads
// nothing.
func (s *scene) beginLargeRead(random *rand.Rand, z *znode) (*conn, error) {
	c, err := s.server.connect(s.ctx, stalling(random, longSession))
	if err != nil {
		return nil, err
	}
	ops := slices.Repeat([]wire.MultiOp{{Op: wire.OpGetData, Path: z.path}}, 100)
	_, err = c.Write(c.request(wire.OpMultiRead, multiBody(ops)))
	return c, err
}

// outdateLists rewrites the tree while clients are stuck in long lists, each of which retains
// another version of it.
func (s *scene) outdateLists() error {
	const versions = 3
	values, err := s.fill()
	if err != nil {
		return err
	}

	var checks []func() error
	for i := range versions {
		check, err := s.beginLongList(fmt.Sprint(s.prefix, "list", i, "-"))
		if err != nil {
			return err
		}
		checks = append(checks, check)
		for _, z := range values {
			err = z.write(s.admin, randomValue(s.random, largestValue))
			if err != nil {
				return err
			}
		}
	}

	for _, check := range checks {
		s.report(check())
	}
	return nil
}

// beginLongList asks for a list that the server streams from a frozen view, and reads nothing until
// check is called. A list of ephemerals qualifies at a much smaller size than one of children.
func (s *scene) beginLongList(prefix string) (check func() error, err error) {
	c, err := s.server.connect(s.ctx, stalling(s.random, longSession))
	if err != nil {
		return nil, err
	}
	var paths []string
	for i := range 8 {
		path := fmt.Sprint(prefix, i, strings.Repeat("l", 100_000))
		create := wire.CreateRequest{Path: []byte(path), ACL: wire.OpenACL, Flags: wire.Ephemeral}
		err = c.expect(wire.OpCreate, create.Append, (&wire.PathResponse{Path: create.Path}).Append(nil))
		if err != nil {
			return nil, err
		}
		paths = append(paths, path)
	}

	// The first response shows the order.
	list := wire.PathRequest{Path: []byte(prefix)}
	first, err := c.call(wire.OpGetEphemerals, list.Append)
	if err != nil {
		return nil, err
	}
	d := jute.NewDecoder(first.body)
	if !slices.Equal(slices.Sorted(slices.Values(wire.DecodeStrings(&d))), paths) || d.Len() > 0 {
		return nil, fmt.Errorf("%w: the list of ephemerals differs from those created", errWrongByte)
	}

	_, err = c.Write(c.request(wire.OpGetEphemerals, list.Append))
	return func() error {
		m, failed := c.receive()
		if failed != nil {
			return failed
		}
		return m.match(c.xid, wire.OK, first.body)
	}, err
}

// growIntoWatches fills the memory with one client's watches, and then grows the tree.
func (s *scene) growIntoWatches() error {
	if err := s.hoardWatches(); err != nil {
		return err
	}
	_, err := s.fill()
	return err
}

// resumeBesideWatches fills the memory with one client's watches, and then resumes a session whose
// watches do not fit.
func (s *scene) resumeBesideWatches() error {
	options := randomOptions(s.random, longSession)
	c, err := s.server.connect(s.ctx, options)
	if err != nil {
		return err
	}
	err = s.hoardWatches()
	if err != nil {
		return err
	}
	c, err = s.server.resume(s.ctx, options, c.session)
	if err != nil {
		return err
	}
	err = setWatches(c, s.prefix+"resumed", allWatches)
	sleep(s.ctx, 300*time.Millisecond) // the server looks for memory every 50 ms
	return err
}

// hoardWatches connects a client that sets as many watches as the server allows.
func (s *scene) hoardWatches() error {
	c, err := s.server.connect(s.ctx, connOptions{timeout: longSession})
	if err != nil {
		return err
	}
	return setWatches(c, s.prefix+"hoarded", allWatches)
}

// allWatches is more than setWatches can fit into the server's memory.
const allWatches = 1000

// setWatches watches up to n long paths that do not exist. It stops when the server has no memory
// for more.
func setWatches(c *conn, prefix string, n int) error {
	padding := strings.Repeat("w", 200_000)
	for i := range n {
		watch := wire.PathWatchRequest{Path: fmt.Append(nil, prefix, i, padding), Watch: true}
		m, err := c.call(wire.OpExists, watch.Append)
		if err != nil {
			return err
		}
		if m.Code == wire.QuotaExceeded {
			return m.match(c.xid, m.Code, nil)
		}
		err = m.match(c.xid, wire.NoNode, nil)
		if err != nil {
			return err
		}
	}
	return nil
}

// stallListing has two clients ask for a listing of the watches, and read nothing. The first is
// evicted once the second has waited for ten seconds.
func (r *standalone) stallListing(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watcher, err := r.server.connect(ctx, connOptions{timeout: longSession})
	if err != nil {
		return err
	}
	err = setWatches(watcher, "/listed", 4)
	if err != nil {
		return err
	}
	for range 2 {
		var c *conn
		c, err = r.server.dial(ctx, connOptions{receiveBuffer: smallBuffer})
		if err != nil {
			return err
		}
		_, err = c.Write([]byte("wchp"))
		if err != nil {
			return err
		}
	}

	// After 30 s the server gives up on the reader anyway. The pings notice a restart before that.
	for i := 0; i < 150 && err == nil && sleep(ctx, 200*time.Millisecond); i++ {
		err = watcher.ping(wire.XidPing)
	}
	return err
}
