package clients

import (
	"sync/atomic"

	"quoll/internal/memory"
	"quoll/replica"
)

const (
	// probeBytes is the memory of all probes together.
	probeBytes = 96 * connectionBytes

	// tlsProbeBytes is the part that TLS connections may take. Their handshakes are slow, so clients
	// that keep reconnecting would otherwise hold all of it.
	tlsProbeBytes = 64 * connectionBytes
)

// probes counts the connections that were accepted although they do not fit in the pool, so that a
// full server still responds to four-letter words. Their allowance does not depend on how far the
// pool is overdrawn, because the tree and existing connections grow without asking.
type probes struct{ bytes atomic.Int64 }

// admit accepts c if it fits in the pool or as a probe. uncharged is the part of its fixed charge
// that the pool does not count yet. Only the goroutine that accepts or reads c may call it.
func (p *probes) admit(c *conn, uncharged int) *replica.Refusal {
	p.release(c)
	if c.m.mem.pool.AvailableForClients(memory.Resuming) >= int64(uncharged) {
		return nil
	}
	var limit int64 = probeBytes
	if c.usage.base > connectionBytes {
		limit = tlsProbeBytes
	}
	c.probeCharge = int32(c.usage.base)
	if p.bytes.Add(int64(c.probeCharge)) > limit {
		p.release(c)
		return new(refusedMemory.With("for another connection"))
	}
	return nil
}

// release ends c's time as a probe, if it is one.
func (p *probes) release(c *conn) {
	p.bytes.Add(-int64(c.probeCharge))
	c.probeCharge = 0
}
