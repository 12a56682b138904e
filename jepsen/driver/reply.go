package driver

import (
	"bufio"
	"errors"
	"net"
	"time"

	"quoll/jepsen/history"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/goodbye"
)

// readFrames handles frames until the connection ends.
func (c *client) readFrames(nc net.Conn) {
	r := bufio.NewReader(nc)
	var b []byte
	for {
		body, err := readFrame(r, b)
		c.r.mu.Lock()
		if err == nil {
			b = body
			c.receivedAt = time.Now()
			err = c.reply(body)
		}
		if err != nil {
			c.markBroken(err)
			c.r.mu.Unlock()
			return
		}
		c.r.mu.Unlock()
	}
}

var errInvalidReply = errors.New("invalid reply")

// reply handles a frame: an event, the reply to a ping, or the reply to the oldest outstanding
// operation. The caller holds mu.
func (c *client) reply(body []byte) error {
	if c.broken != nil {
		return c.broken // the client has left this connection
	}
	d := jute.NewDecoder(body)
	var h wire.ReplyHeader
	h.Decode(&d)
	if d.Err() != nil {
		c.r.fault(c.id, "cannot decode a reply header: %v", d.Err())
		return errInvalidReply
	}
	if c.asking && (h.Xid == wire.XidPing || h.Xid == goodbye.RequestXid) {
		c.asking = false
		return nil // its zxid must not count as seen, because the watches are not restored yet
	}
	switch h.Xid {
	case goodbye.Xid:
		return c.handleGoodbye()
	case wire.XidNotification:
		return c.event(&h, &d)
	case wire.XidPing:
		c.seen = max(c.seen, h.Zxid)
		c.r.record.Heard(c.number, h.Zxid)
		return nil
	}
	c.seen = max(c.seen, h.Zxid)
	if len(c.open) == 0 || c.r.record.Ops[c.open[0]].Xid != h.Xid {
		c.r.fault(c.id, "session %#x received a reply to request %d, which is not its oldest "+
			"outstanding request", c.session, h.Xid)
		return errInvalidReply
	}
	n := c.open[0]
	o := &c.r.record.Ops[n]
	res := history.Result{Code: h.Code}
	if h.Code == wire.OK {
		res = history.DecodeResult(&d, &o.Op)
		if d.Err() != nil {
			c.r.fault(c.id, "cannot decode the reply to %v %q: %v", o.Op.Kind, o.Op.Path, d.Err())
			return errInvalidReply
		}
		root(c.r.opts.Root).fromServer(o.Op.Kind, &res)
	}
	c.open = c.open[1:]
	c.r.record.Return(n, h.Zxid, res)
	c.count(h.Code)
	if h.Code == wire.OK && c.r.record.Ops[n].Op.IsWrite() {
		c.r.writes++
	}
	return c.complete(n, &res)
}

// count keeps the figures of Progress.
func (c *client) count(code wire.Code) {
	if code == wire.OK {
		c.r.ok++
	} else {
		c.r.failed++
	}
	now := c.r.record.Now()
	if len(c.r.recent) > 1<<16 {
		c.r.forget(now)
	}
	c.r.recent = append(c.r.recent, now)
}

func (c *client) complete(n int, res *history.Result) error {
	op := &c.r.record.Ops[n].Op
	c.watches.Remember(op, res)
	c.notifyWorkload(n, res)
	select {
	case c.changed <- struct{}{}: // the pipeline has capacity again
	default:
	}
	switch {
	case op.Kind == wire.OpCloseSession && res.Code == wire.OK:
		c.expired()
		return errOver
	case res.Code == wire.SessionExpired, res.Code == wire.SessionMoved:
		return errors.New(res.Code.Name()) // the next handshake will confirm it
	}
	return nil
}

// notifyWorkload reports an operation's result to the workload; res is nil if the outcome is
// unknown.
func (c *client) notifyWorkload(n int, res *history.Result) {
	if op := &c.r.record.Ops[n].Op; op.Kind != wire.OpSetWatches2 { // that is the library's own
		c.gen.Done(op, res, res != nil)
	}
}

// event takes a watch event.
func (c *client) event(h *wire.ReplyHeader, d *jute.Decoder) error {
	var e wire.WatcherEvent
	e.Decode(d)
	if d.Err() != nil {
		c.r.fault(c.id, "cannot decode a watch event: %v", d.Err())
		return errInvalidReply
	}
	path := root(c.r.opts.Root).relativePath(string(e.Path))
	c.watches.Fired(e.Type, path)
	ev := history.Event{Client: c.id, Conn: c.number, Session: c.session, Type: e.Type, Path: path, Zxid: h.Zxid}
	c.r.record.Event(ev)
	c.gen.Event(ev)
	return nil
}

// take records the reply to the oldest outstanding operation.
func (a *surveyClient) take(n int, body []byte) (res history.Result, err error) {
	a.r.mu.Lock()
	defer a.r.mu.Unlock()
	d := jute.NewDecoder(body)
	var h wire.ReplyHeader
	h.Decode(&d)
	o := &a.r.record.Ops[n]
	if d.Err() != nil || h.Xid != o.Xid {
		a.r.fault(a.id, "the reply to %v %q has xid %d, expected %d",
			o.Op.Kind, o.Op.Path, h.Xid, o.Xid)
		return res, errInvalidReply
	}
	res = history.Result{Code: h.Code}
	if h.Code == wire.OK {
		res = history.DecodeResult(&d, &o.Op)
		if d.Err() != nil {
			a.r.fault(a.id, "cannot decode the reply to %v %q: %v", o.Op.Kind, o.Op.Path, d.Err())
			return res, errInvalidReply
		}
		root(a.r.opts.Root).fromServer(o.Op.Kind, &res)
	}
	a.r.record.Return(n, h.Zxid, res)
	return res, nil
}
