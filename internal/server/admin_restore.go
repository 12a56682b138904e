package server

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"runtime/debug"
	"runtime/metrics"

	"quoll/restore"
	"quoll/transport/admin"
	"quoll/tree"
)

// Restore implements admin.Restorer. Nothing is changed before the whole file was read and judged.
func (v source) Restore(ctx context.Context, f *admin.File) (*admin.Restored, error) {
	s := v.s
	switch {
	case s.cfg.NoAdminRestore:
		return nil, admin.Refuse(http.StatusServiceUnavailable, "admin.restore.enabled=false is in zoo.cfg")
	case !s.clients.Admits():
		return nil, admin.Refuse(http.StatusServiceUnavailable, "this server does not serve, so it has no leader that could write: ask another one")
	case !s.restorer.busy.CompareAndSwap(false, true):
		return nil, admin.Refuse(http.StatusConflict, "another restore goes on here: wait until the log says that it has ended")
	}
	if wait := s.restorer.pace.wait(s.cfg.AdminSnapshotInterval); wait > 0 {
		s.restorer.busy.Store(false)
		s.metrics.RestoresTooSoon.Add(1)
		return nil, tooSoon(wait)
	}
	t, err := s.readBackup(f)
	if err != nil {
		s.restorer.failed(s, f.Client, err)
		s.restorer.busy.Store(false)
		return nil, err
	}
	job := &restoreJob{tree: t, client: f.Client, done: make(chan restoreResult, 1)}
	select {
	case s.restorer.jobs <- job:
	case <-s.stopped:
		return nil, s.cause()
	}
	select {
	case result := <-job.done:
		return result.restored, result.err
	case <-ctx.Done(): // the restore goes on
		return nil, context.Cause(ctx)
	case <-s.stopped:
		return nil, s.cause()
	}
}

// readBackup reads a file that an operator sends, and checks that this server can take all that is in it. The error is a Refusal.
func (s *Server) readBackup(f *admin.File) (*tree.Tree, error) {
	room := newMemoryRoom(f.Body)
	t, err := restore.Read(room, f.Size)
	switch {
	case errors.Is(err, errNoMemory):
		return nil, admin.Refuse(http.StatusInsufficientStorage, "%v: nothing was changed", err)
	case errors.Is(err, restore.ErrSize):
		return nil, admin.Refuse(http.StatusLengthRequired, "%v: send Content-Length, as curl --data-binary @FILE does", err)
	case err != nil:
		return nil, admin.Refuse(http.StatusBadRequest, "nothing was changed, since the file cannot be restored: %v", err)
	}
	limits := restore.Limits{Request: s.cfg.MaxBuffer, Rules: tree.NewRules(treeOptions(&s.cfg, 0)), TTL: s.cfg.ExtendedTypes}
	if err = restore.Check(t, limits); err != nil {
		return nil, admin.Refuse(http.StatusBadRequest, "nothing was changed: %v", err)
	}
	return t, s.hasDiskFor(t)
}

// restoreCopies is how often a restored znode is written: to the log, and to the next snapshot.
const restoreCopies = 2

// hasDiskFor returns a Refusal if the disks of this server have no room for all znodes of t.
func (s *Server) hasDiskFor(t *tree.Tree) error {
	const beside = 100 // what a znode takes beside its path and data
	need := restoreCopies * (uint64(t.DataSize()) + beside*uint64(t.NodeCount()))
	for _, dir := range []string{s.cfg.DataDir, s.cfg.DataLogDir} {
		if free, err := s.cfg.FS.Free(dir); err == nil && free < need {
			return admin.Refuse(http.StatusInsufficientStorage, "nothing was changed: the restore may write %d MB, and the disk of %s has room for %d",
				need>>20, dir, free>>20)
		}
	}
	return nil
}

var errNoMemory = errors.New("the tree in the file and that of the server together need more memory than this process may take (GOMEMLIMIT)")

// memoryRoom reads a file that becomes a tree beside that of the server. It gives up when the memory limit of the process comes near.
type memoryRoom struct {
	io.Reader
	before uint64 // bytes of the heap that were in use
	limit  uint64
	next   int // bytes until it looks again
}

// memoryStep is how many bytes are read between two looks.
const memoryStep = 1 << 20

func newMemoryRoom(r io.Reader) *memoryRoom {
	m := &memoryRoom{Reader: r, before: liveHeap(), limit: math.MaxUint64}
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		m.limit = uint64(limit) / 10 * 9
	}
	return m
}

// liveHeap returns the bytes that the last garbage collection has left.
func liveHeap() uint64 {
	now := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(now)
	return now[0].Value.Uint64()
}

// Read implements io.Reader.
func (m *memoryRoom) Read(b []byte) (int, error) {
	if m.next <= 0 {
		m.next = memoryStep
		live := liveHeap()
		if grown := live - min(m.before, live); live+grown > m.limit { // the tree of the server may become as large
			return 0, errNoMemory
		}
	}
	n, err := m.Reader.Read(b)
	m.next -= n
	return n, err
}
