package server

import "quoll/replica"

// work has the requests of one connection that need the loop. The loop gives it back for reuse, so a busy connection
// allocates only one block per batch, for the bodies of the requests.
type work struct {
	handled []replica.Handled
	bytes   int // of the bodies
	cost    int // of the writes, as replica.Cost counts
}

// newWork returns a used work or a new one.
func (s *Server) newWork() *work {
	select {
	case w := <-s.spare:
		return w
	default:
		return new(work)
	}
}

func (w *work) add(h replica.Handled) {
	w.handled = append(w.handled, h)
	w.bytes += len(h.Request.Body)
	if h.Step == replica.StepSubmit {
		w.cost += replica.Cost(&h.Request)
	}
}

// copyBodies copies the bodies from the connection's read buffer into one block. This is the only copy of a request on
// this server. Without it, a request that waits for the quorum would keep a whole read buffer in memory.
func (w *work) copyBodies() {
	block := make([]byte, 0, w.bytes)
	for i := range w.handled {
		block = w.handled[i].Own(block)
	}
}

// recycleWork makes w available for reuse.
func (s *Server) recycleWork(w *work) {
	clear(w.handled)
	w.handled, w.bytes, w.cost = w.handled[:0], 0, 0
	select {
	case s.spare <- w:
	default:
	}
}

// submit gives work to the loop, and waits while the loop has too much. It reports false if the server stops.
func (s *Server) submit(w *work) bool {
	w.copyBodies()
	s.writable.Add(w.cost)
	select {
	case s.writes <- w:
		return true
	case <-s.stopped:
		return false
	}
}
