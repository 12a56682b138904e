package session

// Lease says how long a server may serve its clients after losing its leader. A client that holds a
// lock must learn that it is partitioned before a leader expires its session and another client
// acquires the lock.
//
// A server renews its lease continuously. The leader grants each request once a quorum has
// confirmed its leadership after receiving it. Both sides measure from the request: the server
// closes a client's connection after the grace period plus a third of the client's timeout, and no
// leader expires the session before the grace period plus the full timeout (Expiry.Grant). The
// client has the remaining two thirds to detect a dead connection, which takes at most that long,
// or to find another server. The guarantee does not depend on syncLimit or on the ping and report
// intervals.
//
// All times are in ms on the server's monotonic clock, which keeps running while the process is
// suspended.
type Lease struct {
	SinceMs int64 // when the server sent the request for this lease
	GraceMs int64
}

// Keeps reports whether the server may still serve a client with this timeout.
func (l Lease) Keeps(timeoutMs int32, nowMs int64) bool {
	return nowMs-l.SinceMs <= l.GraceMs+int64(timeoutMs)/3
}

// Admits reports whether the server accepts new connections. Without a lease it rejects them,
// because a client will find another server sooner than this one finds a leader.
func (l Lease) Admits(nowMs int64) bool { return nowMs-l.SinceMs <= l.GraceMs }
