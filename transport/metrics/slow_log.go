package metrics

import (
	"context"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	slowPeriod = time.Minute
	slowLines  = 10  // in a period; more requests are only counted
	slowPath   = 200 // bytes of a path that a line shows
)

// SlowLog logs slow requests with the time spent in each stage. A slow disk can cause thousands per
// second, so it logs a few per period and then the number of the rest. A fast request costs one
// comparison.
type SlowLog struct {
	Threshold time.Duration // minimum duration of a slow request; 0 disables the log
	Logger    *slog.Logger

	now atomic.Int64 // when Tick was called, in nanoseconds since 1970

	mu      sync.Mutex // guards the fields below
	since   time.Time
	lines   int
	others  int           // that are not logged
	longest time.Duration // of them
}

// SlowRequest describes a request to be logged. Unknown fields are left empty.
type SlowRequest struct {
	Operation  string
	Path       []byte // of its znode
	Client     string // its address
	Session    uint64
	Unanswered int           // requests outstanding when the client disconnected
	Time       time.Duration // since the request arrived

	stages    []slog.Attr
	responded time.Time // when the response was produced
}

// stage adds the time of a stage.
func (r *SlowRequest) stage(s Stage, d time.Duration) {
	r.stages = append(r.stages, slog.Duration(s.String(), shown(d)))
}

// shown rounds a duration to tenths of a millisecond for the log.
func shown(d time.Duration) time.Duration { return d.Round(100 * time.Microsecond) }

// Catch returns a SlowRequest for a request of this duration, or nil if it should not be logged.
func (l *SlowLog) Catch(took time.Duration) *SlowRequest {
	if !l.IsSlow(took) {
		return nil
	}
	return l.caught(took)
}

// count counts a slow request that gets no line.
func (l *SlowLog) count(took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.others++
	l.longest = max(l.longest, took)
}

// IsSlow reports whether a request of this duration is slow.
func (l *SlowLog) IsSlow(took time.Duration) bool { return l.Threshold > 0 && took >= l.Threshold }

func (l *SlowLog) caught(took time.Duration) *SlowRequest {
	l.mu.Lock()
	full := l.lines == slowLines
	if !full {
		l.lines++
	}
	l.mu.Unlock()
	if full {
		l.count(took)
		return nil
	}
	return &SlowRequest{Time: took}
}

// Log logs a request that Catch returned.
func (l *SlowLog) Log(r *SlowRequest) {
	attrs := make([]slog.Attr, 0, 12)
	if r.Operation != "" {
		attrs = append(attrs, slog.String("operation", r.Operation))
	}
	if len(r.Path) > 0 {
		attrs = append(attrs, slog.String("path", string(r.Path[:min(len(r.Path), slowPath)])))
	}
	attrs = append(attrs, slog.String("client", r.Client), slog.String("session", "0x"+strconv.FormatUint(r.Session, 16)))
	if r.Unanswered > 0 {
		attrs = append(attrs, slog.Int("unanswered", r.Unanswered))
	}
	attrs = append(attrs, slog.Duration("took", shown(r.Time)))
	l.Logger.LogAttrs(context.Background(), slog.LevelWarn, "slow request", append(attrs, r.stages...)...)
}

// Tick must be called every few milliseconds. At the end of a period, it logs the number of slow
// requests that were not logged individually.
func (l *SlowLog) Tick(now time.Time) {
	l.now.Store(now.UnixNano())
	l.mu.Lock()
	others, longest := l.others, l.longest
	if now.Sub(l.since) < slowPeriod {
		others = 0
	} else {
		l.since = now
		l.lines = 0
		l.others = 0
		l.longest = 0
	}
	l.mu.Unlock()
	if others > 0 {
		l.Logger.Warn("more slow requests", "requests", others, "longest", shown(longest))
	}
}

// passed reports whether Threshold has elapsed since the given time. It uses the time of the last
// Tick, so it may be a few milliseconds late.
func (l *SlowLog) passed(since time.Time) bool {
	return l.IsSlow(time.Duration(l.now.Load() - since.UnixNano()))
}
