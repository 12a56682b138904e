package sim

import (
	"bytes"
	"maps"

	"quoll/replica"
	"quoll/transport/wire"
	"quoll/zab"
)

// This file gives connections their replica.Account. It mirrors account.go, cache.go and events.go
// in internal/server/clients, except that a shortage of memory is a fault rather than a measurement.

const (
	ampleBytes      = 1 << 30   // a limit that no run reaches
	streamedBytes   = 256 << 10 // before scaling: longer lists are streamed rather than shared
	eventChunkBytes = 1 << 10
)

// memoryPool is the memory that the connections of a process share.
type memoryPool struct {
	s              *server
	shortUntil     int64 // the end of a shortage
	historyLimited bool

	cache      map[replica.Version]*cacheEntry
	references int // to entries of the cache

	chunk, lastEvent []byte // the space for further event frames, and the newest one
}

func newMemoryPool(s *server) *memoryPool {
	return &memoryPool{s: s, cache: map[replica.Version]*cacheEntry{}}
}

func (p *memoryPool) short() bool { return p.s.w.now < p.shortUntil && !p.s.w.faultsOver }

// expire removes the entries that have had no reader for a whole tick.
func (p *memoryPool) expire() {
	maps.DeleteFunc(p.cache, func(_ replica.Version, e *cacheEntry) bool {
		expired := e.idle
		e.idle = e.readers == 0
		return expired && e.idle
	})
}

// encodeEvent returns the frame of an event. Successive ones are adjacent within a chunk.
func (p *memoryPool) encodeEvent(e wire.EventType, path []byte, z zab.Zxid) []byte {
	frame := wire.AppendEvent(nil, int64(z), &wire.WatcherEvent{Type: e, State: wire.StateSyncConnected, Path: path})
	if bytes.Equal(frame, p.lastEvent) {
		return p.lastEvent
	}
	if cap(p.chunk) < len(frame) {
		p.chunk = make([]byte, 0, max(len(frame), eventChunkBytes))
	}
	p.lastEvent = append(p.chunk, frame...) //nolint:gocritic // the frame takes the start of the chunk
	p.chunk = p.lastEvent[len(frame):]
	return p.lastEvent
}

// cacheEntry is a large value or list that its readers share. It implements replica.Shared.
type cacheEntry struct {
	pool    *memoryPool
	source  replica.Shared // nil once it is encoded
	bytes   []byte
	readers int
	idle    bool
}

func (e *cacheEntry) Bytes() []byte {
	if e.source != nil {
		e.bytes = e.source.Bytes()
		e.source.Release()
		e.source = nil
	}
	return e.bytes
}

func (e *cacheEntry) Release() {
	e.readers--
	e.pool.references--
}

func (e *cacheEntry) acquire() *cacheEntry {
	e.readers++
	e.pool.references++
	return e
}

// account implements replica.Account, with its optional methods.
type account struct {
	pool       *memoryPool
	watchLimit int64
}

func (a *account) Possible(int) bool { return true }

// Reserve fails during a shortage, unless the read cannot wait.
func (a *account) Reserve(_ int, urgent bool) bool {
	if urgent || !a.pool.short() {
		return true
	}
	a.pool.s.w.cover.Add("read waits for memory")
	return false
}

func (a *account) Find(v replica.Version) replica.Shared {
	e := a.pool.cache[v]
	if e == nil {
		return nil
	}
	a.pool.s.w.cover.Add("response is shared")
	return e.acquire()
}

// Share leaves the encoding to another task, unless a reader needs the bytes before that runs.
func (a *account) Share(v replica.Version, _ int, source func() replica.Shared) replica.Shared {
	if found := a.Find(v); found != nil {
		return found
	}
	s := a.pool.s
	e := &cacheEntry{pool: a.pool, source: source()}
	a.pool.cache[v] = e
	if _, encoded := e.source.(replica.Encoded); !encoded {
		s.w.cover.Add("list encoded from a view")
		s.w.after(2*s.w.plan.TickUs, s.alive(func() { e.Bytes() }))
	}
	return e.acquire()
}

func (a *account) Event(e wire.EventType, path []byte, z zab.Zxid) []byte {
	a.pool.s.w.cover.Add("event frame is shared")
	return a.pool.encodeEvent(e, path, z)
}

func (a *account) MayRetain() bool { return true }

func (a *account) HasSpareMemory() bool { return !a.pool.short() }

func (a *account) Streams(n int) bool { return n > streamedBytes>>a.pool.s.w.plan.ScaleDown }

func (a *account) WatchLimit(bool) int64 { return a.watchLimit }

func (a *account) RefusedWatch(bool) { a.pool.s.w.cover.Add("watch refused for memory") }
