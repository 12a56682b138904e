package client

import (
	"context"
	"iter"
	"slices"

	"quoll/internal/conn"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/replay"
)

// ErrTooOld means that Follow cannot report every change after a position: the server no longer has
// them, the position belongs to another history, or the client has lost access to a changed znode.
// Read the subtree again, and follow it from the position of that read.
var ErrTooOld = conn.ErrTooOld

// Position is a point in an ensemble's sequence of changes. It can be stored, and used with any
// server and session. Position{Zxid: z} is the point after transaction z.
type Position struct {
	// History identifies the ensemble's data, so that a position is rejected after that was rebuilt
	// or restored. If it is 0, the server can only check that it has applied a transaction Zxid.
	History uint64
	// Zxid is the latest transaction, as in Stat.Mzxid.
	Zxid int64
	// Index, unless it is 0, points into that transaction: after this many of its changes. It counts
	// those that Follow reports, so it applies only to the same path and credentials.
	Index int
}

// Change is a change to a znode: Created, Deleted or DataChanged. The changes of one transaction have
// the same Zxid. FollowWithProgress also yields the type Progress, which is no change.
type Change struct {
	Type     EventType
	Path     string
	Position // directly after the change
}

// Follow yields every change to a znode and its descendants after a position, once and in order: first
// the past ones, and then new ones as they happen. It continues across reconnects and sessions, and a
// slow loop loses nothing as long as the servers still have the changes.
//
// The sequence ends only with an error: ErrTooOld, ErrClosed, ctx's, or errors.ErrUnsupported if the
// server keeps no history, like ZooKeeper.
func (c *Client) Follow(ctx context.Context, path string, after Position) iter.Seq2[Change, error] {
	return c.follow(ctx, path, after, false)
}

// FollowWithProgress is like Follow, but also yields an item of type Progress when the position has
// advanced without a change, at most ten times per session timeout. Its Path is the followed one. Store
// its Position too: that of the last change to a quiet subtree soon becomes too old.
func (c *Client) FollowWithProgress(ctx context.Context, path string, after Position) iter.Seq2[Change, error] {
	return c.follow(ctx, path, after, true)
}

func (c *Client) follow(ctx context.Context, path string, after Position, progress bool) iter.Seq2[Change, error] {
	sub := conn.Subscription{Path: path, Recursive: true, After: (*replay.Position)(&after), Progress: progress}
	return func(yield func(Change, error) bool) {
		err := c.conn().Follow(ctx, sub, func(e conn.Change) bool {
			return e.Type == conn.Resumed || yield(Change{EventType(e.Type), e.Path, Position(e.Position)}, nil)
		})
		if err != nil {
			yield(Change{}, err)
		}
	}
}

// GetWithPosition is like Get, and also returns the position of the state that it has read, even with
// ErrNoNode. Later reads are at least as recent, so use the first position to follow several of them.
func (c *Client) GetWithPosition(ctx context.Context, path string) ([]byte, Stat, Position, error) {
	var r wire.DataResponse
	at, err := c.readPosition(ctx, wire.OpGetData, path, r.Decode)
	return r.Data, r.Stat, at, err
}

// ChildrenWithPosition is like Children, and also returns a position as GetWithPosition does.
func (c *Client) ChildrenWithPosition(ctx context.Context, path string) ([]string, Position, error) {
	var r wire.Children2Response
	at, err := c.readPosition(ctx, wire.OpGetChildren2, path, r.Decode)
	slices.Sort(r.Children)
	return r.Children, at, err
}

func (c *Client) readPosition(ctx context.Context, op wire.Op, path string, decode func(*jute.Decoder)) (Position, error) {
	var at replay.Position
	err := c.read(ctx, path, func(s *conn.Session) (err error) {
		at, err = s.ReadPosition(ctx, op, path, decode)
		return err
	})
	return Position(at), err
}
