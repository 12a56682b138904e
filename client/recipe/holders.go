package recipe

import (
	"cmp"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file decides whether a path is a lock or a semaphore, and who holds it. It does no I/O.

// kind is a set of recipes whose contenders wait for each other.
type kind int

const (
	noKind   kind = iota
	lockKind      // also elections
	curatorSemaphoreKind
	kazooSemaphoreKind
	kinds
)

// A semaphore's znodes: two children of its path in Curator's layout, and a sibling in kazoo's.
const (
	gateName        = "locks"
	slotsName       = "leases"
	kazooGateSuffix = "-__lock__"
)

var (
	curatorSlot = regexp.MustCompile(`(^|-)lease--?\d{10,}$`)
	kazooSlot   = regexp.MustCompile(`^[0-9a-f]{32}$`)
	// partOfAWord matches a name that only happens to end like a contender's, such as block-0000000000.
	partOfAWord = regexp.MustCompile(`\pL(lock|latch)--?\d+$`)
)

// suggestedKind returns the kind of recipe that would give a child of its path this name.
func suggestedKind(name string) kind {
	switch r, _ := parseContender(name); {
	case r != nil:
		return lockKind
	case name == slotsName:
		return curatorSemaphoreKind
	case kazooSlot.MatchString(name):
		return kazooSemaphoreKind
	}
	return noKind
}

// recipeParents returns the znodes whose children contendersAmong needs.
func recipeParents(p string) []string {
	return []string{p, path.Join(p, slotsName), path.Join(p, gateName), p + kazooGateSuffix}
}

// contendersAmong returns the holders and then the waiters at p, for each kind of recipe. data is
// that of p, and znodes has the children of recipeParents by path. ordered is false if a queue has
// run out of sequence numbers.
func contendersAmong(p string, data []byte, znodes map[string]Znode) (found [kinds][]Contender, ordered bool) {
	ordered = true
	queue := func(parent string) []Contender {
		q := queueAmong(childrenOf(parent, znodes))
		if len(q) > 0 {
			_, lowest := parseContender(q[0].Path)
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
	found[lockKind] = lock
	found[curatorSemaphoreKind] = semaphoreContenders(
		slots(path.Join(p, slotsName), curatorSlot), queue(path.Join(p, gateName)))
	if _, err := strconv.Atoi(strings.TrimSpace(string(data))); err == nil { // kazoo stores the limit there
		found[kazooSemaphoreKind] = semaphoreContenders(slots(p, kazooSlot), queue(p+kazooGateSuffix))
	}
	return found, ordered
}

// childrenOf returns the children of parent in order of arrival.
func childrenOf(parent string, znodes map[string]Znode) (all []Contender) {
	for p, z := range znodes {
		if path.Dir(p) == parent {
			all = append(all, Contender{Znode: z, Path: p})
		}
	}
	slices.SortFunc(all, func(a, b Contender) int {
		_, x := parseContender(a.Path)
		_, y := parseContender(b.Path)
		return cmp.Or(cmp.Compare(x, y), cmp.Compare(a.Stat.Czxid, b.Stat.Czxid))
	})
	return all
}

// queueAmong returns the siblings that form a queue, or nil unless one of them is certainly a
// contender. That one waits for every earlier znode that is named like one, even if it is persistent.
func queueAmong(siblings []Contender) (queue []Contender) {
	certain := false
	for _, c := range siblings {
		if r, _ := parseContender(c.Path); r != nil {
			c.Shared = r.shared
			queue = append(queue, c)
			certain = certain || (c.Stat.EphemeralOwner != 0 && !partOfAWord.MatchString(c.Path))
		}
	}
	if !certain {
		return nil
	}
	return queue
}

// semaphoreContenders lists each contender once, although the first waiter may already have a slot's
// znode. Without slots, the gate is some other lock.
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
