package sim

import (
	"cmp"

	"quoll/zab"
)

// tableWriter is the part of the log writer that stores the watermarks. Their fsync runs beside that
// of the records, unless they must come first.
type tableWriter struct {
	queued, storing *zab.Watermarks // for the next batch, and of the one in flight; nil if there is none
	queuedFirst     bool            // see zab.Actions.WatermarksFirst
	storingFirst    bool
	durableAt       int64 // when the last table's fsync ends
}

func (t *tableWriter) queue(a *zab.Actions) {
	t.queued, t.queuedFirst = cmp.Or(a.Watermarks, t.queued), t.queuedFirst || a.WatermarksFirst
}

// begin starts a batch, and returns how long its records have to wait.
func (t *tableWriter) begin(s *server) (us int64) {
	t.storing, t.queued = t.queued, nil
	t.storingFirst, t.queuedFirst = t.queuedFirst, false
	if t.storing == nil {
		return 0
	}
	starts := max(s.w.now, t.durableAt)
	t.durableAt = starts + s.fsyncUs()
	if createsFile := len(s.storedWatermarks.Table) == 0; t.storingFirst || createsFile {
		return t.durableAt - s.w.now
	}
	return starts - s.w.now
}

func (t *tableWriter) passTo(s *server) {
	if t.storing != nil {
		s.log.SetWatermarks(*t.storing, t.storingFirst)
	}
}

// finishLater ends the fsync of a table that nothing may wait for.
func (t *tableWriter) finishLater(s *server) {
	if t.storing == nil {
		return
	}
	at := t.durableAt
	s.w.after(max(0, at-s.w.now), s.alive(func() {
		if t.durableAt == at && !s.faults.hungDisk {
			s.awaitWatermarks()
		}
	}))
}

// awaitWatermarks reports false if the server has failed.
func (s *server) awaitWatermarks() bool {
	if err := s.log.AwaitWatermarks(); err != nil {
		s.fail(err)
		return false
	}
	s.noteStoredWatermarks()
	return true
}
