package storage

import (
	"context"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"quoll/internal/memory"
	"quoll/log"
	"quoll/tree"
	"quoll/zab"
)

// Snapshots bound the time that a restart spends replaying the log. Unless snapCount is set, one is
// due when replay would take replayBudget, which lets a server with a million znodes start in two
// seconds. A fixed transaction count would be wrong both ways: a busy server would take a snapshot
// every other second, and a few large transactions cost as much as a million small ones.
const (
	replayBudget  = 1500 * time.Millisecond
	replayPerTxn  = 1200 * time.Nanosecond // random setData on a million znodes; creates cost half
	replayPerByte = time.Nanosecond
)

// The snapshot writer sleeps three times as long as it works, and the next snapshot waits at least
// as long as the last one took, so snapshots use at most a quarter of a core. Unthrottled, they
// would stall the clients of a busy server for much of a second. The price is a longer replay after
// a crash.
const (
	pausePerWork = 3
	longestPause = 50 * time.Millisecond
)

// On a quiet server a snapshot is due after a tenth of the budget, so that a restart during quiet
// hours is fast. At calmTxns that is one snapshot every 15 minutes.
const (
	calmTxns   = 100 // per second
	calmReplay = replayBudget / 10
)

// snapshotter decides when a snapshot is due and writes it in the background.
type snapshotter struct {
	log  *log.Log
	opts *Options
	work chan *tree.View              // holds at most one view
	last atomic.Pointer[lastSnapshot] // nil until this process has written one

	// hurry disables throttling while the log outgrows what a restart could hold in memory, or a
	// learner waits.
	hurry atomic.Bool
	// repairing says that the view in work is for a repair. It changes only while there is none.
	repairing bool

	// Used only by the event loop.
	busy      bool
	failed    bool // the last snapshot failed
	repairDue bool // the next snapshot is for a repair
	txns      int  // applied since the last snapshot began
	bytes     int64
	limit     snapshotDistance
	notBefore time.Time // applies only to limit.replay
	requests  []snapshotRequest

	secondSince time.Time // start of the current second; see Tick
	secondTxns  int       // applied in the current second
}

type lastSnapshot struct {
	zxid zab.Zxid
	at   time.Time
}

// snapshotDistance limits the log after a snapshot. The next one is due when any limit is reached.
type snapshotDistance struct {
	txns   int
	bytes  int64
	replay time.Duration
}

// snapshotRequest is a caller waiting for a snapshot that includes zxid.
type snapshotRequest struct {
	zxid  zab.Zxid
	reply chan<- *Snapshot
}

// Snapshot is the outcome of writing a snapshot.
type Snapshot struct {
	Zxid    zab.Zxid
	Horizon zab.Zxid // the log holds every transaction after it
	Err     error

	view *tree.View
	took time.Duration
}

func (n *snapshotter) init(l *log.Log, opts *Options) {
	n.log = l
	n.opts = opts
	n.work = make(chan *tree.View, 1)
	n.chooseDistance()
}

// replayCost estimates how long a restart takes to apply the given transactions.
func replayCost(txns int, bytes int64) time.Duration {
	return time.Duration(txns)*replayPerTxn + time.Duration(bytes)*replayPerByte
}

// chooseDistance picks each limit at random between half its value and its value, so that the
// servers of an ensemble take their snapshots at different times.
func (n *snapshotter) chooseDistance() {
	n.txns, n.bytes = 0, 0
	n.limit = snapshotDistance{txns: math.MaxInt, bytes: math.MaxInt64, replay: math.MaxInt64}
	if count := n.opts.Config.SnapCount; count > 0 {
		n.limit.txns = count/2 + rand.IntN(count/2+1)
	} else {
		n.limit.replay = replayBudget/2 + rand.N(replayBudget/2+1)
	}
	size := n.opts.Config.SnapSizeLimit
	if most := n.replayable(); most > 0 && (size <= 0 || most < size) {
		size = most
	}
	if size > 0 {
		n.limit.bytes = size/2 + rand.Int64N(size/2+1)
	}
}

// replayable returns how much log the memory limit allows after a snapshot, or 0 without a limit.
func (n *snapshotter) replayable() int64 { return memory.Limit(n.opts.Config.MemoryLimit).Replay() }

func (n *snapshotter) due() bool {
	return n.txns >= n.limit.txns || n.bytes >= n.limit.bytes ||
		(replayCost(n.txns, n.bytes) >= n.limit.replay && !time.Now().Before(n.notBefore))
}

// count counts applied transactions and starts a snapshot if one is due.
func (n *snapshotter) count(txns []zab.Txn) {
	n.txns += len(txns)
	n.secondTxns += len(txns)
	for i := range txns {
		n.bytes += int64(len(txns[i].Data))
	}
	if n.due() {
		n.hurry.Store(n.busy && n.replayable() > 0 && n.bytes >= n.limit.bytes)
		n.begin()
	}
}

// Tick starts a snapshot after a quiet second if there is enough to replay, unless snapCount is set.
func (n *snapshotter) Tick(now time.Time) {
	if now.Sub(n.secondSince) < time.Second {
		return
	}
	calm := n.secondTxns < calmTxns && n.opts.Config.SnapCount == 0
	n.secondSince, n.secondTxns = now, 0
	if calm && replayCost(n.txns, n.bytes) >= calmReplay {
		n.begin()
	}
}

// RequestSnapshot replies with a snapshot that includes everything applied so far, writing one if
// necessary. reply must be buffered.
func (n *snapshotter) RequestSnapshot(reply chan<- *Snapshot) {
	applied := n.opts.Live().Applied()
	if slices.Contains(n.log.Snapshots(), applied) {
		reply <- &Snapshot{Zxid: applied}
		return
	}
	n.requests = append(n.requests, snapshotRequest{applied, reply})
	n.begin()
}

// HurrySnapshot completes the snapshot in progress, or a new one, without throttling. It does not
// retry after a failure.
func (n *snapshotter) HurrySnapshot() {
	if !n.failed {
		n.begin()
		n.hurry.Store(true)
	}
}

// FinishSnapshot completes a snapshot that SnapshotDone reported. The server survives a failed
// snapshot, because the log still has every transaction.
func (n *snapshotter) FinishSnapshot(done *Snapshot) {
	n.opts.Views.Drop(done.view)
	n.failed = done.Err != nil
	n.busy, n.notBefore = false, time.Now().Add(done.took)
	n.requests = slices.DeleteFunc(n.requests, func(r snapshotRequest) bool {
		settled := done.Err != nil || r.zxid <= done.Zxid
		if settled {
			r.reply <- done
		}
		return settled
	})
	if len(n.requests) > 0 { // they arrived after this snapshot began
		n.begin()
	}
	if done.Err != nil {
		n.opts.Metrics.SnapshotErrors.Add(1)
		n.opts.Logger.Error("snapshot failed; the log is not purged", "zxid", done.Zxid, "err", done.Err)
		if err := n.log.Err(); err != nil { // a failed directory fsync also fails the log
			n.opts.Fail(err)
		}
	}
}

// LastSnapshot returns the newest snapshot that this process has written, or zero values. It is
// safe for concurrent use.
func (n *snapshotter) LastSnapshot() (zab.Zxid, time.Time) {
	if last := n.last.Load(); last != nil {
		return last.zxid, last.at
	}
	return 0, time.Time{}
}

// begin starts a snapshot unless one is in progress.
func (n *snapshotter) begin() {
	if n.busy {
		return
	}
	n.busy = true
	n.repairing, n.repairDue = n.repairDue, false
	n.hurry.Store(false)
	n.chooseDistance()
	n.work <- n.opts.Views.Take(n.opts.Live())
}

func (n *snapshotter) run(ctx context.Context, end *logEnd) {
	for {
		select {
		case <-ctx.Done():
			return
		case view := <-n.work:
			if end.await(ctx, view.Zxid()) != nil { // recovery takes a snapshot without its log for data loss
				return
			}
			n.opts.SnapshotDone(n.write(ctx, view))
		}
	}
}

func (n *snapshotter) write(ctx context.Context, view *tree.View) *Snapshot {
	done := &Snapshot{view: view, Zxid: view.Zxid()}
	start := time.Now()
	write := func(w io.Writer) error {
		return view.Write(&throttledWriter{ctx: ctx, w: w, since: time.Now(), hurry: &n.hurry})
	}
	done.Err = n.create(done.Zxid, write)
	if done.Err != nil {
		return done
	}
	done.took = time.Since(start)
	n.opts.Metrics.Snapshots.Time(done.took, 1)
	n.last.Store(&lastSnapshot{done.Zxid, time.Now()})
	n.opts.Logger.Info("snapshot written", "zxid", done.Zxid, "took", done.took)
	keep, purge := snapshotsToKeep(n.opts.Config)
	if !purge {
		done.Horizon = n.log.Horizon()
		return done
	}
	done.Err = n.opts.BeforePurge(Purge{Snapshot: done.Zxid, Keep: keep})
	if done.Err != nil {
		return done
	}
	done.Horizon, done.Err = n.log.Purge(keep)
	return done
}

// throttledWriter sleeps between writes; see pausePerWork. It fails once ctx has ended: a server
// that is stopping does not need the snapshot, because the log has everything.
type throttledWriter struct {
	ctx   context.Context
	w     io.Writer
	hurry *atomic.Bool  // no pauses while it is true; may be nil
	since time.Time     // when work on the next chunk began
	debt  time.Duration // sleep that is still owed
}

// Write implements io.Writer.
func (l *throttledWriter) Write(b []byte) (int, error) {
	if err := context.Cause(l.ctx); err != nil {
		return 0, err
	}
	n, err := l.w.Write(b)
	now := time.Now()
	l.debt += pausePerWork * now.Sub(l.since)
	if l.hurry != nil && l.hurry.Load() {
		l.debt = 0
	}
	if l.debt >= longestPause/10 { // shorter pauses cost more than they save
		pause := min(l.debt, longestPause)
		rest := time.NewTimer(pause)
		select {
		case <-rest.C: // the pause is over
		case <-l.ctx.Done():
			rest.Stop()
		}
		l.debt -= pause
		now = time.Now()
	}
	l.since = now
	return n, err
}
