package check

import (
	"cmp"
	"fmt"
	"slices"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

// checkMoved checks that a session belongs to its newest connection. After a write on the new connection took effect, no
// write on the old one may (R27): the client may have given that write up and acted on it. If the handshakes of two
// connections overlap, it is not known which one is newer. closeSession is not checked, because it works on every
// connection, as in ZooKeeper.
func (s *analysis) checkMoved(r *report) {
	type write struct {
		op   int
		zxid int64
	}
	writes := map[zab.SessionID][]write{}
	for i := range s.h.Ops {
		if o := &s.h.Ops[i]; o.Op.IsWrite() && o.Op.Kind != wire.OpCloseSession && o.Session != 0 && s.tookEffect(i) {
			writes[o.Session] = append(writes[o.Session], write{i, s.zxid(i)})
		}
	}
	for i := range s.h.Ops { // sessions in the order of their first op, so that reports are equal
		session := s.h.Ops[i].Session
		list := writes[session]
		delete(writes, session)
		slices.SortFunc(list, func(a, b write) int { return cmp.Compare(a.zxid, b.zxid) })
		newest := -1
		for _, w := range list {
			if newest < 0 {
				newest = w.op
				continue
			}
			old, now := s.conn(w.op), s.conn(newest)
			if !old.Joined.IsZero() && old.Joined.Before(now.Dialed) {
				r.add(s.h.Ops[w.op].Call, []int{newest, w.op}, fmt.Sprintf(
					"%s took effect with zxid %s on a connection that its session had left: %s "+
						"had already taken effect with %s on the next connection",
					s.op(w.op), hex(w.zxid), s.op(newest), hex(s.zxid(newest))))
			}
			if now.Dialed.Before(old.Dialed) {
				newest = w.op
			}
		}
	}
}

func (s *analysis) conn(op int) *history.Conn { return &s.h.Conns[s.h.Ops[op].Conn] }

// tookEffect reports whether a write has certainly changed something. For a multi only the results in its answer say
// that.
func (s *analysis) tookEffect(op int) bool {
	o := &s.h.Ops[op]
	if s.zxid(op) == 0 {
		return false
	}
	if acknowledged(o) {
		return o.Result.Code == wire.OK && !slices.ContainsFunc(o.Result.Results, func(r history.Result) bool { return r.Kind == wire.OpError })
	}
	if o.Op.Kind == wire.OpMulti {
		return false
	}
	at := s.commits[request{o.Session, o.Xid}]
	return s.h.Commits[at[0]].Code == wire.OK
}
