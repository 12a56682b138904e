package server

import (
	"sync"
	"sync/atomic"
	"time"
)

// budget counts the bytes in some queues and makes producers wait when there are too many. It closes at the limit and
// opens again at half of it. A producer that waited then passes, even if others have used the room again. So none
// waits for ever, and the limit is exceeded only by what each of them adds at once.
type budget struct {
	limit   int
	hasRoom atomic.Bool // fast path

	mu     sync.Mutex
	used   int
	opened chan struct{} // closed while there is room
}

func (b *budget) init(limit int) {
	b.limit, b.opened = limit, make(chan struct{})
	close(b.opened)
	b.hasRoom.Store(true)
}

// add adds n bytes, or removes them when n is negative. It never waits.
func (b *budget) add(n int) {
	if n == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used += n
	switch open := b.hasRoom.Load(); {
	case open && b.used >= b.limit:
		b.opened = make(chan struct{})
		b.hasRoom.Store(false)
	case !open && b.used < b.limit/2:
		close(b.opened)
		b.hasRoom.Store(true)
	}
}

// wait waits until there is room. It reports false after patience, or when end or otherEnd is closed.
func (b *budget) wait(patience time.Duration, end, otherEnd <-chan struct{}) bool {
	if b.hasRoom.Load() {
		return true
	}
	b.mu.Lock()
	opened := b.opened
	b.mu.Unlock()
	t := time.NewTimer(patience)
	defer t.Stop()
	select {
	case <-opened:
		return true
	case <-end:
	case <-otherEnd:
	case <-t.C:
	}
	return false
}

// gate stops the requests of clients while there is no leader. Clients stay connected, and their requests stay in the
// socket.
type gate struct {
	isOpen atomic.Bool // fast path
	mu     sync.Mutex
	opened chan struct{} // closed while the gate is open
	shut   bool          // the server stops: the gate never opens again
}

func (g *gate) init() { g.opened = make(chan struct{}) }

// set opens or closes the gate. Only the loop calls it.
func (g *gate) set(open bool) {
	if g.isOpen.Load() == open {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut {
		return
	}
	g.isOpen.Store(open)
	if open {
		close(g.opened)
	} else {
		g.opened = make(chan struct{})
	}
}

// close closes the gate for ever and wakes everybody who waits.
func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.isOpen.Load() && !g.shut {
		close(g.opened)
	}
	g.shut = true
	g.isOpen.Store(false)
}

// pass waits until the gate is open. It reports false after patience, when gone is closed, or when the server stops.
func (g *gate) pass(patience time.Duration, gone <-chan struct{}) bool {
	if g.isOpen.Load() {
		return true
	}
	g.mu.Lock()
	opened := g.opened
	g.mu.Unlock()
	t := time.NewTimer(patience)
	defer t.Stop()
	for {
		select {
		case <-opened:
		case <-gone:
			return false
		case <-t.C:
			return false
		}
		g.mu.Lock()
		again, shut := g.opened, g.shut
		g.mu.Unlock()
		if shut {
			return false
		}
		if g.isOpen.Load() {
			return true
		}
		opened = again
	}
}
