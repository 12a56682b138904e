package linear

import (
	"cmp"
	"context"
	"io"
	"maps"
	"slices"
	"strings"

	"quoll/jepsen/history"
	"quoll/jepsen/verdict"
	"quoll/transport/wire"
)

// absent is the value of a znode that does not exist. It is not nil, because Knossos lets a read of nil
// match any value, and so would accept the loss of a znode.
const absent = ":absent"

// Registers holds the persistent znodes of a history as registers for Knossos's cas-register model.
type Registers struct {
	byPath map[string][]exported
}

// NewRegisters converts the writes of h, and the reads that follow a sync. With plainReads, all reads
// count as linearizable.
func NewRegisters(h *history.History, plainReads bool) (*Registers, error) {
	values := valuesByVersion(h)
	ops, err := export(h, plainReads, func(o *history.Operation) (f, request, seen string) {
		f, request = "write", quote(o.Op.Data)
		switch old, known := values[znodeVersion{o.Op.Path, o.Op.Version}]; {
		case o.Op.Kind == wire.OpGetData && o.Result.Code == wire.OK:
			return "read", "nil", quote(o.Result.Data)
		case o.Op.Kind == wire.OpGetData:
			return "read", "nil", absent
		case o.Op.Kind == wire.OpDelete:
			request = absent
		case o.Op.Kind == wire.OpSetData && known:
			f, request = "cas", "["+old+" "+request+"]"
		}
		return f, request, request
	})
	if err != nil {
		return nil, err
	}
	r := &Registers{byPath: map[string][]exported{}}
	for _, o := range ops {
		r.byPath[o.path] = append(r.byPath[o.path], o)
	}
	return r, nil
}

type znodeVersion struct {
	path   string
	number int32
}

// valuesByVersion returns the values that reads have shown, of the znodes that were never re-created.
func valuesByVersion(h *history.History) map[znodeVersion]string {
	deleted := map[string]bool{}
	for _, o := range h.Ops {
		deleted[o.Op.Path] = deleted[o.Op.Path] || o.Op.Kind == wire.OpDelete
	}
	values := map[znodeVersion]string{}
	for _, o := range h.Ops {
		if o.Known() && o.Result.Code == wire.OK && o.Op.Kind == wire.OpGetData && !deleted[o.Op.Path] {
			values[znodeVersion{o.Op.Path, o.Result.Stat.Version}] = quote(o.Result.Data)
		}
	}
	return values
}

// Paths returns the paths of the znodes, sorted.
func (r *Registers) Paths() []string { return slices.Sorted(maps.Keys(r.byPath)) }

// register returns the operations on a znode. Knossos's register begins as nil, so if any of them
// finds the znode absent, a write of that value precedes them all.
func (r *Registers) register(path string) []exported {
	ops := r.byPath[path]
	if !slices.ContainsFunc(ops, func(o exported) bool { return o.f == "read" && o.seen == absent && o.succeeded() }) {
		return ops
	}
	before := history.Moment{Seq: -1}
	return append([]exported{{path: path, call: before, done: before, f: "write", request: absent, seen: absent}}, ops...)
}

// WriteKnossos writes one of Paths as a history for Knossos. It returns the number of the run's
// operations in it.
func (r *Registers) WriteKnossos(w io.Writer, path string) (int, error) {
	return len(r.byPath[path]), writeEntries(w, r.register(path))
}

// WriteIndependent writes all znodes as one history whose values are [path value], like the tuples of
// jepsen.independent. It returns the number of the run's operations in it.
func (r *Registers) WriteIndependent(w io.Writer) (n int, _ error) {
	var all []exported
	for _, path := range r.Paths() {
		n += len(r.byPath[path])
		key := quote([]byte(path))
		for _, o := range r.register(path) {
			o.request, o.seen = "["+key+" "+o.request+"]", "["+key+" "+o.seen+"]"
			all = append(all, o)
		}
	}
	return n, writeEntries(w, all)
}

// Predict returns what Knossos will say about the history that WriteKnossos writes for a znode: Valid,
// Invalid, or Inconclusive if the search did not finish.
func (r *Registers) Predict(ctx context.Context, path string) (verdict.Verdict, error) {
	var text strings.Builder
	_, _ = r.WriteKnossos(&text, path) // a Builder does not fail
	h, err := Read(path, strings.NewReader(text.String()), "cas-register")
	if err != nil {
		return "", err
	}
	h.touching, h.ambiguities = nil, nil // Knossos goes by the order of the entries, and ignores their times
	report, err := h.Check(ctx, "")
	if err != nil {
		return "", err
	}
	predictions := map[string]verdict.Verdict{verdict.Violated: verdict.Invalid, verdict.Undecided: verdict.Inconclusive}
	return cmp.Or(predictions[report.Checks[0].Outcome], verdict.Valid), nil
}
