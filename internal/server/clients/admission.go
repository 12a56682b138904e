package clients

import (
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"quoll/internal/human"
	"quoll/internal/memory"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// This file admits client state, which cannot wait for memory: sessions and their watches.

// smallShare is the fraction of the remaining reserve up to which a client counts as small.
const smallShare = 16

// admission remembers the sessions that this server could not hold. A handshake renews a session, so
// one that reconnected and failed again and again would keep its locks for ever without being able to
// work. Its handshakes get no response instead, and it moves to another server or expires.
type admission struct {
	wanted atomic.Int64 // bytes needed by a session that could not resume since the last reclaimState

	mu     sync.Mutex
	barred map[zab.SessionID]barredSession
}

type barredSession struct {
	bytes int64     // how much memory must be available before it may try again
	until time.Time // its expiry, unless another server takes it
}

// bar turns c's session away until so many bytes are available. The caller holds c.mu.
func (a *admission) bar(c *conn, bytes int64) {
	if c.Session == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.barred == nil {
		a.barred = map[zab.SessionID]barredSession{}
	}
	a.barred[c.Session] = barredSession{bytes, time.Now().Add(c.timeout() + c.m.limits.Grace)}
}

// needs returns the memory that a barred session needs, or 0.
func (a *admission) needs(id zab.SessionID) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.barred[id].bytes
}

// lift forgets a session.
func (a *admission) lift(id zab.SessionID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.barred, id)
}

// forgetEnded forgets the sessions that have ended. Local ones are not in the tree, so their timeout
// must have passed too.
func (l *Loop) forgetEnded(now time.Time) {
	a := &l.m.mem.admission
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.barred, func(id zab.SessionID, b barredSession) bool {
		_, alive := l.m.replica.Tree().Session(id)
		return !alive && now.After(b.until)
	})
}

// admitSession returns a refusal if there is no memory for the session that a handshake asks for.
func (c *conn) admitSession(frame []byte) error {
	var req wire.ConnectRequest
	d := jute.NewDecoder(frame)
	req.Decode(&d) // the Replica rejects a malformed one
	m, a := c.m, &c.m.mem.admission

	if req.SessionID == 0 {
		if m.mem.pool.AvailableForClients(memory.Newcomer) < 0 {
			return refusedMemory.With("for a new session")
		}
		return nil
	}

	need := a.needs(req.SessionID)
	switch available := m.mem.pool.AvailableForClients(memory.Resuming); {
	case need > 0 && need > available:
		if need < math.MaxInt64 {
			a.wanted.Store(need)
		}
		return refusedBarred.With("session %#x", uint64(req.SessionID))
	case available < 0:
		m.treeMu.RLock()
		_, alive := m.replica.Tree().Session(req.SessionID)
		m.treeMu.RUnlock()
		if alive {
			a.wanted.Store(connectionBytes)
		}
		return refusedMemory.With("for resuming session %#x", uint64(req.SessionID))
	}

	a.lift(req.SessionID)
	c.mu.Lock()
	c.usage.resumed = true
	c.mu.Unlock()
	return nil
}

// resuming reports whether a watch counts as one that the client had before. Some clients restore
// theirs with ordinary requests. The caller holds c.mu.
func (c *connAccount) resuming(replay bool) bool {
	return replay || (c.usage.resumed && time.Since(c.since) < (*conn)(c).timeout())
}

// WatchLimit sets no limit until the pool is full. Then only resuming sessions and clients with few
// watches may use the reserve (see memory.Claim). What counts as few shrinks with the reserve, so
// that a few clients cannot exhaust it.
func (c *connAccount) WatchLimit(replay bool) int64 {
	pool := c.m.mem.pool
	c.usage.inReserve = pool.AvailableForClients(memory.Growth) <= 0
	switch {
	case !c.usage.inReserve:
		return math.MaxInt64
	case c.resuming(replay):
		return pool.AvailableForClients(memory.Resuming)
	default:
		return pool.AvailableForClients(memory.Newcomer) / smallShare
	}
}

func (c *connAccount) RefusedWatch(replay bool) {
	m := c.m
	m.watches.lastRejected.Store(uint64(c.ID))
	m.watches.rejected.Add(1)
	if !c.resuming(replay) {
		return
	}
	// The rest of its watches is unknown. Asking for twice as much bounds the number of attempts.
	held := m.watches.held(c.ID)
	need := 2*held + connectionBytes
	if !c.usage.inReserve { // the limit for one connection, which more free memory does not raise
		need = math.MaxInt64
	} else {
		m.mem.admission.wanted.Store(need)
	}
	if replay {
		m.mem.admission.bar((*conn)(c), need)
		c.NoteRefusal(refusedWatches.With("after %s of them", human.Bytes(held)))
	}
}
