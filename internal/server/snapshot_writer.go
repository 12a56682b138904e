package server

import (
	"context"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"quoll/tree"
	"quoll/zab"
)

// snapshotter decides when a snapshot is due, and writes it while the server goes on. A snapshot is the state at
// exactly one zxid, because it is written from a frozen view of the tree (R17).
type snapshotter struct {
	s    *Server
	work chan *tree.View              // at most one
	last atomic.Pointer[lastSnapshot] // nil: none was written since the start

	// The fields below are used by the loop only.
	busy      bool
	txns      int // applied since the last snapshot began
	bytes     int64
	limit     snapshotDistance
	notBefore time.Time // no snapshot before this time, unless the operator limits the number of txns
	asked     []snapshotRequest

	secondSince time.Time // start of the present second, see tick
	secondTxns  int       // txns in the present second
}

// lastSnapshot is the newest one that this process has written.
type lastSnapshot struct {
	zxid zab.Zxid
	at   time.Time
}

// snapshotDistance limits what may come after a snapshot. The next one is due when any limit is reached.
type snapshotDistance struct {
	txns   int
	bytes  int64
	replay time.Duration
}

// At a start, everything after the newest snapshot is read and applied again. Snapshots exist to keep that short. So,
// unless the operator sets a number of txns, the next snapshot is due when this would take replayBudget: then a start
// with a million znodes takes two seconds. A fixed number of txns would be wrong in both directions: a busy server
// would write a snapshot every other second, and a few large txns cost as much as a million small ones.
const (
	replayBudget  = 1500 * time.Millisecond
	replayPerTxn  = 1200 * time.Nanosecond // setData at random in a million znodes; docs/PERFORMANCE.md
	replayPerByte = time.Nanosecond
)

// While a snapshot is written, the writer sleeps three times as long as it works. The next snapshot waits at least as
// long as this one took. So snapshots use at most a quarter of a core. Without these pauses, clients of a busy server
// would wait for a good part of a second. The price is that more txns have to be applied at a start after a crash.
const (
	pausePerWork = 3
	longestPause = 50 * time.Millisecond // at a time
)

// When a server has few writes, a snapshot is due after a tenth of the budget. So a restart in a quiet hour is fast. At
// calmTxns this makes a snapshot every quarter of an hour.
const (
	calmTxns   = 100 // in a second
	calmReplay = replayBudget / 10
)

// replayCost estimates how long it takes to apply txns at the next start.
func replayCost(txns int, bytes int64) time.Duration {
	return time.Duration(txns)*replayPerTxn + time.Duration(bytes)*replayPerByte
}

// snapshotRequest is that of an operator who waits for a snapshot.
type snapshotRequest struct {
	zxid   zab.Zxid // it must have this txn
	answer chan<- *snapshotDone
}

// ask answers with a snapshot of all that is applied now. It writes one if there is none. answer has room for it.
func (n *snapshotter) ask(answer chan<- *snapshotDone) {
	applied := n.s.replica.Tree().Applied()
	if slices.Contains(n.s.log.Snapshots(), applied) {
		answer <- &snapshotDone{zxid: applied}
		return
	}
	n.asked = append(n.asked, snapshotRequest{applied, answer})
	n.begin()
}

// tell answers those who have asked for what the snapshot has. One that was begun before they asked may lack it: then the next one
// begins.
func (n *snapshotter) tell(done *snapshotDone) {
	n.asked = slices.DeleteFunc(n.asked, func(r snapshotRequest) bool {
		answered := done.err != nil || r.zxid <= done.zxid
		if answered {
			r.answer <- done
		}
		return answered
	})
	if len(n.asked) > 0 {
		n.begin()
	}
}

// snapshotDone tells the loop that a snapshot was written, or has failed.
type snapshotDone struct {
	view    *tree.View
	zxid    zab.Zxid
	horizon zab.Zxid
	took    time.Duration
	err     error
}

func newSnapshotter(s *Server) *snapshotter {
	n := &snapshotter{s: s, work: make(chan *tree.View, 1)}
	n.chooseDistance()
	return n
}

// chooseDistance chooses the distance to the next snapshot at random between half of the limit and the limit, so that
// the servers of an ensemble write theirs at different times.
func (n *snapshotter) chooseDistance() {
	n.txns, n.bytes = 0, 0
	n.limit = snapshotDistance{txns: math.MaxInt, bytes: math.MaxInt64, replay: math.MaxInt64}
	if count := n.s.cfg.SnapCount; count > 0 {
		n.limit.txns = count/2 + rand.IntN(count/2+1)
	} else {
		n.limit.replay = replayBudget/2 + rand.N(replayBudget/2+1)
	}
	if size := n.s.cfg.SnapSizeLimit; size > 0 {
		n.limit.bytes = size/2 + rand.Int64N(size/2+1)
	}
}

// due reports whether the next snapshot is due.
func (n *snapshotter) due() bool {
	return n.txns >= n.limit.txns || n.bytes >= n.limit.bytes ||
		replayCost(n.txns, n.bytes) >= n.limit.replay && !time.Now().Before(n.notBefore)
}

// applied counts txns and starts a snapshot when one is due.
func (n *snapshotter) applied(txns []zab.Txn) {
	n.txns += len(txns)
	n.secondTxns += len(txns)
	for i := range txns {
		n.bytes += int64(len(txns[i].Data))
	}
	if n.due() {
		n.begin()
	}
}

// tick is called once per tick. After a second with few txns it starts a snapshot if there is enough to replay, unless
// the operator has set snapCount.
func (n *snapshotter) tick(now time.Time) {
	if now.Sub(n.secondSince) < time.Second {
		return
	}
	calm := n.secondTxns < calmTxns && n.s.cfg.SnapCount == 0
	n.secondSince, n.secondTxns = now, 0
	if calm && replayCost(n.txns, n.bytes) >= calmReplay {
		n.begin()
	}
}

// begin starts a snapshot, unless one is being written.
func (n *snapshotter) begin() {
	if n.busy {
		return
	}
	n.busy = true
	n.chooseDistance()
	n.work <- n.s.views.Take(n.s.replica.Tree())
}

func (n *snapshotter) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case view := <-n.work:
			n.s.post(event{snapshot: n.write(ctx, view)})
		}
	}
}

// throttledWriter sleeps between writes, so that a snapshot uses at most a quarter of a core. It fails when ctx has
// ended: a server that stops does not need the snapshot, because everything is in the log.
type throttledWriter struct {
	ctx   context.Context
	w     io.Writer
	since time.Time // start of the work on the next piece
	debt  time.Duration
}

// Write implements io.Writer.
func (l *throttledWriter) Write(b []byte) (int, error) {
	if err := context.Cause(l.ctx); err != nil {
		return 0, err
	}
	n, err := l.w.Write(b)
	now := time.Now()
	l.debt += pausePerWork * now.Sub(l.since)
	if l.debt >= longestPause/10 { // shorter pauses would cost more than they save
		pause := min(l.debt, longestPause)
		rest := time.NewTimer(pause)
		select {
		case <-rest.C:
		case <-l.ctx.Done():
			rest.Stop()
		}
		l.debt -= pause
		now = time.Now()
	}
	l.since = now
	return n, err
}

func (n *snapshotter) write(ctx context.Context, view *tree.View) *snapshotDone {
	done := &snapshotDone{view: view, zxid: view.Zxid()}
	start := time.Now()
	write := func(w io.Writer) error { return view.Write(&throttledWriter{ctx: ctx, w: w, since: time.Now()}) }
	if done.err = n.s.log.CreateSnapshot(done.zxid, write); done.err != nil {
		return done
	}
	done.took = time.Since(start)
	n.s.metrics.Snapshots.Time(done.took, 1)
	n.last.Store(&lastSnapshot{done.zxid, time.Now()})
	n.s.logger.Info("snapshot written", "zxid", done.zxid, "took", done.took)
	if n.s.cfg.PurgeInterval < 0 {
		done.horizon = n.s.log.Horizon()
		return done
	}
	done.horizon, done.err = n.s.log.Purge(n.s.cfg.SnapRetainCount)
	return done
}

// snapshotted ends a snapshot in the loop. After a failure the server goes on: the log still has everything.
func (s *Server) snapshotted(done *snapshotDone) {
	s.views.Drop(done.view)
	s.snaps.busy, s.snaps.notBefore = false, time.Now().Add(done.took)
	s.snaps.tell(done)
	if done.err != nil {
		s.metrics.SnapshotErrors.Add(1)
		s.logger.Error("snapshot failed; the log keeps everything", "zxid", done.zxid, "err", done.err)
		if err := s.log.Err(); err != nil {
			s.fail(err) // the fsync of a directory failed, so the log has failed, too
		}
		return
	}
	s.replica.Snapshotted(done.zxid, done.horizon, &s.act)
}
