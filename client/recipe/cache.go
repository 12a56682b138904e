package recipe

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"quoll/client"
	"quoll/client/internal/conn"
)

// Cache is a local copy of a subtree that follows its changes. It converges on the servers' state,
// but may skip intermediate states or show part of a transaction. While the client is disconnected
// it keeps its last contents. It omits znodes that the client may not read, and their descendants.
type Cache struct {
	base base
	stop context.CancelFunc
	done chan struct{}

	mu      sync.RWMutex
	znodes  map[string]Znode // only the goroutine that follows the changes writes it
	changed chan struct{}
}

// Znode is a cached znode. Do not modify its Data.
type Znode struct {
	Data []byte
	Stat client.Stat // as of the last read; its fields about children are not kept up to date
}

// NewCache loads the subtree at path, which need not exist, and follows it until Close. ctx bounds
// only the loading.
func NewCache(ctx context.Context, c *client.Client, path string) (*Cache, error) {
	life, stop := context.WithCancel((*conn.Conn)(c).Context())
	cache := &Cache{base: newBase(c, path, nil), stop: stop, done: make(chan struct{}), changed: make(chan struct{})}
	loading := context.AfterFunc(ctx, stop)
	events, err := c.WatchTree(life, path)
	if err == nil {
		err = cache.reload(life)
	}
	if !loading() {
		err = context.Cause(ctx)
	}
	if err != nil {
		stop()
		return nil, err
	}
	go cache.follow(life, events)
	return cache, nil
}

// Get returns the znode with this full path.
func (c *Cache) Get(path string) (z Znode, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	z, ok = c.znodes[path]
	return z, ok
}

// All returns a copy of the contents, by full path.
func (c *Cache) All() map[string]Znode {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.znodes)
}

// Changed returns a channel that is closed at the next update. Call it before reading the cache,
// so that no change falls in between.
func (c *Cache) Changed() <-chan struct{} {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.changed
}

// Close stops following the subtree. The last contents remain readable.
func (c *Cache) Close() {
	c.stop()
	<-c.done
}

func (c *Cache) follow(ctx context.Context, events <-chan client.Event) {
	defer close(c.done)
	for batch := nextEvents(events); batch != nil; batch = nextEvents(events) {
		for err := c.apply(ctx, batch); err != nil && ctx.Err() == nil; err = c.reload(ctx) {
			c.base.conn.Log().Error("cannot update a cache; retrying", "path", c.base.path, "error", err)
			select {
			case <-time.After(time.Second):
			case <-ctx.Done():
			}
		}
	}
}

// apply reads the znodes that a batch of events names.
func (c *Cache) apply(ctx context.Context, batch []client.Event) error {
	var paths []string
	for _, e := range batch {
		if e.Type == client.Resync {
			return c.reload(ctx)
		}
		paths = append(paths, e.Path)
	}
	slices.Sort(paths) // parents first
	paths = slices.Compact(paths)
	found, err := c.read(ctx, paths)
	if err != nil {
		return err
	}
	c.update(func() {
		for i, p := range paths {
			if _, parent := c.znodes[path.Dir(p)]; found[i] != nil && (parent || p == c.base.path) {
				c.znodes[p] = *found[i]
			} else {
				delete(c.znodes, p)
			}
		}
	})
	return nil
}

// reload reads the whole subtree, level by level.
func (c *Cache) reload(ctx context.Context) error {
	znodes := map[string]Znode{}
	for level := []string{c.base.path}; len(level) > 0; {
		found, err := c.read(ctx, level)
		if err != nil {
			return err
		}
		children := make([][]string, len(level))
		err = each(len(level), func(i int) error {
			if found[i] == nil || found[i].Stat.NumChildren == 0 {
				return nil
			}
			names, failure := c.base.client.Children(ctx, level[i])
			for _, name := range names {
				children[i] = append(children[i], path.Join(level[i], name))
			}
			return unlessHidden(failure)
		})
		if err != nil {
			return err
		}
		for i, z := range found {
			if z != nil {
				znodes[level[i]] = *z
			}
		}
		level = slices.Concat(children...)
	}
	c.update(func() { c.znodes = znodes })
	return nil
}

// read returns the znode at each path, or nil if it is missing or unreadable.
func (c *Cache) read(ctx context.Context, paths []string) ([]*Znode, error) {
	found := make([]*Znode, len(paths))
	return found, each(len(paths), func(i int) error {
		data, stat, err := c.base.client.Get(ctx, paths[i])
		if err == nil {
			found[i] = &Znode{data, stat}
		} else if paths[i] == c.base.path && errors.Is(err, client.ErrNoAuth) {
			return err // an empty cache would hide the mistake
		}
		return unlessHidden(err)
	})
}

func unlessHidden(err error) error { return ignore(ignore(err, client.ErrNoNode), client.ErrNoAuth) }

func (c *Cache) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}
