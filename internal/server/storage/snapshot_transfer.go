package storage

import (
	"fmt"
	"io"
	"slices"
	"sync"

	"quoll/log"
	"quoll/tree"
	"quoll/zab"
)

// loadTree builds the tree of a snapshot. read must pass the snapshot's contents to restore.
func loadTree(opts tree.Options, read func(restore func(io.Reader) error) error) (t *tree.Tree, err error) {
	err = read(func(file io.Reader) error {
		return log.ReadAhead(file, func(r io.Reader) (err error) {
			t, err = tree.Restore(opts, r)
			return err
		})
	})
	return t, err
}

// receiver implements transport.Storage, whose methods are safe for concurrent use, and holds the
// trees of received snapshots until one is installed.
type receiver struct {
	log  *log.Log
	opts *Options

	mu sync.Mutex
	// In order of arrival. There can be several, because one installation may still be waiting for
	// the disk when the next leader sends another snapshot.
	trees []*tree.Tree
}

// OpenSnapshot implements transport.Storage.
func (r *receiver) OpenSnapshot(z zab.Zxid) (io.ReadCloser, int64, error) {
	return r.log.OpenSnapshot(z)
}

// Read implements transport.Storage.
func (r *receiver) Read(from, to zab.Zxid, f func([]zab.Txn) error) error {
	return r.log.Read(from, to, f)
}

// ReceiveSnapshot implements transport.Storage. It stores the leader's snapshot and builds its
// tree. The live tree stays in use until the new epoch is durable (R10).
func (r *receiver) ReceiveSnapshot(z zab.Zxid, size int64, from io.Reader) error {
	if err := r.opts.Directories.check(r.opts.Config.DataDir); err != nil {
		return err // waiting would leave a link behind with each attempt to sync
	}
	t, err := loadTree(r.opts.Tree, func(restore func(io.Reader) error) error {
		return r.log.ReceiveSnapshot(z, size, from, restore)
	})
	if err != nil {
		if fatal := r.log.Err(); fatal != nil {
			r.opts.Fail(fatal)
		}
		return err
	}
	if t.Applied() != z {
		return fmt.Errorf("snapshot %v holds the tree of %v", z, t.Applied())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trees = append(r.trees, t)
	return nil
}

// TakeReceived returns the received tree at z, and discards those that arrived before it.
func (r *receiver) TakeReceived(z zab.Zxid) *tree.Tree {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.trees, func(t *tree.Tree) bool { return t.Applied() == z })
	if i < 0 {
		panic("quoll: install of snapshot " + z.String() + ", which was not received")
	}
	t := r.trees[i]
	r.trees = slices.Delete(r.trees, 0, i+1)
	return t
}

// DropReceived discards all received trees, once the leader that sent them is gone.
func (r *receiver) DropReceived() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trees = nil
}
