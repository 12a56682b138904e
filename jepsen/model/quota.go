package model

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// A path has a quota when the znode /zookeeper/quota + path + /zookeeper_limits exists. The usage
// is recomputed whenever it is needed.

// hasQuota reports whether there is a quota of exactly this path. The root and what is below /zookeeper have none.
func (t *Tree) hasQuota(path string) bool {
	if !strings.HasPrefix(path, "/") || path == "/" || strings.HasPrefix(path+"/", "/zookeeper/") {
		return false
	}
	_, ok := t.znodes["/zookeeper/quota"+path+"/zookeeper_limits"]
	return ok
}

// usage counts the znodes at and below path, and the bytes of their data.
func (t *Tree) usage(path string) (znodes, bytes int64) {
	for p, n := range t.znodes {
		if strings.HasPrefix(p+"/", path+"/") {
			znodes++
			bytes += int64(len(n.data))
		}
	}
	return znodes, bytes
}

// Shown returns the data that clients read from a znode. For the zookeeper_stats sibling of a
// quota's limits, that is the current usage rather than the stored data.
func (t *Tree) Shown(path string) []byte {
	of, ok := t.measured(path)
	if !ok {
		return t.znodes[path].data
	}
	znodes, bytes := t.usage(of)
	return fmt.Appendf(nil, "count=%d,bytes=%d", znodes, bytes)
}

// measured returns the path whose usage a znode shows, if it shows one.
func (t *Tree) measured(path string) (of string, ok bool) {
	of, isStats := strings.CutSuffix(path, "/zookeeper_stats")
	of, inQuota := strings.CutPrefix(of, "/zookeeper/quota")
	return of, isStats && inQuota && t.hasQuota(of)
}

// revealedBy returns the path whose usage a znode shows, or whose children the znode's own are named after.
func (t *Tree) revealedBy(path string) (of string, ok bool) {
	if of, ok = t.measured(path); ok {
		return of, true
	}
	of, inQuota := strings.CutPrefix(path, "/zookeeper/quota")
	return cmp.Or(of, "/"), inQuota && !t.hasQuota(of) && len(t.children(path)) > 0
}

// exceedsQuota reports whether a create or a setData at path would go over a hard limit. Only the quota of the longest path
// counts, and of its limits those on what the write changes.
func (t *Tree) exceedsQuota(op *history.Op, path string) bool {
	of := path
	for ; !t.hasQuota(of); of = parentOf(of) {
		if of == parentOf(of) {
			return false
		}
	}
	znodes, bytes := t.usage(of)
	limits := t.znodes["/zookeeper/quota"+of+"/zookeeper_limits"].data
	more := int64(len(op.Data) - len(t.znodes[path].data))
	over := func(name string, usage int64) bool {
		most := limit(string(limits), name)
		return most >= 0 && usage > most
	}
	return (op.Kind != wire.OpSetData && over("countHardLimit", znodes+1)) || (more != 0 && over("byteHardLimit", bytes+more))
}

// limit finds a number in a text like "count=-1,bytes=-1=;byteHardLimit=100;countHardLimit=3". The last one of a name counts;
// what is no number is no limit, which is -1.
func limit(limits, name string) int64 {
	most := int64(-1)
	for field := range strings.SplitSeq(strings.ReplaceAll(limits, ";", ","), ",") {
		if parts := strings.Split(field, "="); len(parts) > 1 && parts[0] == name {
			if n, err := strconv.ParseInt(parts[1], 10, 64); err == nil {
				most = n
			}
		}
	}
	return most
}

var (
	quotaZnode = regexp.MustCompile(`^/zookeeper/quota(/.+)?/zookeeper_(limits|stats)$`)
	quotaField = regexp.MustCompile(`^[^=]+=(?:([^=]+)|=+[^=])`) // a name, and a value unless more follows
)

// malformedQuota reports whether data may not be written to a znode of a quota.
func malformedQuota(path string, data []byte) bool {
	of := quotaZnode.FindStringSubmatch(path)
	if of == nil {
		return false
	}
	fields := strings.Split(strings.ReplaceAll(string(data), ";", ","), ",")
	for _, field := range fields {
		m := quotaField.FindStringSubmatch(field)
		switch {
		case field == "":
		case m == nil || fields[0] == "":
			return true
		case m[1] != "":
			if _, err := strconv.ParseInt(m[1], 10, 64); err != nil {
				return true
			}
		}
	}
	return of[1] == "" || data == nil
}
