package zkdata

import (
	"bytes"
	"fmt"
)

// A quota on /a consists of two znodes below /zookeeper/quota/a: zookeeper_limits, which users
// write, and zookeeper_stats, which each ZooKeeper server computes locally and never logs.
const (
	limitsName = "zookeeper_limits"
	statsName  = "zookeeper_stats"
)

// countQuotas brings the stats of all quotas up to date, as ZooKeeper does when it starts.
func (t *Tree) countQuotas() {
	top := t.lookup([]byte(quotaPath))
	var visit func(id, of uint32) // of is the znode that the quota is on, or 0 if it does not exist
	visit = func(id, of uint32) {
		limits, stats := t.child(id, []byte(limitsName)), t.child(id, []byte(statsName))
		if limits != 0 && stats != 0 {
			count, size := t.measure(of)
			t.setStats(stats, count, size)
		}
		for child := t.at(id).first; child != 0; child = t.at(child).next {
			if child == limits || child == stats {
				continue
			}
			visit(child, t.child(of, t.name(t.at(child))))
		}
	}
	visit(top, rootID)
}

// measure returns how many znodes a subtree has, and how many bytes of data.
func (t *Tree) measure(id uint32) (count, size int64) {
	if id == 0 {
		return 0, 0
	}
	n := t.at(id)
	count, size = 1, int64(max(0, n.dataLen))
	for child := n.first; child != 0; child = t.at(child).next {
		c, s := t.measure(child)
		count, size = count+c, size+s
	}
	return count, size
}

func (t *Tree) setStats(id uint32, count, size int64) {
	text := fmt.Appendf(nil, "count=%d,bytes=%d", count, size)
	if old := t.data(t.at(id)); !bytes.Equal(old, text) && t.arena.Room() {
		_ = t.replace(id, text) // cannot fail: the arena has capacity
	}
}
