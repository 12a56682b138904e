package replica

import (
	"encoding/binary"

	"quoll/transport/jute"
	"quoll/tree"
)

// ViewTable is the part of tree.Views that a Replica uses. The server guards it with a lock,
// because connections take and drop views concurrently.
type ViewTable interface {
	Take(t *tree.Tree) *tree.View
	Drop(v *tree.View)
}

// DefaultListMost is the default for Config.ListMost. Encoding that many names takes a fraction of
// a millisecond.
const DefaultListMost = 10_000

// deferredList stands for the names in a getChildren reply that is too long to encode under the
// tree lock, where it would block all writes and, behind them, all reads. The reply leaves a gap in
// Conn.Out, which the goroutine that writes to the socket fills from a copy-on-write view of the
// tree at the reply's zxid. Later output is appended after the reply, so the order is preserved
// (R29).
//
// The alternative, encoding between writes and restarting whenever the children change, would never
// finish on a busy znode.
type deferredList struct {
	frame int // offset of the frame in Out
	at    int // offset of the gap in Out
	count int
	view  *tree.View
	node  tree.NodeID
}

// childNameBytes is the estimated size of one name in a reply.
const childNameBytes = 16

// appendList appends the names of n's children, or leaves a gap for them if there are many.
func (p *Replica) appendList(c *Conn, n tree.NodeID) {
	count := p.tree.NumChildren(n)
	if count < p.cfg.ListMost {
		p.appendChildren(c, n)
		return
	}
	c.Out = jute.AppendInt(c.Out, int32(count))
	c.lists = append(c.lists, deferredList{frame: c.frame, at: len(c.Out), count: count, view: p.views.Take(p.tree), node: n})
}

// Unread returns the number of bytes waiting in Out, including an estimate for long lists.
func (c *Conn) Unread() int {
	n := len(c.Out)
	for i := range c.lists {
		n += c.lists[i].count * childNameBytes
	}
	return n
}

// Outgoing is output that the host has taken from a Conn. The host must either consume all its
// parts with Next or call Drop.
type Outgoing struct {
	views ViewTable
	out   []byte
	from  int // out[:from] has been returned
	lists []deferredList
	more  bool // paused reads can resume once the client has read this
}

// Take removes all pending output from c, including long lists, and reuses spare as the next Out
// buffer. The caller must hold the connection's lock.
func (p *Replica) Take(c *Conn, spare []byte) Outgoing {
	o := Outgoing{views: p.views, out: c.Out, lists: c.lists, more: c.pipe.Ready()}
	if len(c.Out) > 0 {
		c.Out = spare[:0]
	}
	c.lists, c.unreadEvents = nil, 0
	return o
}

// Spare returns the output buffer for reuse in another Take once all parts have been written. It
// returns nil if there was no buffer.
func (o *Outgoing) Spare() []byte { return o.out[:0] }

// Empty reports whether there is no output.
func (o *Outgoing) Empty() bool { return len(o.out) == 0 && len(o.lists) == 0 }

// Long reports whether there is work beyond writing the buffer: lists to encode, or paused reads to
// resume.
func (o *Outgoing) Long() bool { return len(o.lists) > 0 || o.more }

// Next returns the next part of the output, or an empty slice at the end. Encoding a long list
// takes time, but it needs no lock and may run concurrently with anything else.
func (o *Outgoing) Next() []byte {
	if len(o.lists) == 0 {
		part := o.out[o.from:]
		o.from = len(o.out)
		return part
	}
	l := o.lists[0]
	o.lists = o.lists[1:]
	if l.at > len(o.out) { // the client was disconnected and its output discarded
		o.views.Drop(l.view)
		return o.Next()
	}
	part := make([]byte, 0, l.at-o.from+l.count*childNameBytes)
	part = append(part, o.out[o.from:l.at]...)
	start := len(part)
	l.view.EachChild(l.node, func(name []byte) { part = jute.AppendBuffer(part, name) })
	o.views.Drop(l.view)
	length := part[l.frame-o.from:]
	binary.BigEndian.PutUint32(length, binary.BigEndian.Uint32(length)+uint32(len(part)-start))
	o.from = l.at
	return part
}

// Drop releases the parts that Next has not returned.
func (o *Outgoing) Drop() {
	for i := range o.lists {
		o.views.Drop(o.lists[i].view)
	}
	o.lists = nil
}
