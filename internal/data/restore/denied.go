package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

// DeniedError means that an ACL forbids a write that is needed. Nothing has been written.
type DeniedError struct {
	Refusal *client.Error // the first one
	More    int
	// MaybeUnfinished means that the ACL may be an interim one, for another password.
	MaybeUnfinished bool
}

// Error implements error.
func (e *DeniedError) Error() string {
	what := map[wire.Op]string{wire.OpSetData: "overwriting", wire.OpSetACL: "setting the ACL of", wire.OpDelete: "deleting"}
	text := fmt.Sprintf("%s %s is not allowed by the ACL", cmp.Or(what[e.Refusal.Op], "creating"), e.Refusal.Path)
	if e.Refusal.Op != wire.OpSetData && e.Refusal.Op != wire.OpSetACL {
		text += " of its parent"
	}
	if e.More > 0 {
		text += fmt.Sprintf(", and %d more writes are refused", e.More)
	}
	return text
}

// Unwrap returns the first refusal.
func (e *DeniedError) Unwrap() error { return e.Refusal }

// publicPerms returns the permissions that an ACL gives every client.
func publicPerms(acl []wire.ACL) (perms wire.Perm) {
	for _, entry := range acl {
		if entry.Scheme == zab.SchemeWorld {
			perms |= entry.Perms
		}
	}
	return perms
}

// probe is a write whose permission is in doubt.
type probe struct {
	op   wire.Op
	item *item
}

// probes returns the writes that depend on a present ACL which does not allow them to everyone. One
// create stands for all below the same parent.
func (w *writer) probes() (probes []probe) {
	asked := map[int32]bool{}
	for i := range w.items {
		it := &w.items[i]
		parent := &item{} // nothing is known about that of the top
		if it.parent >= 0 {
			parent = &w.items[it.parent]
		}
		ask := func(op wire.Op, of *item, perm wire.Perm) {
			if of.public&perm == 0 {
				probes = append(probes, probe{op, it})
			}
		}
		switch {
		case it.getsACL() && it.action != Created, it.interim:
			ask(wire.OpSetACL, it, wire.PermAdmin)
		case it.action == Overwritten:
			ask(wire.OpSetData, it, wire.PermWrite)
		case it.action == Deleted:
			ask(wire.OpDelete, parent, wire.PermDelete)
		case it.action == Created && !parent.getsACL() && !asked[it.parent]:
			asked[it.parent] = true
			ask(wire.OpCreate, parent, wire.PermCreate)
		}
	}
	return probes
}

// checkAccess asks the servers whether the ACLs allow the writes. A client cannot tell: it does not
// see the hashes of digests, or whether ACLs are enforced.
func (w *writer) checkAccess(ctx context.Context) error {
	if w.policy == exact {
		return nil
	}
	if err := w.client.CheckACL(w.grant); err != nil && len(w.filter(w.needsInterim)) > 0 {
		return err
	}
	probes := w.probes()
	var denied *DeniedError
	send := func(i int, done func(client.Reply)) { w.sendProbe(probes[i], done) }
	err := client.Bulk(ctx, len(probes), nil, send, func(i int, r client.Reply) error {
		p := probes[i]
		code, err := r.Code, r.Err
		if p.op == wire.OpCreate {
			_, code, err = multiOutcome(r)
		}
		switch {
		case err != nil || code != wire.NoAuth: // the write itself reports any other obstacle
		case denied != nil:
			denied.More++
		default:
			denied = &DeniedError{Refusal: &client.Error{Op: p.op, Path: p.item.path, Code: code}}
			denied.MaybeUnfinished = w.maybeUnfinished(p.item)
		}
		return err
	})
	if err != nil || denied == nil {
		return err
	}
	return denied
}

// maybeUnfinished reports whether a znode or its parent has an interim ACL, or hides its ACL.
func (w *writer) maybeUnfinished(it *item) bool {
	family := []*item{it}
	if it.parent >= 0 {
		family = append(family, &w.items[it.parent])
	}
	return slices.ContainsFunc(family, func(it *item) bool { return it.locked || it.interim })
}

// sendProbe sends a write that cannot succeed, for a reason that servers check after the ACL.
func (w *writer) sendProbe(p probe, done func(client.Reply)) {
	other := func(version int32) int32 { return min(version, 0) - 2 } // and never wire.AnyVersion
	path, have := w.whole(p.item.path), &p.item.have
	switch p.op {
	case wire.OpSetData:
		w.client.Do(p.op, (&wire.SetDataRequest{Path: path, Version: other(have.Version)}).Append, done)
	case wire.OpSetACL:
		r := wire.SetACLRequest{Path: path, ACL: creatable(p.item.want.ACL), Version: other(have.Aversion)}
		w.client.Do(p.op, r.Append, done)
	case wire.OpDelete:
		w.client.Do(p.op, (&wire.PathVersionRequest{Path: path, Version: other(have.Version)}).Append, done)
	default:
		w.sendMulti(doomed([]wire.MultiOp{{Op: wire.OpCreate, Path: path, ACL: wire.OpenACL}}), done)
	}
}
