package server

import (
	"time"

	"quoll/replica"
)

// Read-only mode (Config.ReadOnlyMode): without a leader this server still answers clients that only read. What they may do is in
// replica/read_only.go; this file says when, and ends their connections.

// readerWait is how long a server is without a leader before it takes clients that only read. It is that of ZooKeeper, or a tick if that
// is longer.
const readerWait = 2 * time.Second

var refusedReader = replica.Refusal{Why: "there is a leader again, and it may have a session that writes", Ordinary: true}

// observeReaders is called by the loop after each turn. It tells the connections whether clients that only read are served.
func (s *Server) observeReaders() {
	serves := s.replica.ServesReaders()
	if serves == s.servesReaders.Load() {
		return
	}
	s.servesReaders.Store(serves)
	if serves {
		s.logger.Warn("read-only mode: there is no leader, and clients that allow it may read here", "zxid", s.replica.Tree().Applied())
		return
	}
	s.logger.Info("read-only mode ends: there is a leader")
	for _, c := range s.clients.all() {
		if c.reader() {
			c.sendAway(refusedReader)
		}
	}
}

// reader reports whether the client only reads.
func (c *clientConn) reader() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ReadOnly
}

// closeSilentReaders ends the sessions that only this server knows when their clients are silent. The loop calls it as often as it would
// report to a leader.
func (s *Server) closeSilentReaders() {
	for _, c := range s.clients.all() {
		c.mu.Lock()
		silent := c.ReadOnly && s.replica.Silent(&c.Conn, c.active.Swap(false) || c.blocked.Load())
		c.mu.Unlock()
		if silent {
			c.sendAway(refusedSilentSession)
		}
	}
}
