package sim

import (
	"quoll/jepsen/history"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

// event handles a watch event. It removes the one-shot watches of the path.
func (c *client) event(h *wire.ReplyHeader, d *jute.Decoder) {
	var e wire.WatcherEvent
	e.Decode(d)
	if d.Err() != nil {
		c.w.fail("C-WATCH1", c.conn.s.id, "client %d cannot decode a watch event: %v",
			c.id, d.Err())
		return
	}
	path := string(e.Path)
	c.watches.Fired(e.Type, path)
	ev := history.Event{Client: c.id, Conn: c.conn.number, Session: c.session, Type: e.Type, Path: path, Zxid: h.Zxid}
	c.w.record.Event(ev)
	c.w.addToHash(uint64(c.id), uint64(e.Type), uint64(h.Zxid))
	c.w.emit(0, "event", c.conn.s.id, 0, func() Step {
		return Step{Text: c.name() + " " + e.Type.String() + " " + path, Client: c.name(), Type: e.Type.String(), Path: path}
	})
	c.gen.Event(ev)
}
