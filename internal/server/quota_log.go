package server

import (
	"log/slog"
	"time"

	"quoll/tree"
)

const (
	quotaPeriod   = time.Minute
	maxQuotaLines = 10  // per period
	maxQuotaPath  = 200 // longer paths are truncated
)

// quotaLog warns about writes that exceed a quota. There may be thousands per second, so it logs
// one line per limit and period, and at most maxQuotaLines in total.
type quotaLog struct {
	logger *slog.Logger
	since  time.Time
	logged map[quotaLimit]bool
}

// quotaLimit identifies one limit of a path's quota.
type quotaLimit struct{ path, limit string }

func (l *quotaLog) log(now time.Time, warnings []tree.QuotaWarning) {
	if now.Sub(l.since) >= quotaPeriod {
		l.since, l.logged = now, map[quotaLimit]bool{}
	}
	for i := range warnings {
		w := &warnings[i]
		about := quotaLimit{w.Path, w.Limit}
		if l.logged[about] || len(l.logged) == maxQuotaLines {
			continue
		}
		l.logged[about] = true
		path := w.Path[:min(len(w.Path), maxQuotaPath)]
		if w.Limit == "" {
			l.logger.Warn("malformed quota limits are ignored: use the format "+
				"count=-1,bytes=-1=;byteHardLimit=1000000;countHardLimit=100", "path", path)
			continue
		}
		l.logger.Warn("quota exceeded", "path", path, "limit", w.Limit, "most", w.Most, "usage", w.Usage, "refused", w.Refused)
	}
}
