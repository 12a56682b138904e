package metrics

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// SubtreeLimit is the number of top-level znodes that have their own counters. Clients choose the
// names, so the cardinality must be bounded.
const SubtreeLimit = 100

// OtherSubtrees is the label for all remaining subtrees. It cannot collide with a znode name,
// because it contains a slash.
const OtherSubtrees = "/other"

// Subtree counts the requests for one top-level znode and everything below it.
type Subtree struct {
	name         string
	Reads        atomic.Int64
	ReadBytes    atomic.Int64
	Writes       atomic.Int64
	WrittenBytes atomic.Int64

	seen int64 // number of requests at the last call of forget
}

func (t *Subtree) total() int64 { return t.Reads.Load() + t.Writes.Load() }

// Subtrees holds the counters of all subtrees. Lookups take no lock.
type Subtrees struct {
	known atomic.Pointer[map[string]*Subtree] // never changed, but replaced
	other Subtree
	mu    sync.Mutex // guards the replacement of known
}

// top returns the name of the top-level znode of a path.
func top(path []byte) []byte {
	if len(path) == 0 || path[0] != '/' {
		return nil
	}
	path = path[1:]
	if i := bytes.IndexByte(path, '/'); i >= 0 {
		path = path[:i]
	}
	return path
}

// Of returns the counters for a path.
func (s *Subtrees) Of(path []byte) *Subtree {
	name := top(path)
	if known := s.known.Load(); known != nil {
		if t := (*known)[string(name)]; t != nil {
			return t
		}
		if len(*known) >= SubtreeLimit {
			return &s.other
		}
	}
	return s.add(string(name))
}

func (s *Subtrees) add(name string) *Subtree {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := map[string]*Subtree{}
	if known := s.known.Load(); known != nil {
		next = maps.Clone(*known)
	}
	if t := next[name]; t != nil {
		return t
	}
	if len(next) >= SubtreeLimit {
		return &s.other
	}
	t := &Subtree{name: name}
	next[name] = t
	s.known.Store(&next)
	return t
}

// forget evicts, if the table is full, the subtrees with no request since the previous call.
func (s *Subtrees) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	known := s.known.Load()
	if known == nil {
		return
	}
	full, next := len(*known) >= SubtreeLimit, maps.Clone(*known)
	for name, t := range *known {
		n := t.total()
		if full && n == t.seen {
			delete(next, name)
		}
		t.seen = n
	}
	if len(next) < len(*known) {
		s.known.Store(&next)
	}
}

// all returns the subtrees by name, and what belongs to no known one at the end.
func (s *Subtrees) all() []*Subtree {
	var all []*Subtree
	if known := s.known.Load(); known != nil {
		all = slices.SortedFunc(maps.Values(*known), func(a, b *Subtree) int { return cmp.Compare(a.name, b.name) })
	}
	if s.other.total() > 0 {
		all = append(all, &s.other)
	}
	return all
}

// label returns the name of t as ZooKeeper shows it, without the slash. The root is a slash.
func (s *Subtrees) label(t *Subtree) string {
	if t == &s.other {
		return OtherSubtrees
	}
	return cmp.Or(t.name, "/")
}

// Has reports whether path belongs to t. It may return false for the root; use [Subtrees.Of] then.
func (t *Subtree) Has(path []byte) bool {
	n := 1 + len(t.name)
	return t.name != "" && len(path) >= n && string(path[1:n]) == t.name && (len(path) == n || path[n] == '/')
}
