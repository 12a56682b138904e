package campaign

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"quoll/internal/harness/linear"
	"quoll/jepsen/check"
	"quoll/jepsen/history"
	"quoll/jepsen/verdict"
	"quoll/transport/wire"
)

const linearName = "C-LINW"

// kvEntry is an invocation or a completion in the format of package linear.
type kvEntry struct {
	Process  int    `json:"process"` // the operation's index in History.Ops
	Type     string `json:"type"`
	F        string `json:"f"`
	Key      string `json:"key"`
	Value    any    `json:"value"`
	Observed string `json:"observed,omitempty"` // by a refused cas

	seq int64
}

// kvEntries converts the history of a kvRun.
func kvEntries(h *history.History) (all []kvEntry) {
	for i := range h.Ops {
		o := &h.Ops[i]
		e := kvEntry{Process: i, Type: "invoke", F: "write", Key: o.Op.Path, Value: string(o.Op.Data), seq: o.Call.Seq}
		switch {
		case o.Op.Kind == wire.OpGetData, o.Result.Code == wire.NoNode: // a cas that found no key has read ""
			e.F, e.Value = "read", string(o.Result.Data)
		case len(o.Op.Ops) > 0:
			e.F, e.Value = "cas", []string{string(o.Op.Ops[0].Data), string(o.Op.Data)}
		}
		all = append(all, e)
		if o.Known() {
			e.seq = o.Return.Seq
			switch o.Result.Code {
			case wire.OK, wire.NoNode:
				e.Type = "ok"
			case wire.BadVersion:
				e.Type, e.Observed = "fail", "mismatch"
			default:
				e.Type = "fail"
			}
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b kvEntry) int { return cmp.Compare(a.seq, b.seq) })
	return all
}

func linearizeKV(ctx context.Context, entries []kvEntry) (*linear.History, *verdict.Report, error) {
	text, _ := json.Marshal(entries) // only strings and numbers; in one line, so a proof counts entries
	var r *verdict.Report
	parsed, err := linear.Read("history", bytes.NewReader(text), "cas-register")
	if err == nil {
		r, err = parsed.Check(ctx, `""`)
	}
	return parsed, r, err
}

// checkKV is C-LINW for the history of a kvRun. It also returns how many operations it examined.
func (r *Record) checkKV(search time.Duration) (found []check.Violation, examined int) {
	h := r.History
	ctx, cancel := context.WithTimeout(context.Background(), search)
	defer cancel()
	undecided := func(why string) []check.Violation {
		return []check.Violation{{Check: linearName, At: h.End, Undecided: true, Text: why}}
	}
	entries := kvEntries(h)
	_, result, err := linearizeKV(ctx, entries)
	if err != nil {
		return undecided(err.Error()), 0
	}
	if result.Checks[0].Outcome == Undecided {
		found = undecided(result.Checks[0].Why)
	}
	for _, proof := range result.Violations {
		v := check.Violation{Check: linearName, Text: proof.Text, At: h.End}
		for _, o := range proof.History {
			v.Ops = append(v.Ops, entries[int(o.Start)-1].Process)
		}
		if i := slices.IndexFunc(proof.History, func(o verdict.Operation) bool { return o.Culprit }); i >= 0 {
			v.At, v.Text = h.Ops[v.Ops[i]].Return, r.explainKV(v.Ops[i])
		}
		found = append(found, v)
	}
	return found, result.Checks[0].Evidence
}

// explainKV describes the first operation that makes a history impossible to linearize. Values are
// unique, so if it is a read of a value that was written, that value had been replaced.
func (r *Record) explainKV(op int) string {
	h := r.History
	culprit := &h.Ops[op]
	why := "no order of the operations on that key allows it"
	if culprit.Op.Kind == wire.OpGetData && (len(culprit.Result.Data) == 0 || slices.ContainsFunc(h.Ops, func(w history.Operation) bool {
		return w.Op.Path == culprit.Op.Path && bytes.Equal(w.Op.Data,
			culprit.Result.Data) && ((w.Op.Ops == nil && !w.Known()) || succeeded(&w))
	})) {
		why = "that value was stale"
		if len(culprit.Result.Data) == 0 {
			why = "the key had been written: the read was stale, or the write was lost"
		}
	}
	return fmt.Sprintf("at %.6f s, %s, but %s", float64(culprit.Return.At)/1e6, r.describeKV(op), why)
}

func (r *Record) describeKV(op int) string {
	o := &r.History.Ops[op]
	what := fmt.Sprintf("wrote %q to", o.Op.Data)
	switch code := o.Result.Code; {
	case code == wire.NoNode, o.Op.Kind == wire.OpGetData && len(o.Result.Data) == 0:
		what = "found no value in"
	case o.Op.Kind == wire.OpGetData:
		what = fmt.Sprintf("read %q from", o.Result.Data)
	case code == wire.BadVersion && len(o.Op.Ops) > 0:
		what = fmt.Sprintf("refused a swap because it did not find %q in", o.Op.Ops[0].Data)
	case code != wire.OK:
		what = fmt.Sprintf("reported a definite failure to write %q to", o.Op.Data)
	case len(o.Op.Ops) > 0:
		what = fmt.Sprintf("swapped %q for %q in", o.Op.Ops[0].Data, o.Op.Data)
	}
	text := fmt.Sprintf("%s %s key %s", r.serverName(int(o.Server)), what, o.Op.Path)
	if e, ok := r.details().Errors[op]; ok {
		text += " with " + e.String()
	}
	return text
}

// kvSubHistory returns the operations that prove a violation.
func (r *Record) kvSubHistory(v check.Violation) (all []verdict.Operation) {
	for _, i := range v.Ops {
		o := &r.History.Ops[i]
		all = append(all, verdict.Operation{
			Process: r.clientName(o), Text: r.describeKV(i),
			Start: float64(o.Call.At) / 1e6, End: float64(o.Return.At) / 1e6, Indeterminate: !o.Known(), Culprit: o.Return == v.At,
		})
	}
	return all
}
