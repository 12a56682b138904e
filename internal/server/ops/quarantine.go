package ops

import (
	"time"

	"quoll/internal/data/startup"
	"quoll/log"
)

// processStart is used instead of the server's start, because a server that quarantines another
// history stops, and quoll serve then starts a new one in the same process.
var processStart = time.Now()

// listQuarantine records the recent quarantine events, so that diag never waits for the disk.
func (s *Service) listQuarantine() {
	names := startup.EventsSince(log.Options{FS: s.cfg.FS, SnapDir: s.cfg.DataDir, Dir: s.cfg.DataLogDir}, processStart)
	s.quarantined.Store(&names)
}
