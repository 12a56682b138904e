package ops

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"runtime/metrics"

	"quoll/internal/data/restore"
	"quoll/internal/human"
	"quoll/internal/memory"
	"quoll/transport/admin"
	"quoll/tree"
)

// Restore implements admin.Restorer. It changes nothing until it has read and validated the whole
// file.
func (s *Service) Restore(ctx context.Context, f *admin.File) (*admin.Restored, error) {
	switch {
	case s.cfg.NoAdminRestore:
		return nil, admin.Refuse(http.StatusServiceUnavailable, "restores are disabled by admin.restore.enabled=false in zoo.cfg")
	case !s.clients.Admits():
		return nil, admin.Refuse(http.StatusServiceUnavailable, "this server has no leader and cannot write: use another server")
	}

	acquired := s.restorer.busy.CompareAndSwap(false, true)
	if !acquired {
		return nil, admin.Refuse(http.StatusConflict, "another restore is in progress: wait for \"restore ended\" in the log")
	}
	if wait := s.restorer.pace.wait(s.cfg.AdminSnapshotInterval); wait > 0 {
		s.restorer.busy.Store(false)
		s.meter.Set.RestoresTooSoon.Add(1)
		return nil, tooSoon(wait)
	}

	t, err := s.readBackup(f)
	if err != nil {
		s.restoreFailed(f.Client, err)
		s.restorer.busy.Store(false)
		return nil, err
	}

	job := &restoreJob{tree: t, client: f.Client, done: make(chan restoreResult, 1)}
	select {
	case s.restorer.jobs <- job: // the restorer now owns the job
	case <-s.ctx.Done():
		return nil, context.Cause(s.ctx)
	}
	select {
	case result := <-job.done:
		return result.restored, result.err
	case <-ctx.Done(): // the restore continues
		return nil, context.Cause(ctx)
	case <-s.ctx.Done():
		return nil, context.Cause(s.ctx)
	}
}

// readBackup reads an uploaded file and checks that this server can store all of it. The error is
// an admin.Refusal.
func (s *Service) readBackup(f *admin.File) (*tree.Tree, error) {
	guarded := newMemoryGuard(f.Body)
	t, err := restore.Read(guarded, f.Size)
	switch {
	case errors.Is(err, errNoMemory):
		return nil, admin.Refuse(http.StatusInsufficientStorage, "%v: nothing was changed", err)
	case errors.Is(err, restore.ErrSize):
		return nil, admin.Refuse(http.StatusLengthRequired, "%v: send Content-Length, as curl --data-binary @FILE does", err)
	case err != nil:
		return nil, admin.Refuse(http.StatusBadRequest, "nothing was changed, because the file cannot be restored: %v", err)
	}
	const createGrowth = 44 // bytes by which the transaction of a create exceeds its request
	largest := min(s.cfg.MaxBuffer, s.treeOptions.MaxTxnBytes-createGrowth)
	limits := restore.Limits{Request: largest, Rules: tree.NewRules(s.treeOptions), TTL: s.cfg.ExtendedTypes}
	err = restore.Check(t, limits)
	if err != nil {
		return nil, admin.Refuse(http.StatusBadRequest, "nothing was changed: %v", err)
	}
	if budget := s.meter.Memory.budget.Load(); budget > 0 && t.Footprint() > budget {
		return nil, admin.Refuse(http.StatusInsufficientStorage, "nothing was changed: the file's data takes %s, but the data budget is %s: "+
			"raise the memory limit or quoll.dataBudget", human.Bytes(t.Footprint()), human.Bytes(budget))
	}
	return t, s.checkDiskSpace(t)
}

// restoreCopies is how often a restored znode is written: to the log and to the next snapshot.
const restoreCopies = 2

// checkDiskSpace returns an admin.Refusal if this server's disks cannot hold all znodes of t.
func (s *Service) checkDiskSpace(t *tree.Tree) error {
	const overhead = 100 // bytes per znode besides its path and data
	need := restoreCopies * (uint64(t.DataSize()) + overhead*uint64(t.NodeCount()))
	for _, dir := range []string{s.cfg.DataDir, s.cfg.DataLogDir} {
		if free, err := s.cfg.FS.Free(dir); err == nil && free < need {
			return admin.Refuse(http.StatusInsufficientStorage, "nothing was changed: the restore may write %d MB, but the disk of %s has %d MB free",
				need>>20, dir, free>>20)
		}
	}
	return nil
}

var errNoMemory = errors.New("the file's tree and the server's tree together exceed the memory limit (GOMEMLIMIT)")

// memoryGuard reads a file that is being loaded into a second tree. It fails when the process
// approaches its memory limit.
type memoryGuard struct {
	io.Reader
	before uint64 // live heap bytes at the start
	limit  uint64
	next   int // bytes until the next check
}

// memoryStep is the number of bytes read between two checks.
const memoryStep = 1 << 20

func newMemoryGuard(r io.Reader) *memoryGuard {
	m := &memoryGuard{Reader: r, before: liveHeap(), limit: math.MaxUint64}
	if limit := memory.ProcessLimit(); limit > 0 {
		m.limit = uint64(limit) / 10 * 9
	}
	return m
}

// liveHeap returns the heap size after the last garbage collection.
func liveHeap() uint64 {
	now := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(now)
	return now[0].Value.Uint64()
}

// Read implements io.Reader.
func (m *memoryGuard) Read(b []byte) (int, error) {
	if m.next <= 0 {
		m.next = memoryStep
		live := liveHeap()
		if grown := live - min(m.before, live); live+grown > m.limit { // the server's tree may grow as much
			return 0, errNoMemory
		}
	}
	n, err := m.Reader.Read(b)
	m.next -= n
	return n, err
}
