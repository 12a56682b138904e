package session

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"quoll/zab"
)

// Expiry finds the sessions whose clients were silent for their timeout. Only a leader has one
// (R25); its time is the leader's count of ticks, which never jumps (R31, ZOOKEEPER-2774).
//
// The leader hears of a client through the server that the client is connected to. A session expires when its
// timeout has passed since the last message of its client and the server has reported since then without naming it.
// If the server does not report (it died or is cut off), it may still have answered its client until the end of its
// lease (Grant), and the client counts its timeout from that answer. So the session then expires one timeout after
// the end of the lease. See Lease for the server's side.
//
// Sessions expire in buckets: a session touched at t expires at the first multiple of the bucket's length that
// is later than t + timeout, so never early. Touch only stores the new deadline and leaves the session in its
// bucket. When that bucket is due, the session either expires or moves to the bucket of its deadline: one move per
// timeout, however often the session is touched.
type Expiry struct {
	bucketTicks int64
	entries     map[zab.SessionID]uint32 // live sessions
	slots       []deadline
	free        []uint32
	buckets     map[int64][]uint32 // by edge number; every slot in use is in exactly one
	firstBucket int64              // no bucket before this one has slots
	spare       []uint32           // memory of the last bucket, for the next new one
	ids         []zab.SessionID    // scratch of Advance
	servers     map[uint64]*server `rest:"kept"` // by Boot
	longest     int64              // timeout of any session so far
}

// deadline says when a session expires.
type deadline struct {
	id      zab.SessionID
	server  uint64 // that its client is connected to, by Boot; 0: not known yet
	expires int64  // tick at which its timeout has passed since the last message
	bucket  int64  // number of the bucket that holds the slot, at most that of expires
	timeout int32  // ticks
	removed bool   // the slot is free once its bucket is due
}

// server is what the leader knows about a server that has clients.
type server struct {
	reported int64 // its report of active clients covers the time up to this tick
	leaseEnd int64 // it may answer its clients until this tick without asking the leader again
}

// NewExpiry returns an Expiry without sessions whose buckets are bucketTicks long.
func NewExpiry(bucketTicks int64) *Expiry {
	if bucketTicks <= 0 {
		panic("session: a bucket of expiry needs a length")
	}
	return &Expiry{
		bucketTicks: bucketTicks,
		entries:     make(map[zab.SessionID]uint32),
		buckets:     make(map[int64][]uint32),
		servers:     make(map[uint64]*server),
	}
}

// edge returns the number of the first edge later than t ticks.
func (e *Expiry) edge(t int64) int64 { return t/e.bucketTicks + 1 }

// Len returns the number of sessions.
func (e *Expiry) Len() int { return len(e.entries) }

// Add inserts a session, or gives a known one a new timeout in ticks, which begins now. now is never less than in
// any call before.
//
// When a client reconnects with a shorter timeout, the old one holds until the session is touched again, because
// the client relies on it until it has the answer.
func (e *Expiry) Add(id zab.SessionID, timeoutTicks, now int64) {
	timeout := int32(min(max(timeoutTicks, 0), math.MaxInt32))
	e.longest = max(e.longest, int64(timeout))
	if slot, ok := e.entries[id]; ok {
		s := &e.slots[slot]
		s.expires = max(s.expires, now+int64(max(s.timeout, timeout)))
		s.timeout = timeout
		return
	}
	e.insert(deadline{id: id, timeout: timeout, expires: now + int64(timeout)})
}

// insert puts a session into a free slot and its bucket.
func (e *Expiry) insert(s deadline) {
	slot := uint32(len(e.slots))
	if n := len(e.free); n > 0 {
		slot, e.free = e.free[n-1], e.free[:n-1]
	} else {
		e.slots = append(e.slots, deadline{})
	}
	e.slots[slot] = s
	e.entries[s.id] = slot
	e.addToBucket(slot, e.edge(s.expires))
}

func (e *Expiry) addToBucket(slot uint32, edge int64) {
	e.slots[slot].bucket = edge
	if len(e.buckets) == 0 || edge < e.firstBucket {
		e.firstBucket = edge
	}
	bucket, ok := e.buckets[edge]
	if !ok {
		bucket, e.spare = e.spare[:0], nil
	}
	e.buckets[edge] = append(bucket, slot)
}

// Touch starts the timeout of a session again, because its client has sent something. It returns false when the
// session is not known: it has expired or is being closed, and a touch must not bring it back.
func (e *Expiry) Touch(id zab.SessionID, now int64) bool {
	slot, ok := e.entries[id]
	if ok {
		e.extend(slot, now)
	}
	return ok
}

func (e *Expiry) extend(slot uint32, now int64) {
	s := &e.slots[slot]
	s.expires = now + int64(s.timeout)
	if e.edge(s.expires) < s.bucket { // a shorter timeout is due before the bucket that holds the slot
		again := *s
		s.removed = true
		e.insert(again)
	}
}

// TouchAt is Touch for a session in a server's report. It returns whether the client is known to be connected to
// that server. A late report of a server that the client has left never shortens the deadline.
func (e *Expiry) TouchAt(id zab.SessionID, server uint64, now int64) bool {
	slot, ok := e.entries[id]
	if !ok {
		return true
	}
	if s := &e.slots[slot]; s.server != server {
		s.expires = max(s.expires, now+int64(s.timeout))
		return false
	}
	e.extend(slot, now)
	return true
}

// Move stores to which server the client of a session is connected.
func (e *Expiry) Move(id zab.SessionID, server uint64) {
	if slot, ok := e.entries[id]; ok {
		e.slots[slot].server = server
	}
}

// Report stores that a server has reported all clients that were active up to a tick.
func (e *Expiry) Report(boot uint64, upTo int64) {
	s := e.serverOf(boot)
	s.reported = max(s.reported, upTo)
}

// Grant stores until which tick a server may answer its clients without asking the leader again.
func (e *Expiry) Grant(boot uint64, until, now int64) {
	s := e.serverOf(boot)
	s.leaseEnd = max(s.leaseEnd, until)
	maps.DeleteFunc(e.servers, func(_ uint64, s *server) bool { return s.leaseEnd+e.longest < now }) // these no longer delay any expiry
}

func (e *Expiry) serverOf(boot uint64) *server {
	s := e.servers[boot]
	if s == nil {
		s = &server{}
		e.servers[boot] = s
	}
	return s
}

// clientSilent reports whether the client of a session whose timeout has passed was silent, and not just its server.
func (e *Expiry) clientSilent(s *deadline, now int64) bool {
	at := e.servers[s.server]
	return at == nil || at.reported >= s.expires || now >= at.leaseEnd+int64(s.timeout)
}

// Each calls f with every session, in no order, and with the tick at which it expires if it is not touched.
func (e *Expiry) Each(f func(id zab.SessionID, at int64)) {
	for id, slot := range e.entries {
		f(id, e.edge(e.slots[slot].expires)*e.bucketTicks)
	}
}

// Remove forgets a session.
func (e *Expiry) Remove(id zab.SessionID) {
	if slot, ok := e.entries[id]; ok {
		e.slots[slot].removed = true
		delete(e.entries, id)
	}
}

// Reset gives every session its full timeout from now on.
func (e *Expiry) Reset(now int64) {
	for i := range e.slots {
		s := &e.slots[i]
		s.expires = max(s.expires, now+int64(s.timeout))
	}
}

// Advance removes sessions whose deadline has come, at most limit of them, and calls expired for each, ordered by
// deadline and then by id. The others stay for the next call and can be touched until then. expired may use e.
func (e *Expiry) Advance(now int64, limit int, expired func(id zab.SessionID)) {
	for limit > 0 && len(e.buckets) > 0 && e.firstBucket <= now/e.bucketTicks {
		edge := e.firstBucket
		e.firstBucket++
		bucket, ok := e.buckets[edge]
		if !ok {
			continue
		}
		delete(e.buckets, edge)
		if rest := e.splitBucket(bucket, edge, now, limit); len(rest) > 0 {
			e.buckets[edge] = rest
			e.firstBucket = edge
		} else {
			e.spare = bucket
		}
		limit -= len(e.ids)
		for _, id := range e.ids {
			expired(id)
		}
	}
}

// splitBucket sorts the sessions of a due bucket. Those that expire go to e.ids, at most limit of them; the rest of
// them is returned. Those that were touched, or whose server must report first, move to a later bucket.
func (e *Expiry) splitBucket(bucket []uint32, edge, now int64, limit int) (rest []uint32) {
	expired := bucket[:0]
	for _, slot := range bucket {
		switch s := &e.slots[slot]; {
		case s.removed:
			e.free = append(e.free, slot)
		case e.edge(s.expires) > edge:
			e.addToBucket(slot, e.edge(s.expires))
		case !e.clientSilent(s, now):
			e.addToBucket(slot, now/e.bucketTicks+1)
		default:
			expired = append(expired, slot)
		}
	}
	slices.SortFunc(expired, func(a, b uint32) int { return cmp.Compare(e.slots[a].id, e.slots[b].id) })
	n := min(limit, len(expired))
	e.ids = e.ids[:0]
	for _, slot := range expired[:n] {
		id := e.slots[slot].id
		e.ids = append(e.ids, id)
		delete(e.entries, id)
		e.free = append(e.free, slot)
	}
	return expired[n:]
}
