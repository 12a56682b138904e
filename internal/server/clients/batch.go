package clients

import "quoll/replica"

const (
	queuedBatches = 256 // waiting for the loop; their bytes count against RequestBytes
	spareBatches  = 64  // kept for reuse, 11 KB each
)

// Batch holds consecutive requests of one connection that need the event loop. Batches are reused,
// so a busy connection allocates only one block per batch, for the request bodies.
type Batch struct {
	handled []replica.Handled
	bytes   int // total size of the request bodies
	cost    int // total replica.Cost of the writes
}

// newBatch returns an empty batch, reusing one if possible.
func (m *Manager) newBatch() *Batch {
	select {
	case b := <-m.spare:
		return b
	default:
		return new(Batch)
	}
}

// add appends a request and returns its cost.
func (b *Batch) add(h replica.Handled) (cost int) {
	b.handled = append(b.handled, h)
	b.bytes += len(h.Request.Body)
	if h.Step == replica.StepSubmit {
		cost = replica.Cost(&h.Request)
	}
	b.cost += cost
	return cost
}

// copyBodies copies the request bodies from the connection's read buffer into one block. This is
// the only time the server copies a request. Otherwise a request that waits for the quorum would
// pin a whole read buffer.
func (b *Batch) copyBodies() {
	block := make([]byte, 0, b.bytes)
	for i := range b.handled {
		block = b.handled[i].Own(block)
	}
}

// recycle makes b available for reuse.
func (l *Loop) recycle(b *Batch) {
	clear(b.handled)
	b.handled = b.handled[:0]
	b.bytes = 0
	b.cost = 0
	select {
	case l.m.spare <- b: // kept for reuse
	default: // there are enough spares
	}
}

// submit hands b to the loop, blocking while its queue is full. It reports false if the server
// stops.
func (m *Manager) submit(b *Batch) bool {
	b.copyBodies()
	select {
	case m.batches <- b:
		m.submitted()
		return true
	case <-m.stopped:
		return false
	}
}

// Batches returns the channel on which connections hand their batches to the loop.
func (l *Loop) Batches() <-chan *Batch { return l.batches }

// Proceed passes the requests in b to the Replica. The caller must not use b afterwards.
func (l *Loop) Proceed(b *Batch, act *replica.Actions) {
	l.openCost += b.cost // the connection has charged it to writable
	for i := range b.handled {
		l.m.replica.Proceed(&b.handled[i], act)
	}
	l.recycle(b)
}
