package server

import (
	"quoll/replica"
	"quoll/session"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// host is the Server as the Replica sees it: it implements replica.Host and replica.Sink. The loop calls its methods,
// those of replica.Sink while it holds treeMu for writing.
type host Server

// PutAside implements replica.Host.
func (s *host) PutAside(why string) { (*Server)(s).putAside(why) }

// Send implements replica.Host.
func (s *host) Send(a *replica.Actions) {
	for i := range a.Violations {
		s.logViolation(&a.Violations[i])
	}
	if s.links == nil {
		return
	}
	for i := range a.Send {
		s.links.Send(a.Send[i])
	}
	for _, v := range a.Votes {
		s.mesh.Notify(v.To, v.N)
	}
	if a.Disconnect {
		s.links.Disconnect()
	}
	if a.Connect != 0 {
		s.links.Connect(a.Connect)
	}
}

// Persist implements replica.Host.
func (s *host) Persist(a *replica.Actions) {
	(*Server)(s).countPersist(a.Persist)
	s.store.Append(a.Persist, a.AfterSync)
	if !s.replica.Leads() {
		return
	}
	for i := range a.Persist {
		if r := &a.Persist[i]; r.Kind == zab.RecordTxn {
			s.stats.proposals.add(int64(len(r.Data)))
		}
	}
}

// Close implements replica.Host.
func (s *host) Close(a *replica.Actions) bool {
	for _, link := range a.Close {
		s.links.Close(link)
	}
	return true
}

// Clients implements replica.Host.
func (s *host) Clients() (sessions []zab.SessionID, nowMs int64) {
	return s.clients.collectActive(s.replica, true), (*Server)(s).clock()
}

// logViolation logs why the Replica closed a link.
func (s *host) logViolation(v *zab.Violation) {
	if v.Kind == 0 { // the link was silent for too long
		s.logger.Warn("learner given up as too slow, link closed", "link", v.Link, "why", v.Text)
		return
	}
	s.logger.Warn("protocol violation, link closed", "link", v.Link, "message", v.Kind.String(), "what", v.Text)
}

// applyBytes limits the txns that are applied while treeMu is held, except for a single larger one. So readers wait
// about a millisecond at most, even after a large commit.
const applyBytes = 128 << 10

// chunk returns how many of txns are applied while treeMu is held once. txns is not empty.
func chunk(txns []zab.Txn) int {
	n, size := 1, len(txns[0].Data)
	for ; n < len(txns); n++ {
		if size += len(txns[n].Data); size > applyBytes {
			break
		}
	}
	return n
}

// Apply applies committed txns. Answers and events are put into the buffers of the connections before treeMu is
// released. So no client can read a change before it gets the event that announces it (R29).
func (s *host) Apply(a *replica.Actions) {
	if len(a.Deliver) == 0 && a.Install == 0 {
		return
	}
	if a.Install != 0 {
		s.clients.sendAllAway(refusedInstall) // they set their watches again when they reconnect
		s.treeMu.Lock()
		s.replica.Install(s.store.TakeReceived(a.Install))
		s.treeMu.Unlock()
	}
	commits := &s.metrics.LearnedCommits
	if s.replica.Leads() {
		commits = &s.metrics.Commits
	}
	commits.Add(int64(len(a.Deliver)))
	for rest := a.Deliver; len(rest) > 0; {
		n := chunk(rest)
		s.writeTimes.BeginApply(s.replica.Leads())
		s.treeMu.Lock()
		for _, txn := range rest[:n] {
			(*Server)(s).countApply(txn)
			s.replica.Apply(txn, s)
		}
		s.treeMu.Unlock()
		rest = rest[n:]
	}
	(*Server)(s).wakeWriters()
	s.store.Applied(a.Deliver)
}

func (s *host) Event(id session.ConnID, e wire.EventType, path []byte, z zab.Zxid, acl []wire.ACL) {
	if c := s.clients.byID(id); c != nil {
		s.writeTimes.Event(changeOf(e))
		c.mu.Lock()
		if !c.dropSlowWatcher() {
			s.replica.Event(&c.Conn, e, path, z, acl)
		}
		c.updateUsage()
		c.mu.Unlock()
		s.clients.addNotified(c)
	}
}

func (s *host) Before(t replica.Ticket) {
	if c := s.clients.byID(t.Conn); c != nil {
		c.mu.Lock()
		s.replica.Before(&c.Conn, t)
		c.updateUsage()
		c.mu.Unlock()
		s.clients.addAnswered(c)
	}
}

func (s *host) Reply(t replica.Ticket, r *tree.Result) {
	s.audit.Completed(t, r)
	c := s.clients.byID(t.Conn)
	if c == nil {
		return
	}
	c.mu.Lock()
	s.replica.Reply(&c.Conn, t, r)
	c.answered(t.Seq, r.Op, r)
	c.updateUsage()
	c.mu.Unlock()
	if r.Op == wire.OpCreateSession {
		s.clients.join(c)
	}
	s.clients.addAnswered(c)
}

func (s *host) Closed(id zab.SessionID) {
	s.audit.SessionClosed(id, s.replica.LastResult())
	if c := s.clients.bySession(id); c != nil {
		c.mu.Lock()
		c.NoteRefusal(refusedExpired) // this is not logged if the client has closed the session itself
		c.Close = true
		c.mu.Unlock()
		s.clients.addAnswered(c)
	}
}

// Answer delivers the answers to requests that needed no txn.
func (s *host) Answer(a *replica.Actions) {
	if len(a.Answers) == 0 {
		return
	}
	s.treeMu.RLock()
	for i := range a.Answers {
		answer := &a.Answers[i]
		s.audit.Completed(answer.Ticket, nil)
		c := s.clients.byID(answer.Conn)
		if c == nil {
			continue
		}
		c.mu.Lock()
		joining := c.Joining()
		s.replica.Settle(&c.Conn, answer)
		c.answered(answer.Seq, askedFor(answer), nil)
		c.updateUsage()
		c.mu.Unlock()
		if joining {
			s.clients.join(c)
		}
		s.clients.addAnswered(c)
	}
	s.treeMu.RUnlock()
	(*Server)(s).wakeWriters()
}
