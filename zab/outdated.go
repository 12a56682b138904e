package zab

import (
	"fmt"
	"slices"

	"quoll/zab/lineage"
)

// A disk only moves forward, so one that is below its server's watermark is outdated: it was rolled
// back, or another copy of it has run. It may lack promises and acks, and is treated as a lost disk
// (R35). "Copied and rolled-back disks" in docs/design/DURABILITY.md has the argument.
//
// This file recognizes such disks. publish.go advances the watermarks, and fence.go readmits a disk.

// Watermarks returns this server's table, which may belong to another history than its log.
func (p *Peer) Watermarks() Watermarks { return p.watermarks }

// Position returns how far this server's disk has come, once all its records are durable.
func (p *Peer) Position() Zxid { return PositionOf(p.currentEpoch, p.history.Last()) }

// Outdated reports whether this server knows that its disk is below its watermark. It then counts
// only in an epoch of all voters.
func (p *Peer) Outdated() bool { return p.Position() < p.watermarkOf(p.cfg.ID) }

// missedHistory reports whether this server has no transaction, although its table shows that a
// history exists. A quorum that has none either includes a lost or outdated disk.
func (p *Peer) missedHistory() bool { return p.history.Last() == 0 && len(p.watermarks.Table) > 0 }

// LeaderWatermark returns the watermark that this server has for its leader, or 0.
func (p *Peer) LeaderWatermark() Zxid { return p.watermarkOf(p.leader) }

func (p *Peer) keepsWatermarks() bool { return p.cfg.WatermarkTicks > 0 }

// ownTable returns the watermarks that apply to this server's history. That includes an identity
// that seems pending after a restart, since only an established one has a table.
func (p *Peer) ownTable() Watermarks { return p.watermarks.In(p.members.last().HistoryID) }

func (p *Peer) watermarkOf(id ServerID) Zxid { return p.ownTable().Of(id) }

// setWatermarks replaces this server's table. A leader sends it on to the learners that it is
// synchronizing or has synchronized, ahead of any further transaction.
func (p *Peer) setWatermarks(w Watermarks, out *Actions) {
	if w.Equal(p.watermarks) || len(w.Table)+len(p.watermarks.Table) == 0 {
		return
	}
	p.watermarks, out.Watermarks = w, &w
	// The sync of such a disk makes it count, in the place of one that may have been informed.
	out.WatermarksFirst = out.WatermarksFirst || p.MaybeWiped()
	if p.asLeader == nil {
		return
	}
	for _, ln := range p.asLeader.learners {
		if ln.stage >= subscribed {
			p.sendWatermarks(ln, out)
		}
	}
}

func (p *Peer) sendWatermarks(ln *learner, out *Actions) {
	if ln.disk.keepsWatermarks && p.keepsWatermarks() {
		out.send(ln.link, &Message{Kind: SetWatermarks, Watermarks: p.ownTable()})
	}
}

// onSetWatermarks takes the leader's table, which includes the one in this server's promise.
func (p *Peer) onSetWatermarks(_ LinkID, m *Message, out *Actions) {
	p.asLearner.gotWatermarks = true
	p.setWatermarks(m.Watermarks, out)
}

// HearWatermark records another server's watermark for this one. A server that is in sync with a
// leader has been judged by it, and ignores that.
func (p *Peer) HearWatermark(history lineage.ID, position Zxid, out *Actions) {
	table := p.ownTable()
	if p.keepsWatermarks() && !p.Serving() && history == table.HistoryID && position > p.Position() {
		p.setWatermarks(table.Raised(Watermark{p.cfg.ID, position}), out)
	}
}

// learnerDisk is what a leader knows about the disk of a learner.
type learnerDisk struct {
	keepsWatermarks bool // its release stores the table
	noSync          bool // its acks may not survive a power failure
	outdated        bool // it has said so, or its position has shown it
	replaced        bool // it is known not to be the disk that made this server's promises

	position Zxid // from ACKEPOCH
	unique   Zxid // the first position of its sync that no other copy of the disk was sent
	fence    Zxid // see fence.go; 0 until it is raised
}

// addWatermarks completes an ACKEPOCH.
func (p *Peer) addWatermarks(m *Message) *Message {
	if p.keepsWatermarks() {
		m.KeepsWatermarks, m.NoSync = true, p.cfg.NoSync
		m.Watermarks = p.watermarks
	}
	return m
}

// judgePromise handles the position and the table in an ACKEPOCH.
func (p *Peer) judgePromise(ln *learner, m *Message, out *Actions) {
	if !p.keepsWatermarks() {
		return
	}
	ln.disk.position, ln.disk.keepsWatermarks = PositionOf(m.Epoch, m.Zxid), m.KeepsWatermarks
	// An earlier release does not say, and most likely has this server's configuration.
	ln.disk.noSync = m.NoSync || (!m.KeepsWatermarks && p.cfg.NoSync)

	if p.phase == Discovery && p.history.Last() == 0 { // it has no history by which to tell tables apart
		if !p.missedHistory() {
			p.setWatermarks(m.Watermarks, out)
		}
		return
	}

	table := p.ownTable()
	carried := m.Watermarks.In(table.HistoryID)
	if p.phase != Discovery {
		carried = carried.capped(MakeZxid(p.epoch, 0)) // as in beginWatermarks
	}
	p.setWatermarks(table.Raised(carried.Table...), out)

	for _, other := range p.asLeader.learners {
		// The table may show that an earlier promise came from an outdated disk.
		if other == ln || (other.stage == promised && p.phase == Discovery) {
			p.judgeDisk(other, out)
		}
	}
}

// judgeDisk stops counting a learner whose disk is outdated, and tells it so.
func (p *Peer) judgeDisk(ln *learner, out *Actions) {
	l := p.asLeader
	required := p.watermarkOf(ln.server)
	if !ln.disk.noSync {
		required = max(required, Zxid(l.acks.of(ln.server)))
	}
	switch {
	case ln.disk.position >= required: // as far as this leader knows, it is the newest copy
	case ln.recovering: // it is treated as a lost disk already
	case ln.disk.position == 0: // the operator has declared this empty disk new
	default:
		ln.disk.outdated, ln.recovering = true, true
		// All voters together have whatever has survived.
		ln.counts = ln.counts && l.needsAll && !ln.late
		p.sendWatermarks(ln, out)
	}
}

// reportDivergence tells an outdated learner that this leader lacks a transaction that it must keep.
// Its sync would show that too, but without its vote there may never be an epoch for one.
func (p *Peer) reportDivergence(link LinkID, info *Message, out *Actions) {
	// Whatever the learner has seen committed is then in the history with which that epoch began.
	enteredLaterEpoch := p.currentEpoch >= info.Epoch && p.currentEpoch > info.Zxid.Epoch()
	lacks := info.Zxid > p.history.Base() && !p.history.Contains(info.Zxid)
	if info.HistoryID == p.EstablishedID() && !p.Recovering() && enteredLaterEpoch && lacks {
		out.send(link, &Message{Kind: Diverged, Zxid: info.Zxid})
	}
}

func (p *Peer) onDiverged(_ LinkID, m *Message, out *Actions) {
	p.conflict = fmt.Sprintf("leader %d lacks %v, which this server must keep: "+
		"the other servers have lost committed transactions", p.leader, m.Zxid)
	p.leave(OtherHistory, out)
}

// recordPromise notes the position of a disk whose promise counts.
func (l *leaderState) recordPromise(ln *learner) {
	l.epochAcks.Add(ln.server)
	l.promisedAt = l.promisedAt.Raised(Watermark{ln.server, ln.disk.position})
}

// withoutOutdated returns those of the promises that do not come from an outdated disk. It covers
// this leader's own, and those whose links have closed.
func (p *Peer) withoutOutdated(promises Set) Set {
	if p.missedHistory() {
		return Set{}
	}
	for _, at := range p.asLeader.promisedAt.Table {
		if at.Position < p.watermarkOf(at.Server) {
			promises.Remove(at.Server)
		}
	}
	if p.Outdated() {
		promises.Remove(p.cfg.ID)
	}
	return promises
}

// foundOutdated reports whether this leader knows of an outdated disk among its own and its learners'.
func (p *Peer) foundOutdated() bool {
	l := p.asLeader
	return p.withoutOutdated(l.epochAcks) != l.epochAcks ||
		slices.ContainsFunc(l.learners, func(ln *learner) bool { return ln.disk.outdated })
}

// OutdatedLearners returns the servers that have connected to this leader with an outdated disk, and
// whose sync has not begun. Those that are unaware run a release that cannot be told.
func (p *Peer) OutdatedLearners() (all, unaware Set) {
	if p.asLeader == nil {
		return all, unaware
	}
	for _, ln := range p.asLeader.learners {
		if ln.disk.outdated && ln.stage < subscribed {
			all.Add(ln.server)
		}
		if ln.disk.outdated && ln.stage == promised && !ln.disk.keepsWatermarks {
			unaware.Add(ln.server)
		}
	}
	return all, unaware
}
