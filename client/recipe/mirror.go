package recipe

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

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
	changed chan struct{}   // closed and replaced at each update
	dirty   map[string]bool // the paths updated since an observer last set this; nil: all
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
	exists := func(i int) bool { return events[paths[i]] != wire.EventNodeDeleted }
	found, err := m.read(m.ctx, m.scope, paths, exists, unmeasured)
	if err != nil || len(paths) == 0 {
		return err
	}
	m.update(func() {
		for i, p := range paths {
			if m.dirty != nil {
				m.dirty[p] = true
			}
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
		m.update(func() { m.znodes, m.dirty = znodes, nil })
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

// snapshot returns a copy of the contents.
func (m *mirror) snapshot() map[string]Znode {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return maps.Clone(m.znodes)
}

// nextUpdate returns a channel that is closed at the next update.
func (m *mirror) nextUpdate() <-chan struct{} {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.changed
}

// load reads the znodes in a scope, level by level, and returns them by path.
func (b *base) load(ctx context.Context, s scope) (znodes map[string]Znode, err error) {
	znodes, level := map[string]Znode{}, []string{b.path}
	if s != subtree {
		level, err = b.list(ctx, s, b.path)
	}
	for err == nil && len(level) > 0 {
		var found []*Znode
		var size func(int) int
		size, err = b.sizes(ctx, s, level)
		if err == nil {
			found, err = b.read(ctx, s, level, every, size)
		}
		if err != nil {
			break
		}
		below := make([][]string, len(level))
		parents := indexes(len(level), func(i int) bool { return s == subtree && found[i] != nil && found[i].Stat.NumChildren > 0 })
		err = each(parents, noData, func(i int) (failure error) {
			below[i], failure = b.list(ctx, s, level[i])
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

// sizes returns the bytes that reading each path is expected to take. It asks the server only if
// there are so many that this saves round trips.
func (b *base) sizes(ctx context.Context, s scope, paths []string) (func(i int) int, error) {
	if s == childNames || len(paths) <= maxUnmeasured {
		return unmeasured, nil
	}
	sizes := make([]int, len(paths))
	err := each(indexes(len(paths), every), noData, func(i int) error {
		stat, err := b.client.Stat(ctx, paths[i])
		sizes[i] = int(stat.DataLength)
		return b.unlessOmitted(s, paths[i], err)
	})
	return func(i int) int { return sizes[i] }, err
}

// read returns the znodes at paths, with nil for those that are not wanted or are to be omitted.
func (b *base) read(
	ctx context.Context, s scope, paths []string, wanted func(i int) bool, size func(i int) int,
) ([]*Znode, error) {
	found := make([]*Znode, len(paths))
	return found, each(indexes(len(paths), wanted), size, func(i int) error {
		if s == childNames {
			found[i] = new(Znode)
			return nil
		}
		data, stat, err := b.client.Get(ctx, paths[i])
		if err == nil {
			found[i] = &Znode{data, stat}
		}
		return b.unlessOmitted(s, paths[i], err)
	})
}

// unlessOmitted drops the error for a missing znode, and for an unreadable one inside a subtree.
func (b *base) unlessOmitted(s scope, p string, err error) error {
	if s == subtree && p != b.path {
		err = ignore(err, client.ErrNoAuth)
	}
	return ignore(err, client.ErrNoNode)
}

// observe yields a view of the znodes in a scope whenever that differs from the last one. If the
// view fails with client.ErrNoNode, the mirror is about to change, and that state is skipped.
func observe[T any](
	ctx context.Context, b *base, s scope, newView func() func(*mirror) (value T, differs bool, err error),
) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var zero T
		view := newView()
		m, err := newMirror(ctx, b, s)
		if err == nil {
			defer m.close()
		}

		for err == nil {
			changed := m.nextUpdate()
			value, differs, failure := view(m)
			err = ignore(failure, client.ErrNoNode)
			if err != nil {
				break
			}
			if failure == nil && differs && !yield(value, nil) {
				return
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

// Bounds on the requests in flight.
const (
	maxPipelined      = 1024
	maxPipelinedBytes = 8 << 20
	maxUnmeasured     = 64 // reads of znodes whose size is unknown
)

func noData(int) int     { return 0 }
func unmeasured(int) int { return maxPipelinedBytes / maxUnmeasured }
func every(int) bool     { return true }

// indexes returns the numbers below n for which keep is true.
func indexes(n int, keep func(i int) bool) (kept []int) {
	for i := range n {
		if keep(i) {
			kept = append(kept, i)
		}
	}
	return kept
}

// each calls f concurrently for some indexes, so that their requests are pipelined. size returns the
// bytes that a call reads. It stops at an error.
func each(indexes []int, size func(i int) int, f func(i int) error) error {
	calls, failed := errgroup.WithContext(context.Background())
	calls.SetLimit(maxPipelined)
	budget := semaphore.NewWeighted(maxPipelinedBytes)
	for _, i := range indexes {
		bytes := int64(min(size(i), maxPipelinedBytes))
		if budget.Acquire(failed, bytes) != nil {
			break // Wait returns the error
		}
		calls.Go(func() error {
			defer budget.Release(bytes)
			return f(i)
		})
	}
	return calls.Wait()
}
