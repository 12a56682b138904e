package clients

import (
	"sync"

	"quoll/internal/memory"
	"quoll/replica"
)

// cache holds one copy of each large value or child list that clients are reading. An entry
// outlives its last reader briefly, because the clients that one change wakes do not all read at
// once.
type cache struct {
	pool *memory.Pool

	mu      sync.Mutex
	entries map[replica.Version]*cacheEntry
	idle    int64 // bytes of the entries without readers
}

const (
	idlePeriods = int(idleTime / reclaimPeriod) // for which an entry without readers is kept
	idleShare   = 8                             // such entries may take 1/8 of the responses' share
)

// cacheEntry implements replica.Shared.
type cacheEntry struct {
	cache        *cache
	version      replica.Version
	size         int64
	readers, age int // guarded by cache.mu; age is in reclaim periods

	encoding sync.WaitGroup
	bytes    []byte
}

func (c *connAccount) Find(v replica.Version) replica.Shared {
	k := &c.m.mem.cache
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.find(v)
}

func (k *cache) find(v replica.Version) replica.Shared {
	e := k.entries[v]
	if e == nil {
		return nil
	}
	e.readers++
	if e.readers == 1 {
		k.idle, e.age = k.idle-e.size, 0
	}
	return e
}

func (c *connAccount) Share(v replica.Version, size int, source func() replica.Shared) replica.Shared {
	k := &c.m.mem.cache
	k.mu.Lock()
	if found := k.find(v); found != nil {
		k.mu.Unlock()
		return found
	}

	e := &cacheEntry{cache: k, version: v, size: int64(size + len(v.Path)), readers: 1}
	e.encoding.Add(1)
	k.entries[v] = e
	crowded := k.idle > k.pool.Share(memory.Responses)/idleShare
	k.mu.Unlock()

	if crowded {
		k.expire(true)
	}
	claimed := min(e.size, c.usage.reserved-c.usage.credit) // the entry takes over the reservation
	c.usage.reserved -= claimed
	k.pool.Add(memory.Responses, e.size-claimed)

	s := source()
	encode := func() {
		e.bytes = s.Bytes()
		s.Release()
		e.encoding.Done()
	}
	if _, ready := s.(replica.Encoded); ready {
		encode()
	} else {
		c.m.wg.Go(encode) // now, so that a slow client cannot pin a view of the tree
	}
	return e
}

func (e *cacheEntry) Bytes() []byte {
	e.encoding.Wait()
	return e.bytes
}

func (e *cacheEntry) Release() {
	k := e.cache
	k.mu.Lock()
	defer k.mu.Unlock()
	e.readers--
	if e.readers == 0 {
		k.idle += e.size
		if k.pool.Shortage(memory.Responses) > 0 {
			k.remove(e)
		}
	}
}

// expire removes the entries that have had no reader for idleTime, or all that have none.
func (k *cache) expire(all bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, e := range k.entries {
		if e.readers > 0 {
			continue
		}
		e.age++
		if all || e.age > idlePeriods {
			k.remove(e)
		}
	}
}

func (k *cache) remove(e *cacheEntry) {
	delete(k.entries, e.version)
	k.idle -= e.size
	k.pool.Free(memory.Responses, e.size)
}
