package linear

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"quoll/internal/harness/edn"
	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// exported is one operation of a Quoll history in Jepsen's terms.
type exported struct {
	path          string
	call, done    history.Moment // done is zero if the outcome is unknown
	failed        bool
	f             string
	request, seen string // the values of the invocation and of a successful completion
}

func (e *exported) succeeded() bool { return !e.done.IsZero() && !e.failed }

// WriteElle writes a history of the append workload as transactions for Elle's list-append checker,
// with keys and elements numbered. It returns the number of operations written.
func WriteElle(w io.Writer, h *history.History) (int, error) {
	numbers := map[string]int{}
	number := func(name string) int {
		numbers[name] = cmp.Or(numbers[name], len(numbers)+1)
		return numbers[name]
	}
	ops, err := export(h, false, func(o *history.Operation) (f, request, seen string) {
		switch written := strings.Fields(string(o.Op.Data)); {
		case o.Op.Kind == wire.OpSetData && len(written) > 0:
			request = fmt.Sprintf("[[:append %d %d]]", number(o.Op.Path), number(written[len(written)-1]))
			return "txn", request, request
		case o.Op.Kind == wire.OpGetData:
			list := []int{}
			for element := range strings.FieldsSeq(string(o.Result.Data)) {
				list = append(list, number(element))
			}
			return "txn", fmt.Sprintf("[[:r %d nil]]", number(o.Op.Path)), fmt.Sprintf("[[:r %d %v]]", number(o.Op.Path), list)
		default:
			return "", "", ""
		}
	})
	if err != nil {
		return 0, err
	}
	return len(ops), writeEntries(w, ops)
}

// quote returns data as an EDN string with one character per byte.
func quote(data []byte) string {
	text := make([]rune, len(data))
	for i, b := range data {
		text[i] = rune(b)
	}
	return edn.Value{Kind: edn.String, Text: string(text)}.String()
}

// export returns the writes and linearizable reads of plain znodes, as convert translates them; it
// skips those for which convert returns no f. Without plainReads, only the first read after a successful
// sync is linearizable, and it begins when that sync was sent.
func export(h *history.History, plainReads bool, convert func(*history.Operation) (f, request, seen string)) ([]exported, error) {
	var ops []exported
	plain, synced := plainZnodes(h), map[int]history.Moment{}
	for i := range h.Ops {
		o := &h.Ops[i]
		e := exported{path: o.Op.Path, call: o.Call, done: o.Return, failed: o.Result.Code != wire.OK}
		switch o.Op.Kind {
		case wire.OpSync:
			if o.Known() && !e.failed {
				synced[o.Conn] = o.Call
			}
			continue
		case wire.OpGetData:
			e.failed = e.failed && o.Result.Code != wire.NoNode
			if !plainReads {
				e.call = synced[o.Conn]
			}
			delete(synced, o.Conn)
		case wire.OpCreate, wire.OpCreate2, wire.OpSetData, wire.OpDelete:
		default:
			continue
		}
		if !plain[o.Op.Path] || e.call.IsZero() {
			continue
		}
		e.f, e.request, e.seen = convert(o)
		if e.f != "" {
			ops = append(ops, e)
		}
	}
	if len(ops) == 0 {
		return nil, errors.New("no operations to export; use the register, registers, counter or append workload")
	}
	return ops, nil
}

// plainZnodes returns the paths that h creates as persistent znodes and never changes in a multi.
func plainZnodes(h *history.History) map[string]bool {
	plain := map[string]bool{}
	for _, o := range h.Ops {
		if _, seen := plain[o.Op.Path]; o.Op.Kind == wire.OpCreate || o.Op.Kind == wire.OpCreate2 {
			plain[o.Op.Path] = (!seen || plain[o.Op.Path]) && o.Op.Mode == wire.Persistent
		}
		if o.Op.Kind == wire.OpCreateContainer || o.Op.Kind == wire.OpCreateTTL {
			plain[o.Op.Path] = false
		}
		for _, part := range o.Op.Ops {
			plain[part.Path] = false
		}
	}
	return plain
}

// writeEntries prints one map per line. Clients pipeline requests but a Jepsen process has one at a
// time, so each operation takes any idle process; an indeterminate one keeps it for good.
func writeEntries(w io.Writer, ops []exported) error {
	type entry struct {
		at     history.Moment
		op     int
		invoke bool
	}
	var entries []entry
	for i, o := range ops {
		entries = append(entries, entry{o.call, i, true})
		if !o.done.IsZero() {
			entries = append(entries, entry{o.done, i, false})
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.at.Seq, b.at.Seq) })
	for i, o := range ops {
		if o.done.IsZero() {
			entries = append(entries, entry{entries[len(entries)-1].at, i, false})
		}
	}
	out := bufio.NewWriter(w)
	process := make([]int, len(ops))
	next := 0
	var idle []int
	for index, e := range entries {
		o := ops[e.op]
		kind, value := "invoke", o.request
		switch {
		case e.invoke && len(idle) == 0:
			process[e.op] = next
			next++
		case e.invoke:
			process[e.op], idle = idle[0], idle[1:]
		case o.done.IsZero():
			kind = "info"
		case o.failed:
			kind, idle = "fail", append(idle, process[e.op])
		default:
			kind = "ok"
			value = o.seen
			idle = append(idle, process[e.op])
		}
		fmt.Fprintf(out, "{:index %d, :time %d, :process %d, :type :%s, :f :%s, :value %s}\n", index, e.at.At*1000, process[e.op], kind, o.f, value)
	}
	return out.Flush()
}
