package metrics

import (
	"maps"
	"slices"
	"sync/atomic"
)

// Metrics returns the current value of every metric in s.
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
		NewCounter("throttled_ops", "Always 0: requests are never rejected for waiting too long.", 0),
		NewCounter("unrecoverable_error_count", "Always 0: an unrecoverable error terminates the process.", 0),
		Metric{
			Name: "quoll_elections_total", Help: "Leader elections this server took part in, by cause.",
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
	all := []Metric{NewCounter("op_count_total", "Client requests.", total)}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, NewCounter("op_count_"+name, "Client requests of this type.", counts[name]))
	}
	return all
}

// summary is a Histogram exported as a Prometheus summary under ZooKeeper's name.
type summary struct {
	name, help string
	histogram  *Histogram
	unit       Unit
	quantiles  []float64
}

func (s *Set) summaries() []summary {
	return []summary{
		{"readlatency", "Read latency from arrival to response, in ms.", &s.Reads, Millis, detailed},
		{"updatelatency", "Write latency from arrival to response for this server's clients, in ms.", &s.Updates, Millis, detailed},
		{"quorum_ack_latency", "On the leader: time from a proposal until a quorum has it on disk, in ms.", &s.Acked, Millis, detailed},
		{"propagation_latency", "Time from a proposal, by the leader's clock, until this server applies it, in ms.", &s.Propagated, Millis, detailed},
		{"fsynctime", "Transaction log fsync duration, in ms.", &s.Fsyncs, Millis, medianOnly},
		{"sync_processor_batch_size", "Log records per fsync (group commit size).", &s.FsyncRecords, Plain, medianOnly},
		{"snapshottime", "Time to write a snapshot, in ms. Requests do not wait for it.", &s.Snapshots, Millis, medianOnly},
		{"restore_time", "Duration of a restore through the admin server, in ms.", &s.Restores, Millis, medianOnly},
		{"dbinittime", "Time to load the data at startup, in ms.", &s.Loading, Millis, medianOnly},
		{"election_time", "Leader election duration, in ms.", &s.Elections, Millis, medianOnly},
		{"unavailable_time", "Duration of periods in which this server was not serving, in ms.", &s.Unavailable, Millis, medianOnly},
		{"follower_sync_time", "Time this follower took to synchronize with the leader, in ms.", &s.Synced, Millis, medianOnly},
		{"observer_sync_time", "Time this observer took to synchronize with the leader, in ms.", &s.ObserverSynced, Millis, medianOnly},
		{"node_created_watch_count", "NodeCreated watch events per transaction.", &s.Watches[Created], Plain, medianOnly},
		{"node_deleted_watch_count", "NodeDeleted watch events per transaction.", &s.Watches[Deleted], Plain, medianOnly},
		{"node_changed_watch_count", "NodeDataChanged watch events per transaction.", &s.Watches[DataChanged], Plain, medianOnly},
		{"node_children_watch_count", "NodeChildrenChanged watch events per transaction.", &s.Watches[ChildrenChanged], Plain, medianOnly},
	}
}

type counter struct {
	name, help string
	n          *atomic.Int64
}

func (s *Set) counters() []counter {
	return []counter{
		{"bytes_received_count", "Request bytes received from clients.", &s.BytesReceived},
		{"response_bytes", "Response bytes sent to clients.", &s.ResponseBytes},
		{"watch_bytes", "Watch event bytes sent to clients.", &s.WatchBytes},
		{"connection_request_count", "Requests to create or resume a session.", &s.ConnectRequests},
		{"connection_revalidate_count", "Requests to resume an existing session.", &s.Revalidations},
		{"connection_drop_count", "Connections that the client closed without closing its session.", &s.Dropped},
		{"sessionless_connections_expired", "Connections closed because they sent no request.", &s.Silent},
		{"stale_sessions_expired", "On the leader: expired sessions.", &s.Expired},
		{"large_requests_rejected", "Requests rejected for exceeding jute.maxbuffer.", &s.LargeRequests},
		{"unsuccessful_handshake", "Failed client TLS handshakes.", &s.Handshakes},
		{"quoll_server_logins_total", "Inbound peer connections that authenticated.", &s.ServerLogins},
		{"quoll_server_logins_refused_total", "Inbound peer connections refused for missing or failed authentication.", &s.RefusedServers},
		{"quoll_watch_replays_total", "Requests that resumed persistent watches without a gap.", &s.Replays},
		{"quoll_watch_replays_too_old_total", "Requests to resume watches whose client was told that events are missing.", &s.ReplaysTooOld},
		{"quoll_watch_replays_lost_total", "Replays to unmodified clients that lacked events, which those clients cannot be told.", &s.ReplaysLost},
		{"request_throttle_wait_count", "Requests delayed by backpressure.", &s.Waits},
		{"looking_count", "Times this server started looking for a leader.", &s.Lookings},
		{"proposal_count", "On the leader: transactions proposed.", &s.Proposals},
		{"commit_count", "On the leader: transactions committed.", &s.Commits},
		{"learner_proposal_received_count", "On a follower or observer: proposals received.", &s.LearnedProposals},
		{"learner_commit_received_count", "On a follower or observer: commits received.", &s.LearnedCommits},
		{"diff_count", "On the leader: learners synchronized by sending the missing transactions (DIFF).", &s.Diffs},
		{"snap_count", "On the leader: learners synchronized by sending a snapshot (SNAP).", &s.Snaps},
		{"snapshot_error_count", "Snapshots that could not be written.", &s.SnapshotErrors},
		{"quoll_bad_checksums_total", "Log segments and snapshots that this server found corrupt while running.", &s.BadChecksums},
		{"quoll_repairs_total", "Times this server replaced corrupt files with a snapshot from memory.", &s.Repairs},
		{"quoll_scrub_errors_total", "I/O errors while rereading log segments and snapshots.", &s.ScrubErrors},
		{"snapshot_rate_limited_count", "Snapshot commands rejected by the rate limit.", &s.SnapshotsTooSoon},
		{"restore_error_count", "Failed restore commands, including those with an invalid file.", &s.RestoreErrors},
		{"restore_rate_limited_count", "Restore commands rejected by the rate limit.", &s.RestoresTooSoon},
		{"fsync_threshold_exceed_count", "Log writes that took longer than fsync.warningthresholdms.", &s.SlowFsyncs},
	}
}

// timing is a Histogram exported with its buckets, so that it can be aggregated across servers.
type timing struct {
	name, help, label, value string
	histogram                *Histogram
}

// timed returns all timings, grouped by metric name.
func (s *Set) timed() []timing {
	const (
		write    = "quoll_write_stage_seconds"
		requests = "quoll_request_seconds"
	)
	all := []timing{
		{requests, "Request latency from arrival to response.", "kind", "read", &s.Reads},
		{requests, "", "kind", "write", &s.Updates},
	}
	for stage := range Stages {
		all = append(all, timing{write, "Duration of each stage of a write by this server's clients.", "stage", stage.String(), &s.Stages[stage]})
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

// The exported buckets range from 64 microseconds to 17 seconds in powers of two.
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
	reads := Metric{Name: "read_per_namespace", Help: "Bytes read by this server's clients, by top-level znode.", Kind: SummaryKind, Label: "key"}
	writes := Metric{Name: "write_per_namespace", Help: "Bytes of paths and data written, by top-level znode.", Kind: SummaryKind, Label: "key"}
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
