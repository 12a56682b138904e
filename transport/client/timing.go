package client

import "time"

// Timing is the schedule of a client with Options.FastFailover. Silence, two attempts and a pause
// fit into Lease, so a client outlives a silent server even if it tries that server once more.
type Timing struct {
	Ping    time.Duration // between pings
	Silence time.Duration // without a reply, after which the client leaves its server
	Attempt time.Duration // for one attempt to reconnect
	Pause   time.Duration // at most, between two rounds of attempts
	Lease   time.Duration // from LastContact until the holder of a lock must start to stop
	Grace   time.Duration // from the end of Lease until the session can expire
}

// TimingFor returns the schedule for a session timeout that a server has granted.
//
// A Quoll server that is cut off from its leader responds until two thirds of the timeout before
// the earliest expiry (see session.Lease). Lease and Grace add up to those two thirds.
func TimingFor(granted time.Duration) Timing {
	return Timing{
		Ping:    granted / 10,
		Silence: granted * 3 / 10,
		Attempt: granted / 10,
		Pause:   min(granted/20, time.Second),
		Lease:   granted * 3 / 5,
		Grace:   granted / 15,
	}
}

// timing returns the Ping, Silence and Pause that the client follows.
func (c *Client) timing() Timing {
	timeout := c.Timeout()
	t := Timing{Ping: timeout / 3, Silence: timeout * 2 / 3}
	if c.opts.FastFailover {
		t = TimingFor(timeout)
	} else if c.opts.ExpireLocally {
		t.Ping = timeout / 6 // so that LastContact is recent when a connection breaks
	}
	if c.opts.MaxRetryPause > 0 {
		t.Pause = c.opts.MaxRetryPause
	}
	return t
}

// attemptTimeout bounds an attempt on a server whose name stands for this many hosts.
func (c *Client) attemptTimeout(hosts int) time.Duration {
	if !c.timedAttempts || c.Server() == "" {
		return c.opts.ConnectTimeout / time.Duration(hosts)
	}
	t := TimingFor(c.Timeout())
	if time.Since(c.LastContact()) > t.Lease { // only the session is left to save, and all servers may be slow
		return t.Silence
	}
	return min(max(t.Attempt, 2*c.connectTime), t.Silence) // a slow link or login must still fit
}
