package server

import (
	"sync/atomic"

	"quoll/internal/flow"
)

// busyWrites is the number of writes in flight from which the loop yields before each turn. Go runs
// a woken goroutine next, so the loop would otherwise overtake the readers of other ready
// connections, and each request would get a turn and a message of its own.
const busyWrites = 4

// turns holds the event loop's inbox, and the right to run a turn. Whoever has that owns the Replica,
// and is "the loop" to all other code. The loop's goroutine has it at first and at last.
type turns struct {
	inbox chan event    // from all but client connections
	free  chan struct{} // holds a value while nobody has the right
	due   chan struct{} // wakes the loop's goroutine

	concurrent atomic.Bool // several writes have been in flight since the last tick
}

func newTurns() turns {
	return turns{inbox: make(chan event, inboxEvents), free: make(chan struct{}, 1), due: make(chan struct{}, 1)}
}

func (t *turns) acquire() { <-t.free }

func (t *turns) tryAcquire() bool {
	select {
	case <-t.free:
		return true
	default:
		return false
	}
}

func (t *turns) release() { t.free <- struct{}{} }

// hurry asks for a turn on behalf of a write. While writes come one at a time the caller runs it,
// because waking another goroutine at each step would take a fifth of their time. Concurrent writes
// are left to the loop's goroutine, which batches them. The caller must hold no lock.
func (s *Server) hurry() {
	if s.turns.concurrent.Load() || !s.turns.tryAcquire() {
		flow.Signal(s.turns.due)
		return
	}
	s.collect()
	s.turn()
	s.turns.release()
}
