package conn

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	transport "quoll/transport/client"
	"quoll/transport/wire"
	"quoll/transport/wire/replay"
)

// This file resumes watches on a new connection. Every request is harmless on a server that cannot
// resume, and the usual addWatch requests follow it either way, so nothing waits for its result.

// ErrTooOld means that a server cannot replay all events after a position.
var ErrTooOld = errors.New("client: the position is too old")

// The reasons for ErrTooOld.
var (
	ErrNotKept    = fmt.Errorf("%w: the server no longer has the changes after it, or it belongs to another history", ErrTooOld)
	ErrNotVisible = fmt.Errorf("%w: the client's access to a changed znode is not the same, or the position is from another path", ErrTooOld)
	ErrNoHistory  = fmt.Errorf("%w: the client has moved to a server that keeps no history of changes", ErrTooOld)
)

var errUnsupported = fmt.Errorf("client: the server keeps no history of changes: %w", errors.ErrUnsupported)

const (
	// batchBytes bounds a request for several watches, so that even a small jute.maxbuffer admits it.
	// Each request makes the server read the missed changes once, within a budget per ping.
	batchBytes = 4000
	// mergedBytes bounds a request for a later page. Servers admit it unless their jute.maxbuffer is
	// too small for the Java client's setWatches.
	mergedBytes = 128_000
	// replayBytes bounds one replay, so that it does not delay pings and other requests for long even on
	// a slow link.
	replayBytes = 128 << 10
	// maxAttempts is the number of consecutive connections on which a replay may make no progress.
	// After that, it is the likely reason that they break.
	maxAttempts = 8
)

// progress is what a subscriber has received. Conn.mu guards it.
type progress struct {
	cursor   replay.Cursor
	tracked  bool  // it has had every event up to cursor
	live     bool  // the events of the current connection continue from there
	tag      int32 // of the replay that it is waiting for, or 0
	attempts int   // replays that were requested since its position last moved
	resumed  bool  // some server has resumed it

	shared *sharedReplay // of the replay with that tag
}

// sharedReplay is how far a replay has got, according to the events of all its subscribers. If it is
// interrupted, those that had no event must not make the next one start over.
type sharedReplay struct {
	current  int64 // the zxid of the latest event
	complete int64 // that of the transaction before, or 0
}

func (r *sharedReplay) observe(zxid int64) {
	if zxid > r.current {
		r.complete, r.current = r.current, zxid
	}
}

// trackFrom records that w has every event from a reply on, if the server could resume it from there.
func (w *watch) trackFrom(s *Session, zxid int64) {
	if !w.tracked && !w.strict() && s.resumable {
		at := replay.Position{History: s.identity, Zxid: zxid}
		w.progress = progress{cursor: replay.Cursor{Position: at}, tracked: true, live: true}
	}
}

// strict reports whether w ends rather than miss an event.
func (w *watch) strict() bool { return w.stream != nil && w.stream.strict }

// lose records that w has missed events. Unless it is strict, it gets a resync when its watch is set
// again.
func (w *watch) lose(why error) {
	w.progress = progress{}
	if w.strict() {
		w.stream.fail(why)
	}
}

// receive takes an event that matches w. Live events are dropped while w waits for a replay, which
// will include them.
func (w *watch) receive(e transport.Event) {
	replayed := e.State >= replay.MinTag
	switch {
	case replayed && e.State != w.tag:
		return
	case !w.tracked && w.stream == nil:
		w.Deliver(e.Type, e.Path)
		return
	case !w.tracked && !w.strict() && w.isSet:
		w.stream.push(Change{Type: e.Type, Path: e.Path, Position: replay.Position{Zxid: e.Zxid}})
		return
	case !replayed && !w.live:
		return
	}
	if replayed {
		w.shared.observe(e.Zxid)
	}
	switch w.cursor.Next(e.Zxid, e.Type, e.Path) {
	case replay.Skip: // the cursor is already past it
	case replay.Gap:
		w.lose(ErrNotVisible)
	case replay.Deliver:
		w.attempts = 0
		w.take(e, replayed)
	}
}

// take passes on an event that is new to w.
func (w *watch) take(e transport.Event, replayed bool) {
	if w.stream != nil {
		full := w.stream.push(Change{Type: e.Type, Path: e.Path, Position: w.cursor.Position, Resumable: true})
		if full {
			w.live, w.tag = false, 0
		}
		return
	}
	delivered := w.Deliver(e.Type, e.Path)
	if !delivered && replayed { // the rest would only cause one resync after another
		w.lose(ErrNotKept)
	}
}

// handleGap takes the event that says that one watch of a replay has missed something. It requires mu.
func (c *Conn) handleGap(e transport.Event) {
	if entry := c.watches[e.Path]; entry != nil {
		for w := range entry.subscribers {
			if w.tag == e.State && replay.GapType(w.Recursive) == e.Type {
				w.lose(ErrNotVisible)
			}
		}
	}
}

// suspendWatches records how far the subscribers got on a connection that has ended. It requires mu.
func (c *Conn) suspendWatches(s *Session) {
	for _, e := range c.watches {
		for w := range e.subscribers {
			if w.live {
				w.cursor.Advance(int64(s.LastZxid()))
			}
			if w.tag != 0 && w.shared.complete > w.cursor.Zxid &&
				w.cursor.Resume(replay.Response{History: w.cursor.History, Resumed: true}, w.shared.complete) {
				w.attempts = 0
			}
			w.live = false
			w.tag = 0
			w.isSet = false
			w.announced = false
		}
	}
}

// expireWatches keeps all but strict streams from resuming in the next session. Its ensemble may have
// been rolled back and have used their zxids again, and a resync also uncovers changes to ACLs. It
// requires mu.
func (c *Conn) expireWatches(s *Session) {
	for _, e := range c.watches {
		for w := range e.subscribers {
			if w.strict() {
				continue
			}
			w.lose(s.Err())
			if w.stream != nil {
				w.stream.fail(s.Err())
			}
		}
	}
}

// sender is DoFirst or Do.
type sender func(op wire.Op, encode func([]byte) []byte, done func(transport.Reply))

// resumeWatches asks a new connection for the missed events, ahead of any request whose response
// could show their changes. It requires mu.
func (c *Conn) resumeWatches(s *Session) {
	s.probed, s.resumable = false, false
	s.pages.waiting = nil
	var toResume []*watch
	for _, e := range c.watches {
		for w := range e.subscribers {
			switch {
			case !w.tracked: // it has no position to resume from
			case w.attempts >= maxAttempts:
				w.lose(ErrNotKept)
			case w.stream != nil && w.stream.full: // its reader resumes it
			default:
				toResume = append(toResume, w)
			}
		}
	}
	for _, batch := range c.batches(toResume, batchBytes) {
		c.resume(s, s.DoFirst, batch...)
	}
	if len(c.watches) > 0 {
		s.probe()
	}
}

// batches divides subscribers into those that can share a request with at most limit bytes of paths.
// Those that cannot take pages come first, while the server's budget lasts. It requires mu.
func (c *Conn) batches(subscribers []*watch, limit int) (batches [][]*watch) {
	var whole, paged []*watch
	streams := map[replay.Position][]*watch{} // one that is too old must not fail the others
	for _, w := range subscribers {
		switch {
		case w.stream != nil:
			streams[w.cursor.Position] = append(streams[w.cursor.Position], w)
		case w.Paged:
			paged = append(paged, w)
		default:
			whole = append(whole, w)
		}
	}
	for _, group := range slices.AppendSeq([][]*watch{whole, paged}, maps.Values(streams)) {
		for len(group) > 0 {
			n, size := 1, c.pathBytes(group[0])
			for ; n < len(group); n++ {
				size += c.pathBytes(group[n])
				if size > limit || group[n].cursor.History != group[0].cursor.History {
					break
				}
			}
			batches = append(batches, group[:n])
			group = group[n:]
		}
	}
	return batches
}

// pathBytes returns the size of w's path in a request.
func (c *Conn) pathBytes(w *watch) int { return 4 + len(c.cfg.Transport.Root) + len(w.path) }

// nextPages collects the subscribers that need another page, so that they share a request. Otherwise
// the server would scan the rest of a long history once for each batch. Conn.mu guards it.
type nextPages struct {
	waiting []*watch
	after   int32 // the tag of the last replay whose reply they wait for
	merged  int32 // that of an outstanding request over batchBytes, or 0
}

// continueReplays takes the subscribers that the replay with this tag has left unfinished. It requests
// their next page once the replays ahead of it have ended. It requires mu.
func (c *Conn) continueReplays(s *Session, tag int32, unfinished []*watch) {
	p := &s.pages
	if p.merged == tag {
		p.merged = 0
	}
	if len(p.waiting) == 0 {
		p.after = c.lastTag
	}
	p.waiting = append(p.waiting, unfinished...)
	if tag != p.after {
		return
	}
	limit := mergedBytes
	if p.merged != 0 { // its size may be why that connection broke
		limit = batchBytes
	}
	waiting := slices.DeleteFunc(p.waiting, func(w *watch) bool { return w.tag == 0 || !c.subscribed(w) })
	p.waiting = nil
	for _, batch := range c.batches(waiting, limit) {
		c.resume(s, s.Do, batch...)
		if len(c.batches(batch, batchBytes)) > 1 {
			p.merged = c.lastTag
		}
	}
}

// resume requests a replay for subscribers, from the earliest of their positions. It requires mu.
func (c *Conn) resume(s *Session, send sender, subscribers ...*watch) {
	c.lastTag = max(c.lastTag%math.MaxInt32+1, replay.MinTag)
	from := subscribers[0].cursor.Position
	newest := int64(0)
	shared := new(sharedReplay)
	for _, w := range subscribers {
		w.cursor.Rewind()
		w.tag, w.shared = c.lastTag, shared
		w.attempts++
		newest = max(newest, w.cursor.Zxid)
		if w.cursor.Before(from) {
			from = w.cursor.Position
		}
	}

	if newest > int64(s.LastZxid()) { // the handshake has not ensured that this server has got that far
		root := wire.PathRequest{Path: []byte("/")}
		send(wire.OpSync, root.Append, func(transport.Reply) {})
	}

	request := from.Request(c.lastTag)
	request.Limit, request.Paged = replayBytes, subscribers[0].Paged
	if from.History == 0 { // the positions of the replayed events need one
		send(replay.Op, new(replay.Request).Append, s.locked(func(r transport.Reply) {
			server := s.learn(r)
			for _, w := range subscribers {
				if w.tag == request.Tag {
					w.cursor.History = server.History
				}
			}
		}))
	}

	for _, w := range subscribers {
		if full := string(s.fullPath(w.path)); w.Recursive {
			request.Recursive = append(request.Recursive, full)
		} else {
			request.Persistent = append(request.Persistent, full)
		}
	}

	s.probed = true
	send(replay.Op, request.Append, s.locked(func(r transport.Reply) {
		response := s.learn(r)
		var unfinished []*watch
		for _, w := range subscribers {
			if w.tag == request.Tag {
				w.endReplay(s, r, response)
			}
			if c.subscribed(w) && w.tag == request.Tag {
				unfinished = append(unfinished, w)
			} else if c.subscribed(w) && w.isSet {
				w.restored(s, r.Zxid)
			}
		}
		c.continueReplays(s, request.Tag, unfinished)
	}))
}

// endReplay takes the reply to the request that w has been waiting for. w keeps its tag if it needs
// another page.
func (w *watch) endReplay(s *Session, r transport.Reply, response replay.Response) {
	switch {
	case r.Code != wire.OK:
		w.lose(&transport.Error{Op: wire.OpAddWatch, Path: w.path, Code: r.Code})
	case !s.resumable && w.resumed:
		w.lose(ErrNoHistory)
	case !s.resumable:
		w.lose(errUnsupported)
	case response.PageEnd != 0 && response.PageEnd < w.cursor.Zxid: // the page was for other subscribers
		w.attempts = 0
	case !w.cursor.Resume(response, cmp.Or(response.PageEnd, r.Zxid)):
		w.lose(ErrNotKept)
	case response.PageEnd != 0:
		w.resumed, w.attempts = true, 0
	default:
		w.live = true
		w.resumed = true
		w.tag = 0
		w.attempts = 0
	}
}

// probe finds out, once per connection, whether the server can resume watches. It requires mu.
func (s *Session) probe() {
	if !s.probed {
		s.probed = true
		s.send(replay.Op, new(replay.Request).Append, func(r transport.Reply) { s.learn(r) })
	}
}

// learn takes the reply to a replay.Request. It requires mu.
func (s *Session) learn(r transport.Reply) replay.Response {
	response, supported := replay.DecodeResponse(r.Body)
	if r.Code == wire.OK {
		s.resumable, s.identity = supported, response.History
	}
	return response
}
