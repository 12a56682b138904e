//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"quoll/transport/wire"
	"quoll/transport/wire/goodbye"
)

// maxUnreadSend is the most that a client sends without reading. Even beside a full tree, the server
// reads more than that ahead.
const maxUnreadSend = 3 << 20

// client sends random pipelines on one connection after another, in all the ways that real clients
// do.
type client struct {
	round  *standalone
	name   string
	random *rand.Rand

	created   int
	unchecked []*znode // of earlier connections
	obsolete  [][]byte // paths to delete
}

// session is one connection, from its handshake to its end.
func (cl *client) session(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timeout := oneOf(cl.random, 4*time.Second, 10*time.Second)
	c, err := cl.round.server.connect(ctx, randomOptions(cl.random, timeout))
	if err != nil {
		return err
	}
	err = c.ping(goodbye.RequestXid)
	if err != nil {
		return err
	}

	znodes, err := cl.replaceZnodes(c)
	if err != nil {
		return err
	}
	for n := cl.random.IntN(4); n >= 0 && err == nil; n-- {
		ending := stayOpen
		if n == 0 {
			ending = oneOf(cl.random, closeSession, halfClose, reset, abandon)
		}
		err = cl.exchange(ctx, c, newPipeline(cl.random, c, znodes), ending)
	}

	if errors.Is(err, errGoodbye) { // no request without a response has been executed
		for _, z := range znodes {
			z.unacknowledged = nil
		}
	}
	return err
}

// replaceZnodes checks and deletes the znodes of earlier connections, whose writes may still be in
// flight, and creates new ones.
func (cl *client) replaceZnodes(c *conn) ([]*znode, error) {
	for ; len(cl.unchecked) > 0; cl.unchecked = cl.unchecked[1:] {
		if err := cl.unchecked[0].checkSurvival(c); err != nil {
			return nil, err
		}
		cl.obsolete = append(cl.obsolete, cl.unchecked[0].path)
	}
	for ; len(cl.obsolete) > 0; cl.obsolete = cl.obsolete[1:] {
		if err := remove(c, cl.obsolete[0]); err != nil {
			return nil, err
		}
	}
	for range 2 {
		cl.created++
		z, err := createZnode(c, fmt.Sprint("/", cl.name, "-", cl.created), randomValue(cl.random, 10))
		if err != nil {
			return nil, err
		}
		cl.unchecked = append(cl.unchecked, z)
	}
	return cl.unchecked, nil
}

// ending is what a client does with its connection after a pipeline.
type ending int

const (
	stayOpen     ending = iota
	closeSession        // after the last response
	halfClose           // after the last request
	reset               // while responses are unread
	abandon             // likewise, but with an ordinary close
)

// exchange sends a pipeline and checks the responses.
func (cl *client) exchange(ctx context.Context, c *conn, p *pipeline, end ending) error {
	sent := make(chan error, 1)
	random := fork(cl.random)
	send := func() { sent <- cl.send(ctx, random, c, p.requests, end) }
	if len(p.requests) <= maxUnreadSend && cl.random.IntN(2) == 0 {
		cl.round.tally.add(halfDuplex, 1)
		send()
	} else {
		go send()
	}

	checks := p.checks
	if end == reset || end == abandon {
		checks = checks[:cl.random.IntN(len(checks))]
	}
	for _, check := range checks {
		if cl.random.IntN(len(p.checks)) == 0 {
			cl.round.tally.add(stalls, 1)
			sleep(ctx, between(cl.random, 200*time.Millisecond, 800*time.Millisecond)) // it reads ahead after 250
		}
		if err := check(); err != nil {
			return err
		}
	}

	if end == reset || end == abandon {
		sleep(ctx, between(cl.random, 0, 400*time.Millisecond))
	} else if err := <-sent; err != nil {
		return err
	}
	switch end {
	case closeSession:
		return c.expect(wire.OpCloseSession, nil, nil)
	case reset:
		cl.round.tally.add(resets, 1)
		return c.socket.SetLinger(0)
	default:
		return nil
	}
}

// send writes requests in pieces of any size, with pauses.
func (cl *client) send(ctx context.Context, random *rand.Rand, c *conn, requests []byte, end ending) error {
	for len(requests) > 0 {
		n := min(len(requests), 1+random.IntN(oneOf(random, 8, 3_000, 40_000, 300_000, 3_000_000)))
		if _, err := c.Write(requests[:n]); err != nil {
			return err
		}
		requests = requests[n:]
		if random.IntN(25) == 0 {
			sleep(ctx, between(random, 0, 320*time.Millisecond))
		}
	}
	if end != halfClose {
		return nil
	}
	cl.round.tally.add(halfCloses, 1)
	return c.Conn.(interface{ CloseWrite() error }).CloseWrite()
}
