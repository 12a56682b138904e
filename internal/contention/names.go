package contention

import (
	"math"
	"path"
	"strconv"
	"strings"
)

// Role is a kind of contender, known by the marker before the sequence number in its name.
type Role struct {
	Marker string
	Shared bool
	Family string // other libraries' contenders wait only for those of their own family
}

// The roles of the libraries that we know.
var (
	CuratorMutex  = &Role{"lock-", false, "mutex"} // also go-zookeeper's
	CuratorLatch  = &Role{"latch-", false, "latch"}
	CuratorWriter = &Role{"__WRIT__", false, "rw"}
	CuratorReader = &Role{"__READ__", true, "rw"}
	KazooWriter   = &Role{"__lock__", false, "kazoo"}
	KazooReader   = &Role{"__rlock__", true, "kazoo"}

	roles = []*Role{CuratorMutex, CuratorLatch, CuratorWriter, CuratorReader, KazooWriter, KazooReader}
)

// IsOurs reports whether package recipe named a znode in its default layout, so that its owner waits
// for every family. Its UUIDs have version 8, and Curator's version 4.
func IsOurs(name string) bool {
	const at = len("_c_01234567-0123")
	return len(name) > at && strings.HasPrefix(name, "_c_") && strings.HasPrefix(name[at:], "-8")
}

// SequenceDigits is the width to which servers pad a sequence number.
const SequenceDigits = 10

// ParseName returns the role and sequence number in a znode's name, or a nil role.
func ParseName(name string) (*Role, int64) {
	// The lowest numbers are a minus sign and ten digits.
	for cut := len(name) - SequenceDigits; cut >= max(0, len(name)-SequenceDigits-1); cut-- {
		for _, r := range roles {
			if strings.HasSuffix(name[:cut], r.Marker) {
				if sequence, err := strconv.ParseInt(name[cut:], 10, 32); err == nil {
					return r, sequence
				}
			}
		}
	}
	return parseBeyond32Bits(path.Base(name))
}

// parseBeyond32Bits is ParseName for a server whose counter does not overflow, such as
// ClickHouse Keeper. Such a number could also be a timestamp in an unrelated name, so it counts
// only in a name that a known library makes.
func parseBeyond32Bits(name string) (*Role, int64) {
	prefix := strings.TrimRight(name, "0123456789")
	sequence, _ := strconv.ParseInt(name[len(prefix):], 10, 64) // 0 without digits; it saturates
	if sequence <= math.MaxInt32 {
		return nil, 0
	}
	for _, r := range roles {
		known := r.Family == KazooWriter.Family || strings.HasPrefix(prefix, "_c_")
		if known && strings.HasSuffix(prefix, r.Marker) {
			return r, sequence
		}
	}
	return nil, 0
}
