package client

import (
	"context"
	"net"
	"time"
)

// This file implements Options.ReadOnly. A server without a leader serves reads in a session that
// only it knows. Meanwhile the client polls for a server with a leader, and opens a regular session
// there.

// Bounds of the backoff between polls of the other servers.
const (
	minPollInterval = 100 * time.Millisecond
	maxPollInterval = 10 * time.Second
)

// leaveReadOnly closes a connection to a server without a leader as soon as another server has one.
// It ends with stop.
func (c *Client) leaveReadOnly(conn net.Conn, stop <-chan struct{}) {
	for pause := minPollInterval; ; pause = min(2*pause, maxPollInterval) {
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
	response, err := c.opts.FourLetterWord(ctx, server, "isro")
	return err == nil && response == "rw"
}
