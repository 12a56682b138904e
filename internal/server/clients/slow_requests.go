package clients

import (
	"bytes"
	"time"

	"quoll/replica"
	"quoll/transport/metrics"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// This file describes slow requests to metrics.SlowLog.

// slowResponse logs a slow request that went through the loop. r is nil if it produced no
// transaction. The caller holds c.mu.
func (l *Loop) slowResponse(c *conn, op wire.Op, r *tree.Result, arrived, now time.Time) {
	set, took := l.m.metrics, now.Sub(arrived)
	isWrite := r != nil && op.IsWrite()
	var slow *metrics.SlowRequest
	if isWrite {
		slow = c.times.Catch(set, took, now)
	} else {
		slow = set.Slow.Catch(took)
	}
	if slow == nil {
		return
	}
	slow.Operation = op.String()
	if r != nil {
		slow.Path = bytes.Clone(changedPath(r))
		l.writeTimes.Explain(slow, arrived, now)
	}
	if !isWrite { // a write is logged once its response has been written
		c.logSlow(slow, c.Session)
	}
}

// changedPath returns the path that a write changed; for a multi, that of its first operation.
func changedPath(r *tree.Result) []byte {
	if len(r.Ops) > 0 {
		return r.Ops[0].Path
	}
	return r.Path
}

// requestedOp returns the operation of a request that produced no transaction.
func requestedOp(a *replica.Response) wire.Op {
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

// slowRead logs a read that was slow although it did not wait for a write.
func (c *conn) slowRead(slow *metrics.SlowRequest, op wire.Op) {
	slow.Operation = op.String()
	c.mu.Lock()
	id := c.Session
	c.mu.Unlock()
	c.logSlow(slow, id)
}

// logAbandoned logs slow requests whose client left before the response. The caller holds c.mu.
func (c *conn) logAbandoned() {
	first, n := c.arrivals.open()
	if n == 0 {
		return
	}
	if slow := c.m.metrics.Slow.Catch(time.Since(first)); slow != nil {
		slow.Unanswered = n
		c.logSlow(slow, c.Session)
	}
}

func (c *conn) logSlow(slow *metrics.SlowRequest, id zab.SessionID) {
	slow.Client, slow.Session = c.remote.String(), uint64(id)
	c.m.metrics.Slow.Log(slow)
}
