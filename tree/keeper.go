package tree

import (
	"bytes"
	"slices"

	"quoll/transport/jute"
	"quoll/transport/wire"
)

// ClickHouse Keeper's writes are logged as a multi of ordinary operations, which every release can
// read. An extension ends with an operation on the requested path, which is a check if it had no
// effect. The client's server has the request, and restores the shape of the response (Collapse).

// keeperPath is the root of Keeper's own znodes, which are never stored.
const keeperPath = "/keeper"

// AllowExtensions says whether the following requests may use ClickHouse Keeper's extensions.
func (p *Pending) AllowExtensions(on bool) { p.extended = on }

// appendExtension prepares an extension outside a multi.
func (p *Pending) appendExtension(op wire.Op, body, b []byte) ([]byte, wire.Code) {
	if !p.extended {
		return b, wire.Unimplemented
	}
	q, err := decodeRequest(op, body)
	if err != nil {
		return b, wire.MarshallingError
	}
	start := len(b)
	b, count, code := p.appendOps(&q, jute.AppendInt(b, 0))
	if code != wire.OK {
		return b, code
	}
	jute.AppendInt(b[:start], int32(count))
	return b, p.checkBudget()
}

// appendOps prepares one request of a multi, and returns how many operations it became.
func (p *Pending) appendOps(q *request, b []byte) (_ []byte, count int, code wire.Code) {
	start := len(b)
	switch q.Op {
	case wire.OpCreateIfNotExists:
		if q.Flags.Sequential() {
			return b, 0, wire.BadArguments
		}
		create, growth := *q, p.current.growth
		create.Op = wire.OpCreate
		b, code = p.appendOp(&create, b)
		if code != wire.NodeExists {
			return b, 1, code
		}
		p.current.growth = growth // its ACL is not stored
	case wire.OpRemoveRecursive:
		var paths [][]byte
		paths, code = p.removable(q, p.tree.options.maxTxnBytes())
		for i := 0; i < len(paths) && code == wire.OK; i++ {
			b, code = p.appendOp(&request{Op: wire.OpDelete, Path: paths[i], Version: wire.AnyVersion}, b)
		}
		if len(paths) > 0 || code != wire.OK {
			return b, len(paths), code
		}
	default:
		b, code = p.appendOp(q, b)
		return b, 1, code
	}
	return jute.AppendBuffer(jute.AppendInt(b[:start], int32(wire.OpCheck)), q.Path), 1, wire.OK
}

func (p *Pending) appendOp(q *request, b []byte) ([]byte, wire.Code) {
	return p.appendChange(q, jute.AppendInt(b, int32(q.Op)))
}

// removable lists the znodes that a recursive removal deletes, children first. maxBytes bounds the
// paths that the whole transaction visits, and thus its time and memory.
func (p *Pending) removable(q *request, maxBytes int) ([][]byte, wire.Code) {
	parentPath, _ := Split(q.Path)
	switch parent := p.node(parentPath); {
	case !p.Alive(p.current.session):
		return nil, wire.SessionExpired
	case !ValidatePath(q.Path) || Reserved(q.Path):
		return nil, wire.BadArguments
	case parent.exists && !p.allowed(parent.acl, wire.PermDelete):
		return nil, wire.NoAuth
	case !p.node(q.Path).exists:
		return nil, wire.OK
	}

	paths, total := [][]byte{q.Path}, int64(1)
	visit := func(path []byte) bool {
		if p.node(path).exists {
			paths = append(paths, path)
		}
		p.current.visited += pathBytes(len(path))
		return p.current.visited <= maxBytes
	}

	for i := 0; i < len(paths) || int64(i) < total; i++ {
		if i == len(paths) { // the others are only in the overlay
			p.eachUnapplied(string(q.Path), visit)
		}
		n := p.node(paths[i])
		total += int64(n.children)
		switch {
		case n.children > 0 && !p.allowed(n.acl, wire.PermDelete):
			return nil, wire.NoAuth
		case total > int64(q.Limit):
			return nil, wire.NotEmpty
		}
		if id, ok := p.tree.Lookup(paths[i]); ok && n.children > 0 {
			p.tree.EachChild(id, func(name []byte) bool { return visit(slices.Concat(paths[i], []byte("/"), name)) })
		}
		if p.current.visited > maxBytes {
			return nil, wire.SystemError
		}
	}

	slices.SortFunc(paths, func(a, b []byte) int { return bytes.Compare(b, a) })
	return paths, wire.OK
}

// eachUnapplied calls f, until it returns false, for each znode below top that only the overlay has.
func (p *Pending) eachUnapplied(top string, f func(path []byte) bool) {
	for _, change := range p.queue[p.done:] {
		e := &p.nodes[change.node]
		if e.last != change.zxid || !e.state.exists || len(e.path) == len(top) || !within(e.path, top) {
			continue
		}
		if _, applied := p.tree.Lookup(e.path); !applied && p.node(e.path).exists && !f(e.path) {
			return
		}
	}
}

// Collapse gives r one result for each operation of the request that it responds to. It changes
// nothing unless that request uses ClickHouse Keeper's extensions.
func (r *Result) Collapse(op wire.Op, body []byte) {
	if op.IsExtension() {
		r.Op = op
	}
	if len(r.Ops) == 0 || r.Ops[0].Op == wire.OpError {
		return
	}

	if op.IsExtension() {
		r.Path = r.Ops[len(r.Ops)-1].Path
		r.Ops = append(r.Ops[:0], OpResult{Op: op, Path: r.Path, Changes: r.Changes})
		return
	}

	d := jute.NewDecoder(body)
	requests := wire.NewMultiReader(&d, wire.OpMulti).WithExtensions(true)
	logged := r.Ops
	changes := r.Changes
	r.Ops = r.Ops[:0]
	for q := (request{}); requests.Next(&q); {
		n := 1
		for q.Op == wire.OpRemoveRecursive && !bytes.Equal(logged[n-1].Path, q.Path) {
			n++
		}
		result := logged[n-1]
		logged = logged[n:]
		if result.Op == wire.OpCheck {
			n = 0
		}
		if q.Op.IsExtension() {
			result.Op, result.Changes = q.Op, changes[:n]
		}
		r.Ops, changes = append(r.Ops, result), changes[n:]
	}
}

// EachChildOfKind calls f with the names of n's ephemeral children, or with those of all the others.
func (t *Tree) EachChildOfKind(n NodeID, ephemerals bool, f func(name []byte)) {
	for id := t.firstChild(n); id != 0; id = t.at(id).next {
		if (t.kindAt(id) == ephemeral) == ephemerals {
			f(t.Name(id))
		}
	}
}
