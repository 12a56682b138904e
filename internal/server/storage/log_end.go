package storage

import (
	"context"
	"sync"

	"quoll/zab"
)

// logEnd is the last durable zxid. The tree may be ahead of it (R16), so whatever stores or reads
// applied state on disk waits for it. It is safe for concurrent use.
type logEnd struct {
	mu      sync.Mutex
	zxid    zab.Zxid
	changed chan struct{} // nil while nobody waits
}

func (e *logEnd) set(z zab.Zxid) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if z != e.zxid && e.changed != nil {
		close(e.changed)
		e.changed = nil
	}
	e.zxid = z
}

// await blocks until the log is durable up to z, or ctx ends.
func (e *logEnd) await(ctx context.Context, z zab.Zxid) error {
	for {
		e.mu.Lock()
		if z <= e.zxid {
			e.mu.Unlock()
			return nil
		}
		if e.changed == nil {
			e.changed = make(chan struct{})
		}
		changed := e.changed
		e.mu.Unlock()
		select {
		case <-changed: // check again
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
