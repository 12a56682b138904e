package zabtest

import (
	"bytes"
	"fmt"
	"slices"

	"quoll/zab"
	"quoll/zab/lineage"
)

// Stopped is called when the process of s has exited. Records that were not durable may or may not
// survive.
func (c *Checker) Stopped(s *Subject) {
	sv := s.checked
	sv.emitted = 0
	sv.appended = 0
	sv.uncounted = 0
	sv.leads = nil
	sv.links = nil
	sv.hasDeadLinks = false
	clear(sv.closed)
	clear(sv.barriers)
}

// Recovered is called with the state that a new process of s has read from its log. It must result
// from the durable records plus some prefix of the remaining ones (I-RECOVER). All of those records
// are durable from now on (R19).
func (c *Checker) Recovered(s *Subject, st *zab.State) {
	sv, d := s.checked, s.Disk
	c.Stopped(s)
	c.countCheck("I-RECOVER")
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
	if d.all.staged.last != nil {
		c.seen[abandoned]++
		last := d.lastWrite // it is written with what comes next
		_ = d.append(record{Kind: zab.RecordAbandon})
		c.sync(sv, n+1)
		d.lastWrite = last
	}
	_, token := lineage.ParseOrigin(st.Membership)
	d.started, sv.firstSync = d.synced, st.Silent || st.MaybeWiped || (token && st.CurrentEpoch <= st.Snapshot.Epoch())
	if sv.silent != st.Silent {
		sv.silent, c.recount = st.Silent, true
	}
	sv.forced = s.Position()
	sv.upToDateIn = 0
	sv.knownCommitted = 0
	sv.removed = false
	sv.view = view{committed: st.Snapshot, delivered: st.Snapshot}
	sv.canonChecked, sv.comparedTo = -1, notCompared
	sv.durableStates.reset(durableState{d.durable.current, d.durable.history.last.Zxid})
	sv.applied = 0
	if t := c.txns[st.Snapshot]; t != nil && t.committed {
		c.setApplied(sv, t.depth)
	}
}

// RecoverableAs returns nil if st is a valid recovery result for s, and otherwise the reason why it
// is not. It changes nothing.
func (c *Checker) RecoverableAs(s *Subject, st *zab.State) error {
	if _, err := c.findPrefix(s.checked, st); err != nil {
		err.Server = s.ID
		return err
	}
	return nil
}

// findPrefix returns how many records result in st. If several numbers do (records of snapshots, or of a
// snapshot that is half installed, change nothing), it is the highest.
func (c *Checker) findPrefix(s *server, st *zab.State) (int, *Broken) {
	d := s.Disk
	found, why := c.matchPrefix(d.durable, d.pending[d.head:], st)
	switch {
	case found >= 0 && s.wiped && !st.Silent && !st.MaybeWiped && st.CurrentEpoch == 0:
		return 0, broken("I-RECOVER", "has lost its disk but starts as if it had not: it must be silent")
	case found >= 0 && !s.copied && st.Silent && st.CurrentEpoch != 0:
		return 0, broken("I-RECOVER", "is silent although it has entered epoch %d", st.CurrentEpoch)
	case found >= 0:
		return d.synced + found, nil
	}
	appended, durable := d.Len()
	why.Text += fmt.Sprintf("; no prefix of its log of %d to %d records gives what was found, the last ends at accepted=%d "+
		"current=%d last=%s", durable, appended, d.all.accepted, d.all.current, Z(d.all.history.last.Zxid))
	return 0, why
}

// matchPrefix returns the length of the longest prefix of the records that takes f to st, or -1 and
// the reason.
func (c *Checker) matchPrefix(f replayState, records []record, st *zab.State) (found int, why *Broken) {
	found = -1
	for n := 0; ; n++ {
		if b := c.compareState(&f, st); b == nil {
			found = n
		} else if why == nil {
			why = b
		}
		if n == len(records) || (st.Silent && records[n].Kind == zab.RecordCurrentEpoch) { // what follows was lost, or the server would not be silent any more
			return found, why
		}
		_ = f.apply(&records[n])
	}
}

// Noted is called when s has recorded the end of its log in a separate file. From then on, it must
// detect the loss of anything up to that point.
func (c *Checker) Noted(s *Subject) { s.Disk.checkpoint() }

// Harm is a kind of corruption of a log's files.
type Harm uint8

// The kinds of corruption.
const (
	Spoiled Harm = iota // the bytes in one place have changed
	CutOff              // the file is truncated or missing
)

// Survives checks the result of a recovery that did not detect the corruption of the files of s,
// which must be down. Spoiled bytes may look like a torn write, and may then cost all or the end of
// the last write. A shortened file may cost everything since the last call to Noted. Everything
// else that was durable must be present, or recovery must refuse to start.
func (c *Checker) Survives(s *Subject, h Harm, st *zab.State) error {
	d := s.Disk
	if d.foreign && (h == CutOff || len(d.since) == 0) { // what the last write of such a disk was is not known
		return nil
	}
	f, records := d.checkpointed, slices.Concat(d.since, d.pending[d.head:])
	if h == Spoiled {
		for i := range records[:d.lastWrite] {
			_ = f.apply(&records[i])
		}
		records = records[d.lastWrite:]
	}
	if found, why := c.matchPrefix(f, records, st); found < 0 {
		why.Server = s.ID
		why.Text += fmt.Sprintf("; the corruption can account for only the last %d records", len(records))
		return why
	}
	return nil
}

// compareState says why st is not the state f that the records result in, nil if it is.
func (c *Checker) compareState(f *replayState, st *zab.State) *Broken {
	last := f.history.last
	switch {
	case st.AcceptedEpoch != f.accepted || st.CurrentEpoch != f.current || st.History.Last() != last.Zxid:
		return broken("I-RECOVER", "recovers accepted=%d current=%d last=%s, but its durable state is accepted=%d current=%d last=%s",
			st.AcceptedEpoch, st.CurrentEpoch, Z(st.History.Last()), f.accepted, f.current, Z(last.Zxid))
	case st.History.Base() != st.Horizon:
		return broken("I-RECOVER", "recovers a log that starts at %s but a history that starts at %s", Z(st.Horizon), Z(st.History.Base()))
	}
	horizon, snapshot := c.txns[st.Horizon], c.txns[st.Snapshot]
	switch {
	case horizon == nil || !last.has(horizon) || horizon.depth < f.history.base.depth:
		return broken("I-RECOVER", "recovers a log that starts at %s, which is not in its history from %s to %s", Z(st.Horizon),
			Z(f.history.base.Zxid), Z(last.Zxid))
	case snapshot == nil || !last.has(snapshot) || snapshot.depth < horizon.depth:
		return broken("I-RECOVER", "recovers a snapshot at %s, which is not in its log from %s to %s", Z(st.Snapshot),
			Z(st.Horizon), Z(last.Zxid))
	case !snapshot.committed:
		return broken("I-RECOVER", "recovers a snapshot at %s, but the last commit is %s", Z(st.Snapshot), Z(c.end.Zxid))
	case len(st.Tail) != last.depth-snapshot.depth:
		return broken("I-RECOVER", "recovers %d transactions from %s to %s, but there are %d", len(st.Tail), Z(st.Snapshot), Z(last.Zxid),
			last.depth-snapshot.depth)
	}
	// A history is a table of epochs. The ends of all of them are right if what precedes the first
	// txn of each is.
	for t := last; t.depth > horizon.depth; {
		first := t.at(max(horizon.depth, t.depth-int(t.Zxid.Counter())+1))
		if floor, ok := st.History.Floor(first.Zxid); first != horizon && (!ok || floor != first.parent.Zxid) {
			return broken("I-RECOVER", "recovers a history in which %s follows %s instead of %s", Z(first.Zxid), Z(floor),
				Z(first.parent.Zxid))
		}
		t = first.parent
		if first == horizon {
			break
		}
	}
	t := last
	for i := len(st.Tail) - 1; i >= 0; i, t = i-1, t.parent {
		if x := &st.Tail[i]; x.Zxid != t.Zxid || !bytes.Equal(x.Data, t.Data) {
			return broken("I-RECOVER", "recovers %q at %s, but it logged %q at %s", x.Data, Z(x.Zxid), t.Data, Z(t.Zxid))
		}
	}
	return nil
}

// Wiped is called when s, which must be down, has lost its disk. Its acks still count towards
// commits, because a leader cannot know of the loss.
func (c *Checker) Wiped(s *Subject) {
	sv := s.checked
	c.Stopped(s)
	*s.Disk = *NewDisk()
	c.replaced.Add(s.ID)
	sv.mustRegain = max(sv.mustRegain, sv.held)
	sv.held = 0
	sv.mustHold = 0
	sv.applied = 0
	sv.promised, sv.acked = 0, 0
	sv.silent = true
	sv.wiped = true
	c.recount = true
	sv.durableStates.reset(durableState{})
}

// recovering reports whether s has lost its disk and has not entered an epoch since.
func (s *server) recovering() bool { return s.wiped || s.copied }

// ToleratesLoss reports whether the guarantee covers losing these disks now: the remaining voters
// are a quorum of the committed membership and of every one that may still be committed. A voter
// counts as lost until its first sync or its recovery is complete.
func (c *Checker) ToleratesLoss(lost ...*Subject) bool {
	var intact zab.Set
	for _, s := range c.servers {
		if !s.Spare && !s.recovering() && s.Disk.durable.current != 0 && !slices.Contains(lost, s.Subject) {
			intact.Add(s.ID)
		}
	}
	return c.quorum(c.end, intact) &&
		!slices.ContainsFunc(c.changes, func(t *txn) bool { return t.has(c.end) && !c.quorum(t, intact) })
}

// leaveStandalone is called when a standalone server restarts as one of these voters. Their quorums apply from
// now on, and the new servers have yet to receive its data.
func (c *Checker) leaveStandalone(voters *zab.Ensemble) {
	c.end.members = voters
	for _, s := range c.servers {
		s.wiped = s.Disk.durable.current == 0
	}
}

// Expendable reports whether the protocol remains safe if s loses data without noticing, which
// the guarantee does not cover. Zab relies on three things on a voter's disk:
//
//   - Committed transactions. A quorum of the other servers must hold all of them.
//   - Its acks, which a leader may still count. Every transaction that it acked must be committed,
//     or a leader could count a copy that no longer exists.
//   - Its promises. No other voter may still be in an epoch below the highest that s has promised.
//     Having lost that promise, s could help the older epoch commit a transaction that the newer
//     epoch's leader never receives.
//
// An observer is always expendable.
func (c *Checker) Expendable(s *Subject) bool {
	sv := s.checked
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
		if other.ID == sv.ID || other.Spare || !other.voter {
			continue
		}
		if other.Disk.durable.accepted < sv.promised {
			return false
		}
		if !other.silent && other.held == len(c.canon) {
			holders.Add(other.ID)
		}
	}
	return c.quorum(c.end, holders)
}
