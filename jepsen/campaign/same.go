package campaign

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quoll/jepsen/check"
	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

// sameName is the check that all servers have the same data in the survey, the final read of the
// tree from every server.
const sameName = "SAME"

// view is one read request of the survey. Every server gets the same requests.
type view struct {
	path string
	kind wire.Op
}

// shown is one server's response to a view, with the index of its operation in the history.
type shown struct {
	server zab.ServerID
	op     int
	res    *history.Result
}

// inSurvey reports whether an operation is of the survey. Clients with higher numbers than its own
// read while the workload was running.
func inSurvey(o *history.Operation, first int) bool {
	return o.Client >= first && o.Client < first+int(o.Server)
}

// same compares what the survey read from each server. The survey's clients, one per server, are
// numbered from first. It examines every znode that any server returned or any client wrote. Znodes
// that may vanish with a session or with time are left out, and so are their parents' child
// counters.
func same(h *history.History, first int) (found []check.Violation, compared int) {
	views := map[view][]shown{}
	volatile := map[string]bool{}
	for i := range h.Ops {
		o := &h.Ops[i]
		noteVolatile(&o.Op, &o.Result, volatile)
		switch o.Op.Kind {
		case wire.OpGetData, wire.OpGetChildren2, wire.OpGetACL:
		default:
			continue
		}
		if !inSurvey(o, first) || !o.Known() {
			continue
		}
		if o.Result.Stat.EphemeralOwner != 0 {
			volatile[o.Op.Path] = true
		}
		v := view{o.Op.Path, o.Op.Kind}
		views[v] = append(slices.DeleteFunc(views[v], func(s shown) bool { return s.server == o.Server }), shown{o.Server, i, &o.Result})
	}
	changing := map[string]bool{} // children come and go
	for path := range volatile {
		changing[parentOf(path)] = true
	}
	order := slices.SortedFunc(maps.Keys(views), func(a, b view) int {
		if c := strings.Compare(a.path, b.path); c != 0 {
			return c
		}
		return int(a.kind) - int(b.kind)
	})
	var differ []string
	var proof []int
	for _, v := range order {
		all := views[v]
		if volatile[v.path] {
			continue
		}
		for _, other := range all[1:] {
			compared++
			a, b := v.plain(all[0].res, volatile, changing), v.plain(other.res, volatile, changing)
			if a != b {
				differ = append(differ, fmt.Sprintf("%q: server %d shows %s, server %d shows %s",
					v.path, all[0].server, a, other.server, b))
				proof = append(proof, all[0].op, other.op)
			}
		}
	}
	if len(differ) == 0 {
		return nil, compared
	}
	const maxListed = 3
	text := fmt.Sprintf("the servers' states differ after the final sync (%d differences): %s",
		len(differ), strings.Join(differ[:min(maxListed, len(differ))], "; "))
	proof = proof[:2] // the first difference is proof enough
	return []check.Violation{{Check: sameName, Text: text, At: h.Ops[slices.Max(proof)].Return, Ops: proof}}, compared
}

// plain renders a response as text. Servers have the same state if all these texts are equal.
func (v view) plain(res *history.Result, volatile, changing map[string]bool) string {
	if res.Code != wire.OK {
		return res.Code.Name()
	}
	switch v.kind {
	case wire.OpGetACL:
		return fmt.Sprintf("the ACL %v", res.ACL)
	case wire.OpGetChildren2:
		var names []string
		for _, name := range res.Children {
			if !volatile[strings.TrimSuffix(v.path, "/")+"/"+name] {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		return fmt.Sprintf("the children %q", names)
	default:
		return v.znode(res, changing)
	}
}

// znode is the data of a znode and its stat, without what children that come and go leave in it.
func (v view) znode(res *history.Result, changing map[string]bool) string {
	s := &res.Stat
	text := fmt.Sprintf("version %d, mzxid %v, czxid %v, ctime %d, mtime %d, aversion %d, with %s",
		s.Version, s.Mzxid, s.Czxid, s.Ctime, s.Mtime, s.Aversion, content(res))
	if !changing[v.path] {
		text += fmt.Sprintf(", cversion %d, %d children, pzxid %v",
			s.Cversion, s.NumChildren, s.Pzxid)
	}
	return text
}

// content is the data of a znode; a digest stands for what is long.
func content(res *history.Result) string {
	const most = 60
	if res.Data == nil {
		return "no data"
	}
	if len(res.Data) <= most {
		return fmt.Sprintf("data %q", res.Data)
	}
	return fmt.Sprintf("%d bytes %q… with digest %.8x",
		len(res.Data), res.Data[:most/2], sha256.Sum256(res.Data))
}

func parentOf(path string) string {
	return path[:max(1, strings.LastIndexByte(path, '/'))]
}

// noteVolatile notes the paths of znodes that servers delete by themselves: with a session, when they are empty, or with time.
func noteVolatile(op *history.Op, res *history.Result, paths map[string]bool) {
	if op.Mode.Ephemeral() || op.Mode.TTL() || op.Kind == wire.OpCreateContainer {
		paths[op.Path] = true
		if res.Path != "" {
			paths[res.Path] = true
		}
	}
	for i := range op.Ops {
		part := &history.Result{}
		if i < len(res.Results) {
			part = &res.Results[i]
		}
		noteVolatile(&op.Ops[i], part, paths)
	}
}
