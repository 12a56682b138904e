package zab

import (
	"encoding/binary"
	"math/bits"
	"strings"
)

// Set is a set of servers. It is a value type that can be copied and compared with ==. The zero Set
// is empty, and no set contains the zero ServerID. Adding a server number above 255 allocates.
type Set struct {
	low  [4]uint64 // one bit for each number up to 255
	high string    // the larger numbers, ascending, each as highBytes big-endian bytes
}

const (
	lowNumbers = 256
	highBytes  = 8
)

// Add adds id to the set.
func (s *Set) Add(id ServerID) {
	n := id.Number()
	switch {
	case id == 0: // stands for no server, and is never in a set
	case n < lowNumbers:
		s.low[n/64] |= 1 << (n % 64)
	default:
		key := highKey(n)
		if at, found := s.find(key[:]); !found {
			s.high = s.high[:at] + string(key[:]) + s.high[at:]
		}
	}
}

// Remove removes id from the set.
func (s *Set) Remove(id ServerID) {
	n := id.Number()
	switch {
	case id == 0: // stands for no server, and is never in a set
	case n < lowNumbers:
		s.low[n/64] &^= 1 << (n % 64)
	default:
		key := highKey(n)
		if at, found := s.find(key[:]); found {
			s.high = s.high[:at] + s.high[at+highBytes:]
		}
	}
}

// Has reports whether id is in the set.
func (s Set) Has(id ServerID) bool {
	n := id.Number()
	if n < lowNumbers {
		return id != 0 && s.low[n/64]&(1<<(n%64)) != 0
	}
	key := highKey(n)
	_, found := s.find(key[:])
	return found
}

// highKey encodes a number for Set.high. The encoded keys sort in numeric order.
func highKey(n uint64) (key [highBytes]byte) {
	binary.BigEndian.PutUint64(key[:], n)
	return key
}

// find returns the offset of key in high, or the offset at which to insert it.
func (s *Set) find(key []byte) (at int, found bool) {
	for ; at < len(s.high); at += highBytes {
		if c := strings.Compare(s.high[at:at+highBytes], string(key)); c >= 0 {
			return at, c == 0
		}
	}
	return at, false
}

// Len returns the number of servers in the set.
func (s Set) Len() int {
	n := len(s.high) / highBytes
	for _, word := range s.low {
		n += bits.OnesCount64(word)
	}
	return n
}

// SubsetOf reports whether every server of s is in t.
func (s Set) SubsetOf(t Set) bool { return s.intersect(t) == s }

func (s Set) intersect(t Set) Set {
	for i := range s.low {
		s.low[i] &= t.low[i]
	}
	if s.high == t.high {
		return s
	}
	for at := 0; at < len(s.high); {
		if _, found := t.find([]byte(s.high[at : at+highBytes])); found {
			at += highBytes
		} else {
			s.high = s.high[:at] + s.high[at+highBytes:]
		}
	}
	return s
}
