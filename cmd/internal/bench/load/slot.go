package load

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"quoll/cmd/internal/bench/measure"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// slot is one request in flight of a worker. It is used again for the next operation, so that an operation allocates
// nothing. From nextOperation to release it belongs to whoever sends the request or handles its response.
type slot struct {
	worker  *worker
	conn    *client.Client
	kind    measure.Kind
	paired  bool // the create in flight is followed by a delete of the same znode
	due     time.Duration
	path    []byte
	buffer  []byte // for the path of a znode that is created
	syncErr error  // of the sync in a syncget
	table   *table // of a multi
	inserts insertEncoder

	// Method values, each of which is an allocation, so they are made once.
	encodeRequest func([]byte) []byte
	encodePath    func([]byte) []byte
	onReply       func(client.Reply)
	onSync        func(client.Reply)
}

func newSlot(w *worker) *slot {
	s := &slot{worker: w}
	s.encodeRequest = s.appendRequest
	s.encodePath = s.appendPath
	s.onReply = s.handleReply
	s.onSync = s.handleSync
	return s
}

// choose picks the next operation. The caller holds the worker's mu.
func (s *slot) choose() {
	w := s.worker
	s.kind = w.load.mix.Pick(w.rng)
	s.syncErr = nil
	s.paired = s.kind == measure.Pair
	if s.paired {
		s.kind = measure.Create
	}
	switch s.kind {
	case measure.Create:
		s.buffer = strconv.AppendInt(append(s.buffer[:0], w.prefix...), w.created, 10)
		w.created++
		s.path = s.buffer
	case measure.Multi:
		s.table = w.takeTable()
	default:
		s.path = w.load.pickKey(w.rng)
	}
}

// send sends the operation that choose picked.
func (s *slot) send() {
	switch s.kind {
	case measure.Set:
		s.conn.Do(wire.OpSetData, s.encodeRequest, s.onReply)
	case measure.Create:
		s.conn.Do(wire.OpCreate, s.encodeRequest, s.onReply)
	case measure.Delete:
		s.conn.Do(wire.OpDelete, s.encodeRequest, s.onReply)
	case measure.Multi:
		s.conn.Do(wire.OpMulti, s.encodeRequest, s.onReply)
	case measure.Get:
		s.conn.Do(wire.OpGetData, s.encodeRequest, s.onReply)
	case measure.Exists:
		s.conn.Do(wire.OpExists, s.encodeRequest, s.onReply)
	case measure.List:
		s.conn.Do(wire.OpGetChildren, s.encodeRequest, s.onReply)
	case measure.Sync:
		s.conn.Do(wire.OpSync, s.encodePath, s.onReply)
	case measure.SyncGet:
		s.conn.Do(wire.OpSync, s.encodePath, s.onSync)
		s.conn.Do(wire.OpGetData, s.encodeRequest, s.onReply)
	default:
		panic(fmt.Sprintf("load: %v is not an operation", s.kind))
	}
}

func (s *slot) appendRequest(b []byte) []byte {
	switch s.kind {
	case measure.Set:
		r := wire.SetDataRequest{Path: s.path, Data: s.worker.load.data, Version: wire.AnyVersion}
		return r.Append(b)
	case measure.Create:
		r := wire.CreateRequest{Path: s.path, Data: s.worker.load.data, ACL: wire.OpenACL}
		return r.Append(b)
	case measure.Delete:
		r := wire.PathVersionRequest{Path: s.path, Version: wire.AnyVersion}
		return r.Append(b)
	case measure.Multi:
		return s.inserts.appendSlide(b, s.table, s.worker.load.Tables.window)
	default:
		r := wire.PathWatchRequest{Path: s.path}
		return r.Append(b)
	}
}

func (s *slot) appendPath(b []byte) []byte {
	r := wire.PathRequest{Path: s.path}
	return r.Append(b)
}

// handleSync takes the response to the sync of a syncget, which precedes that to its getData.
func (s *slot) handleSync(r client.Reply) { s.syncErr = r.Failure() }

// handleReply records the response and starts the next operation.
func (s *slot) handleReply(r client.Reply) {
	w := s.worker
	now := w.load.clock.Now()
	err := r.Failure()
	if s.kind == measure.Multi {
		err = w.load.Tables.finish(s.table, r)
	} else if err == nil {
		err = s.syncErr
	}
	if err == nil {
		w.recorder.Ack(s.kind, s.due, now)
	} else {
		w.recorder.Fail(s.kind, s.due, errorName(err))
	}
	if err == nil && s.paired {
		s.kind = measure.Delete
		s.paired = false
		s.due = now
		s.send()
		return
	}
	sessionOver := errors.Is(r.Err, client.ErrSessionExpired) || errors.Is(r.Err, client.ErrClosed)
	w.release(s, sessionOver)
	if !sessionOver {
		w.startDue(now)
	}
}

// errorName is a short name for the report's table of errors.
func errorName(err error) string {
	var code wire.Code
	switch {
	case errors.As(err, &code):
		return code.Name()
	case errors.Is(err, client.ErrConnectionLoss):
		return "ConnectionLoss"
	case errors.Is(err, client.ErrSessionExpired):
		return "SessionExpired"
	case errors.Is(err, client.ErrNotSent):
		return "NotSent"
	default:
		return err.Error()
	}
}
