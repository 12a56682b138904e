package clients

import (
	"context"
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"quoll/tree"
	"quoll/zab"
)

const (
	expiryLines   = 1000 // per minute; further expiries are only counted
	maxExpiryPath = 200  // longer paths are truncated
)

// expiryLog logs the sessions that expire while this server leads. The event loop only queues them,
// because it holds the tree's lock, and thousands may expire at once.
type expiryLog struct {
	logger   *slog.Logger
	replayed zab.Zxid // the end of the log at startup; earlier expiries have had their line
	queue    chan expiry
	unlogged atomic.Int64
}

type expiry struct {
	session    zab.SessionID
	ephemerals int
	path       string // of one of them
}

func (l *expiryLog) init(logger *slog.Logger, replayed zab.Zxid) {
	l.logger, l.replayed = logger, replayed
	l.queue = make(chan expiry, expiryLines)
}

// add queues the result of a transaction that has closed a session. It never blocks.
func (l *expiryLog) add(r *tree.Result) {
	closedByClient := r.ID != zab.RequestID{}
	if closedByClient || r.Zxid <= l.replayed {
		return
	}

	e := expiry{session: r.Closed, ephemerals: len(r.Changes)}
	if e.ephemerals > 0 {
		path := r.Changes[0].Path
		e.path = string(path[:min(len(path), maxExpiryPath)])
	}
	select {
	case l.queue <- e:
	default:
		l.unlogged.Add(1)
	}
}

// run writes the lines until ctx has ended and the queue is empty.
func (l *expiryLog) run(ctx context.Context) {
	minutes := time.NewTicker(time.Minute)
	defer minutes.Stop()
	defer l.logCount()

	for lines := 0; ctx.Err() == nil || len(l.queue) > 0; {
		select {
		case e := <-l.queue:
			if lines == expiryLines {
				l.unlogged.Add(1)
				continue
			}
			lines++
			l.logger.Info("session expired",
				"session", "0x"+strconv.FormatUint(uint64(e.session), 16), "ephemerals", e.ephemerals, "path", e.path)
		case <-minutes.C:
			lines = 0
			l.logCount()
		case <-ctx.Done(): // the loop's condition drains the queue
		}
	}
}

func (l *expiryLog) logCount() {
	if n := l.unlogged.Swap(0); n > 0 {
		l.logger.Info("more sessions expired", "sessions", n)
	}
}
