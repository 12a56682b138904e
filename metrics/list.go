package metrics

import (
	"maps"
	"slices"
	"sync/atomic"
)

// Metrics returns everything that s has counted.
func (s *Set) Metrics() []Metric {
	var all []Metric
	for _, m := range s.summaries() {
		spread, _ := s.spread(m.histogram, m.quantiles)
		all = append(all, Metric{Name: m.name, Help: m.help, Kind: SummaryKind, Unit: m.unit, Samples: []Sample{{Spread: spread}}})
	}
	for _, c := range s.counters() {
		all = append(all, NewCounter(c.name, c.help, c.n.Load()))
	}
	all = append(all, s.timings()...)
	all = append(all, s.namespaces()...)
	all = append(all, s.operations()...)
	return append(all,
		NewCounter("throttled_ops", "Always 0: no request is refused because it waited.", 0),
		NewCounter("unrecoverable_error_count", "Always 0: such an error ends the process.", 0),
		Metric{
			Name: "quoll_elections_total", Help: "Elections that this server took part in, by the reason why it had no leader.",
			Kind: CounterKind, Label: "cause", Samples: s.Causes.samples(),
		})
}

func (s *Set) operations() []Metric {
	counts, total := map[string]int64{}, int64(0)
	for op := range s.Ops {
		n := s.Ops[op].Load()
		total += n
		if name, ok := s.OpNames[uint8(op)]; ok {
			counts[name] += n
		}
	}
	all := []Metric{NewCounter("op_count_total", "Requests of clients.", total)}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, NewCounter("op_count_"+name, "Requests of clients of this kind.", counts[name]))
	}
	return all
}

// summary is a Histogram that is shown under ZooKeeper's name.
type summary struct {
	name, help string
	histogram  *Histogram
	unit       Unit
	quantiles  []float64
}

func (s *Set) summaries() []summary {
	return []summary{
		{"readlatency", "Time from the arrival of a read to its answer, in ms.", &s.Reads, Millis, detailed},
		{"updatelatency", "Time from the arrival of a write of this server's clients to its answer, in ms.", &s.Updates, Millis, detailed},
		{"quorum_ack_latency", "On the leader: time from a proposal until a quorum has it on disk, in ms.", &s.Acked, Millis, detailed},
		{"propagation_latency", "Time from the proposal of a txn, by the leader's clock, until this server has applied it, in ms.", &s.Propagated, Millis, detailed},
		{"fsynctime", "Duration of an fsync of the log, in ms.", &s.Fsyncs, Millis, medianOnly},
		{"sync_processor_batch_size", "Records of the log in one fsync.", &s.FsyncRecords, Plain, medianOnly},
		{"snapshottime", "Time to write a snapshot, in ms. Requests do not wait for it.", &s.Snapshots, Millis, medianOnly},
		{"restore_time", "Time to make the tree what an operator has sent, in ms.", &s.Restores, Millis, medianOnly},
		{"dbinittime", "Time to load the data at the start, in ms.", &s.Loading, Millis, medianOnly},
		{"election_time", "Duration of an election, in ms.", &s.Elections, Millis, medianOnly},
		{"unavailable_time", "Time in which this server could not serve, in ms.", &s.Unavailable, Millis, medianOnly},
		{"follower_sync_time", "Time until this follower had the leader's history, in ms.", &s.Synced, Millis, medianOnly},
		{"observer_sync_time", "Time until this observer had the leader's history, in ms.", &s.ObserverSynced, Millis, medianOnly},
		{"node_created_watch_count", "Watch events of a txn that created a znode.", &s.Watches[Created], Plain, medianOnly},
		{"node_deleted_watch_count", "Watch events of a txn that deleted a znode.", &s.Watches[Deleted], Plain, medianOnly},
		{"node_changed_watch_count", "Watch events of a txn that changed the data of a znode.", &s.Watches[DataChanged], Plain, medianOnly},
		{"node_children_watch_count", "Watch events of a txn that changed the children of a znode.", &s.Watches[ChildrenChanged], Plain, medianOnly},
	}
}

type counter struct {
	name, help string
	n          *atomic.Int64
}

func (s *Set) counters() []counter {
	return []counter{
		{"bytes_received_count", "Bytes of requests from clients.", &s.BytesReceived},
		{"response_bytes", "Bytes of answers to clients.", &s.ResponseBytes},
		{"watch_bytes", "Bytes of watch events to clients.", &s.WatchBytes},
		{"connection_request_count", "Requests for a session, new or known.", &s.ConnectRequests},
		{"connection_revalidate_count", "Clients that came back with a session.", &s.Revalidations},
		{"connection_drop_count", "Connections of clients that have ended.", &s.Dropped},
		{"sessionless_connections_expired", "Connections that were closed because no request came.", &s.Silent},
		{"stale_sessions_expired", "On the leader: sessions that have expired.", &s.Expired},
		{"large_requests_rejected", "Requests above jute.maxbuffer.", &s.LargeRequests},
		{"unsuccessful_handshake", "TLS handshakes with clients that failed.", &s.Handshakes},
		{"quoll_server_logins_total", "Connections of other servers that have logged in.", &s.ServerLogins},
		{"quoll_server_logins_refused_total", "Connections of other servers that were refused because they did not log in, or failed to.", &s.RefusedServers},
		{"request_throttle_wait_count", "Requests that waited because too many had no answer.", &s.Waits},
		{"looking_count", "How often this server began to look for a leader.", &s.Lookings},
		{"proposal_count", "On the leader: txns proposed.", &s.Proposals},
		{"commit_count", "On the leader: txns committed.", &s.Commits},
		{"learner_proposal_received_count", "On a follower or observer: txns received.", &s.LearnedProposals},
		{"learner_commit_received_count", "On a follower or observer: committed txns.", &s.LearnedCommits},
		{"diff_count", "On the leader: followers and observers that got the txns that they lacked.", &s.Diffs},
		{"snap_count", "On the leader: followers and observers that got a whole snapshot.", &s.Snaps},
		{"snapshot_error_count", "Snapshots that could not be written.", &s.SnapshotErrors},
		{"snapshot_rate_limited_count", "Snapshots that an operator asked for too soon after the last one.", &s.SnapshotsTooSoon},
		{"restore_error_count", "Restores that an operator asked for and that failed, also because of the file.", &s.RestoreErrors},
		{"restore_rate_limited_count", "Restores that an operator asked for too soon after the last one.", &s.RestoresTooSoon},
		{"fsync_threshold_exceed_count", "Writes to the log that took longer than fsync.warningthresholdms.", &s.SlowFsyncs},
	}
}

// timing is a Histogram that is shown with its buckets, so that it can be added up over servers.
type timing struct {
	name, help, label, value string
	histogram                *Histogram
}

// timed returns them, those of one metric together.
func (s *Set) timed() []timing {
	const (
		write    = "quoll_write_stage_seconds"
		requests = "quoll_request_seconds"
	)
	all := []timing{
		{requests, "Time from the arrival of a request to its answer.", "kind", "read", &s.Reads},
		{requests, "", "kind", "write", &s.Updates},
	}
	for stage := range Stages {
		all = append(all, timing{write, "Time of each stage of a write of this server's clients.", "stage", stage.String(), &s.Stages[stage]})
	}
	return all
}

func (s *Set) timings() (all []Metric) {
	for _, t := range s.timed() {
		if len(all) == 0 || all[len(all)-1].Name != t.name {
			all = append(all, Metric{Name: t.name, Help: t.help, Kind: HistogramKind, Unit: Seconds, Label: t.label})
		}
		m := &all[len(all)-1]
		m.Samples = append(m.Samples, s.bucketed(t.value, t.histogram))
	}
	return all
}

// The buckets that are shown: from 64 microseconds to 17 seconds, each twice as long as the one before.
const firstPower, lastPower = 6, 24

func (s *Set) bucketed(label string, h *Histogram) Sample {
	out, d := s.spread(h, detailed)
	for power := firstPower; power <= lastPower; power++ {
		out.Buckets = append(out.Buckets, Bucket{1 << power, d.below(power)})
	}
	return Sample{Label: label, Spread: out}
}

// namespaces returns the traffic of each top-level znode.
func (s *Set) namespaces() []Metric {
	reads := Metric{Name: "read_per_namespace", Help: "Bytes of reads by this server's clients, by top-level znode.", Kind: SummaryKind, Label: "key"}
	writes := Metric{Name: "write_per_namespace", Help: "Bytes of txns, by top-level znode.", Kind: SummaryKind, Label: "key"}
	for _, t := range s.Subtrees.all() {
		if n := t.Reads.Load(); n > 0 {
			reads.Samples = append(reads.Samples, Sample{Label: s.Subtrees.label(t), Spread: &Spread{Count: n, Sum: t.ReadBytes.Load()}})
		}
		if n := t.Writes.Load(); n > 0 {
			writes.Samples = append(writes.Samples, Sample{Label: s.Subtrees.label(t), Spread: &Spread{Count: n, Sum: t.WrittenBytes.Load()}})
		}
	}
	return []Metric{reads, writes}
}
