package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/tree"
)

// Result describes what Whole did.
type Result struct {
	Created, Overwritten, Deleted int
	Kept                          int // znodes of the file that a live ephemeral blocks
	LeftOut                       int // ephemerals of the file
}

// rounds is how often Whole compares again because something came in between.
const rounds = 20

// Whole makes the ensemble's tree equal to t: it restores what is missing or different and deletes
// what t does not have. Live ephemerals and their ancestors stay. c must be the superuser. After an
// error the restore is partial, and the next call completes it.
//
// Concurrent writes by other clients may survive or be lost. If one conflicts with a change, Whole
// compares again.
func Whole(ctx context.Context, c *client.Client, t *tree.Tree) (*Result, error) {
	result, noLimits := &Result{}, false
	var last error
	for range rounds {
		s := &Subtree{Tree: t, Path: "/", Overwrite: true, noLimits: noLimits, w: writer{policy: exact}}
		result.Kept, result.LeftOut = 0, 0
		err := s.Restore(ctx, c, result.add)
		switch {
		case errors.Is(err, client.ErrConnectionLoss): // the client looks for a connection, and some of it may have been done
			last = err
		case err != nil:
			return nil, err
		case s.w.conflict != nil:
			last = s.w.conflict
			noLimits = noLimits || s.w.overQuota
		case noLimits: // now they may come back, also one that the tree exceeds
			noLimits = false
		default:
			return result, nil
		}
	}
	return nil, fmt.Errorf("other clients keep changing the znodes being restored, or the connection keeps failing: %w", last)
}

func (r *Result) add(a Action, _ string) error {
	switch a {
	case Created:
		r.Created++
	case Overwritten:
		r.Overwritten++
	case Deleted:
		r.Deleted++
	case Kept:
		r.Kept++
	case LeftOut:
		r.LeftOut++
	case Same:
	}
	return nil
}

// Notes describes how the result differs from the file.
func (r *Result) Notes() (notes []string) {
	if r.LeftOut > 0 {
		notes = append(notes, fmt.Sprintf("%d ephemerals in the file were skipped: their sessions are gone", r.LeftOut))
	}
	if r.Kept > 0 {
		notes = append(notes, fmt.Sprintf("%d znodes in the file were not restored: a live session's ephemeral occupies their path or an ancestor's", r.Kept))
	}
	return notes
}

// Limits describe what the servers accept.
type Limits struct {
	Request int         // bytes
	Rules   *tree.Rules // for ACLs
	TTL     bool        // TTL znodes are allowed
}

// Check returns an error if the servers would reject a znode of t, so that a restore can fail
// before its first write.
func Check(t *tree.Tree, l Limits) (err error) {
	var request []byte
	top, _ := t.Lookup([]byte("/"))
	t.Preorder(top, func(id tree.NodeID, _ int) bool {
		if stat := t.Stat(id); stat.EphemeralOwner != 0 {
			return true
		}
		path, acl := t.AppendPath(id, nil), creatable(t.ACL(id))
		create := wire.CreateRequest{Path: path, Data: t.Data(id), ACL: acl}
		if tree.TTL(t.Owner(id)) > 0 {
			request = (&wire.CreateTTLRequest{CreateRequest: create}).Append(request[:0])
		} else {
			request = create.Append(request[:0])
		}
		refused := slices.IndexFunc(acl, func(entry wire.ACL) bool {
			_, code := l.Rules.FixUp([]wire.ACL{entry}, nil)
			return code != wire.OK
		})
		switch {
		case refused >= 0:
			err = fmt.Errorf("%q: its ACL has an entry of the scheme %s that this server rejects: enable the scheme in zoo.cfg",
				path, acl[refused].Scheme)
		case len(request)+headerBytes > l.Request:
			err = fmt.Errorf("%q has %d bytes, but this server limits requests to %d: "+
				"raise jute.maxbuffer on all servers, or restore offline", path, len(t.Data(id)), l.Request)
		case tree.TTL(t.Owner(id)) > 0 && !l.TTL:
			err = fmt.Errorf("%q is a TTL znode, which this server does not allow: set extendedTypesEnabled=true in zoo.cfg on all servers", path)
		case tree.MalformedQuota(path, t.Data(id)):
			err = fmt.Errorf("%q is a malformed quota, which servers no longer accept: restore offline, with quoll restore", path)
		case !tree.ValidatePath(path):
			err = fmt.Errorf("%q: not a valid znode path", path)
		}
		return err == nil
	})
	return err
}

// headerBytes are those in front of the record of a request.
const headerBytes = 8
