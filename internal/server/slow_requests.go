package server

import (
	"bytes"
	"time"

	"quoll/metrics"
	"quoll/replica"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// This file tells the log of slow requests (metrics.SlowLog) what the requests were.

// slowAnswer has a request logged that went through the loop. r is nil for one that took no txn. The caller holds c.mu.
func (c *clientConn) slowAnswer(op wire.Op, r *tree.Result, came, now time.Time) {
	m, took := &c.s.metrics, now.Sub(came)
	isWrite := r != nil && op.IsWrite()
	var slow *metrics.SlowRequest
	if isWrite {
		slow = c.times.Catch(m, took, now)
	} else {
		slow = m.Slow.Catch(took)
	}
	if slow == nil {
		return
	}
	slow.Operation = op.String()
	if r != nil {
		slow.Path = bytes.Clone(changedPath(r))
		c.s.writeTimes.Explain(slow, came, now)
	}
	if !isWrite { // others are logged when the client has the answer
		c.logSlow(slow, c.Session)
	}
}

// changedPath returns the path of the znode that a write changed, in a multi that of the first one.
func changedPath(r *tree.Result) []byte {
	if len(r.Ops) > 0 {
		return r.Ops[0].Path
	}
	return r.Path
}

// askedFor returns what an answer without a txn is about.
func askedFor(a *replica.Answer) wire.Op {
	switch {
	case a.Revalidation != nil:
		return wire.OpCreateSession
	case a.Closed:
		return wire.OpCloseSession
	case a.Code != wire.OK:
		return wire.OpError // a refused write
	default:
		return wire.OpSync
	}
}

// slowRead logs a read that was answered at once, and yet too late.
func (c *clientConn) slowRead(slow *metrics.SlowRequest, op wire.Op) {
	slow.Operation = op.String()
	c.mu.Lock()
	id := c.Session
	c.mu.Unlock()
	c.logSlow(slow, id)
}

// unanswered logs that the client left before it got its answers. The caller holds c.mu.
func (c *clientConn) unanswered() {
	first, n := c.arrivals.open()
	if n == 0 {
		return
	}
	if slow := c.s.metrics.Slow.Catch(time.Since(first)); slow != nil {
		slow.Unanswered = n
		c.logSlow(slow, c.Session)
	}
}

func (c *clientConn) logSlow(slow *metrics.SlowRequest, id zab.SessionID) {
	slow.Client, slow.Session = c.remote.String(), uint64(id)
	c.s.metrics.Slow.Log(slow)
}
