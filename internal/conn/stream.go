package conn

import (
	"cmp"
	"context"
	"fmt"
	"time"

	transport "quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/replay"
)

// Change is an event with the position that follows it.
type Change struct {
	Type      wire.EventType
	Resumable bool // otherwise the server keeps no history, and Position has at most a zxid
	Path      string
	Position  replay.Position
}

// The types of the items of a stream that are not events. Their path is the watched one.
const (
	Progress  wire.EventType = -2 - iota // no event up to the position is still to come
	Resumed                              // the watch is set on a connection, and has missed nothing
	Restarted                            // it is set, and reports only what changes from now on
)

// Subscription says what Follow reports.
type Subscription struct {
	Path      string
	Recursive bool
	// After is where to start. The stream then outlives sessions, and ends rather than miss an event.
	// If it is nil, the stream starts now, restarts after a gap, and ends with its session.
	After *replay.Position
	// Progress asks for an item whenever the position has advanced without an event.
	Progress bool
}

const (
	streamBytes = 16 << 20 // of unread changes, at which a stream stops taking events
	changeBytes = 48       // the memory of a Change, excluding its path
)

// stream buffers the changes for Follow. When it is full, it drops events until its reader has caught
// up, and then gets them from the server's history. One that is not strict cannot count on a history,
// and is never full. Conn.mu guards it.
type stream struct {
	strict  bool            // see Subscription.After
	reached replay.Position // of the latest event or progress
	changes []Change
	bytes   int
	full    bool
	err     error // follows the changes
	wake    chan struct{}
}

// push appends a change, and reports whether the stream is now full.
func (q *stream) push(c Change) bool {
	if q.err != nil {
		return false
	}
	q.changes = append(q.changes, c)
	q.bytes += changeBytes + len(c.Path)
	q.full = q.strict && q.bytes >= streamBytes
	q.reached = c.Position
	q.signal()
	return q.full
}

// announce notifies w's reader that the watch is set.
func (w *watch) announce(t wire.EventType) {
	w.announced = true
	w.note(t, w.cursor.Position)
}

// note appends an item that is not an event. Those are few, and do not fill the stream.
func (w *watch) note(t wire.EventType, at replay.Position) {
	q := w.stream
	if q.err == nil {
		q.changes = append(q.changes, Change{Type: t, Path: w.path, Position: at, Resumable: w.tracked})
		q.signal()
	}
}

func (q *stream) fail(err error) {
	q.err = cmp.Or(q.err, err)
	q.signal()
}

func (q *stream) signal() {
	if len(q.wake) == 0 {
		q.wake <- struct{}{}
	}
}

// Follow calls yield with each item of a stream, until it returns false. Otherwise Follow returns an
// error.
func (c *Conn) Follow(ctx context.Context, sub Subscription, yield func(Change) bool) error {
	if err := CheckPath(sub.Path); err != nil {
		return err
	}

	q := &stream{strict: sub.After != nil, wake: make(chan struct{}, 1)}
	w := &watch{Recursive: sub.Recursive, Paged: true, path: sub.Path, stream: q}
	if q.strict {
		if sub.After.Index < 0 {
			return fmt.Errorf("client: a position has the negative index %d", sub.After.Index)
		}
		w.cursor.Position, w.tracked = *sub.After, true
		q.reached = *sub.After
	}

	defer c.unwatch(sub.Path, w)
	if err := c.Retry(ctx, func(s *Session) error { return c.startStream(s, w) }); err != nil {
		return err
	}

	var ticks <-chan time.Time
	if sub.Progress {
		s, _, _ := c.State()
		ticker := time.NewTicker(transport.TimingFor(s.Timeout()).Ping)
		defer ticker.Stop()
		ticks = ticker.C
	}

	for {
		select {
		case <-q.wake: // take the changes below
		case <-ticks:
			c.noteProgress(w)
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-c.ctx.Done():
			return transport.ErrClosed
		}

		changes, err := c.take(w)
		for _, change := range changes {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if !yield(change) {
				return nil
			}
		}
		if err != nil {
			return err
		}
	}
}

// startStream subscribes w without waiting, because its reader must keep up with the replay.
func (c *Conn) startStream(s *Session, w *watch) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s != c.session {
		return transport.ErrSessionExpired
	}
	e := c.addSubscriber(w)
	if w.tracked {
		c.resume(s, s.Do, w)
	}
	s.probe()
	modes := e.modes(w)
	for i, mode := range modes { // waiters rely on the plain watch; see watched
		r := wire.AddWatchRequest{Path: s.fullPath(w.path), Mode: mode}
		s.send(wire.OpAddWatch, r.Append, func(r transport.Reply) {
			if r.Code != wire.OK {
				refusal := &transport.Error{Op: wire.OpAddWatch, Path: w.path, Code: r.Code}
				w.lose(refusal)
				w.stream.fail(refusal)
			} else if i == len(modes)-1 {
				w.restored(s, r.Zxid)
			}
		})
	}
	return nil
}

// noteProgress appends w's position to its stream, if that has advanced since the last event.
func (c *Conn) noteProgress(w *watch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cursor := w.cursor
	if w.live {
		cursor.Advance(int64(c.session.LastZxid()))
	}
	if w.tracked && w.stream.reached.Before(cursor.Position) {
		w.stream.reached = cursor.Position
		w.note(Progress, cursor.Position)
	}
}

// take empties w's stream, and resumes it if it was full.
func (c *Conn) take(w *watch) ([]Change, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := w.stream
	changes := q.changes
	if q.full && w.tracked && c.state == Connected {
		c.resume(c.session, c.session.Do, w)
	}
	q.changes = nil
	q.bytes = 0
	q.full = false
	return changes, q.err
}

// ReadPosition sends a getData or getChildren2 for p, and returns the position of the state that it
// has read. That is also valid if the server responds with an error.
func (s *Session) ReadPosition(ctx context.Context, op wire.Op, p string, decode func(*jute.Decoder)) (replay.Position, error) {
	read := s.request(op, (&wire.PathWatchRequest{Path: s.fullPath(p)}).Append)
	probe := s.request(replay.Op, new(replay.Request).Append)
	r, err := awaitReply(ctx, read)
	if err != nil {
		return replay.Position{}, err
	}
	server, err := awaitReply(ctx, probe)
	if err != nil {
		return replay.Position{}, err
	}
	response, _ := replay.DecodeResponse(server.Body)
	return replay.Position{History: response.History, Zxid: r.Zxid}, decodeReply(op, p, r, decode)
}
