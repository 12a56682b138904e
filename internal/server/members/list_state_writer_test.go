package members

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/startup"
	"quoll/log/vfs"
	"quoll/replica"
	"quoll/zab"
)

// listStateRig runs a listStateWriter whose disk fails with the errors that the test queues, one
// per write.
type listStateRig struct {
	listStateWriter
	mem     *vfs.Mem
	errs    chan error
	reports chan zab.Zxid
	failure chan error
}

func inListStateRig(t *testing.T, f func(r *listStateRig, stop func())) {
	synctest.Test(t, func(t *testing.T) {
		r := &listStateRig{
			mem: vfs.NewMem(), errs: make(chan error, 9), reports: make(chan zab.Zxid, 9), failure: make(chan error, 1),
		}
		require.NoError(t, r.mem.MkdirAll("/data"))
		disk := vfs.NewFault(r.mem, func(op vfs.Op) vfs.Effect {
			if op.Kind == vfs.OpWrite && len(r.errs) > 0 {
				return vfs.Effect{Err: <-r.errs}
			}
			return vfs.Effect{}
		})
		r.listStateWriter = listStateWriter{
			disk: disk, dir: "/data", logger: slog.New(slog.DiscardHandler), queued: make(chan startup.ListState, 1),
			saved: func(h *replica.HardState) { r.reports <- h.VotersBase }, fail: func(err error) { r.failure <- err },
		}
		ctx, cancel := context.WithCancel(t.Context())
		go r.run(ctx)
		f(r, func() {
			cancel()
			synctest.Wait()
		})
		cancel()
	})
}

func (r *listStateRig) save(base zab.Zxid) {
	r.offer(startup.ListState{BootstrapList: configOf("a", 1).Membership(), VotersBase: base})
	synctest.Wait()
}

func (r *listStateRig) stored() zab.Zxid { return startup.ReadListState(r.mem, "/data").VotersBase }

func TestListStateWaitsForAFullDisk(t *testing.T) {
	inListStateRig(t, func(r *listStateRig, _ func()) {
		r.errs <- vfs.ErrFull
		r.errs <- vfs.ErrFull
		r.save(1)
		r.save(2)
		require.Empty(t, r.reports, "nothing is durable")
		time.Sleep(diskFullRetry)
		require.EqualValues(t, 2, <-r.reports)
		require.EqualValues(t, 2, r.stored())
		require.Empty(t, r.failure)
	})
}

func TestFailedWriteOfListStateStopsTheServer(t *testing.T) {
	inListStateRig(t, func(r *listStateRig, _ func()) {
		broken := errors.New("input/output error")
		r.errs <- broken
		r.save(1)
		require.ErrorIs(t, <-r.failure, broken)
		require.Empty(t, r.reports)
	})
}

func TestShutdownWritesTheLastListState(t *testing.T) {
	inListStateRig(t, func(r *listStateRig, stop func()) {
		stop()
		r.save(3)
		r.flush()
		require.EqualValues(t, 3, r.stored())
	})
}
