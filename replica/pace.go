package replica

import (
	"encoding/binary"

	"quoll/transport/jute"
	"quoll/transport/wire"
)

// Reads that wait behind a write of their connection are answered when the write is. What they ask for may be
// thousands of times larger than they are, so that is done in parts: the server answers until there is OutLimit in
// Out, and goes on (Resume) when the client has read that.
//
// A later write must not be applied while such reads are left: they would see it (R29). So the shell does not hand on
// a write, nor a barrier, while the answers in front of it are more than OutLimit together (Holds). What was in front
// of a write that was handed on is answered in one go.

// DefaultOutLimit is the OutLimit of a Conn that names none.
const DefaultOutLimit = 1 << 20

// forcedBytes is what a connection may have in Out at most when reads are answered in one go. They were measured
// when the write behind them came, so it takes others who make a thousand times larger meanwhile what they read.
const forcedBytes = 64 << 20

// multiReads is how many times OutLimit the answer to one multiRead may take.
const multiReads = 64

// answerBytes is about what an answer takes beside data and names.
const answerBytes = 100

func (c *Conn) outLimit() int {
	if c.OutLimit == 0 {
		return DefaultOutLimit
	}
	return c.OutLimit
}

// Paused reports whether reads wait for the client to have read: Resume answers them.
func (c *Conn) Paused() bool { return c.pipe.Ready() }

// Waits reports whether answers wait to be written or made: no further request is to be handled first.
func (c *Conn) Waits() bool { return len(c.lists) > 0 || c.Paused() }

// UnreadEvents returns how many bytes of events wait in Out.
func (c *Conn) UnreadEvents() int { return c.unreadEvents }

// Resume goes on with the answers to reads, after the client has read what was in Out. Like Handle it needs the
// tree's read lock.
func (p *Replica) Resume(c *Conn) { p.drain(c) }

// Holds reports whether the client must read before the next frame of c is handled.
func (p *Replica) Holds(c *Conn, frame []byte) bool {
	if c.Waits() {
		return true
	}
	reads := c.pipe.Reads()
	if reads == 0 || !takesTurn(frame) {
		return false
	}
	if !c.wide && reads*(answerBytes+max(p.tree.MaxData(), c.written)) <= c.outLimit() {
		return false // nearly always, and without a look at what they ask for
	}
	for c.pipe.Owed() <= c.outLimit() {
		read, ok := c.pipe.Unmeasured()
		if !ok {
			return false
		}
		c.pipe.Measured(p.measure(c, read))
	}
	return true
}

// Owes reports what Holds has found out about the answers in front of a frame, without a look at the tree.
func (c *Conn) Owes(frame []byte) bool { return takesTurn(frame) && c.pipe.Owed() > c.outLimit() }

// takesTurn reports whether a frame is a write or a barrier.
func takesTurn(frame []byte) bool {
	op := OpOf(frame)
	return op.IsWrite() || op == wire.OpSync || op == wire.OpCloseSession
}

// isWide reports whether the answer to a read may be larger than the data of one znode.
func isWide(op wire.Op) bool {
	return op != wire.OpGetData && op != wire.OpExists && op != wire.OpPing
}

// OpOf returns the operation of a client's frame; 0 when it is too short to have one.
func OpOf(frame []byte) wire.Op {
	if len(frame) < 8 {
		return wire.OpNotification
	}
	return wire.Op(int32(binary.BigEndian.Uint32(frame[4:])))
}

// PathOf returns the path of the znode that a frame reads; nil if it reads none, or several. It points into the frame.
func PathOf(frame []byte) []byte {
	if op := OpOf(frame); !op.IsRead() || !op.Info().HasPath {
		return nil
	}
	const pathAt = 12 // behind xid, operation and the length of the path
	if len(frame) <= pathAt {
		return nil
	}
	n, path := binary.BigEndian.Uint32(frame[pathAt-4:]), frame[pathAt:]
	if uint64(n) > uint64(len(path)) || path[0] != '/' {
		return nil
	}
	return path[:n]
}

// measure returns about how large the answer to a read will be.
func (p *Replica) measure(c *Conn, frame []byte) int {
	d := jute.NewDecoder(frame)
	var h wire.RequestHeader
	h.Decode(&d)
	if h.Op != wire.OpMultiRead {
		return answerBytes + p.shows(c, h.Op, d.Buffer())
	}
	ops, o, n := wire.NewMultiReader(&d, wire.OpMultiRead), wire.MultiOp{}, answerBytes
	for n <= c.outLimit() && ops.Next(&o) { // more than that is too much in any case
		n += answerBytes + p.shows(c, o.Op, o.Path)
	}
	return n
}

// shows returns the size of what op shows of a znode. Its data may be what an open write of this connection is about to
// put there.
func (p *Replica) shows(c *Conn, op wire.Op, path []byte) int {
	if op != wire.OpGetData && op != wire.OpGetChildren && op != wire.OpGetChildren2 {
		return 0
	}
	n, ok := p.tree.Lookup(path)
	switch {
	case op != wire.OpGetData && ok:
		return p.tree.NumChildren(n) * listBytes
	case ok:
		return max(len(p.tree.Data(n)), c.written)
	}
	return c.written
}
