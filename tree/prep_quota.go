package tree

import (
	"bytes"

	"quoll/transport/wire"
)

// Pending has its own copy of all quotas, as they are after everything prepared so far. A leader's
// tree changes only by what was prepared here, so the copy stays correct without consulting the
// tree.

// QuotaWarning reports an exceeded or unparsable quota, for the operator's log.
type QuotaWarning struct {
	Path    string // the znode that the quota applies to
	Limit   string // the exceeded limit's name in zookeeper_limits; empty if the limits are unparsable
	Most    int64  // the limit's value
	Usage   int64  // usage including the write
	Refused bool   // the write was rejected
}

// maxWarnings bounds the warnings that wait for QuotaWarnings.
const maxWarnings = 16

// QuotaWarnings returns the warnings since the last call, at most one per limit. They are valid
// until the next request is prepared.
func (p *Pending) QuotaWarnings() []QuotaWarning {
	w := p.warnings
	p.warnings = w[:0]
	return w
}

func (p *Pending) warn(w QuotaWarning) {
	for i := range p.warnings {
		if old := &p.warnings[i]; old.Path == w.Path && old.Limit == w.Limit {
			*old = w
			return
		}
	}
	if len(p.warnings) < maxWarnings {
		p.warnings = append(p.warnings, w)
	}
}

// checkQuota checks a write that changes the usage at path by more. As in ZooKeeper, only the
// innermost quota applies, and even a write that reduces usage is rejected if the result still
// exceeds the limit.
func (p *Pending) checkQuota(path []byte, more quotaUsage) wire.Code {
	if len(p.quotas) == 0 {
		return wire.OK
	}
	q, ok := p.quotas.innermost(path)
	if !ok {
		return wire.OK
	}
	used := q.used.plus(more)
	if more.znodes != 0 {
		hard, soft := QuotaWarning{Limit: "countHardLimit", Most: q.hard.znodes}, QuotaWarning{Limit: "count", Most: q.soft.znodes}
		if !p.withinQuota(q.path, used.znodes, hard, soft) {
			return wire.QuotaExceeded
		}
	}
	if more.bytes != 0 {
		hard, soft := QuotaWarning{Limit: "byteHardLimit", Most: q.hard.bytes}, QuotaWarning{Limit: "bytes", Most: q.soft.bytes}
		if !p.withinQuota(q.path, used.bytes, hard, soft) {
			return wire.QuotaExceeded
		}
	}
	return wire.OK
}

// withinQuota reports whether a usage is allowed, and warns if it exceeds the soft or hard limit.
func (p *Pending) withinQuota(of string, usage int64, hard, soft QuotaWarning) bool {
	for _, w := range [...]QuotaWarning{hard, soft} {
		if w.Most >= 0 && usage > w.Most {
			w.Path = of
			w.Usage = usage
			w.Refused = w.Limit == hard.Limit && p.tree.options.EnforceQuota
			p.warn(w)
			return !w.Refused
		}
	}
	return true
}

// updateUsage updates Pending's quotas as Tree.updateUsage will update the tree's when the change
// is applied. data is the znode's data after the change.
func (p *Pending) updateUsage(path []byte, more quotaUsage, data []byte) {
	if len(p.quotas) == 0 && (more.znodes <= 0 || !bytes.HasSuffix(path, []byte(limitsName))) {
		return
	}
	if of, ok := quotaOf(path, limitsName); ok {
		p.updateQuota(string(of), more.znodes < 0, data)
		return
	}
	for q := range p.quotas.enclosing(path) {
		p.saveQuota(q.path)
	}
	p.quotas.add(path, more)
}

func (p *Pending) updateQuota(of string, ends bool, limits []byte) {
	p.saveQuota(of)
	if ends {
		p.quotas.end(of)
	} else if !p.quotas.begin(of, limits, p.usage) {
		p.warn(QuotaWarning{Path: of})
	}
}

// saveQuota notes what a quota was before the txn being prepared.
func (p *Pending) saveQuota(of string) {
	if _, saved := p.undoQuotas[of]; !saved {
		p.undoQuotas[of] = p.quotas[of]
	}
}

func (p *Pending) undoQuota() {
	for of, old := range p.undoQuotas {
		if old.path == "" {
			delete(p.quotas, of)
		} else {
			p.quotas[of] = old
		}
	}
	clear(p.undoQuotas)
}

// usage counts a subtree as it is after everything prepared so far: what the tree has, and how the overlay differs.
func (p *Pending) usage(of string) quotaUsage {
	used := p.tree.usage(of)
	applied := func(path []byte) quotaUsage {
		id, ok := p.tree.Lookup(path)
		if !ok {
			return quotaUsage{}
		}
		return quotaUsage{1, int64(p.tree.at(id).dataBytes())}
	}

	for _, change := range p.queue[p.done:] {
		e := &p.nodes[change.node]
		if e.last != change.zxid || !within(e.path, of) { // changed again, or taken back
			continue
		}
		used = used.minus(applied(e.path))
		if n := p.node(e.path); n.exists {
			used = used.plus(quotaUsage{1, int64(n.size)})
		}
	}

	// The ephemerals of a closing session are gone too, even without an entry in the overlay.
	for id := range p.sessions {
		if !p.isClosing(id) {
			continue
		}
		p.tree.EachEphemeral(id, func(path []byte) bool {
			if within(path, of) && p.find(path, p.hash(path)) == 0 {
				used = used.minus(applied(path))
			}
			return true
		})
	}
	return used
}
