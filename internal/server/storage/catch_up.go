package storage

import (
	"quoll/log"
	"quoll/replica"
	"quoll/zab"
)

// Purge is a purge that is about to follow a snapshot.
type Purge struct {
	Snapshot zab.Zxid // just written
	Keep     int      // how many snapshots remain

	// Repair announces a repair instead. The log up to Horizon goes, even if a learner needs it.
	Repair  bool
	Horizon zab.Zxid

	// Queued, unless 0, is the zxid after which the queues of the links refer to the log.
	Queued zab.Zxid
}

// Announce decides how far the purge may go, and reports that to the Replica. It runs in the event
// loop, so each sync either began before it, and has up to spare bytes of log retained, or begins
// after it, and is planned with the new horizon.
func (p Purge) Announce(l *log.Log, r *replica.Replica, spare int64, out *replica.Actions) {
	if p.Repair {
		r.Snapshotted(p.Snapshot, p.Horizon, out)
		return
	}
	after, needed := r.Zab().LogNeeded()
	if p.Queued != 0 && (!needed || p.Queued < after) {
		after, needed = p.Queued, true
	}
	if !needed {
		spare = 0
	}
	l.Retain(after, spare)
	r.Snapshotted(p.Snapshot, l.PlanPurge(p.Keep), out)
}

// AvoidCorruptFiles makes the Replica plan its syncs without the files that await repair, as far as
// the others allow. The event loop calls it on every tick.
func AvoidCorruptFiles(l *log.Log, r *replica.Replica, out *replica.Actions) {
	lost, fallback, horizon := l.Detour()
	r.Zab().AvoidSnapshot(lost, fallback)
	if horizon != 0 {
		r.Snapshotted(0, horizon, out)
	}
}

// AttachOwnTxn adds this server's transaction at a learner's last zxid to that learner's ACKEPOCH;
// see zab.Peer.OfferSnapshot. It reads the disk, so the event loop must not call it.
func AttachOwnTxn(l *log.Log, ackEpoch *zab.Message) {
	if ackEpoch.Sum == 0 {
		return // there is nothing to compare it with
	}
	txn, err := l.ReadTxn(ackEpoch.Zxid)
	if err == nil { // a sync that needs an unreadable transaction reports the error
		ackEpoch.Txns = []zab.Txn{txn}
	}
}
