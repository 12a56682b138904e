package conn

import (
	"cmp"
	"context"
	"path"
	"time"

	transport "quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

// Subscriber receives the events of a persistent watch. Its functions may not block or call the Conn.
type Subscriber struct {
	Recursive bool
	// Paged lets responses overtake a long replay. Otherwise such a replay ends with a resync.
	Paged bool
	// Deliver takes an event, or wire.EventNone whenever some may have been missed. It reports false
	// if it had to drop the event.
	Deliver func(t wire.EventType, path string) bool
	// End is called last, when the context is done or the Conn is closed.
	End func()
}

// watch is one subscriber to a persistent watch. Conn.mu guards its use.
type watch struct {
	Subscriber
	path      string
	stream    *stream // takes the place of Deliver for Follow
	isSet     bool    // it has been restored on the current connection
	announced bool    // its stream has had Resumed or Restarted for that connection
	progress
}

// watched is a path with subscribers. Conn.mu guards it, and orders the requests that set its watches.
//
// Before ZooKeeper 3.9, a connection has one watch per path, of the kind that it set last
// (ZOOKEEPER-4466). So a weaker kind never follows a stronger one: a recursive watch is always set
// directly after a plain persistent one, and a watched path gets no one-shot watch.
type watched struct {
	subscribers map[*watch]struct{}
	recursive   bool // a recursive watch has been requested on this connection
}

// modes returns the watches to request, in order, for a subscriber.
func (e *watched) modes(w *watch) (modes []int32) {
	if !e.recursive {
		modes = append(modes, wire.AddWatchPersistent)
	}
	e.recursive = e.recursive || w.Recursive
	if e.recursive {
		modes = append(modes, wire.AddWatchPersistentRecursive)
	}
	return modes
}

// Watch sets a persistent watch.
func (c *Conn) Watch(ctx context.Context, p string, sub Subscriber) error {
	if err := CheckPath(p); err != nil {
		return err
	}
	w := &watch{Subscriber: sub, path: p}
	if err := c.Retry(ctx, func(s *Session) error { return c.subscribe(ctx, s, p, w) }); err != nil {
		c.unwatch(p, w)
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	detach := context.AfterFunc(c.ctx, cancel)
	context.AfterFunc(ctx, func() {
		detach()
		c.unwatch(p, w)
		sub.End()
	})
	return nil
}

// subscribe adds a subscriber, and waits until the server has set its watch. It is idempotent.
func (c *Conn) subscribe(ctx context.Context, s *Session, p string, w *watch) (err error) {
	c.mu.Lock()
	if s != c.session { // the new session has restored its watches without this one
		c.mu.Unlock()
		return transport.ErrSessionExpired
	}
	s.probe()
	var waits []func(context.Context) error
	modes := c.addSubscriber(w).modes(w)
	for i, mode := range modes {
		r := wire.AddWatchRequest{Path: s.fullPath(p), Mode: mode}
		done := make(chan transport.Reply, 1)
		s.Do(wire.OpAddWatch, r.Append, func(r transport.Reply) {
			if r.Failure() == nil && i == len(modes)-1 {
				c.mu.Lock()
				w.trackFrom(s, r.Zxid)
				c.mu.Unlock()
			}
			done <- transport.Reply{Code: r.Code, Err: r.Err}
		})
		waits = append(waits, result(wire.OpAddWatch, p, done, func(*jute.Decoder) {}))
	}
	c.mu.Unlock()
	for _, wait := range waits {
		err = cmp.Or(err, wait(ctx))
	}
	return err
}

// addSubscriber requires mu.
func (c *Conn) addSubscriber(w *watch) *watched {
	e := c.watches[w.path]
	if e == nil {
		e = &watched{subscribers: map[*watch]struct{}{}}
		c.watches[w.path] = e
	}
	e.subscribers[w] = struct{}{}
	return e
}

// subscribed requires mu.
func (c *Conn) subscribed(w *watch) bool {
	e := c.watches[w.path]
	if e == nil {
		return false
	}
	_, ok := e.subscribers[w]
	return ok
}

// unwatch removes a subscriber, and the server's watch with the last one.
func (c *Conn) unwatch(p string, w *watch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.watches[p]
	if e == nil {
		return
	}
	delete(e.subscribers, w)
	if len(e.subscribers) > 0 {
		return
	}
	delete(c.watches, p)
	// Before ZooKeeper 3.9, only WatcherAny removes a persistent watch. It takes one-shot watches
	// with it, so their waiters must set them again.
	s := c.session
	r := wire.WatcherRequest{Path: s.fullPath(p), Type: wire.WatcherAny}
	if !c.cfg.Transport.FollowConfig || string(r.Path) != transport.ConfigPath {
		s.send(wire.OpRemoveWatches, r.Append, func(transport.Reply) {})
	}
	s.wake(p)
}

// restoreWatches sets the watches on a new connection. Each has its own request, so no number of
// them exceeds the server's limit on a request's size. It requires mu.
func (c *Conn) restoreWatches(s *Session) {
	if !s.refused {
		s.refusedSince = time.Time{}
	}
	s.refused = false
	for p, e := range c.watches {
		e.recursive = false
		for w := range e.subscribers {
			modes := e.modes(w)
			for i, mode := range modes {
				r := wire.AddWatchRequest{Path: s.fullPath(p), Mode: mode}
				s.send(wire.OpAddWatch, r.Append, func(r transport.Reply) {
					if r.Code != wire.OK { // throttled, for example
						c.refused(s, p, r.Code)
					} else if c.subscribed(w) && i == len(modes)-1 {
						w.restored(s, r.Zxid)
					}
				})
			}
		}
	}
}

// restored records that w's watch has been set at zxid. It delivers a resync unless w has resumed,
// and notifies a stream either way.
func (w *watch) restored(s *Session, zxid int64) {
	w.isSet = true
	switch {
	case w.stream == nil && !w.tracked:
		w.Deliver(wire.EventNone, w.path)
		w.trackFrom(s, zxid)
	case w.stream == nil || w.announced: // no stream is waiting for an announcement
	case w.live:
		w.announce(Resumed)
	case !w.tracked && !w.strict():
		w.trackFrom(s, zxid)
		w.announce(Restarted)
	}
}

// refused reports that a server has not restored a watch, and tries another. It requires mu.
func (c *Conn) refused(s *Session, p string, code wire.Code) {
	if s.refused {
		return
	}
	s.refused = true
	if s.refusedSince.IsZero() {
		s.refusedSince = time.Now()
		c.cfg.Log.Error("the ZooKeeper server refused to restore a watch, so changes are missed; trying other servers",
			"server", s.Server(), "path", p, "watches", len(c.watches), "error", code)
	}
	go s.Disconnect()
}

// expireIfRefused keeps a session disconnected until it has expired, once no server has accepted
// its watches for a whole timeout. Each reconnect would renew it, and it would keep its locks
// indefinitely while it sees no changes. It runs in the transport's goroutine, after a disconnect.
func (c *Conn) expireIfRefused(s *Session) {
	c.mu.Lock()
	hopeless := s.refused && time.Since(s.refusedSince) >= s.Timeout()
	c.mu.Unlock()
	if !hopeless {
		return
	}
	c.cfg.Log.Error("no ZooKeeper server has room for the session's watches; letting it expire", "session", s.SessionID())
	select {
	case <-time.After(time.Until(s.LastContact().Add(s.Timeout()))): // the session has timed out
	case <-c.ctx.Done(): // do not delay Close
	}
}

// inferChildrenChanged supplies the events of a plain watch that a recursive one has replaced. The
// servers that replace watches are those whose events have no zxid. It requires mu.
func (c *Conn) inferChildrenChanged(s *Session, e transport.Event) {
	if e.Zxid < 0 && e.Path != "/" && (e.Type == wire.EventNodeCreated || e.Type == wire.EventNodeDeleted) {
		if parent := c.watches[path.Dir(e.Path)]; parent != nil && parent.recursive {
			c.dispatch(s, transport.Event{Type: wire.EventNodeChildrenChanged, Path: path.Dir(e.Path), Zxid: e.Zxid})
		}
	}
}

// dispatch passes an event to the waiters and subscribers of its znode, and to the subscribers of
// its ancestors. It requires mu.
func (c *Conn) dispatch(s *Session, event transport.Event) {
	s.wake(event.Path)
	for p := event.Path; len(c.watches) > 0; p = path.Dir(p) {
		if e := c.watches[p]; e != nil {
			for w := range e.subscribers {
				if (w.Recursive && event.Type != wire.EventNodeChildrenChanged) || (!w.Recursive && p == event.Path) {
					w.receive(event)
				}
			}
		}
		if len(p) <= 1 {
			return
		}
	}
}
