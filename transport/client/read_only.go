package client

import (
	"context"
	"net"
	"time"
)

// Options.ReadOnly: a server that has no leader serves the client, which may only read there. Such a session is the server's own. So the
// client looks for a server that has a leader, and begins a session of the ensemble with it.

// Pauses between two questions to other servers. They grow, as nobody knows how long it takes.
const (
	firstQuestion = 100 * time.Millisecond
	lastQuestion  = 10 * time.Second
)

// leaveReader closes a connection to a server without a leader as soon as another server has one. It ends with stop.
func (c *Client) leaveReader(conn net.Conn, stop <-chan struct{}) {
	for pause := firstQuestion; ; pause = min(2*pause, lastQuestion) {
		select {
		case <-stop:
			return
		case <-time.After(pause):
		}
		if servers := c.servers(); c.hasLeader(servers[c.next%len(servers)]) {
			conn.Close()
			return
		}
		c.next++
	}
}

func (c *Client) hasLeader(server string) bool {
	ctx, cancel := context.WithTimeout(c.ctx, c.opts.ConnectTimeout)
	defer cancel()
	answer, err := c.opts.FourLetterWord(ctx, server, "isro")
	return err == nil && answer == "rw"
}
