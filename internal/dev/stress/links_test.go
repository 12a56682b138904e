//go:build linux

package main

import (
	"context"
	"io"
	"math/bits"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/network"
)

// proxied is a relay connection from server 3 to server 0.
type proxied struct {
	*links
	sender, receiver net.Conn
}

func newProxied(t *testing.T) proxied {
	l := &links{Proxies: network.NewProxies(4), tally: new(tally), random: rand.New(rand.NewPCG(1, 1))}
	t.Cleanup(func() { l.Close() })
	listener, err := net.Listen("tcp", host+":0")
	require.NoError(t, err)
	defer listener.Close()
	address, err := l.forward(3, 0, relayChannel, host+":0", listener.Addr().String())
	require.NoError(t, err)

	p := proxied{links: l}
	p.sender, err = net.Dial("tcp", address)
	require.NoError(t, err)
	p.receiver, err = listener.Accept()
	require.NoError(t, err)
	for _, c := range []net.Conn{p.sender, p.receiver} {
		c.SetDeadline(time.Now().Add(hangTimeout))
		t.Cleanup(func() { c.Close() })
	}
	return p
}

var payload = noise[:1000]

// sendUnder sends the payload while a fault applies to the sender's bytes.
func sendUnder(ctx context.Context, t *testing.T, fault linkFault) proxied {
	p := newProxied(t)
	p.disturb(ctx, disturbance{fault: fault, server: 3, channels: map[channel]bool{relayChannel: true}, outbound: true})
	require.Empty(t, p.tally.snapshot(), "a fault that has met no traffic has had no effect")
	p.send(t)
	t.Cleanup(func() {
		require.Equal(t, map[string]int{string(fault): 1, relayChannel.label(): 1}, p.tally.snapshot())
	})
	return p
}

func (p proxied) send(t *testing.T) {
	_, err := p.sender.Write(payload)
	require.NoError(t, err)
}

func receivePayload(t *testing.T, c net.Conn) []byte {
	got := make([]byte, len(payload))
	_, err := io.ReadFull(c, got)
	require.NoError(t, err)
	return got
}

func TestStallHoldsBytesUntilItEnds(t *testing.T) {
	ctx, end := context.WithCancel(t.Context())
	defer end()
	p := sendUnder(ctx, t, stallLink)
	require.Eventually(t, func() bool { return len(p.tally.snapshot()) > 0 }, hangTimeout, time.Millisecond)
	p.receiver.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	_, err := p.receiver.Read(make([]byte, 1))
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)

	end()
	p.receiver.SetReadDeadline(time.Now().Add(hangTimeout))
	require.Equal(t, payload, receivePayload(t, p.receiver))
}

func TestTrickleDelaysAllBytes(t *testing.T) {
	begin := time.Now()
	p := sendUnder(t.Context(), t, trickleLink)
	require.Equal(t, payload, receivePayload(t, p.receiver))
	require.Greater(t, time.Since(begin), 2*time.Millisecond, "each piece takes a millisecond")
}

func TestCorruptionFlipsOneBit(t *testing.T) {
	flipped := 0
	for i, b := range receivePayload(t, sendUnder(t.Context(), t, corruptLink).receiver) {
		flipped += bits.OnesCount8(b ^ payload[i])
	}
	require.Equal(t, 1, flipped)
}

func TestResetIsNoOrdinaryClose(t *testing.T) {
	_, err := io.ReadAll(sendUnder(t.Context(), t, resetLink).receiver)
	require.ErrorIs(t, err, syscall.ECONNRESET)
}

func TestHalfCloseLeavesTheOtherDirectionOpen(t *testing.T) {
	p := sendUnder(t.Context(), t, halfCloseLink)
	got, err := io.ReadAll(p.receiver)
	require.NoError(t, err)
	require.Less(t, len(got), len(payload))

	_, err = p.receiver.Write(payload)
	require.NoError(t, err)
	require.Equal(t, payload, receivePayload(t, p.sender))
}

func TestFaultSparesOtherTraffic(t *testing.T) {
	relay, election := map[channel]bool{relayChannel: true}, map[channel]bool{electionChannel: true}
	for name, d := range map[string]disturbance{
		"server":    {server: 1, channels: relay, inbound: true, outbound: true},
		"channel":   {server: 3, channels: election, inbound: true, outbound: true},
		"direction": {server: 3, channels: relay, inbound: true},
	} {
		p := newProxied(t)
		d.fault = corruptLink
		p.disturb(t.Context(), d)
		p.send(t)
		require.Equal(t, payload, receivePayload(t, p.receiver), name)
		require.Empty(t, p.tally.snapshot(), name)
	}
}

func TestFaultWithoutEffectFailsTheRound(t *testing.T) {
	r := &ensemble{round: new(round)}
	names := required(r.faults())
	for _, name := range names {
		if name != string(halfCloseLink) {
			r.tally.add(name, 1)
		}
	}
	done, err := finished(time.Now().Add(-time.Second), r.tally.missing(names))
	require.NoError(t, err)
	require.False(t, done, "the round goes into overtime")
	_, err = finished(time.Now().Add(-overtime-time.Second), r.tally.missing(names))
	require.ErrorContains(t, err, "it had no link half-closes")

	r.tally.add(string(halfCloseLink), 1)
	done, err = finished(time.Now().Add(-time.Second), r.tally.missing(names))
	require.NoError(t, err)
	require.True(t, done)
}
