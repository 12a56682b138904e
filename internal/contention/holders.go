// Package contention decides whether a path is a lock or a semaphore, and who holds it. It does no
// I/O, so that the client's recipes and the admin page share it.
package contention

import (
	"cmp"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quoll/transport/wire"
)

// Contender is a znode that holds or waits.
type Contender struct {
	Path   string
	Stat   wire.Stat
	Holds  bool
	Shared bool // a reader
}

// Kind is a set of recipes whose contenders wait for each other.
type Kind int

// The kinds, and their number.
const (
	NoKind Kind = iota
	Lock        // also elections
	CuratorSemaphore
	KazooSemaphore
	Kinds
)

// A semaphore's znodes: two children of its path in Curator's layout, and a sibling in kazoo's.
const (
	GateName        = "locks"
	SlotsName       = "leases"
	KazooGateSuffix = "-__lock__"
)

var (
	curatorSlot = regexp.MustCompile(`(^|-)lease--?\d{10,}$`)
	kazooSlot   = regexp.MustCompile(`^[0-9a-f]{32}$`)
	// partOfAWord matches a name that only happens to end like a contender's, such as
	// block-0000000000.
	partOfAWord = regexp.MustCompile(`\pL(lock|latch)--?\d+$`)
)

// SuggestedKind returns the kind of recipe that would give a child of its path this name.
func SuggestedKind(name string) Kind {
	switch r, _ := ParseName(name); {
	case r != nil:
		return Lock
	case name == SlotsName:
		return CuratorSemaphore
	case kazooSlot.MatchString(name):
		return KazooSemaphore
	}
	return NoKind
}

// MayContend reports whether a znode with this name can be a contender. Among ignores all others.
func MayContend(name string) bool {
	r, _ := ParseName(name)
	return r != nil || kazooSlot.MatchString(name) || (strings.Contains(name, "lease-") && curatorSlot.MatchString(name))
}

// Parents returns the znodes whose children Among needs.
func Parents(p string) []string {
	return []string{p, path.Join(p, SlotsName), path.Join(p, GateName), p + KazooGateSuffix}
}

// Among returns the holders and then the waiters at p, for each kind of recipe. data is
// that of p, and znodes has the children of Parents by path. ordered is false if a queue has
// run out of sequence numbers.
func Among(p string, data []byte, znodes map[string]wire.Stat) (found [Kinds][]Contender, ordered bool) {
	ordered = true
	queue := func(parent string) []Contender {
		q := queueAmong(childrenOf(parent, znodes))
		if len(q) > 0 {
			_, lowest := ParseName(q[0].Path)
			ordered = ordered && lowest <= math.MaxInt32
		}
		return q
	}
	slots := func(parent string, name *regexp.Regexp) []Contender {
		return slices.DeleteFunc(childrenOf(parent, znodes), func(c Contender) bool {
			return c.Stat.EphemeralOwner == 0 || !name.MatchString(path.Base(c.Path))
		})
	}

	lock := queue(p)
	for i := range lock {
		lock[i].Holds = i == 0 || (lock[i].Shared && lock[i-1].Shared && lock[i-1].Holds)
	}
	found[Lock] = lock
	found[CuratorSemaphore] = semaphoreContenders(
		slots(path.Join(p, SlotsName), curatorSlot), queue(path.Join(p, GateName)))
	if _, err := strconv.Atoi(strings.TrimSpace(string(data))); err == nil { // kazoo stores the limit there
		found[KazooSemaphore] = semaphoreContenders(slots(p, kazooSlot), queue(p+KazooGateSuffix))
	}
	return found, ordered
}

// childrenOf returns the children of parent in order of arrival.
func childrenOf(parent string, znodes map[string]wire.Stat) (all []Contender) {
	for p, stat := range znodes {
		if path.Dir(p) == parent {
			all = append(all, Contender{Path: p, Stat: stat})
		}
	}
	slices.SortFunc(all, func(a, b Contender) int {
		_, x := ParseName(a.Path)
		_, y := ParseName(b.Path)
		return cmp.Or(cmp.Compare(x, y), cmp.Compare(a.Stat.Czxid, b.Stat.Czxid))
	})
	return all
}

// queueAmong returns the siblings that form a queue, or nil unless one of them is certainly a
// contender. That one waits for every earlier znode that is named like one, even if it is
// persistent.
func queueAmong(siblings []Contender) (queue []Contender) {
	certain := false
	for _, c := range siblings {
		if r, _ := ParseName(c.Path); r != nil {
			c.Shared = r.Shared
			queue = append(queue, c)
			certain = certain || (c.Stat.EphemeralOwner != 0 && !partOfAWord.MatchString(c.Path))
		}
	}
	if !certain {
		return nil
	}
	return queue
}

// semaphoreContenders lists each contender once, although the first waiter may already have a
// slot's znode. Without slots, the gate is some other lock.
func semaphoreContenders(slots, gate []Contender) []Contender {
	if len(slots) == 0 {
		return nil
	}
	last := slots[len(slots)-1].Stat
	if len(gate) > 0 && last.EphemeralOwner == gate[0].Stat.EphemeralOwner && last.Czxid > gate[0].Stat.Czxid {
		slots = slots[:len(slots)-1]
	}
	for i := range slots {
		slots[i].Holds = true
	}
	return append(slots, gate...)
}
