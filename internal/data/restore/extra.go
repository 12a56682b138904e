package restore

import (
	"context"
	"path"

	"quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

// extra is a znode that the servers have and the tree does not have.
type extra struct {
	path    string
	parent  int32 // its place in extras; -1: the tree has the parent
	version int32 // when it was compared
	stays   bool  // it is ephemeral or above one, or it could not be deleted
	gone    bool  // somebody else has deleted it
}

// goes reports whether the znode is to be deleted.
func (e *extra) goes() bool { return !e.stays && !e.gone }

// findExtras fills extras, parents first.
func (s *Subtree) findExtras(ctx context.Context) error {
	crowded := s.w.filter(func(it *item) bool { return it.crowded })
	above := func(i int) string { return crowded[i].path }
	err := s.children(ctx, len(crowded), above, func(i int, have *wire.Children2Response) {
		if have == nil {
			return
		}
		for _, name := range have.Children {
			p := path.Join(above(i), name)
			if id, ok := s.Tree.Lookup([]byte(p)); !ok || !s.wanted(id, p) {
				s.w.extras = append(s.w.extras, extra{path: p, parent: -1})
			}
		}
	})
	for from := 0; err == nil && from < len(s.w.extras); {
		level := s.w.extras[from:]
		base := from
		from = len(s.w.extras)
		err = s.children(ctx, len(level), func(i int) string { return level[i].path }, func(i int, have *wire.Children2Response) {
			e := &s.w.extras[base+i]
			e.gone = have == nil
			if e.gone {
				return
			}
			e.stays = have.Stat.EphemeralOwner != 0
			for _, name := range have.Children {
				s.w.extras = append(s.w.extras, extra{path: path.Join(level[i].path, name), parent: int32(base + i)})
			}
		})
	}
	for i := len(s.w.extras) - 1; i >= 0; i-- {
		if e := &s.w.extras[i]; e.stays && e.parent >= 0 {
			s.w.extras[e.parent].stays = true
		}
	}
	return err
}

// children asks for the children of n znodes. found gets nil for one that is not there.
func (s *Subtree) children(ctx context.Context, n int, path func(i int) string, found func(i int, have *wire.Children2Response)) error {
	send := func(i int, done func(client.Reply)) {
		r := wire.PathWatchRequest{Path: s.w.whole(path(i))}
		s.w.client.Do(wire.OpGetChildren2, r.Append, done)
	}
	return client.Bulk(ctx, n, nil, send, func(i int, r client.Reply) error {
		var have wire.Children2Response
		d := jute.NewDecoder(r.Body)
		switch {
		case r.Err != nil:
			return r.Err
		case r.Code == wire.NoNode:
			found(i, nil)
			return nil
		case r.Code != wire.OK:
			return &client.Error{Op: wire.OpGetChildren2, Path: path(i), Code: r.Code}
		}
		have.Decode(&d)
		if d.Err() == nil {
			found(i, &have)
		}
		return d.Err()
	})
}

// deleteExtras deletes children before their parents.
func (w *writer) deleteExtras(ctx context.Context) error {
	var todo []*extra
	for i := len(w.extras) - 1; i >= 0; i-- {
		if w.extras[i].goes() {
			todo = append(todo, &w.extras[i])
		}
	}
	send := func(i int, done func(client.Reply)) {
		r := wire.PathVersionRequest{Path: w.whole(todo[i].path), Version: w.version(todo[i].version)}
		w.client.Do(wire.OpDelete, r.Append, done)
	}
	return client.Bulk(ctx, len(todo), nil, send, func(i int, r client.Reply) error {
		switch {
		case r.Err != nil:
			return r.Err
		case r.Code == wire.OK:
			w.wrote(r, len(todo[i].path))
			return nil
		case r.Code == wire.NoNode:
			todo[i].gone = true
			return nil
		}
		todo[i].stays = true
		return w.refused(wire.OpDelete, todo[i].path, r.Code)
	})
}
