// Package memory shares a server's memory limit between its tree, clients and buffers, and reads
// input of unknown size without exhausting memory. docs/design/BOUNDS.md explains the pool.
package memory

// Limit is the memory that a server may use, in bytes. Zero means no limit.
type Limit int64

// Capacity returns the largest tree that the server should hold, or 0 without a limit. It is a
// third, because a server holds two trees while it installs the leader's snapshot, and up to two
// while it writes a snapshot under load. The last third is for buffers and watches.
func (l Limit) Capacity() int64 { return int64(l) / 3 }

// NearBudget is the share of the data budget from which servers and tools warn.
const NearBudget = 0.8

// LimitFor returns the limit to recommend for a tree of this size. It lets the tree grow by half.
func LimitFor(tree int64) Limit { return 3 * Limit(tree+tree/2) }

// TooSmallFor reports whether a configured budget is unsafe, because two such trees cannot fit.
func (l Limit) TooSmallFor(budget int64) bool { return l > 0 && budget > int64(l)/2 }

// Replay returns how many bytes of log may follow a snapshot, or 0 without a limit. A server that
// starts holds them in memory in addition to the tree.
func (l Limit) Replay() int64 { return int64(l) / 4 }

// ReplayWithTree is like Replay, for a server that starts with a tree of this size. It leaves
// memory for a second tree, because the leader may send its snapshot.
func (l Limit) ReplayWithTree(tree int64) int64 {
	usable := int64(l) / 4 * 3 // by the log and two trees
	least := int64(l) / 16     // however large the tree is
	return min(l.Replay(), max(usable-2*tree, least))
}

// Watches returns the memory that one connection's watches may use, or 0 for no limit. budget is
// the configured data budget: negative if it is disabled, and 0 if it is derived, in which case only
// the Pool limits them.
func (l Limit) Watches(budget int64) int64 {
	switch {
	case budget < 0:
		return 0
	case budget == 0:
		return min(int64(l), unlimited) * 32 // a shared watch is estimated at many times its cost
	}
	return max(l.Capacity(), budget) / 4
}

// Buffers have their full size from this limit up, where they add up to a quarter of it.
const (
	fullSize = 2 << 30
	minShare = 16 // smaller buffers would hold less than one large request
)

// Scale returns the size of a buffer that has n bytes on a large server.
func (l Limit) Scale(n int) int {
	if l <= 0 || l >= fullSize {
		return n
	}
	return max(n/minShare, int(int64(n)*int64(l)/fullSize))
}
