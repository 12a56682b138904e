package server

import (
	"maps"
	"net/netip"
	"slices"
	"sync"

	"quoll/internal/flow"
	"quoll/replica"
	"quoll/session"
	"quoll/zab"
)

// clientTable has all client connections of this server.
type clientTable struct {
	mu       sync.RWMutex
	conns    map[session.ConnID]*clientConn
	sessions map[zab.SessionID]*clientConn
	perIP    map[netip.Addr]int
	next     session.ConnID
	departed []zab.SessionID // sessions to report to the leader whose connections have ended

	// The fields below are used by the loop only.
	answered []*clientConn // connections with new answers
	notified []*clientConn // connections with new events and no answers
	ids      []zab.SessionID
	reportIn int
}

func (t *clientTable) init() {
	t.conns = make(map[session.ConnID]*clientConn)
	t.sessions = make(map[zab.SessionID]*clientConn)
	t.perIP = make(map[netip.Addr]int)
}

// add adds a connection, unless maxClientCnxns or maxCnxns is reached.
func (t *clientTable) add(c *clientConn, cfg *Config) *replica.Refusal {
	t.mu.Lock()
	defer t.mu.Unlock()
	ip := c.remote.Addr()
	if cfg.MaxClientCnxns > 0 && t.perIP[ip] >= cfg.MaxClientCnxns {
		r := refusedAddressLimit.With("%d", cfg.MaxClientCnxns)
		return &r
	}
	if cfg.MaxCnxns > 0 && len(t.conns) >= cfg.MaxCnxns {
		r := refusedTotalLimit.With("%d", cfg.MaxCnxns)
		return &r
	}
	t.next++
	c.ID = t.next
	t.conns[c.ID] = c
	t.perIP[ip]++
	return nil
}

// remove removes a connection. active: something came over it that the leader has not been told yet.
func (t *clientTable) remove(c *clientConn, heard bool) {
	c.mu.Lock()
	id := c.Session
	c.mu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, ok := t.conns[c.ID]; !ok {
		return
	}
	delete(t.conns, c.ID)
	if heard {
		t.departed = append(t.departed, id)
	}
	if t.sessions[id] == c {
		delete(t.sessions, id)
	}
	ip := c.remote.Addr()
	if t.perIP[ip]--; t.perIP[ip] == 0 {
		delete(t.perIP, ip)
	}
}

func (t *clientTable) count() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.conns)
}

func (t *clientTable) byID(id session.ConnID) *clientConn {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.conns[id]
}

func (t *clientTable) bySession(id zab.SessionID) *clientConn {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.sessions[id]
}

// join enters the session of a connection whose handshake is decided. An older connection of the same session is
// closed: the newest one counts.
func (t *clientTable) join(c *clientConn) {
	c.mu.Lock()
	id, opened := c.Session, c.Open()
	c.s.replica.Welcome(&c.Conn, c.s.clock())
	c.mu.Unlock()
	if opened {
		t.mu.Lock()
		old := t.sessions[id]
		if _, here := t.conns[c.ID]; here {
			t.sessions[id] = c
		}
		t.mu.Unlock()
		if old != nil && old != c {
			old.mu.Lock()
			old.End(replica.RefusedMoved) // its requests that wait must not be handled after those of c
			old.mu.Unlock()
			old.close()
		}
	}
	c.decided.Store(true)
	flow.Signal(c.changed)
}

// all returns the connections, the oldest first.
func (t *clientTable) all() []*clientConn {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.SortedFunc(maps.Values(t.conns), func(a, b *clientConn) int { return int(a.ID) - int(b.ID) })
}

func (t *clientTable) closeAll() {
	for _, c := range t.all() {
		c.close()
	}
}

func (t *clientTable) sendAllAway(r replica.Refusal) {
	for _, c := range t.all() {
		c.sendAway(r)
	}
}

// addAnswered notes that c has new answers, and addNotified that it has a new event. Server.wakeWriters gives both
// lists to the writers once per turn.
func (t *clientTable) addAnswered(c *clientConn) {
	if !c.active.Load() {
		c.active.Store(true) // its client counts the time-out from this answer, however long ago it has asked
	}
	if c.outboxLists.Or(listAnswered)&listAnswered == 0 {
		t.answered = append(t.answered, c)
	}
}

func (t *clientTable) addNotified(c *clientConn) {
	if c.outboxLists.Load() == 0 {
		c.outboxLists.Or(listNotified)
		t.notified = append(t.notified, c)
	}
}

// reportDue is called once per tick and reports whether the active sessions are to be reported to the leader.
func (t *clientTable) reportDue(every int) bool {
	if t.reportIn--; t.reportIn > 0 {
		return false
	}
	t.reportIn = every
	return true
}

// collectActive returns the sessions from which something came since the last call, also those whose connection has
// ended. It closes connections that were silent for so long that the leader may have ended their
// sessions. With all it returns every session. The next call uses the same slice again.
func (t *clientTable) collectActive(p *replica.Replica, all bool) []zab.SessionID {
	t.mu.Lock()
	t.ids, t.departed = append(t.ids[:0], t.departed...), t.departed[:0]
	t.mu.Unlock()
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, c := range t.conns {
		heard := c.active.Swap(false) || c.blocked.Load() || all
		c.mu.Lock()
		open := c.Open() && !c.ReadOnly
		silent := open && p.Silent(&c.Conn, heard)
		c.mu.Unlock()
		switch {
		case silent:
			c.sendAway(refusedSilentSession)
		case heard:
			if open {
				t.ids = append(t.ids, c.Session)
			}
		}
	}
	slices.Sort(t.ids)
	return t.ids
}

// closeUnconfirmed closes the connections whose timeout is not kept, and returns their number.
func (t *clientTable) closeUnconfirmed(kept func(timeoutMs int32) bool) (n int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, c := range t.conns {
		c.mu.Lock()
		gone := c.Open() && !c.ReadOnly && !kept(c.TimeoutMs)
		c.mu.Unlock()
		if gone && c.close() {
			n++
		}
	}
	return n
}
