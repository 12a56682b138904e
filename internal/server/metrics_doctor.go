package server

import (
	"time"

	"quoll/metrics"
	"quoll/tree"
)

// This file has the numbers that are there for `quoll doctor`: what one server cannot judge alone, what has happened lately, and
// who uses the most of something. None of them costs a request anything.

// A label names the client with the most watches, or the znode with the most children, only from these numbers on. With fewer it would
// change all the time, and Prometheus keeps each value of a label for weeks.
const (
	manyWatches  = 10_000
	manyChildren = 10_000
)

// shared returns what is to be the same on all servers of an ensemble.
func (s *Server) shared() []metrics.Metric {
	return []metrics.Metric{
		metrics.NewDecimal("quoll_clock_seconds", "This machine's clock, in seconds since 1970.", float64(time.Now().UnixMicro())/1e6),
		metrics.NewGauge("quoll_settings_hash", "Hash of the settings that should be the same on all servers.", int64(s.cfg.SharedHash())),
	}
}

// troubles counts what should happen rarely or never.
func (s *Server) troubles() metrics.Metric {
	all := metrics.NewLabelled("quoll_last_hour", "How often something happened in the last hour that should be rare.", "count")
	for _, c := range []struct {
		name string
		n    int64
	}{
		{"elections", s.metrics.Lookings.Load()},
		{"slow_fsyncs", s.metrics.SlowFsyncs.Load()},
		{"snapshot_errors", s.metrics.SnapshotErrors.Load()},
		{"connections_rejected", s.clients.Stats().Rejected},
		{"large_requests", s.metrics.LargeRequests.Load()},
		{"failed_logins", s.clients.Stats().AuthFailed},
		{"failed_handshakes", s.metrics.Handshakes.Load()},
	} {
		all.Set(c.name, float64(c.n))
	}
	return all
}

// behindSnapshot tells how much a start has to read from the log.
func (s *Server) behindSnapshot() metrics.Metric {
	behind := s.role.Load().logged.Counter()
	if all := s.log.Snapshots(); len(all) > 0 {
		behind = lagOf(all[len(all)-1], s.role.Load().logged)
	}
	return metrics.NewGauge("quoll_txns_after_snapshot", "Txns of the present epoch that a start has to apply after it has loaded the newest snapshot.", behind)
}

// mostWatches names the client with the most watches.
func (s *Server) mostWatches() metrics.Metric {
	m := metrics.NewLabelled("quoll_most_watches", "Watches of the client that has the most, if it has 10,000 or more.", "client")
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
	m := metrics.NewLabelled("quoll_most_children", "Children of the znode that has the most, if it has 10,000 or more; measured now and then.", "path")
	if f.Children >= manyChildren {
		m.Set(f.Parent, float64(f.Children))
	}
	return m
}
