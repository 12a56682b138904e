package ops

import (
	"time"

	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/transport/metrics"
)

// processStart is used instead of the server's start, because a server that quarantines another
// history stops, and quoll serve then starts a new one in the same process.
var processStart = time.Now()

// listQuarantine records the recent quarantine events, so that diag never waits for the disk. It returns
// the metric that outlasts the resync of a diverged server, which is too quick for any scrape.
func (s *Service) listQuarantine() metrics.Metric {
	events := startup.Events(log.Options{FS: s.cfg.FS, SnapDir: s.cfg.DataDir, Dir: s.cfg.DataLogDir})
	recent := startup.EventsSince(events, processStart)
	s.quarantined.Store(&recent)

	return metrics.NewGauge("quoll_quarantined_trees", "Trees in this server's quarantine that differed from the quorum's.",
		int64(startup.CountDiverged(events)))
}
