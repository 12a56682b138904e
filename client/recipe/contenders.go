package recipe

import (
	"cmp"
	"context"
	"math"
	"path"
	"slices"

	"quoll/client"
)

// Contender is a client that holds or waits for a lock, a semaphore or a leadership.
type Contender struct {
	Znode  // its Data comes from WithData or Campaign
	Path   string
	Holds  bool
	Shared bool // a reader
}

// Contenders lists the holders and then the waiters of the recipe at p, in either layout. The result is
// for diagnosis: it is not a snapshot, and can be out of date at any time.
func Contenders(ctx context.Context, c *client.Client, p string) ([]Contender, error) {
	curator, kazoo := NewSemaphore(c, p, 1), NewSemaphore(c, p, 1, WithKazooLayout())
	all, others, err := kazoo.slots.contenders(ctx) // the children of p
	if err != nil {
		return nil, err
	}
	for i := range all {
		all[i].Holds = i == 0 || (all[i].Shared && all[i-1].Shared && all[i-1].Holds)
	}
	const kazooSlot = 32 // the length of its name
	others = slices.DeleteFunc(others, func(c Contender) bool { return len(path.Base(c.Path)) != kazooSlot })
	_, slots, err1 := curator.slots.contenders(ctx)
	gate, _, err2 := curator.gate.contenders(ctx)
	kazooGate, _, err3 := kazoo.gate.contenders(ctx)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return nil, err
	}
	return slices.Concat(all, semaphoreContenders(slots, gate), semaphoreContenders(others, kazooGate)), nil
}

// semaphoreContenders lists each contender once, although the first waiter already has a slot's znode.
func semaphoreContenders(slots, gate []Contender) []Contender {
	if n := len(slots) - 1; n >= 0 && len(gate) > 0 {
		if last, first := slots[n].Stat, gate[0].Stat; last.EphemeralOwner == first.EphemeralOwner &&
			last.Czxid > first.Czxid {
			slots = slots[:n]
		}
	}
	for i := range slots {
		slots[i].Holds = true
	}
	return append(slots, gate...)
}

// contenders returns the children of the recipe's path that form a queue, and the other ephemeral
// ones, both in order of arrival.
func (b *base) contenders(ctx context.Context) (queue, others []Contender, err error) {
	znodes, err := b.load(ctx, children)
	for p, z := range znodes {
		if r, _ := parseContender(p); r != nil {
			queue = append(queue, Contender{Znode: z, Path: p, Shared: r.shared})
		} else if z.Stat.EphemeralOwner != 0 {
			others = append(others, Contender{Znode: z, Path: p})
		}
	}
	byArrival := func(a, b Contender) int {
		_, x := parseContender(a.Path)
		_, y := parseContender(b.Path)
		return cmp.Or(cmp.Compare(x, y), cmp.Compare(a.Stat.Czxid, b.Stat.Czxid))
	}
	slices.SortFunc(queue, byArrival)
	slices.SortFunc(others, byArrival)
	if err == nil && len(queue) > 0 {
		if _, lowest := parseContender(queue[0].Path); lowest > math.MaxInt32 {
			return nil, nil, b.exhausted()
		}
	}
	return queue, others, err
}
