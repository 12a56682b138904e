package check

import (
	"cmp"
	"fmt"
	"slices"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

// checkMoved checks that a session belongs to its newest connection. Once a write has taken effect
// or a sync has returned on a newer connection, no write on an older one may take effect (R27): the
// client may have given that write up and acted on it. If the handshakes of two connections overlap,
// it is not known which one is newer.
func (s *analysis) checkMoved(r *report) {
	type use struct {
		op   int
		zxid int64
		sync int // 1 for a sync, which follows the write with its zxid
	}
	uses := map[zab.SessionID][]use{}
	for i := range s.h.Ops {
		switch o := &s.h.Ops[i]; {
		case o.Session == 0:
		case o.Op.Kind == wire.OpCloseSession && !s.complete: // ZooKeeper accepts it on any connection
		case o.Op.IsWrite() && s.tookEffect(i):
			uses[o.Session] = append(uses[o.Session], use{i, s.zxid(i), 0})
		case o.Op.Kind == wire.OpSync && s.state(o) && o.Result.Code == wire.OK && !s.limits.SyncByReads:
			uses[o.Session] = append(uses[o.Session], use{i, o.Zxid, 1})
		}
	}
	for i := range s.h.Ops { // sessions in the order of their first op, so that reports are equal
		session := s.h.Ops[i].Session
		list := uses[session]
		if len(list) == 0 {
			continue
		}
		delete(uses, session)
		slices.SortFunc(list, func(a, b use) int { return cmp.Or(cmp.Compare(a.zxid, b.zxid), a.sync-b.sync) })
		newest := list[0]
		for _, u := range list[1:] {
			old, now := s.conn(u.op), s.conn(newest.op)
			if u.sync == 0 && !old.Joined.IsZero() && old.Joined.Before(now.Dialed) {
				r.add(s.h.Ops[u.op].Call, []int{newest.op, u.op}, fmt.Sprintf(
					"%s took effect with zxid %s on a connection that its session had left: %s "+
						"had already taken effect with %s on the next connection",
					s.op(u.op), hex(u.zxid), s.op(newest.op), hex(newest.zxid)))
			}
			if now.Dialed.Before(old.Dialed) {
				newest = u
			}
		}
	}
}

func (s *analysis) conn(op int) *history.Conn { return &s.h.Conns[s.h.Ops[op].Conn] }

// tookEffect reports whether a write has certainly changed something.
func (s *analysis) tookEffect(op int) bool {
	o := &s.h.Ops[op]
	if s.zxid(op) == 0 {
		return false
	}
	if o.Op.Kind == wire.OpCloseSession { // it also succeeds if the session has already ended
		end, ok := s.closed[o.Session]
		return ok && int64(s.h.Commits[end].Zxid) == s.zxid(op)
	}
	res := &o.Result
	if !acknowledged(o) {
		res = &s.results[s.commits[request{o.Session, o.Xid}][0]]
	}
	failed := func(r history.Result) bool { return r.Kind == wire.OpError }
	return res.Code == wire.OK && !slices.ContainsFunc(res.Results, failed)
}
