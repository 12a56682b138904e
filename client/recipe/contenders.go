package recipe

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"quoll/client"
	"quoll/internal/contention"
)

// Contender is a client that holds or waits for a lock, a semaphore or a leadership.
type Contender struct {
	Znode  // its Data comes from WithData or Campaign
	Path   string
	Holds  bool
	Shared bool // a reader
}

// Contenders lists the holders and then the waiters of the recipe at p, in either layout. The result is
// for diagnosis: it is not a snapshot, and can be out of date at any time. It is empty if the
// znodes at p belong to no such recipe.
func Contenders(ctx context.Context, c *client.Client, p string) ([]Contender, error) {
	b := newBase(c, p, nil)
	found, err := b.survey(ctx)
	return slices.Concat(found[:]...), err
}

// survey reads the znodes that any kind of recipe would have at b.path, and returns its contenders.
func (b *base) survey(ctx context.Context) (found [contention.Kinds][]Contender, err error) {
	data, _, err := b.client.Get(ctx, b.path)
	if err != nil {
		return found, ignore(err, client.ErrNoNode)
	}
	znodes := map[string]Znode{}
	for _, p := range contention.Parents(b.path) {
		parent := newBase(b.client, p, nil)
		loaded, err := parent.load(ctx, children)
		if err != nil {
			return found, err
		}
		maps.Copy(znodes, loaded)
	}
	stats := map[string]client.Stat{}
	for p, z := range znodes {
		stats[p] = z.Stat
	}
	all, ordered := contention.Among(b.path, data, stats)
	if !ordered {
		return found, b.exhausted()
	}
	for kind, contenders := range all {
		for _, c := range contenders {
			found[kind] = append(found[kind], Contender{Znode: znodes[c.Path], Path: c.Path, Holds: c.Holds, Shared: c.Shared})
		}
	}
	return found, nil
}

// refuseRivals fails if b.path has a contender of another kind than own, since neither would wait
// for the other. names are the path's children. Each contender lists them after it has created its
// own znode, so at least one of two rivals sees the other.
func (b *base) refuseRivals(ctx context.Context, own contention.Kind, names []string) error {
	suspicious := func(name string) bool {
		k := contention.SuggestedKind(name)
		return k != own && k != contention.NoKind
	}
	if !slices.ContainsFunc(names, suspicious) {
		return nil
	}
	found, err := b.survey(ctx)
	found[own] = nil
	if rivals := slices.Concat(found[:]...); len(rivals) > 0 {
		return fmt.Errorf("recipe: %s is in use as another kind of lock, by %q; a lock and a semaphore, or semaphores "+
			"in different layouts, do not exclude each other, so give each a path of its own", b.path, rivals[0].Path)
	}
	return err
}
