package restore

import (
	"context"
	"slices"

	"quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
)

// change is a write that brings a znode back.
type change struct {
	item *item
	kind changeKind
}

type changeKind uint8

const (
	create changeKind = iota
	setData
	setACL
	raiseCounter
)

// step is one request: a change, or a multi of several.
type step []change

const (
	// requestBytes is the approximate size of a request, excluding its path, data and ACL.
	requestBytes = 200
	// multiBytes bounds the size of a multi.
	multiBytes = 64 << 10
)

// bytes bounds the size of the requests that create a znode and raise its counter.
func (it *item) bytes() int {
	n := requestBytes + 3*len(it.path) + len(it.want.Data)
	for _, entry := range it.want.ACL {
		n += 12 + len(entry.Scheme) + len(entry.ID)
	}
	return n
}

// group counts the children to be created, and finds the missing subtrees that fit into a multi. No
// client ever sees such a subtree incomplete, and its containers do not expire meanwhile.
func (w *writer) group() {
	sizes := make([]int, len(w.items))
	for i := range slices.Backward(w.items) {
		it := &w.items[i]
		if it.action != Created {
			continue
		}
		sizes[i] += it.bytes() + 3*len(w.Root)
		it.atomic = sizes[i] <= multiBytes
		if it.parent >= 0 {
			sizes[it.parent] += sizes[i]
			w.items[it.parent].added++
		}
	}
}

// write performs the writes that compare found necessary. A session's requests take effect in
// order, so a parent exists before its children are created.
func (w *writer) write(ctx context.Context) error {
	w.markUnfinished()
	var steps []step
	stepOf := make([]int, len(w.items)) // that creates it
	for i := range w.items {
		it := &w.items[i]
		it.interim = it.interim || w.needsInterim(it)
		switch {
		case it.action == Overwritten:
			steps = append(steps, it.overwrites()...)
		case it.action == Created && it.parent >= 0 && w.items[it.parent].atomic:
			stepOf[i] = stepOf[it.parent]
			steps[stepOf[i]] = append(steps[stepOf[i]], change{it, create})
		case it.action == Created:
			stepOf[i] = len(steps)
			steps = append(steps, step{{it, create}})
		}
		// The counter precedes the children, which may fill a quota.
		switch {
		case it.advance != raising:
		case it.action == Created && it.bytes() <= multiBytes:
			steps[stepOf[i]] = append(steps[stepOf[i]], change{it, raiseCounter})
		default:
			steps = append(steps, step{{it, raiseCounter}})
		}
	}
	return w.perform(ctx, steps)
}

// overwrites returns the steps for an existing znode. The ACL comes first, so that it protects the
// data, unless it would only expose the present data.
func (it *item) overwrites() (steps []step) {
	if it.acl {
		steps = append(steps, step{{it, setACL}})
	}
	if it.data {
		steps = append(steps, step{{it, setData}})
	}
	public := slices.ContainsFunc(creatable(it.want.ACL), func(entry wire.ACL) bool {
		return entry.Scheme == wire.OpenACL[0].Scheme && entry.Perms&wire.PermRead != 0
	})
	if public && it.dataOK {
		slices.Reverse(steps)
	}
	return steps
}

// perform sends steps in order. If another client's write fails a multi, its znodes are then
// created one by one, and settleCounters takes care of their counters.
func (w *writer) perform(ctx context.Context, steps []step) error {
	var singly []step
	size := func(i int) (n int) {
		for _, c := range steps[i] {
			n += c.item.bytes()
		}
		return n
	}
	send := func(i int, done func(client.Reply)) { w.send(steps[i], done) }
	err := client.Bulk(ctx, len(steps), size, send, func(i int, r client.Reply) error {
		c, code, err := steps[i].outcome(r)
		switch {
		case err != nil:
			return err
		case code == wire.OK:
			w.wrote(r, size(i))
			if c.kind == setACL {
				c.item.have.Aversion++ // seal may follow
			}
		case isRace(code) && len(steps[i]) > 1:
			for _, c := range steps[i] {
				if c.kind == create {
					singly = append(singly, step{c})
				}
			}
		case c.kind == raiseCounter:
			return w.counterRefused(c.item, code)
		default:
			for _, c := range steps[i] {
				c.item.interim = c.item.interim && c.kind == setData // it has that ACL already
				c.item.action, c.item.acl = Kept, false
			}
			return w.refused(c.op(), c.item.path, code)
		}
		return nil
	})
	if err != nil || len(singly) == 0 {
		return err
	}
	return w.perform(ctx, singly)
}

func (s step) isMulti() bool { return len(s) > 1 || s[0].kind == raiseCounter }

// outcome returns the code of a step's reply, and the change that it refers to.
func (s step) outcome(r client.Reply) (change, wire.Code, error) {
	if !s.isMulti() {
		return s[0], r.Code, r.Err
	}
	index, code, err := multiOutcome(r)
	for _, c := range s {
		index--
		if c.kind == raiseCounter { // it takes two operations
			index--
		}
		if index < 0 {
			return c, code, err
		}
	}
	return s[0], code, err
}

// multiOutcome returns the index and the code of the operation that failed a multi, or OK.
func multiOutcome(r client.Reply) (int, wire.Code, error) {
	if r.Err != nil || r.Code != wire.OK {
		return 0, r.Code, r.Err
	}
	d := jute.NewDecoder(r.Body)
	var result wire.MultiResult
	for i := 0; result.Decode(&d) && result.Op == wire.OpError; i++ {
		if result.Code != wire.OK {
			return i, result.Code, nil
		}
	}
	return 0, wire.OK, d.Err()
}

// op returns the request that makes the change. A created znode keeps its kind.
func (c change) op() wire.Op {
	switch owner := c.item.want.Owner; {
	case c.kind == setData:
		return wire.OpSetData
	case c.kind == setACL:
		return wire.OpSetACL
	case tree.TTL(owner) > 0:
		return wire.OpCreateTTL
	case owner != 0:
		return wire.OpCreateContainer
	}
	return wire.OpCreate2
}

func (w *writer) send(s step, done func(client.Reply)) {
	if !s.isMulti() {
		w.client.Do(s[0].op(), w.request(s[0]), done)
		return
	}
	var ops []wire.MultiOp
	for _, c := range s {
		if c.kind == raiseCounter {
			ops = append(ops, w.raiseOps(c.item, int64(w.counterBeforeChildren(c.item)))...)
			continue
		}
		r := w.createRequest(c.item)
		ops = append(ops, wire.MultiOp{Op: c.op(), Path: r.Path, Data: r.Data, ACL: r.ACL, Flags: r.Flags, TTLMs: r.TTLMs})
	}
	w.sendMulti(ops, done)
}

func (w *writer) sendMulti(ops []wire.MultiOp, done func(client.Reply)) {
	w.client.Do(wire.OpMulti, func(b []byte) []byte {
		for i := range ops {
			b = ops[i].Append(b)
		}
		return wire.MultiEnd.Append(b)
	}, done)
}

// request returns what appends the record of a change that is sent on its own.
func (w *writer) request(c change) func([]byte) []byte {
	r := w.createRequest(c.item)
	switch c.op() {
	case wire.OpSetData:
		return (&wire.SetDataRequest{Path: r.Path, Data: r.Data, Version: w.version(c.item.have.Version)}).Append
	case wire.OpSetACL:
		return (&wire.SetACLRequest{Path: r.Path, ACL: r.ACL, Version: w.version(c.item.have.Aversion)}).Append
	case wire.OpCreateTTL:
		return r.Append
	default:
		return r.CreateRequest.Append
	}
}

// version returns the version that a write must match, given the one that compare has seen.
func (w *writer) version(seen int32) int32 {
	if w.policy == checked {
		return seen
	}
	return wire.AnyVersion
}

func (w *writer) createRequest(it *item) *wire.CreateTTLRequest {
	r := &wire.CreateTTLRequest{TTLMs: tree.TTL(it.want.Owner)}
	r.CreateRequest = wire.CreateRequest{Path: w.whole(it.path), Data: it.want.Data, ACL: creatable(it.want.ACL)}
	if it.interim {
		r.ACL = slices.Concat(r.ACL, w.grant)
	}
	if r.TTLMs > 0 {
		r.Flags = wire.PersistentTTL
	} else if it.want.Owner != 0 {
		r.Flags = wire.Container
	}
	return r
}
