package conn

import (
	"context"
	"path"

	transport "quoll/transport/client"
	"quoll/transport/wire"
)

// watch is one subscriber to a persistent watch. Conn.mu guards its use.
type watch struct {
	recursive bool
	deliver   func(t wire.EventType, path string) // must not block; wire.EventNone means resync
}

// Watch sets a persistent watch and calls deliver for its events, with wire.EventNone whenever
// some may have been missed. When ctx is done or the Conn is closed, it calls end instead. Neither
// function may block or call the Conn.
func (c *Conn) Watch(ctx context.Context, p string, recursive bool, deliver func(wire.EventType, string), end func()) error {
	if err := CheckPath(p); err != nil {
		return err
	}
	w := &watch{recursive, deliver}
	c.mu.Lock()
	if c.watches[p] == nil {
		c.watches[p] = map[*watch]struct{}{}
	}
	c.watches[p][w] = struct{}{}
	c.mu.Unlock()
	if err := c.Retry(ctx, func(s *Session) error { return s.AddWatch(ctx, p, w.mode()) }); err != nil {
		c.unwatch(p, w)
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	detach := context.AfterFunc(c.ctx, cancel)
	context.AfterFunc(ctx, func() {
		detach()
		c.unwatch(p, w)
		end()
	})
	return nil
}

func (w *watch) mode() int32 {
	if w.recursive {
		return wire.AddWatchPersistentRecursive
	}
	return wire.AddWatchPersistent
}

// unwatch removes a subscriber, and the server's watch with the last one.
func (c *Conn) unwatch(p string, w *watch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if delete(c.watches[p], w); len(c.watches[p]) > 0 {
		return
	}
	delete(c.watches, p)
	// Before ZooKeeper 3.9, only WatcherAny removes a persistent watch. It takes one-shot watches
	// with it, so their waiters must set them again.
	s := c.session
	r := wire.WatcherRequest{Path: s.fullPath(p), Type: wire.WatcherAny}
	s.send(wire.OpRemoveWatches, r.Append, func(transport.Reply) {})
	s.wake(p)
}

// restoreWatches sets the watches on a new connection. Each has its own request, so no number of
// them exceeds the server's limit on a request's size. It requires mu.
func (c *Conn) restoreWatches(s *Session) {
	for p, watches := range c.watches {
		for w := range watches {
			r := wire.AddWatchRequest{Path: s.fullPath(p), Mode: w.mode()}
			s.send(wire.OpAddWatch, r.Append, func(r transport.Reply) {
				if r.Code != wire.OK { // throttled, for example
					go s.Disconnect()
				} else if _, subscribed := c.watches[p][w]; subscribed {
					w.deliver(wire.EventNone, p)
				}
			})
		}
	}
}

// dispatch passes an event to the subscribers of its znode and of its ancestors. It requires mu.
func (c *Conn) dispatch(t wire.EventType, changed string) {
	for p := changed; len(c.watches) > 0; p = path.Dir(p) {
		for w := range c.watches[p] {
			if w.recursive && t != wire.EventNodeChildrenChanged || !w.recursive && p == changed {
				w.deliver(t, changed)
			}
		}
		if len(p) <= 1 {
			return
		}
	}
}
