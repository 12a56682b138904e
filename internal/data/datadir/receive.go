package datadir

import (
	"context"
	"io"

	"quoll/log"
	"quoll/transport/backup"
	"quoll/tree"
	"quoll/zab"
)

// Receive fetches the tree from the server at the other end of a new connection, as of a single
// txn. auth is the superuser's user:password, or empty.
func Receive(ctx context.Context, conn io.ReadWriter, auth string) (*tree.Tree, error) {
	r := &receiver{ctx: ctx, tree: tree.New(options())}
	_, err := conn.Write(backup.AppendRequest(nil, auth))
	if err == nil {
		err = backup.Receive(conn, r)
	}
	if end := context.Cause(ctx); end != nil {
		err = end
	}
	return r.tree, err
}

// receiver builds a tree from an incoming backup.
type receiver struct {
	ctx    context.Context
	tree   *tree.Tree
	result tree.Result
}

// Snapshot implements backup.Receiver.
func (r *receiver) Snapshot(z zab.Zxid, size int64, from io.Reader) error {
	err := log.ReadSnapshotFrom(from, z, size, restorer(r.ctx, &r.tree))
	return checkHeaderZxid("the snapshot", z, r.tree, err)
}

// Txn implements backup.Receiver.
func (r *receiver) Txn(t zab.Txn) error { return apply(r.tree, t, &r.result) }
