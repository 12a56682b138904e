package admin

import "quoll/transport/metrics"

// Metrics returns the values of s under ZooKeeper's metric names, in the order that mntr prints
// them.
func (s *Status) Metrics() []metrics.Metric {
	all := []metrics.Metric{
		metrics.NewDecimal("avg_latency", "Average request latency, in ms.", s.Latency.Avg),
		metrics.NewGauge("max_latency", "Maximum request latency, in ms.", s.Latency.Max),
		metrics.NewGauge("min_latency", "Minimum request latency, in ms.", s.Latency.Min),
		metrics.NewGauge("packets_received", "Requests received from clients.", s.Received),
		metrics.NewGauge("packets_sent", "Responses and watch events sent to clients.", s.Sent),
		metrics.NewGauge("num_alive_connections", "Open client connections.", s.Connections),
		metrics.NewGauge("outstanding_requests", "Requests awaiting a response.", s.Outstanding),
		metrics.NewGauge("uptime", "Time since this server started serving clients, in ms.", s.Uptime.Milliseconds()),
		metrics.NewGauge("znode_count", "Number of znodes.", s.NodeCount),
		metrics.NewGauge("watch_count", "Watches set by this server's clients.", s.WatchCount),
		metrics.NewGauge("ephemerals_count", "Number of ephemeral znodes.", s.Ephemerals),
		metrics.NewGauge("approximate_data_size", "Total size of all paths and data, in bytes.", s.DataSize),
		metrics.NewGauge("global_sessions", "Sessions known to the whole ensemble.", s.Sessions),
		metrics.NewGauge("local_sessions", "Sessions local to this server.", s.LocalSessions),
		metrics.NewGauge("open_file_descriptor_count", "File descriptors in use.", s.OpenFiles),
		metrics.NewGauge("max_file_descriptor_count", "File descriptor limit of the process.", s.MaxFiles),
		metrics.NewDecimal("connection_drop_probability", "Always 0: connections are never dropped at random.", 0),
		metrics.NewGauge("last_client_response_size", "Size of the last client response, in bytes.", s.Responses.Last),
		metrics.NewGauge("max_client_response_size", "Size of the largest client response, in bytes.", s.Responses.Max),
		metrics.NewGauge("min_client_response_size", "Size of the smallest client response, in bytes.", s.Responses.Min),
		metrics.NewGauge("outstanding_tls_handshake", "Always 0: handshakes are not queued.", 0),
		metrics.NewGauge("auth_failed_count", "Failed authentication attempts.", s.AuthFailed),
		metrics.NewGauge("non_mtls_remote_conn_count", "Always 0: not counted.", 0),
		metrics.NewGauge("non_mtls_local_conn_count", "Always 0: not counted.", 0),
		metrics.NewCounter("connection_rejected", "Connections refused because of maxClientCnxns, maxCnxns or too few file descriptors.", s.Dropped),
	}

	if s.Quorum != nil {
		all = append(all, metrics.NewGauge("quorum_size", "Number of voters.", s.Quorum.Size))
	}
	switch {
	case s.Leader != nil:
		all = append(all, s.Leader.metrics()...)
	case s.Mode == ModeFollower && s.Quorum != nil:
		all = append(all, metrics.NewGauge("synced_observers", "Observers synchronized with the leader.", s.Quorum.SyncedObservers))
	}

	for _, c := range s.Counters {
		all = append(all, metrics.NewGauge(metrics.OwnPrefix+c.Name, c.Help, c.Value))
	}
	return all
}

func (l *LeaderStatus) metrics() []metrics.Metric {
	return []metrics.Metric{
		metrics.NewGauge("learners", "Connected followers and observers.", l.Learners),
		metrics.NewGauge("synced_followers", "Followers synchronized with the leader.", l.SyncedFollowers),
		metrics.NewGauge("synced_non_voting_followers", "Non-voting followers.", l.SyncedNonVotingFollowers),
		metrics.NewGauge("synced_observers", "Observers synchronized with the leader.", l.SyncedObservers),
		metrics.NewGauge("pending_syncs", "Uncommitted proposals that learners' sync requests are waiting for.", l.PendingSyncs),
		metrics.NewGauge("leader_uptime", "Time since this server became the leader, in ms.", l.Uptime.Milliseconds()),
		metrics.NewGauge("last_proposal_size", "Size of the last proposal, in bytes.", l.Proposals.Last),
		metrics.NewGauge("max_proposal_size", "Size of the largest proposal, in bytes.", l.Proposals.Max),
		metrics.NewGauge("min_proposal_size", "Size of the smallest proposal, in bytes.", l.Proposals.Min),
	}
}
