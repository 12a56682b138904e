package sim

import (
	"quoll/zab"
	"quoll/zab/zabtest"
)

// The paper's protocol runs beside the real one: each step of the latter must be a step of the former
// (jepsen/model.Zab).

// durable tells the model of each record that became durable, in the order of the log.
func (w *World) durable(s *zabtest.Subject, r zab.Record) {
	w.server(s.ID).neverUsed = false
	w.paperFault(s.ID, w.paper.Durable(s.ID, r))
	w.note(uint64(s.ID)<<56|uint64(r.Kind)<<48, uint64(r.Zxid)^uint64(r.Epoch))
}

// paperFault reports a step that the paper's protocol does not have.
func (w *World) paperFault(s zab.ServerID, err error) {
	w.judged["REFINE"]++
	if err != nil {
		w.fail("REFINE", s, "%v", err)
	}
}

// follow tells the model what a turn decided, before the server performs it.
func (s *server) follow(records []zab.Record) {
	z, w := s.peer.Zab(), s.w
	leads := z.Role() == zab.Leading && z.Phase() >= zab.Synchronization
	if leads {
		s.lead(z.Epoch(), z.LastLogged())
	}
	for i := range records {
		switch r := &records[i]; r.Kind {
		case zab.RecordTxn:
			if (leads || s.leading) && r.Zxid.Epoch() == s.led { // one that it gives up in this turn included
				w.paperFault(s.id, w.paper.Proposes(s.id, zab.Txn{Zxid: r.Zxid, Data: r.Data}, s.logged))
			}
			s.logged = r.Zxid
		case zab.RecordCurrentEpoch:
			if r.Epoch == s.chosenEpoch { // its promises closed in this turn, though it may have left since
				s.lead(r.Epoch, s.logged)
			}
		case zab.RecordTruncate, zab.RecordInstall:
			s.logged = r.Zxid
		case zab.RecordAbandon:
			s.logged = z.LastLogged()
		default:
		}
	}
	s.logged, s.leading, s.chosenEpoch = z.LastLogged(), leads, 0
	if z.Role() == zab.Leading && z.Phase() == zab.Discovery {
		s.chosenEpoch = z.Epoch()
	}
	if c := z.Committed(); c != s.committed {
		s.committed = c
		if c != 0 {
			w.paperFault(s.id, w.paper.Commits(s.id, c))
		}
	}
}

// lead tells the model once that s has closed the promises of an epoch.
func (s *server) lead(e zab.Epoch, last zab.Zxid) {
	if s.led != e {
		s.led = e
		s.w.reigns[e] = reign{leader: s, at: s.w.now}
		s.w.paperFault(s.id, s.w.paper.Leads(s.id, e, last))
	}
}
