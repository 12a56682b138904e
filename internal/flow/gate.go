package flow

import (
	"sync"
	"sync/atomic"
	"time"
)

// Gate blocks goroutines while a condition does not hold. A server uses it to leave client requests
// in their sockets while there is no leader. Call Init before use.
type Gate struct {
	isOpen atomic.Bool // fast path

	mu     sync.Mutex
	opened chan struct{} // closed while the gate is open, and after Shut
	shut   bool
}

// Init prepares the gate, which starts closed.
func (g *Gate) Init() { g.opened = make(chan struct{}) }

// IsOpen reports whether Pass would succeed immediately.
func (g *Gate) IsOpen() bool { return g.isOpen.Load() }

// Set opens or closes the gate. Only one goroutine may call it.
func (g *Gate) Set(open bool) {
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

// Shut closes the gate permanently and fails all calls of Pass.
func (g *Gate) Shut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.isOpen.Load() && !g.shut {
		close(g.opened)
	}
	g.shut = true
	g.isOpen.Store(false)
}

// Pass blocks until the gate is open. It reports false after timeout, when cancel is closed, or
// after Shut.
func (g *Gate) Pass(timeout time.Duration, cancel <-chan struct{}) bool {
	if g.isOpen.Load() {
		return true
	}
	g.mu.Lock()
	opened := g.opened
	g.mu.Unlock()
	t := time.NewTimer(timeout)
	defer t.Stop()
	for {
		select {
		case <-opened:
		case <-cancel:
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
