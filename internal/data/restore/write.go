package restore

import (
	"context"
	"slices"

	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/tree"
)

// change is a request that brings a znode back.
type change struct {
	item *item
	op   wire.Op
}

// requestBytes is the approximate size of a request, excluding its data.
const requestBytes = 200

// write performs the writes that compare found necessary. A session's requests take effect in
// order, so a parent exists before its children are created.
func (s *Subtree) write(ctx context.Context) error {
	var todo []change
	for i := range s.items {
		it := &s.items[i]
		it.interim = it.interim || s.needsInterim(it)
		switch it.action {
		case Created:
			todo = append(todo, change{it, s.createOp(it.id)})
		case Overwritten:
			if it.acl && it.interim {
				todo = append(todo, change{it, wire.OpSetACL})
			}
			if it.data {
				todo = append(todo, change{it, wire.OpSetData})
			}
			if it.acl && !it.interim {
				todo = append(todo, change{it, wire.OpSetACL})
			}
		default: // nothing is to be done
		}
	}
	size := func(i int) int { return requestBytes + len(s.Tree.Data(todo[i].item.id)) }
	send := func(i int, done func(client.Reply)) { s.client.Do(todo[i].op, s.request(&todo[i]), done) }
	return pipeline(ctx, len(todo), size, send, func(i int, r client.Reply) error {
		c := &todo[i]
		switch {
		case r.Err != nil:
			return r.Err
		case r.Code == wire.OK:
			return nil
		}
		c.item.action, c.item.interim = Kept, false
		if r.Code == wire.NodeExists && !s.exact { // another client created it first
			return nil
		}
		return s.refused(c.op, s.path(c.item.id), r.Code)
	})
}

// createOp returns the request that makes a znode of the same kind.
func (s *Subtree) createOp(id tree.NodeID) wire.Op {
	switch owner := s.Tree.Owner(id); {
	case tree.TTL(owner) > 0:
		return wire.OpCreateTTL
	case owner != 0:
		return wire.OpCreateContainer
	}
	return wire.OpCreate2
}

// request returns what appends the record of a request.
func (s *Subtree) request(c *change) func([]byte) []byte {
	path := s.whole(s.path(c.item.id))
	data := s.Tree.Data(c.item.id)
	acl := creatable(s.Tree.ACL(c.item.id))
	if c.item.interim {
		acl = slices.Concat(acl, s.grant)
	}
	create := wire.CreateRequest{Path: path, Data: data, ACL: acl}
	switch c.op {
	case wire.OpSetData:
		return (&wire.SetDataRequest{Path: path, Data: data, Version: wire.AnyVersion}).Append
	case wire.OpSetACL:
		return (&wire.SetACLRequest{Path: path, ACL: acl, Version: wire.AnyVersion}).Append
	case wire.OpCreateTTL:
		create.Flags = wire.PersistentTTL
		return (&wire.CreateTTLRequest{CreateRequest: create, TTLMs: tree.TTL(s.Tree.Owner(c.item.id))}).Append
	case wire.OpCreateContainer:
		create.Flags = wire.Container
		return create.Append
	default:
		return create.Append
	}
}
