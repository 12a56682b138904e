package sim

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"quoll/jepsen/check"
	"quoll/jepsen/history"
	"quoll/jepsen/model"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// The end of a run: the committed sequence is executed by the model, trees are compared with it, and
// the histories of the clients are checked.

// checkHistory checks the recorded history.
func (w *World) checkHistory() {
	if w.violation != nil {
		return
	}
	w.record.End, w.record.LocalSessions = w.record.Moment(), w.plan.LocalSessions
	for _, z := range w.checker.Canon() {
		c, err := Committed(z, w.checker.Data(z), w.request)
		if err != nil {
			w.fail("I-INTEGRITY", 0, "%v: %v", z, err)
			return
		}
		c.Seen = w.ended[z]
		w.record.Commits = append(w.record.Commits, c)
	}
	w.coverCommits(w.record.Commits)
	w.replayCommits()
	if w.violation != nil {
		return
	}
	limits := check.DefaultLimits
	limits.Moves = false // leaders are deposed all the time
	limits.Examined = w.checkCounts
	limits.Answered = 666 // a partitioned server still responds for a third of the timeout; checkLifetime is stricter
	for _, v := range check.AllWithin(&w.record.History, limits) {
		if v.Undecided { // no real time was left, and real time must not decide anything here
			w.cover.Add("undecided: " + v.Check)
			continue
		}
		w.now = v.At.At
		w.fail(v.Check, 0, "%s", v.Text)
	}
}

// request returns what a client asked for; nil: nothing.
func (w *World) request(id zab.SessionID, xid zab.Xid) *history.Operation {
	if n, ok := w.opIndex[request{id, xid}]; ok {
		return &w.record.Ops[n]
	}
	return nil
}

// Committed returns the request that a transaction carries out. The transaction's header identifies
// the request, and asked looks up what the client sent.
func Committed(z zab.Zxid, data []byte, asked func(zab.SessionID, zab.Xid) *history.Operation) (history.Commit, error) {
	h, err := tree.DecodeHeader(data)
	if err != nil {
		return history.Commit{}, err
	}
	d := jute.NewDecoder(data[txnHeaderBytes:])
	c := history.Commit{Zxid: z, Session: h.Session, Xid: h.Xid, TimeMs: h.TimeMs, Code: wire.Code(d.Int())}
	c.Op.Kind = h.Op
	if o := asked(h.Session, h.Xid); o != nil && h.Xid != 0 {
		c.Op, c.Auth = o.Op, o.Auth
		if c.Op.Kind != h.Op {
			return c, fmt.Errorf("%v was committed for a %v request", h.Op, c.Op.Kind)
		}
		c.Refused = rejectedOp(&c, &d)
		return c, nil
	}
	switch {
	case h.Xid != 0 && h.Op != wire.OpCreateSession:
		return c, fmt.Errorf("session %x never sent request %d", h.Session, h.Xid)
	case h.Op == wire.OpReconfig: // refused: it has changed nothing
		c.Op.Path = "/zookeeper/config"
	case h.Op == wire.OpMulti && (c.Code != wire.OK || d.Int() == 0): // empty: a session's move, or a transfer
	case c.Code != wire.OK:
	case h.Op == wire.OpCreateSession:
		c.Op.TimeoutMs = d.Int()
		c.Op.Password = slices.Clone(d.Buffer())
	case h.Op == wire.OpDeleteContainer:
		c.Op.Path = string(d.Buffer())
	case h.Op == wire.OpCloseSession: // its session is in the header
	case h.Op == wire.OpSetData && h.Session == 0: // the leader's: who the ensemble consists of
		c.Op.Path = string(d.Buffer())
		c.Op.Data = slices.Clone(d.Buffer())
		c.Op.Version = d.Int()
	default:
		return c, fmt.Errorf("no client requested this %v", h.Op)
	}
	return c, d.Err()
}

// rejectedOp finds, from the error list of a failed multi, the operation that exceeded the server's
// capacity.
func rejectedOp(c *history.Commit, d *jute.Decoder) int {
	if c.Op.Kind != wire.OpMulti || c.Code != wire.OK {
		return 0
	}
	for i := range d.Int() {
		if wire.Op(d.Int()) != wire.OpError {
			return 0
		}
		if wire.Code(d.Int()) == wire.SystemError {
			return int(i) + 1
		}
	}
	return 0
}

// txnHeaderBytes is the size of the header of a txn; the code follows (tree/txn.go).
const txnHeaderBytes = 40

// replayCommits executes the committed sequence, and compares the result with each tree of the core (I-TREE,
// and with it I-SESS, I-EPH, I-SEQ and I-STAT).
func (w *World) replayCommits() {
	m := model.New()
	for i := range w.record.Commits {
		c := &w.record.Commits[i]
		if full := (c.Code == wire.SystemError && c.Op.Kind != wire.OpCreateSession) || c.Refused > 0; full && w.plan.TxnBytes == 0 {
			w.fail("C-DUR", 0,
				"%v of session %x at %v was rejected for lack of capacity, although it is small",
				c.Op.Kind, c.Session, c.Zxid)
			return
		}
		nobodys := c.Xid == 0 && c.Code != wire.OK // the search for containers was late: its txn does not say for which
		if res, _ := m.Apply(c); res.Code != c.Code && !nobodys {
			w.fail("C-DUR", 0, "%v of session %x at %v ended with %s, but the model expects %s",
				c.Op.Kind, c.Session, c.Zxid, c.Code.Name(), res.Code.Name())
			return
		}
	}
	for _, s := range w.servers {
		if w.core.Has(s.id) && s.up {
			if diff := difference(m, s.peer.Tree()); diff != "" {
				w.fail("I-TREE", s.id, "the tree at %v does not match the committed sequence: %s",
					s.peer.Tree().Applied(), diff)
				return
			}
		}
	}
}

// difference compares a model with a tree, znode by znode, and says the first difference.
func difference(m *model.Tree, t *tree.Tree) (diff string) {
	count := 0
	m.Each(func(path string, data []byte, stat wire.Stat, acl []wire.ACL, _ int64) {
		count++
		if diff != "" {
			return
		}
		n, ok := t.Lookup([]byte(path))
		switch {
		case !ok:
			diff = path + " is missing"
		case !bytes.Equal(t.Data(n), data) || (t.Data(n) == nil) != (data == nil):
			diff = fmt.Sprintf("%s holds %q, expected %q", path, t.Data(n), data)
		case !bytes.Equal(visibleData(t, path, data), m.Shown(path)):
			diff = fmt.Sprintf("%s shows %q, expected %q",
				path, visibleData(t, path, data), m.Shown(path))
		case t.Stat(n) != stat:
			diff = fmt.Sprintf("%s has %+v, expected %+v", path, t.Stat(n), stat)
		case !slices.Equal(t.ACL(n), acl):
			diff = fmt.Sprintf("%s has ACL %v, expected %v", path, t.ACL(n), acl)
		}
	})
	if have := t.NodeCount() - 1; diff == "" && count != have { // it counts the root twice
		diff = fmt.Sprintf("%d znodes, expected %d", have, count)
	}
	if diff != "" {
		return diff
	}
	var sessions []string
	t.EachSession(func(s *tree.Session) bool {
		sessions = append(sessions, fmt.Sprintf("%x", s.ID))
		return true
	})
	var wanted []string
	for _, id := range m.Sessions() {
		wanted = append(wanted, fmt.Sprintf("%x", id))
	}
	slices.Sort(sessions)
	slices.Sort(wanted)
	if !slices.Equal(sessions, wanted) {
		return "sessions " + strings.Join(sessions, " ") + " and not " + strings.Join(wanted, " ")
	}
	return ""
}

// visibleData is what clients read in a znode that holds data.
func visibleData(t *tree.Tree, path string, data []byte) []byte {
	if usage, ok := t.QuotaStats([]byte(path)); ok {
		return usage
	}
	return data
}
