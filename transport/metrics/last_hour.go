package metrics

import "slices"

// LastHour computes how much counters have increased in the last hour. mntr has no history, so
// without this a single query could not distinguish a current problem from an old one. The zero
// value is ready to use. It is not safe for concurrent use.
type LastHour struct {
	minutes []Metric // the counters at the end of each of the last 60 minutes, the oldest first
}

const hour = 60 // minutes

// Minute records the counters. Call it once a minute, always with the same labels.
func (l *LastHour) Minute(now Metric) {
	if len(l.minutes) == hour {
		l.minutes = slices.Delete(l.minutes, 0, 1)
	}
	l.minutes = append(l.minutes, now)
}

// Growth returns the increase of the counters over the last hour.
func (l *LastHour) Growth(now Metric) Metric {
	now.Samples = slices.Clone(now.Samples)
	if len(l.minutes) == hour {
		for i := range now.Samples {
			now.Samples[i].Value -= l.minutes[0].Samples[i].Value
		}
	}
	return now
}
