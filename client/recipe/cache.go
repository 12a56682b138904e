package recipe

import (
	"context"
	"slices"

	"quoll/client"
)

// Cache is a local copy of a subtree that follows its changes. It converges on the servers' state,
// but may skip intermediate states or show part of a transaction. While the client is disconnected
// it keeps its last contents. It omits znodes that the client may not read, and their descendants.
// It notices changes to ACLs only when it reloads, which it does in each new session.
type Cache struct{ mirror *mirror }

// Znode is a copy of a znode.
type Znode struct {
	Data []byte
	Stat client.Stat // as of the last read; its fields about children are not kept up to date
}

// NewCache loads the subtree at path, which need not exist, and follows it until Close. ctx bounds
// only the loading.
func NewCache(ctx context.Context, c *client.Client, path string) (*Cache, error) {
	b := newBase(c, path, nil)
	m, err := newMirror(ctx, &b, subtree)
	if err != nil {
		return nil, err
	}
	return &Cache{m}, nil
}

// Get returns a copy of the znode with this full path.
func (c *Cache) Get(path string) (z Znode, ok bool) {
	c.mirror.mu.RLock()
	defer c.mirror.mu.RUnlock()
	z, ok = c.mirror.znodes[path]
	z.Data = slices.Clone(z.Data)
	return z, ok
}

// All returns a copy of the contents, by full path.
func (c *Cache) All() map[string]Znode {
	znodes, _ := c.mirror.snapshot()
	for p, z := range znodes {
		z.Data = slices.Clone(z.Data)
		znodes[p] = z
	}
	return znodes
}

// Changed returns a channel that is closed at the next update. Call it before reading the cache,
// so that no change falls in between.
func (c *Cache) Changed() <-chan struct{} {
	c.mirror.mu.RLock()
	defer c.mirror.mu.RUnlock()
	return c.mirror.changed
}

// Close stops following the subtree. The last contents remain readable.
func (c *Cache) Close() { c.mirror.close() }
