package clients

import (
	"net"
	"time"

	"quoll/session"
)

// refusalTime is how much longer the lease must have refused sessions than admitted them before the
// server reports that it is not serving. A brief lapse then fails no readiness probe.
const refusalTime = 2 * time.Second

// MoveMs is how long a client gets to find another server; see session.Lease.
const MoveMs = session.MoveMs

// publishedLease is the lease as the connections see it. It never changes.
type publishedLease struct {
	session.Lease
	replaced chan struct{} // closed when there is a newer one
}

// publishLease shows a renewed lease to the connections. Those that the previous one no longer
// holds are closed first: this process may have been suspended while their sessions expired.
func (l *Loop) publishLease() {
	old := l.m.lease.Load()
	lease := l.m.replica.Lease()
	if lease == old.Lease {
		return
	}
	l.closeUnconfirmed()
	l.m.lease.Store(&publishedLease{lease, make(chan struct{})})
	close(old.replaced)
}

// LeaseAge returns the time since a quorum last confirmed the leader, as far as this server knows.
func (m *Manager) LeaseAge() time.Duration {
	return time.Duration(m.clock()-m.lease.Load().SinceMs) * time.Millisecond
}

// Admits reports whether new sessions are accepted: the server has a leader and has heard from it
// recently.
func (m *Manager) Admits() bool { return m.gate.IsOpen() && m.lease.Load().Admits(m.clock()) }

// LeaseRefuses reports whether the server has a leader, but its lease persistently refuses new
// sessions. Limits on connections or memory have no part in it.
func (m *Manager) LeaseRefuses() bool { return time.Duration(m.refusing.Load()) > refusalTime }

// measureRefusals adds the time since the last tick to Manager.refusing if the lease refuses
// sessions, and subtracts it otherwise. The total may exceed refusalTime by one interval between
// renewals, so a lease that admits for only part of each interval does not make LeaseRefuses flap.
func (l *Loop) measureRefusals(now time.Time) {
	elapsed := now.Sub(l.ticked)
	total := time.Duration(l.m.refusing.Load())
	l.ticked = now
	switch {
	case !l.m.gate.IsOpen():
		total = 0
	case l.m.Admits():
		total = max(total-elapsed, 0)
	case elapsed < refusalTime: // otherwise the process was suspended
		total = min(total+elapsed, refusalTime+l.m.limits.Grace/2)
	}
	l.m.refusing.Store(int64(total))
}

// closeUnconfirmed disconnects the clients whose sessions could expire without their knowledge,
// because this server has not heard from the leader for too long.
func (l *Loop) closeUnconfirmed() {
	kept := l.m.replica.Keeps()
	lease := l.m.lease.Load()
	now := l.m.clock()
	if kept && lease.Holds(l.m.limits.MinSessionMs, now) {
		return
	}
	n := l.closeOutsideLease(kept, lease.Lease, now)
	if n > 0 && !l.m.replica.DiskBehind() { // that has a warning of its own
		l.m.logger.Warn("disconnecting clients so that they can find a server with a leader", "connections", n,
			"unconfirmed", time.Duration(now-lease.SinceMs)*time.Millisecond)
	}
}

// closeOutsideLease closes the connections that the lease no longer holds, and unless kept is set,
// all that have an open session. It returns their number.
func (l *Loop) closeOutsideLease(kept bool, lease session.Lease, nowMs int64) (n int) {
	t := &l.m.table
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, c := range t.conns {
		l.lockConn(c)
		gone := c.leasedMs.Load() > 0 && ((c.Open() && !kept) || !lease.Holds(c.TimeoutMs, nowMs))
		c.mu.Unlock()
		if !gone {
			continue
		}
		if first := c.close(); first {
			n++
		}
	}
	return n
}

// withholds reports whether a lease forbids sending anything to the client. Even an event or the
// response to a ping would restart the client's timer, and it could then outlast the session.
func (c *conn) withholds(lease *publishedLease) bool {
	timeoutMs := c.leasedMs.Load()
	return timeoutMs > 0 && !lease.Keeps(timeoutMs, c.m.clock())
}

// awaitLease blocks while the connection's output is withheld. The loop ends that by renewing the
// lease or closing the connection.
func (c *conn) awaitLease() error {
	lease := c.m.lease.Load()
	if !c.withholds(lease) {
		return nil
	}
	c.blocked.Add(1)
	defer c.blocked.Add(-1)
	for ; c.withholds(lease); lease = c.m.lease.Load() {
		select {
		case <-lease.replaced: // check the new lease
		case <-c.closed:
			return net.ErrClosed
		}
	}
	c.active.Store(true) // the client measures its timeout from the output that follows
	return nil
}
