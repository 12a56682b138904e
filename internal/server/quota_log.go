package server

import (
	"log/slog"
	"time"

	"quoll/tree"
)

const (
	quotaPeriod = time.Minute
	quotaLines  = 10  // in a period
	quotaPath   = 200 // bytes of a path that a line shows
)

// quotaLog warns of writes that exceed quotas. There may be thousands of them in a second. So it logs one line for each limit
// in a period, and no more than quotaLines.
type quotaLog struct {
	logger *slog.Logger
	since  time.Time
	logged map[quotaLimit]bool
}

// quotaLimit is a limit of the quota of a path.
type quotaLimit struct{ path, limit string }

func (l *quotaLog) log(now time.Time, warnings []tree.QuotaWarning) {
	if now.Sub(l.since) >= quotaPeriod {
		l.since, l.logged = now, map[quotaLimit]bool{}
	}
	for i := range warnings {
		w := &warnings[i]
		about := quotaLimit{w.Path, w.Limit}
		if l.logged[about] || len(l.logged) == quotaLines {
			continue
		}
		l.logged[about] = true
		path := w.Path[:min(len(w.Path), quotaPath)]
		if w.Limit == "" {
			l.logger.Warn("the limits of a quota cannot be read, and what is wrong in them is no limit: write them like "+
				"count=-1,bytes=-1=;byteHardLimit=1000000;countHardLimit=100", "path", path)
			continue
		}
		l.logger.Warn("quota exceeded", "path", path, "limit", w.Limit, "most", w.Most, "usage", w.Usage, "refused", w.Refused)
	}
}
