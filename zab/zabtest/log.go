package zabtest

import (
	"fmt"
	"slices"

	"quoll/zab"
)

// Appended is called when records have been written to the log of s.
func (c *Checker) Appended(s *Subject, recs []zab.Record) {
	sv := s.checked
	for i := range recs {
		sv.appended++
		c.countCheck("I-INC")
		if sv.appended > sv.emitted {
			c.failf(sv, "I-INC", "logs a record that its process never emitted: %v %s", recs[i].Kind, Z(recs[i].Zxid))
		}
		c.appendRecord(sv, &recs[i], sv.appended > sv.uncounted)
	}
}

func (c *Checker) appendRecord(s *server, r *zab.Record, counts bool) {
	rec := record{Record: *r, counts: counts && s.voter}
	f := &s.Disk.all
	switch r.Kind {
	case zab.RecordTxn:
		rec.txn = c.findLogged(s, f, zab.Txn{Zxid: r.Zxid, Data: r.Data})
	case zab.RecordInstall:
		c.countCheck("I-SNAP")
		rec.txn = c.txns[r.Zxid]
		if rec.txn == nil || !rec.txn.committed {
			c.failf(s, "I-SNAP", "installs a snapshot at %s, but the last commit is %s", Z(r.Zxid), Z(c.end.Zxid))
			rec.txn = c.newTxn(genesis, zab.Txn{Zxid: r.Zxid})
		}
	case zab.RecordTruncate:
		// Txns that were committed before the epoch of the leader that orders the truncation must stay. Those
		// that a later epoch has committed may go (example X1).
		c.countCheck("I-TRUNC")
		if n := min(f.history.last.lastCommitted().depth, c.committedBefore(f.accepted+1)); n > 0 && c.end.at(n).Zxid > r.Zxid {
			c.failf(s, "I-TRUNC", "truncates to %s, but %s is committed", Z(r.Zxid), Z(c.end.at(n).Zxid))
		}
		if f.history.last.Zxid > r.Zxid {
			c.seen[truncated]++
		}
	case zab.RecordCurrentEpoch:
		s.firstSync = false
		if f.staged.last == nil {
			break
		}
		old := min(f.history.last.lastCommitted().depth, c.committedBefore(f.accepted+1))
		if n := f.staged.last.lastCommitted().depth; n < old {
			c.failf(s, "I-TRUNC", "installs a snapshot whose history ends at %s, but it had %s, which is committed",
				Z(f.staged.last.Zxid), Z(c.end.at(old).Zxid))
		}
	default:
	}
	if b := s.Disk.append(rec); b != nil {
		c.fail(s, b)
	}
}

// findLogged finds the proposed txn of a record (I-INTEGRITY, I-CHAIN, I-MATCH). Two histories with a common zxid are
// equal up to it if each zxid has the same data and the same predecessor everywhere.
func (c *Checker) findLogged(s *server, f *replayState, x zab.Txn) *txn {
	c.countCheck("I-CHAIN", "I-INTEGRITY", "I-MATCH", "I-EPOCH")
	last, t := f.target().last, c.txns[x.Zxid]
	switch {
	case !last.Zxid.Precedes(x.Zxid):
		c.failf(s, "I-CHAIN", "logs %s after %s", Z(x.Zxid), Z(last.Zxid))
	case t == nil:
		c.failf(s, "I-INTEGRITY", "logs %s, which was never proposed", Z(x.Zxid))
	case t.parent != last:
		c.failf(s, "I-MATCH", "logs %s after %s, but it was proposed after %s", Z(x.Zxid), Z(last.Zxid), Z(t.parent.Zxid))
	case t.sum != chainHash(last.sum, x):
		c.failf(s, "I-MATCH", "logs %q at %s, but the proposal was %q", x.Data, Z(x.Zxid), t.Data)
	case x.Zxid.Epoch() >= f.accepted && x.Zxid.Epoch() != f.current && (!s.firstSync || x.Zxid.Epoch() > f.accepted):
		c.failf(s, "I-EPOCH", "logs %s from an epoch that it has not entered (R13): accepted epoch %d, current epoch %d",
			Z(x.Zxid), f.accepted, f.current)
		return t
	default:
		return t
	}
	return c.newTxn(last, x)
}

// Synced is called when the first n records of this process are durable. As in zab.Peer.Durable,
// the process's records are numbered from 1.
func (c *Checker) Synced(s *Subject, n int) {
	c.sync(s.checked, s.Disk.started+n)
}

func (c *Checker) sync(s *server, n int) {
	if appended, _ := s.Disk.Len(); n > appended {
		c.failf(s, "I-INC", "has %d durable records, but only %d were appended", n, appended)
		n = appended
	}
	if s.Disk.synced < n {
		s.Disk.lastWrite = len(s.Disk.since)
	}
	for s.Disk.synced < n {
		r := s.Disk.sync()
		c.recordDurable(s, r)
		if c.OnDurable != nil {
			c.OnDurable(s.Subject, r.Record)
		}
	}
}

// recordDurable handles one more durable record. It counts copies, which may extend Canon.
func (c *Checker) recordDurable(s *server, r *record) {
	f := &s.Disk.durable
	switch r.Kind {
	case zab.RecordTxn:
		if f.staged.last != nil {
			return
		}
		c.updateHeld(s)
		if e := r.Zxid.Epoch(); e != f.current {
			break
		} else if e != f.accepted || !r.counts {
			if s.voter {
				c.seen[copyNotCounted]++
			}
			break
		}
		c.countCopy(s, r.txn)
	case zab.RecordCurrentEpoch:
		c.updateHeld(s)
		c.enterEpoch(s, r)
	case zab.RecordTruncate:
		c.updateHeld(s)
		if f.accepted > s.acked.Epoch() {
			s.acked = 0 // a later leader may cut off txns that were not committed
		}
		if e := c.byNumber[f.current]; e != nil && f.accepted == f.current && e.closed && !f.history.covers(e.initial) {
			c.failf(s, "I-CEHIST", "truncates the initial history of its own epoch %d, which ends at %s, to %s", f.current,
				Z(e.initial.Zxid), Z(r.Zxid))
		}
	default:
		return
	}
	s.durableStates.add(durableState{f.current, f.history.last.Zxid})
}

// updateHeld updates how much of Canon the durable history of s holds.
func (c *Checker) updateHeld(s *server) {
	cover := s.Disk.durable.history.last.lastCommitted().depth
	if cover == s.held {
		return
	}
	s.held, c.recount = cover, true
	c.checkMustHold(s)
}

// enterEpoch is called when an epoch becomes the durable current epoch of s.
func (c *Checker) enterEpoch(s *server, r *record) {
	f := &s.Disk.durable
	e := c.epoch(r.Epoch)
	if !e.closed || !f.history.covers(e.initial) {
		c.failf(s, "I-CEHIST", "has current epoch %d, but its log ends at %s and lacks the initial history up to %s",
			r.Epoch, Z(f.history.last.Zxid), Z(e.initial.Zxid))
	}
	if s.acked.Epoch() != r.Epoch {
		s.acked = 0
	}
	if s.recovering() && s.held < s.mustRegain {
		c.failf(s, "I-ACK", "ends its recovery without %s, which its lost disk held", Z(c.canon[s.held]))
	}
	c.recount, s.mustRegain = c.recount || s.recovering(), 0
	s.mustHold = c.committedBefore(r.Epoch)
	s.wiped = false
	s.copied = false
	c.checkMustHold(s)
	if r.counts {
		c.countAdopter(s, e)
	}
}

// countLateCopies counts the copies of txns of epoch e that s got while it had no vote. Now it acks NEWLEADER as a
// voter, so they count.
func (c *Checker) countLateCopies(s *server, e *epoch) {
	if !s.voter || s.silent {
		return
	}
	c.countAdopter(s, e)
	for t := s.Disk.durable.history.last; t.Zxid.Epoch() == e.number; t = t.parent {
		if !t.holders.Has(s.ID) { // later ones of the same fsync may have been counted
			c.countCopy(s, t)
			c.seen[copyCountedLate]++
		}
	}
}

// durableState is a state that a vote may name: current epoch and last zxid.
type durableState struct {
	epoch zab.Epoch
	last  zab.Zxid
}

func (b durableState) String() string { return fmt.Sprintf("(%d %s)", b.epoch, Z(b.last)) }

// durableStates are the durable states that a vote may still name. The Peer learns of them later, in order, and
// sometimes of several at once. A vote keeps the state of the beginning of the election.
type durableStates struct {
	queue []durableState
	at    int // index of the one that the Peer knows
}

func (q *durableStates) reset(b durableState) { q.queue, q.at = append(q.queue[:0], b), 0 }

func (q *durableStates) add(b durableState) {
	if b != q.newest() {
		q.queue = append(q.queue, b)
	}
}

func (q *durableStates) newest() durableState { return q.queue[len(q.queue)-1] }

// advance moves on to the state b and reports whether there is one.
func (q *durableStates) advance(b durableState) bool {
	n := slices.Index(q.queue[q.at:], b)
	if n >= 0 {
		q.at += n
	}
	return n >= 0
}

// forget drops the states before the one that the Peer knows.
func (q *durableStates) forget() {
	if q.at > len(q.queue)/2 { // moves no more than it drops
		q.queue = q.queue[:copy(q.queue, q.queue[q.at:])]
		q.at = 0
	}
}
