package sim

import (
	"fmt"
	"slices"
	"strings"

	"quoll/replica"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/lineage"
	"quoll/zab/membership"
)

// operatorSeq marks the tickets of an operator, who borrows a client's connection and reads no responses.
const operatorSeq = 1 << 60

// reconfig has an operator ask a server for another membership, whatever else happens to it then (N33). The lists in the configurations stay as
// they are. N has a bit for each new member, and Other for each one that gets the other role than it had at first.
func reconfig(n *nemesis, a *Act, s *server) {
	if !s.up || !s.peer.Serving() {
		return
	}
	var cfg zab.EnsembleConfig
	for i, o := range n.w.servers {
		switch {
		case o.config.list == nil || a.N>>i&1 == 0:
		case n.w.plan.observes(o.id) != (a.Other>>i&1 == 1):
			cfg.Observers = append(cfg.Observers, o.id)
		default:
			cfg.Voters = append(cfg.Voters, o.id)
		}
	}
	s.requestMembers(listOf(&cfg))
}

// requestMembers gives s the request of an operator for these members. It takes the session of a client that is connected there.
func (s *server) requestMembers(l *membership.List) {
	l.Sort()
	var lines []string
	for _, m := range l.Servers {
		role := "participant"
		if m.Observer {
			role = "observer"
		}
		lines = append(lines, fmt.Sprintf("server.%v=%s:%s;2181", m.ID, m.Address, role))
	}
	s.requestReconfig(strings.Join(lines, "\n"))
}

// transferLead has an operator ask s to make the server Other the leader.
func transferLead(_ *nemesis, a *Act, s *server) {
	if s.up && s.peer.Serving() {
		s.requestReconfig("leader=" + itoa(int64(a.Other)))
	}
}

func (s *server) requestReconfig(members string) {
	r := zab.Request{Op: int32(wire.OpReconfig), Auth: []zab.AuthID{{Scheme: zab.SchemeSuper}}}
	r.Body = (&wire.ReconfigRequest{NewMembers: []byte(members), ConfigID: -1}).Append(nil)
	t := replica.Ticket{Seq: operatorSeq}
	for _, c := range s.w.clients {
		if c.joined && c.conn.s == s {
			r.Session, t.Conn = c.session, c.conn.ID
		}
	}
	s.writes = append(s.writes, replica.Handled{Step: replica.StepSubmit, Ticket: t, Request: r})
	s.wake()
}

// checkMembers looks at a txn that a server is the first to apply. A membership that nobody has asked for must be the wish of an operator who
// has changed the configurations since the one before: an old file undoes nothing.
func (w *World) checkMembers(txn zab.Txn) {
	text, ok := tree.MembershipOf(txn.Data)
	if !ok || txn.Zxid <= w.membership.zxid {
		return
	}
	l, err := membership.Parse(text)
	if err != nil {
		return
	}
	if l.Old != nil { // the change is not complete
		w.checkJoint(txn.Zxid, l)
		return
	}
	e, err := l.Ensemble()
	if err != nil {
		return
	}
	before := w.membership
	w.membership = lastMembership{zxid: txn.Zxid, identity: l.HistoryID, voters: e.VotersDigest()}
	if before.zxid == 0 || l.Request != (zab.RequestID{}) || before.voters == w.membership.voters {
		return
	}
	w.checkCounts["I-WISH"]++
	if w.configuredLists[w.membership.voters] >= before.zxid {
		return
	}
	w.fail("I-WISH", 0, "%v changes the voters to %v, but no operator requested it and no "+
		"configuration has changed since the last membership change", txn.Zxid, e.Voters())
}

// checkJoint demands that the old voters of a change are those that were in force. The checks of quorums believe the txn, so they would not
// see a leader that leaves the old voters out.
func (w *World) checkJoint(z zab.Zxid, l *membership.List) {
	old, err := l.Old.Ensemble()
	if err != nil || l.HistoryID != w.membership.identity {
		return
	}
	w.checkCounts["I-JOINT"]++
	if old.VotersDigest() != w.membership.voters {
		w.fail("I-JOINT", 0, "%v starts a change from the voters %v, which are not the voters of %v",
			z, old.Voters(), w.membership.zxid)
	}
	next := *l
	next.Old = nil
	e, err := next.Ensemble()
	if err != nil || l.Request != (zab.RequestID{}) {
		return
	}
	var configured zab.Set
	for _, s := range w.servers {
		if slices.Contains(s.config.everRead, e.VotersDigest()) {
			configured.Add(s.id)
		}
	}
	if !old.Quorum(configured) {
		w.fail("I-WISH", 0, "%v changes the voters from %v to %v, but no quorum of the old voters "+
			"has edited its list to name them", z, old.Voters(), e.Voters())
	}
}

// lastMembership is what the simulator knows of the last membership.
type lastMembership struct {
	zxid     zab.Zxid
	identity lineage.ID // of the history
	voters   uint64     // digest
}
