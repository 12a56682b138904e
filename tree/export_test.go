package tree

import "maps"

// In every test of this package quotas of two znodes are large.
func init() { retainUsageZnodes = 2 }

// KnowsQuotas reports whether p has the quotas that its tree has, which must be so when nothing is outstanding.
func (p *Pending) KnowsQuotas() bool { return maps.Equal(p.quotas, p.tree.quotas) }

// Resolve exports resolve.
func (t *Tree) Resolve(path []byte) (NodeID, uint64) { return t.resolve(path) }

// PathHash exports pathHash.
var PathHash = pathHash

// PrefetchZnodes exports prefetchZnodes.
const PrefetchZnodes = prefetchZnodes
