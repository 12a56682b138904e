package zabtest

import (
	"bytes"
	"fmt"
	"slices"

	"quoll/zab"
)

// Stopped is called when the process of s has ended. Records that were not durable may come back or not.
func (c *Checker) Stopped(s *Subject) {
	sv := c.byID[s.ID]
	sv.handedOut, sv.appended, sv.uncounted = 0, 0, 0
	sv.leads, sv.links, sv.hasDeadLinks = nil, nil, false
	clear(sv.closed)
	clear(sv.barriers)
}

// Recovered is called with the state that a new process of s has read from its log. It must be the result of the
// durable records and any number of those that follow (I-RECOVER). All of these are durable from now on (R19).
func (c *Checker) Recovered(s *Subject, st *zab.State) {
	sv, d := c.byID[s.ID], s.Disk
	c.Stopped(s)
	c.judge("I-RECOVER")
	n, err := c.findPrefix(sv, st)
	if err != nil {
		c.fail(sv, err)
		n = d.synced
	}
	if appended, synced := d.Len(); n < appended {
		c.seen[lostRecords]++
	} else if n > synced {
		c.seen[keptRecords]++
	}
	d.lose(n)
	c.sync(sv, n)
	if d.all.aside.last != nil {
		c.seen[abandoned]++
		last := d.lastWrite // it is written with what comes next
		_ = d.append(record{Record: zab.Record{Kind: zab.RecordAbandon}})
		c.sync(sv, n+1)
		d.lastWrite = last
	}
	d.started = d.synced
	if sv.silent != st.Silent {
		sv.silent, c.recount = st.Silent, true
	}
	sv.upToDateIn, sv.knownCommitted = 0, 0
	sv.view = view{committed: st.Snapshot, delivered: st.Snapshot}
	sv.checked, sv.comparedTo = -1, notCompared
	sv.durableStates.reset(durableState{d.durable.current, d.durable.history.last.Zxid})
	sv.applied = 0
	if t := c.txns[st.Snapshot]; t != nil && t.committed {
		c.setApplied(sv, t.depth)
	}
}

// RecoverableAs checks whether a recovery of s may find st and returns why not, nil if it may. It changes nothing.
func (c *Checker) RecoverableAs(s *Subject, st *zab.State) error {
	if _, err := c.findPrefix(c.byID[s.ID], st); err != nil {
		err.Server = s.ID
		return err
	}
	return nil
}

// findPrefix returns how many records result in st. If several numbers do (records of snapshots, or of a
// snapshot that is half installed, change nothing), it is the highest.
func (c *Checker) findPrefix(s *server, st *zab.State) (int, *Broken) {
	d := s.Disk
	found, why := c.search(d.durable, d.pending[d.head:], st)
	switch {
	case found >= 0 && s.wiped && !st.Silent && !st.MaybeWiped && st.CurrentEpoch == 0:
		return 0, broken("I-RECOVER", "has lost its disk and starts as if it had not: it must be silent")
	case found >= 0 && !s.copied && st.Silent && st.CurrentEpoch != 0:
		return 0, broken("I-RECOVER", "is silent, and has entered epoch %d", st.CurrentEpoch)
	case found >= 0:
		return d.synced + found, nil
	}
	appended, durable := d.Len()
	why.Text += fmt.Sprintf("; no prefix of its log of %d to %d records gives what was found, the last ends at accepted=%d "+
		"current=%d last=%s", durable, appended, d.all.accepted, d.all.current, Z(d.all.history.last.Zxid))
	return 0, why
}

// search returns how many of some records, the most that do, make f the state st; -1 and the reason if none do.
func (c *Checker) search(f fold, records []record, st *zab.State) (found int, why *Broken) {
	found = -1
	for n := 0; ; n++ {
		if b := c.compareState(&f, st); b == nil {
			found = n
		} else if why == nil {
			why = b
		}
		if n == len(records) || st.Silent && records[n].Kind == zab.RecordCurrentEpoch { // what follows was lost, or the server would not be silent any more
			return found, why
		}
		_ = f.apply(&records[n])
	}
}

// Noted is called when s has written down where its log ends, beside the log: it must notice from now on when that is gone.
func (c *Checker) Noted(s *Subject) { s.Disk.note() }

// Harm is what was done to the files of a log.
type Harm uint8

// The kinds of harm.
const (
	Spoiled Harm = iota // bytes of one place are others
	CutOff              // the file ends earlier, or is gone
)

// Survives checks what a recovery has found that noticed no harm to the files of s, which does not run. Spoiled bytes may look
// like a write that was cut off: then they cost the last write, or the end of it. When a file is shorter, all that is not noted may be gone. Everything
// else that was durable must be there, or recovery must refuse.
func (c *Checker) Survives(s *Subject, h Harm, st *zab.State) error {
	d := s.Disk
	if d.foreign && (h == CutOff || len(d.since) == 0) { // what the last write of such a disk was is not known
		return nil
	}
	f, records := d.noted, slices.Concat(d.since, d.pending[d.head:])
	if h == Spoiled {
		for i := range records[:d.lastWrite] {
			_ = f.apply(&records[i])
		}
		records = records[d.lastWrite:]
	}
	if found, why := c.search(f, records, st); found < 0 {
		why.Server = s.ID
		why.Text += fmt.Sprintf("; the harm to its files can have taken only the last %d records", len(records))
		return why
	}
	return nil
}

// compareState says why st is not the state f that the records result in, nil if it is.
func (c *Checker) compareState(f *fold, st *zab.State) *Broken {
	last := f.history.last
	switch {
	case st.AcceptedEpoch != f.accepted || st.CurrentEpoch != f.current || st.History.Last() != last.Zxid:
		return broken("I-RECOVER", "finds accepted=%d current=%d last=%s, durable is accepted=%d current=%d last=%s",
			st.AcceptedEpoch, st.CurrentEpoch, Z(st.History.Last()), f.accepted, f.current, Z(last.Zxid))
	case st.History.Base() != st.Horizon:
		return broken("I-RECOVER", "finds a log from %s on, and a history from %s", Z(st.Horizon), Z(st.History.Base()))
	}
	horizon, snapshot := c.txns[st.Horizon], c.txns[st.Snapshot]
	switch {
	case horizon == nil || !last.has(horizon) || horizon.depth < f.history.base.depth:
		return broken("I-RECOVER", "finds a log from %s on, which is not in its history from %s to %s", Z(st.Horizon),
			Z(f.history.base.Zxid), Z(last.Zxid))
	case snapshot == nil || !last.has(snapshot) || snapshot.depth < horizon.depth:
		return broken("I-RECOVER", "finds a snapshot at %s, which is not in its log from %s to %s", Z(st.Snapshot),
			Z(st.Horizon), Z(last.Zxid))
	case !snapshot.committed:
		return broken("I-RECOVER", "finds a snapshot at %s, committed is %s", Z(st.Snapshot), Z(c.end.Zxid))
	case len(st.Tail) != last.depth-snapshot.depth:
		return broken("I-RECOVER", "finds %d txns from %s to %s, there are %d", len(st.Tail), Z(st.Snapshot), Z(last.Zxid),
			last.depth-snapshot.depth)
	}
	// A history is a table of epochs. The ends of all of them are right if what precedes the first
	// txn of each is.
	for t := last; t.depth > horizon.depth; {
		first := t.at(max(horizon.depth, t.depth-int(t.Zxid.Counter())+1))
		if floor, ok := st.History.Floor(first.Zxid); first != horizon && (!ok || floor != first.parent.Zxid) {
			return broken("I-RECOVER", "finds a history in which %s follows %s and not %s", Z(first.Zxid), Z(floor),
				Z(first.parent.Zxid))
		}
		if t = first.parent; first == horizon {
			break
		}
	}
	t := last
	for i := len(st.Tail) - 1; i >= 0; i, t = i-1, t.parent {
		if x := &st.Tail[i]; x.Zxid != t.Zxid || !bytes.Equal(x.Data, t.Data) {
			return broken("I-RECOVER", "finds %q at %s, it logged %q at %s", x.Data, Z(x.Zxid), t.Data, Z(t.Zxid))
		}
	}
	return nil
}

// Wiped is called when s, which does not run, has lost its disk, and with it its promises and acks.
func (c *Checker) Wiped(s *Subject) {
	sv := c.byID[s.ID]
	c.Stopped(s)
	*s.Disk = *NewDisk()
	sv.cover, sv.mustHold, sv.applied = 0, 0, 0
	sv.promised, sv.acked = 0, 0
	sv.silent, sv.wiped, c.recount = true, true, true
	sv.durableStates.reset(durableState{})
	for _, e := range c.epochs {
		e.adopters.Remove(s.ID)
	}
	for _, t := range c.txns {
		if t != genesis && !t.committed {
			t.holders.Remove(s.ID)
		}
	}
}

// Expendable reports whether the protocol stays safe when the disk of s is lost. Zab relies on three things on
// the disk of a voter.
//
//   - What is committed: a quorum of the others must hold all of it.
//   - Its acks, which a leader may still count: all acked txns must be committed, or a leader counts a copy
//     that is gone.
//   - Its promises: no other voter may still be in an epoch below the highest that s has promised. Without its
//     promise, s could help that epoch to commit a txn that the leader of the higher epoch does not get.
//
// An observer is always expendable.
func (c *Checker) Expendable(s *Subject) bool {
	sv := c.byID[s.ID]
	if !sv.voter {
		return true
	}
	f := &s.Disk.durable
	if !f.history.last.committed {
		return false
	}
	if e := c.byNumber[f.current]; e != nil && !e.established {
		return false
	}
	var holders zab.Set
	for _, other := range c.servers {
		if other == sv || !other.voter {
			continue
		}
		if other.Disk.durable.accepted < sv.promised {
			return false
		}
		if !other.silent && other.cover == len(c.canon) {
			holders.Add(other.ID)
		}
	}
	return c.quorum(c.end, holders)
}
