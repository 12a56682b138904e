package ops

import (
	"sync"
	"time"

	"quoll/transport/metrics"
	"quoll/tree"
	"quoll/zab"
)

// This file has the metrics for `quoll doctor`: values to compare between servers, recent incidents
// and the largest consumers. None of them adds work to a request.

// The thresholds from which a label names the client with the most watches or the znode with the
// most children. Below them the label would change constantly, and Prometheus keeps every label
// value for weeks.
const (
	manyWatches  = 10_000
	manyChildren = 10_000
)

// comparedMetrics returns the values that should be equal on all servers of an ensemble.
func (s *Service) comparedMetrics() []metrics.Metric {
	build := metrics.NewLabelled("quoll_build_info", "Always 1. The label is the server's release.", "version")
	build.Set(s.release, 1)
	return []metrics.Metric{
		build,
		metrics.NewDecimal("quoll_clock_seconds", "This host's clock, in Unix seconds.", float64(time.Now().UnixMicro())/1e6),
		metrics.NewGauge("quoll_settings_hash", "Hash of the settings that should be the same on all servers.", int64(s.cfg.SharedHash())),
	}
}

// lastHour is a metrics.LastHour that scrapes can read concurrently.
type lastHour struct {
	mu    sync.Mutex
	table metrics.LastHour
}

func (l *lastHour) minute(counters func() metrics.Metric) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.table.Minute(counters())
}

func (l *lastHour) growth(counters func() metrics.Metric) metrics.Metric {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.table.Growth(counters())
}

// incidents counts the events that should be rare.
func (s *Service) incidents() metrics.Metric {
	planned := s.meter.Set.Causes.Load(causes[zab.Asked]) // before Lookings, which is incremented first
	all := metrics.NewLabelled("quoll_last_hour", "Occurrences in the last hour of events that should be rare.", "count")
	for _, c := range []struct {
		name string
		n    int64
	}{
		{"elections", s.meter.Set.Lookings.Load() - planned},
		{"slow_fsyncs", s.meter.Set.SlowFsyncs.Load()},
		{"snapshot_errors", s.meter.Set.SnapshotErrors.Load()},
		{"bad_checksums", s.meter.Set.BadChecksums.Load()},
		{"scrub_errors", s.meter.Set.ScrubErrors.Load()},
		{"connections_rejected", s.clients.Stats().Rejected},
		{"large_requests", s.meter.Set.LargeRequests.Load()},
		{"watches_rejected", s.meter.Memory.watchesRejected.Load()},
		{"writes_over_budget", s.meter.Memory.writesRejected.Load()},
		{"failed_logins", s.clients.Stats().AuthFailed},
		{"failed_handshakes", s.meter.Set.Handshakes.Load()},
	} {
		all.Set(c.name, float64(c.n))
	}
	return all
}

// txnsAfterSnapshot reports how much of the log a restart would replay.
func (s *Service) txnsAfterSnapshot() metrics.Metric {
	txns := s.loop.Role().Logged.Counter()
	if all := s.log.Snapshots(); len(all) > 0 {
		txns = lagOf(all[len(all)-1], s.loop.Role().Logged)
	}
	return metrics.NewGauge("quoll_txns_after_snapshot", "Transactions of the current epoch that a restart would replay after the newest snapshot.", txns)
}

// mostWatches names the client with the most watches.
func (s *Service) mostWatches() metrics.Metric {
	m := metrics.NewLabelled("quoll_most_watches", "Watch count of the client with the most watches, if at least 10,000.", "client")
	if s.clients.Stats().Watches < manyWatches {
		return m
	}
	if client, most := s.clients.TopWatcher(); most >= manyWatches {
		m.Set(client.String(), float64(most))
	}
	return m
}

// mostChildren names the znode with the most children.
func mostChildren(f tree.Family) metrics.Metric {
	m := metrics.NewLabelled("quoll_most_children", "Child count of the znode with the most children, if at least 10,000; sampled periodically.", pathLabel)
	if f.Children >= manyChildren {
		m.Set(f.Parent, float64(f.Children))
	}
	return m
}
