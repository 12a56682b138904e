package replica

import (
	"quoll/session"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// Sink receives the notifications for local connections while transactions are applied, in the
// order in which clients must see them: a transaction's watch events precede its reply, and both
// precede anything from the next transaction (R29). Paths and results are valid only during the
// call.
type Sink interface {
	// Event notifies a connection of a change. The connection must have READ permission under acl,
	// or the event is dropped (CVE-2024-23944).
	Event(c session.ConnID, e session.EventType, path []byte, z zab.Zxid, acl []wire.ACL)
	// Before is called just before the write of t is applied, if any barriers are pending. Barriers
	// that the same connection requested earlier are completed now, against the state that precedes
	// the write.
	Before(t Ticket)
	// Reply delivers the result of a write.
	Reply(t Ticket, r *tree.Result)
	// Closed reports that a session has been closed by its client or has expired.
	Closed(id zab.SessionID)
}

// Apply applies a committed transaction. The host calls it for each transaction in Deliver, in
// order, while holding the tree's write lock.
func (p *Replica) Apply(txn zab.Txn, sink Sink) {
	r := &p.result
	req, own := p.popRequest(txn)
	if own && !req.logsMove && len(p.queries) > 0 {
		sink.Before(req.Ticket)
	}

	p.tree.Apply(txn, r)
	p.recordChanges(r)
	p.digests.take(p.tree)
	if p.awaitsBootstrap {
		p.checkBootstrapTxn(txn)
	}

	if len(r.Changes) >= max(2, p.scale().of(burstChanges)) {
		p.event.burst, _ = sink.(BurstSink)
	}
	for i := range r.Changes {
		p.triggerWatches(&r.Changes[i], r.Zxid, sink)
	}
	if p.event.burst != nil {
		p.event.burst.EndBurst()
		p.event.burst = nil
	}

	if own && (!req.logsMove || r.Code == wire.SessionMoved) {
		if r.Code == wire.SessionMoved {
			p.requests.abandonMoved(req.Conn)
		}
		if r.Op == wire.OpSetACL && r.Code == wire.OK && string(r.Path) == configPath {
			n, _ := p.tree.Lookup(r.Path)
			_, r.Stat = p.clientView(r.Path, n)
		}
		if p.cfg.KeeperExtensions && wire.Op(req.Op) != wire.OpReconfig {
			r.Collapse(wire.Op(req.Op), req.Body)
		}
		p.setReconfigResult(&req)
		sink.Reply(req.Ticket, r)
	}

	if r.Opened != 0 {
		p.lead.trackSession(r, p.now, p.cfg.TickMs)
	}
	if r.Closed != 0 {
		p.lead.untrackSession(r.Closed)
		sink.Closed(r.Closed)
	}
}

// LastResult returns the result of the most recently applied transaction. It is valid until the
// next call to Apply.
func (p *Replica) LastResult() *tree.Result { return &p.result }

// popRequest removes and returns the pending request that produced txn, if that request came from
// one of this server's connections.
func (p *Replica) popRequest(txn zab.Txn) (request, bool) {
	h, err := tree.DecodeHeader(txn.Data)
	if err != nil || h.ID.Boot != p.cfg.Boot || h.ID.N == 0 {
		return request{}, false
	}
	req, ok := p.requests.pop(h.ID.N)
	if ok && req.ID != h.ID {
		panic("quoll: txn " + txn.Zxid.String() + " completes a request that is not the oldest pending one")
	}
	return req, ok
}

// watchEvent holds the event for which watches are currently being triggered.
type watchEvent struct {
	sink Sink
	kind session.EventType
	path []byte
	zxid zab.Zxid
	acl  []wire.ACL
	emit func(session.ConnID) // notify, bound once to avoid an allocation per event

	burst    BurstSink // nil outside a burst
	watchers []session.ConnID
}

func (f *watchEvent) notify(id session.ConnID) {
	if f.burst != nil {
		f.watchers = append(f.watchers, id)
		return
	}
	f.sink.Event(id, f.kind, f.path, f.zxid, f.acl)
}

func (p *Replica) trigger(f *watchEvent) {
	p.watches.Trigger(f.kind, f.path, f.emit)
	if f.burst != nil {
		f.burst.Burst(BurstEvent{Type: f.kind, Path: f.path, Zxid: f.zxid, ACL: f.acl}, f.watchers)
		f.watchers = f.watchers[:0]
	}
}

// triggerWatches triggers the watches affected by a change: first the znode's own, then its
// parent's.
func (p *Replica) triggerWatches(c *tree.Change, z zab.Zxid, sink Sink) {
	f := &p.event
	f.sink, f.zxid = sink, z
	f.kind = wire.EventType(c.Type) // both types use the same values
	f.path = c.Path
	f.acl = c.ACL
	p.trigger(f)
	if c.Type == tree.DataChanged {
		return
	}
	f.kind, f.acl = wire.EventNodeChildrenChanged, c.ParentACL
	f.path, _ = tree.Split(c.Path)
	p.trigger(f)
}

// Install replaces the tree with one from the leader's snapshot. Watches cannot report what changed
// between the two trees, and pending requests cannot be completed from a snapshot. The host
// therefore disconnects all clients first, and their requests are discarded. Like Apply, Install
// requires the tree's write lock.
func (p *Replica) Install(t *tree.Tree) {
	p.tree = t
	p.resetChanges()
	p.requests = requestQueue{lastN: p.requests.lastN}
	p.queries, p.resumptions = nil, resumptions{}
	p.awaitsBootstrap = false // a snapshot does not show which membership came first
}
