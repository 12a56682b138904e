//go:build linux

package main

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"quoll/jepsen/network"
)

// channel is a kind of connection between servers.
type channel string

const (
	leaderChannel   channel = "leader"   // of a follower, or of a relay on behalf of an observer
	electionChannel channel = "election" // between any two servers
	relayChannel    channel = "relay"    // of an observer to a follower
)

var channels = []channel{leaderChannel, electionChannel, relayChannel}

// label names the faults on the channel in a tally.
func (c channel) label() string { return "faults on " + string(c) + " connections" }

// linkFault is something that the proxies do to a connection. It is also its name in a tally.
type linkFault string

const (
	stallLink     linkFault = "link stalls"      // nothing passes until the fault ends
	trickleLink   linkFault = "link trickles"    // a few bytes pass at a time
	corruptLink   linkFault = "link corruptions" // a bit flips
	resetLink     linkFault = "link resets"      // RST, after a part of the bytes
	halfCloseLink linkFault = "link half-closes" // FIN likewise, while the other direction stays open
)

var linkFaults = []linkFault{stallLink, trickleLink, corruptLink, resetLink, halfCloseLink}

// disturbance is a fault on some of the connections of one server, including those that it opens
// meanwhile.
type disturbance struct {
	fault             linkFault
	server            int
	channels          map[channel]bool
	inbound, outbound bool

	ctx context.Context // ends with the disturbance
	hit map[*pipe]bool
}

// links are the proxies between the servers.
type links struct {
	*network.Proxies
	tally *tally

	mu      sync.Mutex
	random  *rand.Rand
	current *disturbance // nil before the first
}

// forward passes the connections of one server to another through a proxy.
func (l *links) forward(from, to int, c channel, listen, address string) (string, error) {
	return l.Forward(from, to, listen, address, func(from, to int, dst *net.TCPConn) io.Writer {
		return &pipe{links: l, from: from, to: to, channel: c, dst: dst}
	})
}

// disturb applies d until ctx ends. A connection that has lost bytes stays broken after that.
func (l *links) disturb(ctx context.Context, d disturbance) {
	d.ctx, d.hit = ctx, map[*pipe]bool{}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current = &d
}

// choose returns the disturbance for the next bytes of p and a source for its choices, or nil. It
// counts a fault once for each pipe whose bytes it affects, so one that meets no traffic does not
// count.
func (l *links) choose(p *pipe) (*disturbance, *rand.Rand) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.current
	if d == nil || d.ctx.Err() != nil || !d.channels[p.channel] {
		return nil, nil
	}
	if (!d.outbound || p.from != d.server) && (!d.inbound || p.to != d.server) {
		return nil, nil
	}

	// After its first hit, a fault that ends connections spares most writes. Otherwise it would
	// reach only the first bytes of a new connection, and never the rest of a handshake or a sync.
	lasting := d.fault == stallLink || d.fault == trickleLink
	if !lasting && len(d.hit) > 0 && l.random.IntN(8) > 0 {
		return nil, nil
	}
	if !d.hit[p] {
		d.hit[p] = true
		l.tally.add(string(d.fault), 1)
		l.tally.add(p.channel.label(), 1)
	}
	return d, fork(l.random)
}

// pipe is one direction of a connection between two servers.
type pipe struct {
	links      *links
	from, to   int
	channel    channel
	dst        *net.TCPConn
	halfClosed bool
}

var errReset = errors.New("the proxy has reset the connection")

// Write passes on b, or what the current fault leaves of it.
func (p *pipe) Write(b []byte) (int, error) {
	if p.halfClosed || len(b) == 0 {
		return len(b), nil
	}
	d, random := p.links.choose(p)
	if d == nil {
		return p.dst.Write(b)
	}

	at := random.IntN(len(b))
	switch d.fault {
	case stallLink:
		<-d.ctx.Done()
	case trickleLink:
		return p.trickle(d.ctx, random, b)
	case corruptLink:
		b = append([]byte(nil), b...)
		b[at] ^= 1 << random.IntN(8)
	case resetLink:
		n, err := p.dst.Write(b[:at])
		return n, errors.Join(errReset, err, p.dst.SetLinger(0), p.dst.Close())
	case halfCloseLink:
		p.halfClosed = true
		_, err := p.dst.Write(b[:at])
		return len(b), errors.Join(err, p.dst.CloseWrite())
	}
	return p.dst.Write(b)
}

// trickle writes b in pieces until ctx ends. Most are shorter than two headers of TLS records, and
// some long enough to let a large message advance.
func (p *pipe) trickle(ctx context.Context, random *rand.Rand, b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		piece := b[written:]
		if sleep(ctx, time.Millisecond) {
			piece = piece[:min(len(piece), 1+random.IntN(oneOf(random, 7, 7, 7, 4000)))]
		}
		var n int
		n, err = p.dst.Write(piece)
		written += n
	}
	return written, err
}
