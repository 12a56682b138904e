package replica

import (
	"quoll/replica/changelog"
	"quoll/tree"
)

// frontend is the part of a Replica that serves client connections. Many of its methods run outside
// the event loop, under the tree's read lock, so it cannot reach the election or Zab.
type frontend struct {
	cfg      Config
	tree     *tree.Tree
	rules    *tree.Rules
	watches  WatchTable
	views    ViewTable
	changes  *changelog.History `rest:"kept"` // nil if it is disabled
	now      int64              // monotonic ticks since startup, used for every deadline (R31)
	real     realTime
	features featureState
}

func (p *frontend) scale() scaleDown { return scaleDown(p.cfg.Tree.ScaleDown) }
