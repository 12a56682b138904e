package model_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// limitTexts are what may stand in the limits of a quota: as zkCli writes them, in the form with two fields that clients
// before ZooKeeper 3.7 have, and what nobody means.
var limitTexts = [][]byte{
	[]byte("count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3"),
	[]byte("count=-1,bytes=-1=;byteHardLimit=5;countHardLimit=-1"),
	[]byte("count=1,bytes=1"),
	[]byte("byteHardLimit=0"),
	[]byte("countHardLimit=2;other=7;;bytes==x,countHardLimit=+2"),
	[]byte("\x00,unlimited"),
	nil,
	[]byte("count=1,bytes=1=;byteHardLimit=9;countHardLimit=4"),
}

// setQuota makes the znodes of a quota as zkCli does, in one txn.
func setQuota(c chooser) history.Op {
	path := "/zookeeper/quota" + pick(c, "/a", "/a", "/b")
	limits, stats := create(path+"/zookeeper_limits"), create(path+"/zookeeper_stats")
	limits.Data, stats.Data = pick(c, limitTexts...), []byte("count=0,bytes=0")
	return multi(create(path), limits, stats)
}

// limitedWrite draws a write in a small tree with quotas, or one of a quota. Quotas may lie in each other, and on what is
// not there.
func (w *serverAndModel) limitedWrite() history.Op {
	path := pick(w.choose, "/a", "/a/b", "/a/b", "/a/b/c", "/a/d", "/a/e", "/b")
	data := strings.Repeat("x", 3-w.choose(4))
	of := "/zookeeper/quota" + pick(w.choose, "/a", "/a", "/a/b", "/b", "/a/b/c")
	switch w.choose(20) {
	case 9:
		return remove(of + "/zookeeper_limits")
	case 10:
		return set(of+"/zookeeper_limits", string(pick(w.choose, limitTexts...)))
	case 11, 12, 13:
		o := create(of)
		if _, ok := find(w.model, of); ok {
			o = create(of + "/zookeeper_limits")
			o.Data = pick(w.choose, limitTexts...)
		}
		return o
	case 6, 7, 8:
		return remove(path)
	case 0, 3, 4, 5:
		return set(path, data)
	default:
		o := createMode(path, pick(w.choose, wire.PersistentSequential, wire.Persistent, wire.Ephemeral, wire.EphemeralSequential))
		o.Kind = pick(w.choose, wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer)
		if w.choose(5) == 0 {
			o.Kind, o.Mode, o.TTLMs = wire.OpCreateTTL, wire.PersistentTTL, 5
		}
		o.Data = []byte(data)
		return o
	}
}

// The server refuses the same writes as the model for a quota, however far the leader has prepared ahead.
func TestQuotasAreThoseOfTheModel(t *testing.T) {
	refused := 0
	rapid.Check(t, func(t *rapid.T) {
		w := newServerAndModel(t, func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "choice") })
		lag := pick(w.choose, 0, 3, 12)
		for _, first := range []history.Op{setQuota(w.choose), create("/a"), create("/a/b")} {
			w.propose(history.Commit{Session: w.sessions[1], Op: first}, 0)
		}
		for range rapid.IntRange(1, 60).Draw(t, "requests") {
			c := history.Commit{Session: pick(w.choose, w.sessions[len(w.sessions)-2:]...), Op: w.limitedWrite()}
			switch w.choose(12) {
			case 5:
				c.Op = history.Op{Kind: wire.OpCloseSession}
			case 6:
				c.Op = history.Op{Kind: wire.OpCreateSession, Password: make([]byte, 16)}
				c.Session = 1 << 56
			case 8, 9, 10:
				c.Op = multi(c.Op, w.limitedWrite(), w.limitedWrite())
			case 7:
				c.Session, c.Op = 0, history.Op{Kind: wire.OpDeleteContainer, Path: "/a/b"}
			}
			w.propose(c, 3)
			for len(w.queue) > lag {
				refused += w.applyLimited()
			}
		}
		for len(w.queue) > 0 {
			refused += w.applyLimited()
		}
	})
	require.Greater(t, refused, 10)
}

// applyLimited applies the oldest txn, and returns how many quotas it was refused for.
func (w *serverAndModel) applyLimited() (refused int) {
	w.apply()
	if w.result.Code == wire.QuotaExceeded {
		refused++
	}
	for _, o := range w.result.Ops {
		if o.Code == wire.QuotaExceeded {
			refused++
		}
	}
	return refused
}
