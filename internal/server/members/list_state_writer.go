package members

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"syscall"
	"time"

	"quoll/internal/data/startup"
	"quoll/log/vfs"
	"quoll/replica"
)

// diskFullRetry is the interval between attempts to write the list state to a full disk.
const diskFullRetry = time.Second

// listStateWriter writes the serverlist file off the event loop. It waits for a full disk or a deleted
// directory, and any other error stops the server, as for the log (R20).
type listStateWriter struct {
	disk   vfs.FS
	dir    string
	logger *slog.Logger
	saved  func(*replica.HardState)
	fail   func(error)

	queued  chan startup.ListState // holds only the newest
	offered string                 // text of the last offer; used only by the event loop
	unsaved *startup.ListState     // taken from queued, and not written yet
}

// offer never blocks: it replaces a state that is still waiting.
func (w *listStateWriter) offer(state startup.ListState) {
	text := state.Text()
	if text == w.offered {
		return
	}
	w.offered = text
	select {
	case <-w.queued: // discard the older state
	default: // nothing is waiting
	}
	w.queued <- state
}

func (w *listStateWriter) run(ctx context.Context) {
	var retry <-chan time.Time // nil unless the last write failed
	for {
		select {
		case <-ctx.Done():
			return
		case state := <-w.queued:
			w.unsaved = &state
		case <-retry: // try again
		}
		switch err := w.unsaved.Write(w.disk, w.dir); {
		case err == nil:
			w.saved(&w.unsaved.HardState)
			w.unsaved, retry = nil, nil
		case errors.Is(err, vfs.ErrFull), errors.Is(err, syscall.EDQUOT):
			if retry == nil {
				w.logger.Error("dataDir is full: until space is freed, this server does not consent to an edited "+
					"server list, nor take part in an epoch that began after the loss of most disks", "err", err)
			}
			retry = time.After(diskFullRetry)
		case errors.Is(err, fs.ErrNotExist): // someone is deleting files, so memory may hold the only copy
			retry = time.After(diskFullRetry)
		default:
			w.unsaved = nil
			w.fail(fmt.Errorf("save the server's state: %w", err))
			return
		}
	}
}

// flush writes what is still waiting after run has returned.
func (w *listStateWriter) flush() {
	select {
	case state := <-w.queued:
		w.unsaved = &state
	default: // nothing newer is queued
	}
	if w.unsaved == nil {
		return
	}
	if err := w.unsaved.Write(w.disk, w.dir); err != nil {
		w.logger.Warn("failed to write the serverlist file; no other server relies on what it lacks", "err", err)
	}
}
