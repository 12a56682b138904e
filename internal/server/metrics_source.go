package server

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"quoll/metrics"
	"quoll/transport/admin"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// This file tells package metrics what happens in the server, and has the metrics that only the server knows.

// opNames are ZooKeeper's names for the operations, by the lowest byte of their number.
func opNames() map[uint8]string {
	names := map[uint8]string{}
	for op, name := range map[wire.Op]string{
		wire.OpAddWatch: "add_watch", wire.OpCheck: "check", wire.OpCheckWatches: "check_watches", wire.OpCloseSession: "close_session",
		wire.OpCreate: "create", wire.OpCreate2: "create", wire.OpCreateContainer: "create", wire.OpCreateTTL: "create",
		wire.OpCreateSession: "create_session", wire.OpDelete: "delete", wire.OpExists: "exists", wire.OpGetACL: "get_acl",
		wire.OpGetAllChildrenNumber: "get_all_children_number", wire.OpGetChildren: "get_children", wire.OpGetChildren2: "get_children",
		wire.OpGetData: "get_data", wire.OpGetEphemerals: "get_ephemerals", wire.OpMulti: "multi", wire.OpMultiRead: "multi_read",
		wire.OpPing: "ping", wire.OpReconfig: "reconfig", wire.OpRemoveWatches: "remove_watches", wire.OpSetACL: "set_acl",
		wire.OpSetData: "set_data", wire.OpSetWatches: "set_watches", wire.OpSetWatches2: "set_watches", wire.OpSync: "sync",
		wire.OpWhoAmI: "who_am_i",
	} {
		names[uint8(op)] = name
	}
	return names
}

// countPersist counts the txns among records that the disk is about to get.
func (s *Server) countPersist(records []zab.Record) {
	var first, last zab.Zxid
	txns := int64(0)
	for i := range records {
		if r := &records[i]; r.Kind == zab.RecordTxn {
			if txns++; txns == 1 {
				first = r.Zxid
			}
			last = r.Zxid
		}
	}
	if txns == 0 {
		return
	}
	s.writeTimes.Given(uint64(first), uint64(last), s.store.Appended()+uint64(len(records)))
	if s.replica.Leads() {
		s.metrics.Proposals.Add(txns)
	} else {
		s.metrics.LearnedProposals.Add(txns)
	}
}

// countApply counts a txn that is about to be applied.
func (s *Server) countApply(txn zab.Txn) {
	info := tree.InfoOf(txn.Data)
	s.writeTimes.Apply(&metrics.Txn{
		Zxid: uint64(txn.Zxid), TimeMs: info.TimeMs, Path: info.Path, Bytes: len(txn.Data), Expired: info.Expired,
	})
}

// otherCause is the label of elections that causes does not name.
const otherCause = "other"

// causes are the labels of the reasons why a role was left.
var causes = map[zab.Cause]string{
	zab.QuorumLost: "quorum_lost", zab.NoQuorumInTime: "no_quorum_in_time", zab.DiskHangs: "disk_hangs", zab.CounterUsedUp: "counter_used_up",
	zab.LockedOut: "locked_out", zab.LeaderGone: "leader_gone", zab.LeaderSilent: "leader_silent", zab.LeaderRefused: "leader_refused",
	zab.DiskFull: "disk_full", zab.Removed: "removed", zab.MayVote: "may_vote", zab.OtherHistory: "other_history", zab.Asked: "asked",
}

// countRole compares the state that is published now with the one before.
func (s *Server) countRole(old, r *roleStatus, left zab.Cause) {
	if len(s.cfg.Servers) == 0 {
		return
	}
	s.roles.Change(metrics.Role{
		Looking: r.role == zab.Looking, Leads: r.role == zab.Leading, Observes: r.role == zab.Observing, Serves: r.serving,
		Number: s.replica.Zab().Incarnation(),
	}, cmp.Or(causes[left], otherCause), time.Now())
	for i := range r.learners {
		l := &r.learners[i]
		counted := slices.ContainsFunc(old.learners, func(o zab.LearnerStatus) bool { return o.Link == l.Link && o.Sync != "" })
		switch {
		case counted || l.Sync == "":
		case strings.EqualFold(l.Sync, zab.ModeSnap.String()):
			s.metrics.Snaps.Add(1)
		default:
			s.metrics.Diffs.Add(1)
		}
	}
}

// Metrics returns everything that the server measures, under the names that Prometheus sees.
func (s *Server) Metrics() []metrics.Metric {
	v := source{s}
	status := v.Status()
	status.OpenFiles, status.MaxFiles = v.OpenFiles()
	return append(status.Metrics(), v.Metrics()...)
}

// Metrics implements admin.Meter.
func (v source) Metrics() []metrics.Metric {
	s, r := v.s, v.s.role.Load()
	role := metrics.NewLabelled("quoll_role", "1 for what this server is now.", "role")
	for _, mode := range []admin.Mode{"", admin.ModeLeader, admin.ModeFollower, admin.ModeObserver, admin.ModeStandalone, admin.ModeReadOnly} {
		name, is := string(mode), 0.0
		if mode == "" {
			name = "looking"
		}
		if mode == v.mode(r) {
			is = 1
		}
		role.Set(name, is)
	}
	written := int64(0)
	if _, at := s.store.LastSnapshot(); !at.IsZero() {
		written = at.Unix()
	}
	all := append(s.metrics.Metrics(), role,
		metrics.NewGauge("quoll_epoch", "Epoch of the last txn in the log.", uint64(r.logged.Epoch())),
		metrics.NewGauge("quoll_epoch_txns", "Number of the last txn in the log within its epoch.", r.logged.Counter()),
		metrics.NewGauge("quoll_client_bytes", "Memory for answers that clients have not read and for requests that wait.", s.clients.Stats().Memory),
		metrics.NewGauge("quoll_last_snapshot_seconds", "When the last snapshot was written, in seconds since 1970; 0: not since the start.", written))
	all = append(all, s.shared()...)
	if refreshed := s.refreshed.Load(); refreshed != nil {
		all = append(all, *refreshed...)
	}
	if r.role == zab.Leading && len(s.cfg.Servers) > 0 {
		all = append(all, learnerMetrics(r)...)
	}
	return all
}

// learnerMetrics tells how far each follower and observer of this leader is.
func learnerMetrics(r *roleStatus) []metrics.Metric {
	lag := metrics.NewLabelled("quoll_follower_lag", "On the leader: txns that a follower has not acknowledged.", "server")
	synced := metrics.NewLabelled("quoll_learner_synced", "On the leader: 1 if a follower or observer has the leader's history.", "server")
	silent := metrics.NewLabelled("quoll_learner_silent_ms", "On the leader: time since a follower or observer was heard, in ms.", "server")
	for i := range r.learners {
		l := &r.learners[i]
		name, is := l.Server.String(), 0.0
		if l.Synced {
			is = 1
		}
		synced.Set(name, is)
		silent.Set(name, float64(l.SinceTicks*tick.Milliseconds()))
		if l.Votes {
			lag.Set(name, float64(lagOf(l.Acked, r.logged)))
		}
	}
	return []metrics.Metric{lag, synced, silent}
}

// lagOf returns how many txns up to last are missing after acked. If acked is from an older epoch, only those of the
// present epoch are counted.
func lagOf(acked, last zab.Zxid) uint64 {
	switch {
	case acked >= last:
		return 0
	case acked.Epoch() == last.Epoch():
		return last.Counter() - acked.Counter()
	default:
		return last.Counter()
	}
}

// diskCheck is the time between two looks at the free space of the disks.
const diskCheck = 10 * time.Second

// refreshMetrics finds out what takes time, so that no scrape waits for it, and moves the window of the quantiles.
func (s *Server) refreshMetrics(ctx context.Context) {
	check, minute := time.NewTicker(diskCheck), time.NewTicker(time.Minute)
	defer check.Stop()
	defer minute.Stop()
	var sizes subtreeSizes
	var hour metrics.LastHour
	for {
		sizes.measure(s)
		all := append([]metrics.Metric{s.freeSpace(), s.mostWatches(), s.behindSnapshot(), hour.Growth(s.troubles())}, sizes.metrics...)
		s.refreshed.Store(&all)
		select {
		case <-ctx.Done():
			return
		case <-check.C:
		case <-minute.C:
			s.metrics.Minute()
			hour.Minute(s.troubles())
		}
	}
}

func (s *Server) freeSpace() metrics.Metric {
	free := metrics.NewLabelled("quoll_disk_free_bytes", "Free space on the disk of a directory.", "directory")
	for _, d := range [][2]string{{"dataDir", s.cfg.DataDir}, {"dataLogDir", s.cfg.DataLogDir}} {
		if n, err := s.cfg.FS.Free(d[1]); err == nil && n < 1<<62 {
			free.Set(d[0], float64(n))
		}
	}
	return free
}

// subtreeSizes are the sizes of the top-level znodes. Measuring them looks at every znode.
type subtreeSizes struct {
	metrics []metrics.Metric
	zxid    zab.Zxid  // at which they were measured
	next    time.Time // not before
}

// sizeShare is the part of one processor that measuring may take.
const sizeShare = 500

func (z *subtreeSizes) measure(s *Server) {
	start := time.Now()
	if start.Before(z.next) {
		return
	}
	s.treeMu.RLock()
	changed := z.metrics == nil || s.replica.Tree().Applied() != z.zxid
	var view *tree.View
	if changed {
		view = s.views.Take(s.replica.Tree())
	}
	s.treeMu.RUnlock()
	if !changed {
		return
	}
	znodes := metrics.NewLabelled("quoll_subtree_znodes", "Znodes in a top-level znode and below it, measured now and then.", "key")
	bytes := metrics.NewLabelled("quoll_subtree_bytes", "Bytes of paths and data in a top-level znode and below it, measured now and then.", "key")
	subtrees, largest := view.Subtrees(metrics.SubtreeLimit)
	for _, subtree := range subtrees {
		name := cmp.Or(subtree.Name, metrics.OtherSubtrees)
		znodes.Set(name, float64(subtree.Znodes))
		bytes.Set(name, float64(subtree.Bytes))
	}
	z.metrics, z.zxid = []metrics.Metric{znodes, bytes, mostChildren(largest)}, view.Zxid()
	s.views.Drop(view)
	z.next = time.Now().Add(sizeShare * time.Since(start))
}
