package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"quoll/replica"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// The requests of slow readers. A response and its expectation are compared as text, with a line for
// each result. The expectation comes from the live tree, so it involves no view.

// readRequest is a single read, or a multiRead.
type readRequest struct {
	op    wire.Op
	reads []wire.MultiOp
}

// newReadRequest generates a request for the longer lists and values in t. keeper allows ClickHouse
// Keeper's extensions.
func newReadRequest(rnd *rand.Rand, t *tree.Tree, keeper bool) readRequest {
	parents, values := readTargets(t)
	list := func() wire.MultiOp {
		o := wire.MultiOp{Op: wire.OpGetChildren, Path: t.AppendPath(parents[rnd.IntN(len(parents))], nil)}
		if keeper && rnd.IntN(2) == 0 {
			o.Op, o.Filter = wire.OpFilteredList, wire.ListFilter(rnd.IntN(3))
		}
		return o
	}
	value := func() wire.MultiOp {
		return wire.MultiOp{Op: wire.OpGetData, Path: t.AppendPath(values[rnd.IntN(len(values))], nil)}
	}
	multi := func(most int, kinds ...func() wire.MultiOp) readRequest {
		r := readRequest{op: wire.OpMultiRead}
		for range 1 + rnd.IntN(most) {
			r.reads = append(r.reads, kinds[rnd.IntN(len(kinds))]())
		}
		return r
	}

	var single wire.MultiOp
	switch rnd.IntN(8) {
	case 0:
		return multi(40, value)
	case 1:
		return multi(8, list, value)
	case 2:
		single = wire.MultiOp{Op: wire.OpGetEphemerals, Path: []byte("/")}
	case 3:
		single = value()
	default:
		single = list()
		single.Watch = rnd.IntN(10) == 0 // a reader has no memory for watches, so the read fails at its end
	}
	return readRequest{single.Op, []wire.MultiOp{single}}
}

// readTargets returns the znodes with children, and those whose data is at least half as long as the
// longest. Both include the root, and leave out /zookeeper, which clients do not see as it is stored.
func readTargets(t *tree.Tree) (parents, values []tree.NodeID) {
	root, _ := t.Lookup([]byte("/"))
	var inSystem bool
	var longest int
	t.Preorder(root, func(n tree.NodeID, depth int) bool {
		if depth == 1 {
			inSystem = string(t.Name(n)) == "zookeeper"
		}
		if inSystem {
			return true
		}
		if t.NumChildren(n) > 0 {
			parents = append(parents, n)
		}
		values, longest = append(values, n), max(longest, len(t.Data(n)))
		return true
	})
	return parents, slices.DeleteFunc(values, func(n tree.NodeID) bool { return n != root && len(t.Data(n)) < longest/2 })
}

func (r *readRequest) append(b []byte) []byte {
	switch o := &r.reads[0]; r.op {
	case wire.OpMultiRead:
		for i := range r.reads {
			b = r.reads[i].Append(b)
		}
		return wire.MultiEnd.Append(b)
	case wire.OpGetEphemerals:
		return jute.AppendBuffer(b, o.Path)
	case wire.OpFilteredList:
		return append(jute.AppendBool(jute.AppendBuffer(b, o.Path), o.Watch), byte(o.Filter))
	default:
		return jute.AppendBool(jute.AppendBuffer(b, o.Path), o.Watch)
	}
}

// streamed names the situation in which the response to r contains a stream.
func (r *readRequest) streamed() string {
	switch {
	case r.op == wire.OpGetEphemerals:
		return "ephemerals streamed"
	case r.op == wire.OpFilteredList && r.reads[0].Filter != wire.ListAll:
		return "filtered list streamed"
	case !slices.ContainsFunc(r.reads, func(o wire.MultiOp) bool { return o.Op != wire.OpGetData }):
		return "multiRead streams its values"
	default:
		return "list streamed"
	}
}

// readResult is the result of one read. The fields that its operation does not return are zero.
type readResult struct {
	code  wire.Code
	data  []byte
	names []string
	stat  wire.Stat
}

func (r readResult) appendLine(b []byte, path []byte) []byte {
	slices.Sort(r.names)
	b = fmt.Appendf(b, "%s: %s %s%s", path, r.code.Name(), r.names, r.data)
	if r.stat != (wire.Stat{}) {
		b = fmt.Appendf(b, " stat=%x", r.stat.Append(nil))
	}
	return append(b, '\n')
}

// expect describes the response that p must give now.
func (r *readRequest) expect(p *replica.Replica, id zab.SessionID) string {
	var text []byte
	for i := range r.reads {
		text = expectedResult(p, id, &r.reads[i]).appendLine(text, r.reads[i].Path)
	}
	return string(text)
}

func expectedResult(p *replica.Replica, id zab.SessionID, o *wire.MultiOp) (r readResult) {
	t := p.Tree()
	if o.Op == wire.OpGetEphemerals {
		t.EachEphemeral(id, func(path []byte) bool {
			r.names = append(r.names, string(path))
			return true
		})
		return r
	}

	found, code := p.Inspect(nil, o.Path)
	switch {
	case code != wire.OK:
		return readResult{code: code}
	case !found.Readable:
		return readResult{code: wire.NoAuth}
	case o.Watch:
		return readResult{code: wire.QuotaExceeded}
	case o.Op == wire.OpGetData:
		return readResult{data: found.Data, stat: found.Stat}
	case o.Op == wire.OpFilteredList:
		r.stat = found.Stat
	}
	parent, _ := t.Lookup(o.Path)
	t.EachChild(parent, func(name []byte) bool {
		if o.Filter == wire.ListAll || isEphemeral(t, o.Path, name) == (o.Filter == wire.ListEphemeral) {
			r.names = append(r.names, string(name))
		}
		return true
	})
	return r
}

func isEphemeral(t *tree.Tree, parent, name []byte) bool {
	n, _ := t.Lookup([]byte(strings.TrimSuffix(string(parent), "/") + "/" + string(name)))
	_, ownedBySession := t.Session(t.Owner(n))
	return ownedBySession
}

// describe describes a response frame in the form of expect.
func (r *readRequest) describe(frame []byte) string {
	outer := jute.NewDecoder(frame)
	d := jute.NewDecoder(outer.Buffer())
	var h wire.ReplyHeader
	h.Decode(&d)
	var text []byte
	for i := range r.reads {
		result := readResult{code: h.Code}
		if h.Code == wire.OK && r.op == wire.OpMultiRead {
			var m wire.MultiHeader
			m.Decode(&d)
			if m.Op == wire.OpError {
				d.Int() // the code again
			}
			result.code = m.Code
		}
		if result.code == wire.OK {
			result.decode(&d, r.reads[i].Op)
		}
		text = result.appendLine(text, r.reads[i].Path)
	}
	if h.Code == wire.OK && r.op == wire.OpMultiRead {
		new(wire.MultiHeader).Decode(&d) // the end
	}
	if d.Err() != nil || d.Len() > 0 || outer.Len() > 0 {
		return fmt.Sprintf("a malformed frame of %d bytes", len(frame))
	}
	return string(text)
}

func (r *readResult) decode(d *jute.Decoder, op wire.Op) {
	if op == wire.OpGetData {
		r.data = d.Buffer()
	} else {
		r.names = wire.DecodeStrings(d)
	}
	if op == wire.OpGetData || op == wire.OpFilteredList {
		r.stat.Decode(d)
	}
}

// firstDifference returns the first line of text that is not also in other.
func firstDifference(text, other string) string {
	for line := range strings.Lines(text) {
		if !strings.Contains(other, line) {
			return strings.TrimSuffix(line, "\n")
		}
	}
	return ""
}
