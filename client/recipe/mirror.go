package recipe

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"path"
	"reflect"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"quoll/client"
	"quoll/internal/conn"
	"quoll/transport/wire"
)

// scope is what a mirror copies.
type scope int

const (
	subtree    scope = iota // the znode and its readable descendants
	children                // its children
	childNames              // its children, without their contents
)

// mirror is the engine of Cache and the Observe methods: a local copy of znodes that follows a
// recursive watch. Events are merged by path, so none is dropped and a change costs at most one read.
// Only a resync or an error makes it read everything again.
type mirror struct {
	*base
	scope scope
	ctx   context.Context // its cause is why the mirror has stopped
	stop  context.CancelCauseFunc
	done  chan struct{} // closed when follow has returned

	pendingMu sync.Mutex                // not mu, so that no reader delays the connection
	pending   map[string]wire.EventType // the latest event of each changed path
	stale     bool                      // events may have been missed
	wake      chan struct{}

	mu      sync.RWMutex
	znodes  map[string]Znode
	changed chan struct{} // closed and replaced at each update
}

// newMirror loads the znodes, and follows them until close. ctx bounds only the loading.
func newMirror(ctx context.Context, b *base, s scope) (*mirror, error) {
	m := &mirror{
		base:    b,
		scope:   s,
		pending: map[string]wire.EventType{},
		done:    make(chan struct{}),
		wake:    make(chan struct{}, 1),
		changed: make(chan struct{}),
	}
	m.ctx, m.stop = context.WithCancelCause(b.conn.Context())
	loading := context.AfterFunc(ctx, func() { m.stop(nil) })
	err := b.conn.Watch(m.ctx, b.path, conn.Subscriber{Recursive: true, Paged: true, Deliver: m.notify, End: func() {}})
	if err == nil {
		err = m.reload()
	}
	if !loading() {
		err = context.Cause(ctx)
	}
	if err != nil {
		m.stop(err)
		return nil, err
	}
	go m.follow()
	return m, nil
}

func (m *mirror) close() {
	m.stop(nil)
	<-m.done
}

// notify records an event, and never drops one. It runs in the connection's goroutine.
func (m *mirror) notify(t wire.EventType, p string) bool {
	m.pendingMu.Lock()
	defer m.pendingMu.Unlock()
	switch {
	case t == wire.EventNone:
		m.stale = true
	case m.scope == subtree || (p != m.path && path.Dir(p) == m.path):
		m.pending[p] = t
	default:
		return true
	}
	if len(m.wake) == 0 {
		m.wake <- struct{}{}
	}
	return true
}

func (m *mirror) follow() {
	defer close(m.done)
	for {
		select {
		case <-m.wake: // catch up below
		case <-m.ctx.Done():
			return
		}
		if err := m.catchUp(); err != nil && m.scope != subtree {
			m.stop(err) // unlike a Cache, an observer can report it
		} else if err != nil && m.ctx.Err() == nil {
			m.conn.Log().Error("cannot update a cache; retrying", "path", m.path, "error", err)
			m.notify(wire.EventNone, m.path)
			select {
			case <-time.After(time.Second): // try again
			case <-m.ctx.Done(): // the select above returns
			}
		}
	}
}

// catchUp applies the pending events.
func (m *mirror) catchUp() error {
	m.pendingMu.Lock()
	events, stale := m.pending, m.stale
	m.pending, m.stale = map[string]wire.EventType{}, false
	m.pendingMu.Unlock()
	if stale {
		return m.reload()
	}
	paths := slices.Sorted(maps.Keys(events)) // parents first
	found := make([]*Znode, len(paths))
	err := each(len(paths), func(i int) (failure error) {
		if events[paths[i]] != wire.EventNodeDeleted {
			found[i], failure = m.read(m.ctx, m.scope, paths[i])
		}
		return failure
	})
	if err != nil || len(paths) == 0 {
		return err
	}
	m.update(func() {
		for i, p := range paths {
			if _, parent := m.znodes[path.Dir(p)]; found[i] != nil && (parent || p == m.path || m.scope != subtree) {
				m.znodes[p] = *found[i]
			} else {
				delete(m.znodes, p)
			}
		}
	})
	return nil
}

func (m *mirror) reload() error {
	znodes, err := m.load(m.ctx, m.scope)
	if err == nil {
		m.update(func() { m.znodes = znodes })
	}
	return err
}

func (m *mirror) update(change func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change()
	close(m.changed)
	m.changed = make(chan struct{})
}

// snapshot returns a copy of the contents, and a channel that is closed at the next update.
func (m *mirror) snapshot() (map[string]Znode, <-chan struct{}) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return maps.Clone(m.znodes), m.changed
}

// load reads the znodes in a scope, level by level, and returns them by path.
func (b *base) load(ctx context.Context, s scope) (znodes map[string]Znode, err error) {
	znodes, level := map[string]Znode{}, []string{b.path}
	if s != subtree {
		level, err = b.list(ctx, s, b.path)
	}
	for err == nil && len(level) > 0 {
		found, below := make([]*Znode, len(level)), make([][]string, len(level))
		err = each(len(level), func(i int) (failure error) {
			found[i], failure = b.read(ctx, s, level[i])
			if s == subtree && found[i] != nil && found[i].Stat.NumChildren > 0 {
				below[i], failure = b.list(ctx, s, level[i])
			}
			return failure
		})
		for i, z := range found {
			if z != nil {
				znodes[level[i]] = *z
			}
		}
		level = slices.Concat(below...)
	}
	return znodes, err
}

// list returns the paths of a znode's children.
func (b *base) list(ctx context.Context, s scope, p string) ([]string, error) {
	paths, err := b.client.Children(ctx, p)
	for i, name := range paths {
		paths[i] = path.Join(p, name)
	}
	return paths, b.unlessOmitted(s, p, err)
}

// read returns a znode, or nil if it is to be omitted.
func (b *base) read(ctx context.Context, s scope, p string) (*Znode, error) {
	if s == childNames {
		return new(Znode), nil
	}
	data, stat, err := b.client.Get(ctx, p)
	if err != nil {
		return nil, b.unlessOmitted(s, p, err)
	}
	return &Znode{data, stat}, nil
}

// unlessOmitted drops the error for a missing znode, and for an unreadable one inside a subtree.
func (b *base) unlessOmitted(s scope, p string, err error) error {
	if s == subtree && p != b.path {
		err = ignore(err, client.ErrNoAuth)
	}
	return ignore(err, client.ErrNoNode)
}

// observe yields a view of the znodes in a scope, and again whenever it changes. If view fails with
// client.ErrNoNode, the mirror is about to change, and that state is skipped.
func observe[T any](ctx context.Context, b *base, s scope, view func(map[string]Znode) (T, error)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var zero T
		var last *T
		m, err := newMirror(ctx, b, s)
		if err == nil {
			defer m.close()
		}

		for err == nil {
			znodes, changed := m.snapshot()
			value, failure := view(znodes)
			err = ignore(failure, client.ErrNoNode)
			if err != nil {
				break
			}
			if failure == nil && (last == nil || !reflect.DeepEqual(value, *last)) {
				last = &value
				if !yield(value, nil) {
					return
				}
			}

			select {
			case <-changed: // take a new snapshot
			case <-m.ctx.Done(): // its cause ends the loop
			case <-ctx.Done(): // its cause ends the loop
			}
			err = cmp.Or(context.Cause(ctx), context.Cause(m.ctx))
		}
		yield(zero, err)
	}
}

// maxPipelined is the number of concurrent calls of each.
const maxPipelined = 64

// each calls f for 0 to n-1 concurrently, so that their requests are pipelined. It stops at an error.
func each(n int, f func(i int) error) error {
	calls, failed := errgroup.WithContext(context.Background())
	calls.SetLimit(maxPipelined)
	for i := 0; i < n && failed.Err() == nil; i++ {
		calls.Go(func() error { return f(i) })
	}
	return calls.Wait()
}
