package browser

import (
	"cmp"
	"path"

	"quoll/internal/contention"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// contender is a znode that holds or waits for a lock, an election or a semaphore.
type contender struct {
	Name  string  `json:"name"`
	Path  string  `json:"path"` // a semaphore's contenders need not be its children
	Kind  string  `json:"kind"`
	Holds bool    `json:"holds"`
	Owner string  `json:"owner"` // empty, like Data, if the viewer may not read the znode
	Data  content `json:"data"`
}

// candidate is a child that is named like a contender.
type candidate struct {
	name     string
	sequence int64
}

// candidates are the first page of those among one znode's children.
type candidates struct {
	first   []candidate
	omitted int
}

func candidatesAmong(children tree.List) (c candidates) {
	for child := range children.All {
		if name := string(child); contention.MayContend(name) {
			_, sequence := contention.ParseName(name)
			c.first = keepFirst(c.first, candidate{name, sequence}, func(a, b candidate) int {
				return cmp.Or(cmp.Compare(a.sequence, b.sequence), cmp.Compare(a.name, b.name))
			})
			c.omitted++
		}
	}
	c.omitted -= len(c.first)
	return c
}

// describeQueue sets the holders and waiters at p, as quoll holders lists them. byParent has the
// candidates under contention.Parents. Each one's own ACL decides what the viewer learns of it.
func (b *Browser) describeQueue(z *znode, ids []zab.AuthID, p string, byParent map[string]candidates) {
	stats, data := map[string]wire.Stat{}, map[string]content{}
	for parent, candidates := range byParent {
		for _, c := range candidates.first {
			child := path.Join(parent, c.name)
			b.ReadTree(func(*tree.Tree) {
				if found, code := b.Inspect(ids, []byte(child)); code != wire.NoNode {
					stats[child], data[child] = found.Stat, newContent(found.Data, maxContender, hexLine)
				}
			})
		}
	}
	found, ordered := contention.Among(p, []byte(z.Data.Text), stats)
	if !ordered {
		z.Notices = append(z.Notices, "This lock has run out of sequence numbers, so its contenders have no order.")
		return
	}
	families, omitted := map[string]bool{}, map[string]int{}
	foreign := false // some contender may wait only for its own family
	for kind, contenders := range found {
		for _, c := range contenders {
			foreign = foreign || contention.Kind(kind) != contention.Lock || !contention.IsOurs(path.Base(c.Path))
			name, family := describeRole(contention.Kind(kind), c.Path)
			families[family] = true
			omitted[path.Dir(c.Path)] = byParent[path.Dir(c.Path)].omitted
			z.Queue = append(z.Queue, contender{
				Name: path.Base(c.Path), Path: c.Path, Kind: name, Holds: c.Holds, Owner: owner(&c.Stat), Data: data[c.Path],
			})
		}
	}
	z.Mixed, z.Contenders = foreign && len(families) > 1, len(z.Queue)
	for _, n := range omitted {
		z.Contenders += n
	}
	z.Queue = z.Queue[:min(len(z.Queue), pageSize)]
}

// describeRole returns what a contender asks for, and the family of recipes that it waits for.
func describeRole(kind contention.Kind, p string) (name, family string) {
	switch role, _ := contention.ParseName(p); {
	case kind == contention.CuratorSemaphore:
		return "semaphore", "Curator semaphore"
	case kind == contention.KazooSemaphore:
		return "semaphore", "kazoo semaphore"
	case role == contention.CuratorLatch:
		return "election", role.Family
	case role.Shared:
		return "shared", role.Family
	default:
		return "exclusive", role.Family
	}
}
