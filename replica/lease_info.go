package replica

import (
	"quoll/transport/jute"
	"quoll/zab"
)

// leaseInfo is what a lease request or grant carries in its password field. v0.11.0 reads the
// same layout and ignores what follows it, so new fields go at the end.
type leaseInfo struct {
	mark     byte
	bytes    int64 // in a request, the sender's capacity; in a grant, the budget
	smallest zab.ServerID
	capacity int64 // of smallest

	own, common features // of the sender, and of all members
}

// The first byte says which of the two it is.
const (
	grantMark   = 1
	requestMark = 2
)

// The encoded sizes up to and including each group of fields.
const (
	leaseLimitsEnd   = 1 + 3*8
	leaseFeaturesEnd = leaseLimitsEnd + 2
)

// encode omits the groups at the end that are zero.
func (l leaseInfo) encode() []byte {
	b := []byte{l.mark}
	if l == (leaseInfo{mark: l.mark}) {
		return b
	}
	b = jute.AppendLong(jute.AppendLong(jute.AppendLong(b, l.bytes), int64(l.smallest)), l.capacity)
	if l.own|l.common == 0 {
		return b
	}
	return append(b, byte(l.own), byte(l.common))
}

// decodeLeaseInfo returns the zero value unless text starts with mark.
func decodeLeaseInfo(mark byte, text []byte) (l leaseInfo) {
	if len(text) == 0 || text[0] != mark {
		return l
	}
	l.mark = mark
	if len(text) >= leaseLimitsEnd {
		d := jute.NewDecoder(text[1:])
		l.bytes = d.Long()
		l.smallest = zab.ServerID(d.Long())
		l.capacity = d.Long()
	}
	if len(text) >= leaseFeaturesEnd {
		l.own, l.common = features(text[leaseLimitsEnd]), features(text[leaseLimitsEnd+1])
	}
	return l
}

// leaseInfo describes this server. A request, too, names the smallest voter, which a leader that
// has just started may not know.
func (p *Replica) leaseInfo(mark byte, bytes int64) leaseInfo {
	return leaseInfo{mark, bytes, p.budget.Smallest, p.budget.Capacity, p.features.own, p.features.common}
}
