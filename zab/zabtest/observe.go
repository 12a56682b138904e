package zabtest

import (
	"fmt"

	"quoll/zab"
)

// This file makes a Server the surroundings of its host: it passes messages to the Env's links, and
// reports every turn to the Checker and the transcript.

func (s *Server) beginTurn(out *zab.Actions) {
	e := s.env
	e.checker.Turn(&s.Subject, out)
	for _, v := range out.Violations {
		e.seen["refused "+v.Kind.String()]++
		if v.Kind == 0 {
			e.logf("%s gives %s up: %s", s.name(), Name(e.peerOf(v.Link)), v.Text)
		} else {
			e.logf("%s refuses %v from %s: %s", s.name(), v.Kind, Name(e.peerOf(v.Link)), v.Text)
		}
	}
	for _, r := range out.Persist {
		e.seen["logged "+r.Kind.String()]++
		if e.trace != nil {
			e.logf("%s appends %s", s.name(), DescribeRecord(r))
		}
	}
	s.records = append(s.records, out.Persist...)
	e.checker.Appended(&s.Subject, out.Persist)
	if why := divergence(s.Peer, out); why != "" && e.setup.dynamic() && !e.checker.Forged {
		e.fail(s, "I-TRUNC", "%s", why)
	}
}

// divergence describes a turn in which a Peer has found that its leader has another history.
func divergence(p *zab.Peer, out *zab.Actions) string {
	if out.OtherHistory != "" {
		return "quarantines its data: " + out.OtherHistory
	}
	if why := p.Conflict(); why != "" {
		return "finds that its leader lacks a committed transaction: " + why
	}
	return ""
}

func (s *Server) send(env zab.Envelope, afterSync bool) {
	e := s.env
	l, i := e.find(env.Link)
	if l == nil || !l.ends[i].open {
		return
	}
	if afterSync {
		e.checker.Leaves(&s.Subject, env)
	}
	to := &l.ends[1-i]
	if !to.open {
		return
	}
	for _, f := range s.host.frames(env) {
		if f.msg.Kind == zab.Snap && f.file == nil {
			e.fail(s, "I-SNAP", "sends a snapshot at %s that it does not have", Z(f.msg.Zxid))
		}
		e.sent++
		to.inbox = append(to.inbox, inFlight{f, e.commands, e.sent})
	}
}

func (s *Server) installed(z zab.Zxid) {
	e := s.env
	e.seen["installed"]++
	e.logf("%s installs the snapshot at %s", s.name(), Z(z))
	e.checker.Installed(&s.Subject, z)
	e.checkSnapshot(s, z)
}

func (s *Server) endTurn(out *zab.Actions) {
	e := s.env
	if d := out.Deliver; len(d) > 0 {
		e.seen["delivered"] += len(d)
		e.logf("%s delivers %s", s.name(), txns(d))
		for _, t := range d {
			if !s.host.backlog {
				e.checker.Responds(&s.Subject, t.Zxid) // as if each came from a client of this server
			}
			e.checker.Delivered(&s.Subject, t)
		}
	}
	for _, id := range out.Close {
		if l, i := e.find(id); l != nil {
			e.logf("%s closes the link to %s", s.name(), l.ends[1-i].server.name())
			e.closeEnd(l, i)
		}
	}
	for _, b := range out.Barriers {
		e.seen["barrier answered"]++
		e.logf("%s may answer %d at %s", s.name(), b.ID, Z(b.Zxid))
		e.checker.Answered(&s.Subject, b)
	}
	s.showRole()
	e.step(s)
}

func (s *Server) logSynced() {
	s.env.checker.Synced(&s.Subject, s.host.synced)
	if _, last := s.Disk.Last(); !s.env.setup.instantSync {
		s.env.logf("%s syncs its log: last=%s", s.name(), Z(last))
	}
}

func (s *Server) showRole() {
	now := view{role: s.Peer.Role(), phase: s.Peer.Phase(), epoch: s.Peer.Epoch()}
	if now != s.shown && s.env.trace != nil {
		role := fmt.Sprintf("%v/%v", now.role, now.phase)
		if now.epoch != 0 {
			role += fmt.Sprintf(" epoch=%d", now.epoch)
		}
		s.env.logf("%s is %s", s.name(), role)
	}
	s.shown = now
}
