package sim

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"quoll/internal/study/film"
	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// What a film shows of clients and their transactions.

// clientView is the camera's view of a client.
type clientView struct {
	*client
	index   int // of its last state in Film.Clients
	state   string
	waiting []int  // operations without an outcome
	last    string // its last response or watch event
	lock    string
	stale   bool // one of those has changed
}

func (c *camera) observeClients() {
	for _, cl := range c.w.clients[len(c.clients):] {
		c.clients = append(c.clients, &clientView{client: cl, index: -1})
	}
	record := &c.w.record
	for ; c.asked < len(record.Ops); c.asked++ {
		cl := c.clients[record.Ops[c.asked].Client]
		cl.waiting, cl.stale = append(cl.waiting, c.asked), true
	}
	for ; c.fired < len(record.Events); c.fired++ {
		e := &record.Events[c.fired]
		cl := c.clients[e.Client]
		cl.last, cl.stale = e.Type.String()+" "+e.Path, true
		c.event(cl.name(), "notified", "R29", cl.last)
	}
	for _, cl := range c.clients {
		cl.waiting = slices.DeleteFunc(cl.waiting, func(op int) bool { return c.ended(cl, op) })
		c.observeClient(cl)
	}
}

// ended reports whether an operation has ended, and if so, says how.
func (c *camera) ended(cl *clientView, op int) bool {
	o := &c.w.record.Ops[op]
	switch {
	case o.Known():
		cl.last = outcome(o)
		rule := ""
		if o.Op.Kind == wire.OpSync {
			rule = "R28"
		}
		c.event(cl.name(), "got", rule, cl.last)
	case !slices.Contains(cl.open, op):
		cl.last = describeOp(&o.Op) + ": ConnectionLoss"
		c.event(cl.name(), "unknown", "", describeOp(&o.Op))
	default:
		return false
	}
	cl.stale = true
	return true
}

// outcome describes an operation with its result.
func outcome(o *history.Operation) string {
	result := o.Result
	result.Children = slices.Clone(result.Children) // describeResult sorts them
	return describeOp(&o.Op) + ": " + describeResult(o, &result)
}

func (c *camera) observeClient(cl *clientView) {
	state := "connecting"
	at := cl.partners[0]
	lock := ""
	switch {
	case cl.joined:
		state, at = "connected", cl.conn.s.id
	case cl.silent:
		state = "away"
	case cl.stopped && cl.session == 0:
		state = "ended"
	}
	queued := false
	if d, scripted := cl.gen.(*scriptClient); scripted && d.lock != nil {
		queued = !d.lock.held
		if d.lock.held {
			lock = d.lock.own
		}
	}
	if state != cl.state && cl.index >= 0 {
		c.event(cl.name(), state, map[string]string{"connected": "R27", "ended": "R25"}[state], letter(at))
	}
	if lock != cl.lock && lock != "" {
		c.event(cl.name(), "locked", "", lock)
	}
	if !cl.stale && state == cl.state && lock == cl.lock {
		if shown := &c.Clients[cl.index]; shown.Server == letter(at) && shown.Queued == queued {
			return
		}
	}
	cl.state = state
	cl.lock = lock
	cl.stale = false
	d := film.Client{Name: cl.name(), Server: letter(at), State: state, Lock: lock, Queued: queued, Last: cl.last}
	for _, op := range cl.waiting[:min(len(cl.waiting), maxShownNodes)] {
		d.Waiting = append(d.Waiting, describeOp(&c.w.record.Ops[op].Op))
	}
	if cl.index < 0 || !reflect.DeepEqual(d, c.Clients[cl.index]) {
		cl.index, c.changed = len(c.Clients), true
		c.Clients = append(c.Clients, d)
	}
}

// expiry reports whether a transaction ends a session that its client did not close.
func expiry(h *tree.Header) bool { return h.Op == wire.OpCloseSession && h.Xid == 0 }

// describeEntry names a transaction in a few words.
func (c *camera) describeEntry(data []byte) string {
	if e := membersIn(data); e != nil {
		return "voters " + votersOf(e)
	}
	var parts []string
	h, _ := tree.DescribeTxn(data, func(op *tree.TxnOp) {
		if op.Op == wire.OpCreate {
			op.Op = wire.OpCreate2
		}
		text := describeOp(&history.Op{Kind: op.Op, Path: string(op.Path)})
		switch {
		case op.Code != wire.OK:
			text = op.Code.Name()
		case op.Op == wire.OpError:
			return
		case len(op.Data) > 0:
			text += "=" + string(brief(op.Data))
		}
		parts = append(parts, text)
	})
	switch {
	case h.Op == wire.OpCreateSession:
		return "session"
	case expiry(&h):
		return "expire " + c.owner(h.Session)
	case h.Op == wire.OpCloseSession:
		return "close " + c.owner(h.Session)
	case h.Op == wire.OpMulti && h.Xid == 0 && len(parts) == 0:
		return "no-op " + c.owner(h.Session)
	case h.Op == wire.OpDeleteContainer && slices.Equal(parts, []string{wire.NoNode.Name()}):
		return "no-op" // the leader's own, which takes a disk past its copies (R35, R36)
	}
	return strings.Join(parts[:min(len(parts), 3)], "; ")
}

// owner returns the name of the client that had a session.
func (c *camera) owner(id zab.SessionID) string {
	for i := range c.w.record.Conns {
		if conn := &c.w.record.Conns[i]; conn.Session == id {
			return c.w.clients[conn.Client].name()
		}
	}
	return fmt.Sprintf("%x", id)
}
