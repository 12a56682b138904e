package restore

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

// Change is what an incident did to one znode, according to a log.
type Change struct {
	Path string
	Zxid zab.Zxid   // of the incident's last transaction on it
	Want *Znode     // what it would be without the incident; nil: absent
	Left *wire.Stat // its zxids and versions as the incident left it; nil: deleted
	// Back is Left, except for the parts that later writes have returned to what the incident left.
	Back wire.Stat

	Data, ACL bool // what the incident left differs from Want
	// OnlyAsParent means that the znode itself is not reversed. If it is missing, and Want is set,
	// it is created for the sake of its descendants.
	OnlyAsParent bool
	// Conflict, if set, is why the znode must not be written, whatever the ensemble has now.
	Conflict string
	// Reversed means that the log ends with the znode as in Want.
	Reversed bool
}

// Outcome is what a Reversal did with a znode.
type Outcome struct {
	Path     string
	Action   Action // never LeftOut
	Conflict string // why it was Kept
}

// The conflicts that only the ensemble shows.
const (
	ChangedSince = "it has changed since"
	DeletedSince = "it was deleted since"
	createdSince = "it was created again since"
	parentGone   = "its parent was deleted since"
	occupied     = "an ephemeral znode has taken its place or an ancestor's"
	hasChildren  = "it has other children"
	cannotRead   = "its ACL does not let this client read it"
	raced        = "another client changed it during the undo"
)

// ErrForeign means that the ensemble has not executed the log that the changes come from.
var ErrForeign = errors.New("the source is not from this ensemble, or the ensemble was restored to an earlier moment")

// Reversal takes changes back, and keeps every znode that has changed again. It can be run again:
// what it has reversed matches Want.
type Reversal struct {
	Options
	// Changes are in depth-first order, and include all their ancestors.
	Changes []Change

	w         writer
	conflicts []string // by item
}

// Run performs the reversal, and returns the outcome of each change, parents first.
func (r *Reversal) Run(ctx context.Context, c *client.Client) ([]Outcome, error) {
	r.w = writer{Options: r.Options, policy: checked, items: make([]item, len(r.Changes))}
	r.conflicts = make([]string, len(r.Changes))
	var family []int32 // the places of the znodes above the next one
	for i := range r.Changes {
		change := &r.Changes[i]
		it := item{path: change.Path, parent: -1, fixed: change.Want == nil}
		for len(family) > 0 && r.Changes[family[len(family)-1]].Path != path.Dir(it.path) {
			family = family[:len(family)-1]
		}
		if len(family) > 0 {
			it.parent = family[len(family)-1]
		}
		if change.Want != nil {
			it.want = *change.Want
		}
		if change.Left != nil {
			it.interimAt = change.Back.Aversion + 1
		}
		r.w.items[i], family = it, append(family, int32(i))
	}
	overwrites := slices.ContainsFunc(r.Changes, func(c Change) bool { return c.Data && c.ACL })
	if err := r.w.run(ctx, c, overwrites, r.decide); err != nil {
		return nil, err
	}
	return r.outcomes(), nil
}

// Zxids returns the zxids of the first and the last write that Run knows to have succeeded. They
// are all of one session.
func (r *Reversal) Zxids() (first, last zab.Zxid) { return r.w.first, r.w.last }

// decide turns the result of the comparison into actions.
func (r *Reversal) decide() error {
	items := r.w.items
	for i := range items {
		it := &items[i]
		if contradicts(&r.Changes[i], it) {
			return fmt.Errorf("%w: %s is older there than transaction %v", ErrForeign, it.path, r.Changes[i].Zxid)
		}
		missing := it.action == Created
		it.action, r.conflicts[i] = verdict(&r.Changes[i], it)
		if it.action == Created && it.parent >= 0 && items[it.parent].action == LeftOut {
			it.action, r.conflicts[i] = Kept, parentGone
		}
		if missing && it.action != Created {
			it.action = LeftOut // it stays missing
		}
	}

	// Children first: a znode is needed as a parent, or can be deleted, depending on its children.
	gained := make([]int32, len(items))
	for i := range slices.Backward(items) {
		it := &items[i]
		switch {
		case it.action == Created && r.Changes[i].OnlyAsParent && gained[i] == 0:
			it.action = LeftOut
		case it.action == Deleted && it.have.NumChildren+gained[i] > 0:
			it.action, r.conflicts[i] = Kept, hasChildren
		case it.action == Created && it.parent >= 0:
			gained[it.parent]++
		case it.action == Deleted:
			gained[it.parent]--
		}
	}
	for _, it := range r.w.filter(func(it *item) bool { return it.action == Deleted }) {
		r.w.extras = append(r.w.extras, extra{path: it.path, version: it.have.Version})
	}
	return nil
}

// contradicts reports whether the ensemble has a znode that the change has not reached.
func contradicts(c *Change, it *item) bool {
	switch {
	case c.OnlyAsParent || it.have.Czxid == 0:
		return false // nothing is known about one of the two
	case c.Left == nil:
		return it.have.Czxid < c.Zxid
	}
	return it.have.Mzxid < c.Left.Mzxid
}

// verdict returns what to do with a znode that has been compared, and the conflict if it is kept.
// For Overwritten, it leaves in the item which parts to write.
func verdict(c *Change, it *item) (Action, string) {
	missing := it.action == Created
	switch {
	case c.OnlyAsParent && missing && c.Want != nil:
		return Created, ""
	case c.OnlyAsParent, missing && c.Want == nil:
		return Same, ""
	case it.blocked && c.Want == nil:
		return Same, "" // the znode that the incident created is gone
	case it.blocked:
		return Kept, occupied
	case missing && c.Left != nil:
		return Kept, DeletedSince
	case missing && c.Conflict != "":
		return Kept, c.Conflict
	case missing:
		return Created, ""
	case it.locked && c.Reversed:
		return Same, ""
	case it.locked:
		return Kept, cannotRead
	}
	return verdictOnExisting(c, it)
}

func verdictOnExisting(c *Change, it *item) (Action, string) {
	left := c.Left
	if left != nil && !it.unread && !it.masked {
		left = &c.Back
	}
	sameZnode := left != nil && it.have.Czxid == left.Czxid
	dataAsLeft := sameZnode && it.have.Mzxid == left.Mzxid && it.have.Version == left.Version
	aclAsLeft := sameZnode && it.have.Aversion == left.Aversion
	if c.Want == nil {
		if dataAsLeft && aclAsLeft && c.Conflict == "" {
			return Deleted, ""
		}
		return Kept, ChangedSince
	}

	// Where the client may not see a part, the log speaks for it.
	it.data = it.data && (!it.unread || !c.Reversed)
	it.acl = it.acl && (!it.masked || (!c.Reversed && c.Left != nil))
	if dataAsLeft {
		it.data = c.Data && !isUsage(it.path)
	}
	if aclAsLeft {
		it.acl, it.interim = c.ACL, false
	}
	switch {
	case !it.data && !it.acl:
		return Same, ""
	case !sameZnode:
		return Kept, createdSince
	case c.Conflict != "":
		return Kept, c.Conflict
	case it.data && !dataAsLeft, it.acl && !aclAsLeft:
		return Kept, ChangedSince
	}
	return Overwritten, ""
}

func (r *Reversal) outcomes() (all []Outcome) {
	extras := r.w.extras
	for i := range r.w.items {
		it := &r.w.items[i]
		o := Outcome{Path: it.path, Action: it.action, Conflict: r.conflicts[i]}
		if it.action == Deleted {
			if extras[0].stays {
				o.Action = Kept
			}
			extras = extras[1:]
		}
		switch {
		case r.Changes[i].OnlyAsParent && it.action != Created:
			continue
		case o.Conflict != "":
			o.Action = Kept
		case o.Action == Kept:
			o.Conflict = raced
		case o.Action == LeftOut:
			o.Action = Same
		}
		all = append(all, o)
	}
	return all
}
