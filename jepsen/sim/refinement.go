package sim

import (
	"fmt"
	"strings"

	"quoll/jepsen/model"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// The paper's protocol (jepsen/model.Zab) runs in lockstep with the real one: each step of the real
// protocol must be a step of the paper's.

// durable reports each record that became durable to the model, in log order.
func (w *World) durable(s *zabtest.Subject, r zab.Record) {
	machine := w.server(s.ID)
	if s.Spare {
		machine = w.copies.twin
	}
	machine.neverUsed = false
	w.refine(s.ID, func(m *model.Zab) error { return m.Durable(machine.address, r) })
	w.addToHash(uint64(s.ID)<<56|uint64(r.Kind)<<48, uint64(r.Zxid)^uint64(r.Epoch))
}

// refine takes a step of server s in the model, and fails the run if the model refuses it.
func (w *World) refine(s zab.ServerID, step func(*model.Zab) error) {
	w.withModel(func(m *model.Zab) {
		w.checkCounts["REFINE"]++
		if err := step(m); err != nil {
			w.fail("REFINE", s, "%v", err)
		}
	})
}

// withModel calls use, unless the model no longer follows the run. The model is called in the middle
// of a server's turn, so its panics are recovered here, before they can pass for that server's.
func (w *World) withModel(use func(*model.Zab)) {
	switch {
	case w.violation != nil, !w.plan.checks("REFINE"):
		return // the model is unusable once it has refused a step, whether or not that counts
	case w.checker.suspended:
		return // it describes one history, and a disaster has begun a second
	}

	defer func() {
		if p := recover(); p != nil {
			text := fmt.Sprintf("the model panicked: %v\n%s", p, stack())
			w.endWith(&Violation{Check: "REFINE", Text: text, Explanation: modelPanicked})
		}
	}()
	use(w.paper)
}

// refineTurn reports a turn's decisions to the model, before the server performs them.
func (s *server) refineTurn(records []zab.Record) {
	z, w := s.peer.Zab(), s.w
	leads := z.Role() == zab.Leading && z.Phase() >= zab.Synchronization
	if leads {
		s.refineLeader(z.Epoch(), z.LastLogged())
	}
	for i := range records {
		switch r := &records[i]; r.Kind {
		case zab.RecordTxn:
			if (leads || s.leading) && r.Zxid.Epoch() == s.led { // one that it gives up in this turn included
				txn := zab.Txn{Zxid: r.Zxid, Data: r.Data}
				w.refine(s.id, func(m *model.Zab) error { return m.Proposes(s.address, txn, s.logged) })
			}
			s.logged = r.Zxid
		case zab.RecordCurrentEpoch:
			if r.Epoch == s.chosenEpoch { // its promises closed in this turn, though it may have left since
				s.refineLeader(r.Epoch, s.logged)
			}
		case zab.RecordTruncate, zab.RecordInstall:
			s.logged = r.Zxid
		case zab.RecordAbandon:
			s.logged = z.LastLogged()
		default:
		}
	}
	s.logged = z.LastLogged()
	s.leading = leads
	s.chosenEpoch = 0
	if z.Role() == zab.Leading && z.Phase() == zab.Discovery {
		s.chosenEpoch = z.Epoch()
	}
	if c := z.Committed(); c != s.committed {
		s.committed = c
		if c != 0 {
			w.refine(s.id, func(m *model.Zab) error { return m.Commits(s.address, c) })
		}
	}
}

// refineLeader reports to the model, once per epoch, that s has a final quorum of promises.
func (s *server) refineLeader(e zab.Epoch, last zab.Zxid) {
	if s.led != e {
		s.led = e
		s.w.terms[e] = leaderTerm{leader: s, at: s.w.now}
		s.w.refine(s.id, func(m *model.Zab) error { return m.Leads(s.address, e, last) })
	}
}

// paperActions maps the kind and type of a step to the action of the paper that it belongs to, by
// the names in Zab.tla, ZooKeeper's transcription of the paper. "initial" marks a step about the
// epoch's initial history, and "leader" one that only a leader takes.
var paperActions = map[string]string{
	"start": "Restart", "role Looking": "Timeout",
	"role Leading": "UpdateLeader", "role Following": "FollowLeader",

	"send FollowerInfo": "ConnectAndFollowerSendCEPOCH",

	"receive FollowerInfo": "LeaderProcessCEPOCH", "leader append AcceptedEpoch": "LeaderProcessCEPOCH", "send LeaderInfo": "LeaderProcessCEPOCH",

	"receive LeaderInfo": "FollowerProcessNEWEPOCH", "append AcceptedEpoch": "FollowerProcessNEWEPOCH", "send AckEpoch": "FollowerProcessNEWEPOCH",

	"receive AckEpoch": "LeaderProcessACKEPOCH", "leader append CurrentEpoch": "LeaderProcessACKEPOCH",
	"send Diff": "LeaderProcessACKEPOCH", "send Trunc": "LeaderProcessACKEPOCH", "send Snap": "LeaderProcessACKEPOCH",
	"send Proposal initial": "LeaderProcessACKEPOCH", "send NewLeader": "LeaderProcessACKEPOCH",

	"receive Diff": "FollowerProcessNEWLEADER", "receive Trunc": "FollowerProcessNEWLEADER", "receive Snap": "FollowerProcessNEWLEADER",
	"receive Proposal initial": "FollowerProcessNEWLEADER", "receive NewLeader": "FollowerProcessNEWLEADER",
	"append Truncate": "FollowerProcessNEWLEADER", "append Install": "FollowerProcessNEWLEADER", "append Txn initial": "FollowerProcessNEWLEADER",
	"append CurrentEpoch": "FollowerProcessNEWLEADER", "send Ack initial": "FollowerProcessNEWLEADER",

	"receive Ack initial": "LeaderProcessACKLD", "leader commit initial": "LeaderProcessACKLD", "leader deliver initial": "LeaderProcessACKLD",
	"send UpToDate": "LeaderProcessACKLD",

	"receive UpToDate": "FollowerProcessCOMMITLD", "commit initial": "FollowerProcessCOMMITLD", "deliver initial": "FollowerProcessCOMMITLD",

	"leader append Txn": "LeaderProcessRequest",
	"send Proposal":     "LeaderBroadcastPROPOSE",

	"receive Proposal": "FollowerProcessPROPOSE", "append Txn": "FollowerProcessPROPOSE", "send Ack": "FollowerProcessPROPOSE",

	"receive Ack": "LeaderProcessACK", "leader commit": "LeaderProcessACK", "leader deliver": "LeaderProcessACK", "send Commit": "LeaderProcessACK",

	"receive Commit": "FollowerProcessCOMMIT", "commit": "FollowerProcessCOMMIT", "deliver": "FollowerProcessCOMMIT",
}

// paperAction returns the action of a step that a server in state z takes, or "" if the paper has
// no counterpart.
func paperAction(s *Step, z *zab.Peer) string {
	key := strings.TrimSpace(s.Kind + " " + s.Type)
	switch {
	case z.Role() == zab.Observing: // the paper has no observers
		return ""
	case s.Kind == "role" && (z.Role() == zab.Looking || z.Epoch() == 0):
		return paperActions["role "+s.Role]
	}
	keys := []string{key}
	if s.Zxid[0] < uint64(z.Epoch()) || s.Zxid[1] == 0 { // the Ack of NewLeader has counter 0
		keys = []string{key + " initial", key}
	}
	for _, k := range keys {
		if action := paperActions["leader "+k]; action != "" && z.Role() == zab.Leading {
			return action
		}
		if action := paperActions[k]; action != "" {
			return action
		}
	}
	return ""
}
