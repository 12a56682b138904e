package zab

import (
	"fmt"
	"hash/fnv"
	"slices"
)

// Joint returns the membership that is in effect while next replaces old (joint consensus). Its
// quorums must be quorums of both old and next, so they intersect every quorum of either. Two
// quorums therefore cannot make conflicting decisions, however few servers know about the change.
func Joint(old, next *Ensemble) *Ensemble {
	e := &Ensemble{old: old, next: next}
	for _, m := range slices.Concat(next.members, old.members) {
		if !e.memberSet.Has(m.ID) {
			e.memberSet.Add(m.ID)
			m.Observer = !old.IsVoter(m.ID) && !next.IsVoter(m.ID)
			e.members = append(e.members, m)
		}
		if !m.Observer && !e.voterSet.Has(m.ID) {
			e.voterSet.Add(m.ID)
			e.voters = append(e.voters, m.ID)
		}
		if old.Electable(m.ID) || next.Electable(m.ID) {
			e.electable.Add(m.ID)
		}
	}
	slices.SortFunc(e.members, func(a, b Member) int { return compareIDs(a.ID, b.ID) })
	slices.Sort(e.voters)
	return e
}

func compareIDs(a, b ServerID) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

// Change returns the two halves of a joint membership, or nil if e is not joint.
func (e *Ensemble) Change() (old, next *Ensemble) { return e.old, e.next }

// VotersDigest returns a nonzero hash of the voters' IDs, groups and weights. Observers are
// excluded because servers need not agree on them.
func (e *Ensemble) VotersDigest() uint64 {
	h := fnv.New64a()
	for _, part := range []*Ensemble{e.old, e.next} {
		if part != nil {
			_, _ = fmt.Fprintf(h, "%x\n", part.VotersDigest())
		}
	}
	for _, m := range e.members {
		if !m.Observer && e.next == nil {
			_, _ = fmt.Fprintf(h, "%d %t %d %d\n", m.ID, e.hierarchical, m.Weight, m.Group)
		}
	}
	return h.Sum64() | 1
}
