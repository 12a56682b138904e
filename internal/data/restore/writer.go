package restore

import (
	"context"
	"errors"
	"sync/atomic"

	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

// Action is what a restore does with a znode.
type Action uint8

// The actions.
const (
	Same        Action = iota // it matches the backup
	Created                   // it was missing
	Overwritten               // it differed
	Kept                      // it differs, and is left alone
	LeftOut                   // it is ephemeral in the backup
	Deleted                   // the backup does not have it
)

// String returns the action as it is printed.
func (a Action) String() string {
	return [...]string{"same", "create", "overwrite", "keep", "leave out", "delete"}[a]
}

// Options are common to Subtree and Reversal.
type Options struct {
	Root   string // client.Options.Root
	DryRun bool   // only report what would be done
	// Password returns the secret with which an anonymous client protects unfinished znodes. Only
	// a restore with the same secret can finish them.
	Password func() string
	// Lagging, if set, allows sequence numbers to repeat, and receives a description of each parent
	// whose counter cannot be restored. Otherwise these are a LagError. Both precede the first write.
	Lagging func(description string)
	// Written, if set, counts the bytes that have been written.
	Written *atomic.Int64
}

// Znode is what can be restored of a znode.
type Znode struct {
	Data    []byte
	ACL     []wire.ACL
	Owner   zab.SessionID // as stored: it marks a container or TTL znode
	Counter int32         // the next sequence number
}

// policy says how a writer treats the concurrent changes of other clients.
type policy uint8

const (
	additive policy = iota // a znode that has appeared is kept, and anything else is an error
	exact                  // the caller compares again
	checked                // writes carry versions, and a znode that has changed is kept
)

// writer brings a list of znodes into their wanted state.
type writer struct {
	Options
	policy policy
	client *client.Client
	items  []item  // depth first
	extras []extra // to delete; parents first

	self  []wire.ClientInfo // the identities of client
	grant []wire.ACL        // what an interim ACL adds; nil: none is needed

	conflict    error    // the last one
	overQuota   bool     // a quota was one
	first, last zab.Zxid // of the writes
}

// item is a znode that is to come back.
type item struct {
	path   string
	want   Znode
	have   wire.Stat // on the servers, before the restore
	parent int32     // its place in items; -1: it is the top
	found  int32     // how many of its children in items the servers have
	added  int32     // how many of them are to be created
	// interimAt is the aversion, apart from 0, at which an earlier run may have left an interim ACL.
	interimAt int32
	action    Action
	advance   method    // of its counter
	public    wire.Perm // what its present ACL grants to everyone

	data    bool // differ
	acl     bool
	locked  bool // the client may not even read its ACL and Stat
	masked  bool // its ACL is equal, as far as the client may see it
	unread  bool // the client may not read its data
	dataOK  bool // its present ACL lets the client set its data
	interim bool // it has, or is about to get, an interim ACL
	fixed   bool // it is not to be changed: only its children count
	blocked bool // an ephemeral of the servers has this path, or one above
	crowded bool // the servers have children that are not in items
	atomic  bool // it is created in one transaction with all its descendants
}

// getsACL reports whether the restore writes the znode's ACL.
func (it *item) getsACL() bool { return it.action == Created || (it.action == Overwritten && it.acl) }

// run compares the items with the ensemble, lets decide revise their actions, and performs these.
func (w *writer) run(ctx context.Context, c *client.Client, overwrites bool, decide func() error) error {
	w.client = c
	if err := w.identify(ctx, overwrites); err != nil {
		return err
	}
	if w.client != c {
		defer func() { _ = w.client.Close(ctx) }() // otherwise the session expires
	}
	if err := w.compare(ctx); err != nil {
		return err
	}
	if err := decide(); err != nil {
		return err
	}
	w.group()
	if err := w.checkAccess(ctx); err != nil {
		return err
	}
	if err := w.planCounters(ctx); err != nil || w.DryRun {
		return err
	}
	for _, phase := range []func(context.Context) error{w.deleteExtras, w.write, w.settleCounters, w.seal} {
		if err := phase(ctx); err != nil {
			return incomplete{err}
		}
	}
	return nil
}

// whole is a path as the servers have it.
func (w *writer) whole(path string) []byte {
	if w.Root != "" && path == "/" {
		path = ""
	}
	return []byte(w.Root + path)
}

// wrote records a successful write.
func (w *writer) wrote(r client.Reply, bytes int) {
	if w.first == 0 {
		w.first = zab.Zxid(r.Zxid)
	}
	w.last = zab.Zxid(r.Zxid)
	if w.Written != nil {
		w.Written.Add(int64(bytes))
	}
}

// isRace reports whether another client's write can explain a refusal.
func isRace(code wire.Code) bool {
	switch code {
	case wire.NoNode, wire.NodeExists, wire.NotEmpty, wire.NoChildrenForEphemerals, wire.BadVersion:
		return true
	default:
		return false
	}
}

// refused returns the error for a rejected request, or nil if the policy lets the restore continue.
func (w *writer) refused(op wire.Op, path string, code wire.Code) error {
	err := &client.Error{Op: op, Path: path, Code: code}
	switch {
	case w.policy == additive && code == wire.NodeExists: // another client created it first
	case w.policy != additive && isRace(code):
		w.conflict = err
	case w.policy == exact && code == wire.QuotaExceeded:
		w.conflict, w.overQuota = err, true
	default:
		return err
	}
	return nil
}

// ErrIncomplete matches the errors of a restore that had begun to write.
var ErrIncomplete = errors.New("the restore is incomplete")

type incomplete struct{ error }

func (e incomplete) Unwrap() []error { return []error{e.error, ErrIncomplete} }
