package server

import (
	"io"
	"sync"

	"quoll/internal/storage"
	"quoll/log"
	"quoll/tree"
	"quoll/zab"
)

// load returns the tree of a snapshot. read gives the snapshot to the function that it gets.
func (s *Server) load(read func(restore func(io.Reader) error) error) (*tree.Tree, error) {
	return storage.LoadTree(treeOptions(&s.cfg, s.boot), read)
}

// preloadedTree is the tree of the newest snapshot, loaded while the log is recovered. Both take long when there are
// many data.
type preloadedTree struct {
	zxid    zab.Zxid
	tree    *tree.Tree
	err     error
	loading sync.WaitGroup
}

// preloadBytes is the size from which a snapshot is loaded early.
const preloadBytes = 1 << 20

// preload starts to load the newest snapshot, if it is large.
func (s *Server) preload() *preloadedTree {
	e := &preloadedTree{}
	newest := log.FindEarly(s.logOptions())
	if newest == nil || newest.Size < preloadBytes {
		return e
	}
	e.zxid = newest.Zxid
	e.loading.Go(func() { e.tree, e.err = s.load(newest.Read) })
	return e
}

func (e *preloadedTree) wait() { e.loading.Wait() }

// matches reports whether this is the snapshot that the log starts from. It may be another one, if the newest was
// damaged or was never installed.
func (e *preloadedTree) matches(z zab.Zxid) bool { return e.zxid == z && e.err == nil }
