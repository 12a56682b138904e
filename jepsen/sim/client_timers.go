package sim

import (
	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// library is a client library, as far as its timers go. All ping when they have said nothing for a third of
// the session's timeout. They differ in when they give up a silent server.
type library uint8

const (
	java    library = iota // and those of C and Go: nothing came for two thirds of the time-out
	kazoo                  // a ping has no answer yet when the next one is due
	patient                // never gives up, as that of Node: it waits for the end of the connection
	numLibraries
)

// timeouts are those that clients ask for, in ms, if they ask for their own.
var timeouts = []int32{400, 700, 1000, 2000, 4000}

// wish decides for which time-out the client asks now. A server may take it over although no answer arrives.
func (c *client) wish() {
	switch {
	case !c.w.plan.Timeouts:
		c.askedMs = c.w.plan.SessionMs
	case c.askedMs == 0 || c.asks.IntN(2) == 0:
		c.askedMs = timeouts[c.asks.IntN(len(timeouts))]
	}
	c.leastUs = min(c.leastUs, int64(c.askedMs)*1000)
	if c.w.plan.LocalSessions { // until its first write a session may get any timeout, and it keeps the longest
		c.firstUs = max(c.firstUs, int64(c.askedMs)*1000)
	}
}

// heardOf notes an answer of a server that keeps the session alive.
func (c *client) heardOf(s *server) {
	c.answeredUs, c.answeredBy = c.w.now, s
	c.answeredIn, _ = c.w.checker.Durable(s.subject)
}

// coverTimeout counts what becomes of the time-out of a session that goes on.
func (c *client) coverTimeout(us int64) {
	switch {
	case us > c.timeoutUs:
		c.w.cover.Add("session goes on with a longer time-out")
	case us < c.timeoutUs:
		c.w.cover.Add("session goes on with a shorter time-out")
	}
}

// due returns what the library does next, and when, if nothing comes and nothing is sent until then: it gives
// the server up, or sends a ping.
func (c *client) due() (at int64, givesUp bool) {
	third := c.timeoutUs / 3
	if !c.joined { // all of them give up a handshake
		third = int64(c.askedMs) * 1000 / 3
		return c.receivedUs + 2*third, true
	}
	ping, deaf := c.sentUs+third, c.receivedUs+2*third
	switch {
	case c.library == kazoo:
		return ping, c.pinged
	case c.library == java && deaf <= ping:
		return deaf, true
	default:
		return ping, false
	}
}

// noticesNothing reports whether the library cannot notice a silent server now. That of kazoo does not as long as its user sends
// requests: it pings, and looks for the answer, only when nothing was sent for a while.
func (c *client) noticesNothing() bool {
	return c.library == patient || c.library == kazoo && c.sentUs+c.timeoutUs/3 > c.w.now
}

// setTimer sets the client's timer anew.
func (c *client) setTimer() {
	c.timerNumber++
	alarm := c.timerNumber
	at, _ := c.due()
	c.w.after(max(0, at-c.w.now), func() {
		if c.timerNumber != alarm || c.conn == nil || c.silent {
			return
		}
		switch at, givesUp := c.due(); {
		case at > c.w.now: // something came or was sent since
		case givesUp:
			c.w.cover.Add("client gives a silent server up")
			c.leave()
			return
		default:
			c.pinged = true
			c.send(frame(wire.XidPing, &history.Op{Kind: wire.OpPing}))
		}
		c.setTimer()
	})
}
