package check

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

// effect is an operation that succeeded, alone or in a multi.
type effect struct {
	op   int // index in History.Ops
	zxid int64
	ask  *history.Op
	res  *history.Result
}

// effects returns what acknowledged writes did, in the order of their zxids.
func (s *analysis) effects() []effect {
	var all []effect
	for i := range s.h.Ops {
		o := &s.h.Ops[i]
		switch {
		case !acknowledged(o) || o.Result.Code != wire.OK:
		case o.Op.Kind != wire.OpMulti:
			all = append(all, effect{i, o.Zxid, &o.Op, &o.Result})
		case !slices.ContainsFunc(o.Result.Results, func(r history.Result) bool { return r.Kind == wire.OpError }):
			for j := range min(len(o.Op.Ops), len(o.Result.Results)) {
				all = append(all, effect{i, o.Zxid, &o.Op.Ops[j], &o.Result.Results[j]})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b effect) int { return cmp.Compare(a.zxid, b.zxid) })
	return all
}

// sequences checks the numbers of sequential znodes. For each parent they only go up as long as the parent exists,
// whatever names they belong to.
func (s *analysis) sequences() []Violation {
	r := s.report("C-SEQ")
	type counter struct {
		parent string
		life   int
	}
	last := map[counter]effect{}
	mortal := s.mayRestart()
	for _, e := range s.effects() {
		parent, number, ok := issued(e)
		if !ok || mortal(parent) {
			continue
		}
		k := counter{parent: parent}
		if s.complete {
			at, _ := s.pos(e.zxid)
			k.life = s.incarnation(parent, at)
		}
		if before, some := last[k]; some {
			r.examined()
			if _, n, _ := issued(before); n >= number {
				r.add(s.h.Ops[e.op].Return, []int{before.op, e.op}, fmt.Sprintf(
					"%s was assigned %q with zxid %s, after %s was assigned %q with %s",
					s.op(e.op), e.res.Path, hex(e.zxid), s.op(before.op), before.res.Path, hex(before.zxid)))
			}
		}
		last[k] = e
	}
	return r.list
}

// issued returns the parent and the number of a sequential name.
func issued(e effect) (parent string, number int, ok bool) {
	switch e.ask.Kind {
	case wire.OpCreate, wire.OpCreate2, wire.OpCreateTTL:
	default:
		return "", 0, false
	}
	if !e.ask.Mode.Sequential() {
		return "", 0, false
	}
	digits, ok := strings.CutPrefix(e.res.Path, e.ask.Path)
	number, err := strconv.Atoi(digits)
	return e.ask.Path[:max(0, strings.LastIndexByte(e.ask.Path, '/'))], number, ok && err == nil
}

// mayRestart returns a test for znodes that may have been re-created at an unknown time, which
// resets their sequence counter. With the committed sequence, these are the ones that a multi
// deletes. Without it, they are all that a client or a reaper may have deleted.
func (s *analysis) mayRestart() func(path string) bool {
	paths := map[string]bool{}
	note := func(op *history.Op, res *history.Result) {
		reaped := !s.complete && (op.Kind == wire.OpCreateContainer || op.Kind == wire.OpCreateTTL)
		if reaped || op.Kind == wire.OpDelete {
			paths[op.Path], paths[res.Path] = true, true
		}
	}
	for i := range s.h.Ops {
		o := &s.h.Ops[i]
		if !s.complete {
			note(&o.Op, &o.Result)
		}
		for j := range o.Op.Ops {
			part := history.Result{}
			if j < len(o.Result.Results) {
				part = o.Result.Results[j]
			}
			note(&o.Op.Ops[j], &part)
		}
	}
	delete(paths, "") // from results without a path; the root is never deleted
	return func(path string) bool { return paths[path] }
}

// fenceName is the last component of the znode that the holders of a lock write to.
const fenceName = "/fence"

// locks checks that only one of several writes with the same expected version succeeds, and that the numbers which the
// holders of a lock write to its fence never go down, so that a client that has lost the lock is refused.
func (s *analysis) locks() []Violation {
	r := s.report("C-LOCK")
	type condition struct {
		path    string
		life    zab.Zxid
		deletes int // before it: a multi may make a znode twice, with one zxid
		version int32
	}
	deletes := map[string]int{}
	passed := map[condition]int{}
	type fence struct {
		effect
		number int
	}
	fences := map[condition]fence{}
	for _, e := range s.effects() {
		if e.ask.Kind == wire.OpDelete {
			deletes[e.ask.Path]++
		}
		if e.ask.Kind != wire.OpSetData {
			continue
		}
		c := condition{e.ask.Path, e.res.Stat.Czxid, deletes[e.ask.Path], e.ask.Version}
		if e.ask.Version != wire.AnyVersion || strings.HasSuffix(e.ask.Path, fenceName) {
			r.examined()
		}
		if other, again := passed[c]; again && e.ask.Version != wire.AnyVersion {
			r.add(s.h.Ops[e.op].Return, []int{other, e.op}, fmt.Sprintf("%s succeeded at %s, but so had %s at %s",
				s.op(e.op), seconds(s.h.Ops[e.op].Return), s.op(other), seconds(s.h.Ops[other].Return)))
		}
		passed[c] = e.op
		digits, _, _ := bytes.Cut(e.ask.Data, []byte(" "))
		number, err := strconv.Atoi(string(digits))
		if !strings.HasSuffix(e.ask.Path, fenceName) || err != nil {
			continue
		}
		c.version = 0
		if before, some := fences[c]; some && before.number > number {
			r.add(s.h.Ops[e.op].Return, []int{before.op, e.op}, fmt.Sprintf("%s passed the fence for holder %d, after %s for holder %d",
				s.op(e.op), number, s.op(before.op), before.number))
		}
		fences[c] = fence{e, number}
	}
	s.leases(r)
	return r.list
}
