package linear

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"quoll/jepsen/verdict"
)

// explain describes the proof that an object's history is not linearizable.
func (h *History) explain(s search, x *object, proof []operation, culprit int32) verdict.Violation {
	blamed := len(proof) - 1
	for proof[blamed].end != culprit {
		blamed--
	}
	last := proof[blamed]
	v, why := verdict.Violation{Check: checkName}, "no order of the operations shown allows that"
	source, failed := s.origin(x, proof, &last)
	if source != nil {
		proof = append(slices.Clone(proof), *source)
		if o := overwriter(x.ops, source, &last); o != nil && !failed && overwriter(proof, source, &last) == nil {
			proof = append(proof, *o)
		}
		slices.SortStableFunc(proof, byStart)
	}
	switch tail, count := imbalance(x.ops, &last); {
	case len(proof) > len(tail) && tail != nil:
		proof, why = tail, count
	case s.family == counters:
		proof, why = s.counter(proof).summarize()
	case failed:
		why = "the operation that would account for that failed"
	case len(proof) == 1:
		why = "no earlier operation accounts for that"
	}
	missing := s.missing(x.ops, proof, &last)
	short := h.shortener(proof, missing)
	for i, o := range proof {
		shown := verdict.Operation{
			Process: "process " + abbreviate(s.text[o.process]), Start: h.shownAt(x, o.start),
			Text: h.describe(&o, short.shorten), Indeterminate: !o.completed(),
			Culprit: o == last && !slices.Contains(proof[i+1:], o), // parts of a drain
		}
		if whole := h.whole(x, o); whole != shown.Text+onKey(x.key) {
			shown.Whole = whole
		}
		if o.completed() {
			shown.End = h.shownAt(x, o.end)
		}
		if failed && o == *source {
			shown.Text += " → failed"
		} else if o.action == enumerate {
			shown.Text += " (other elements omitted)"
		}
		if shown.Culprit {
			v.Text = fmt.Sprintf("At %s %d, %s completed %s%s, but %s.", h.index.unit(), h.place(x, o.end),
				shown.Process, shown.Text, onKey(x.key), why)
		}
		if h.records {
			shown.Text += fmt.Sprintf(", %s %d", h.index.unit(), h.place(x, o.start))
		}
		v.History = append(v.History, shown)
	}
	slices.SortStableFunc(v.History, func(a, b verdict.Operation) int { return cmp.Compare(a.Start, b.Start) })
	v.Text += listMissing(missing, short.shorten)
	if source == nil && len(proof) == 1 {
		v.Text += s.otherType(x, &last)
	}
	if has(x.ops, extend) && refuted(s.porcupine(prefix(proof, culprit-1))) { // a correct read looks wrong
		v.Text += " Writes that only make up the rest of a value are omitted."
	}
	v.Text += h.hints(s, x, proof)
	return v
}

// shortener returns the shortener for the values of a proof, and for those that its culprit lacks.
func (h *History) shortener(proof []operation, missing []string) shortener {
	values, appended := slices.Clone(missing), []string(nil)
	for i := range proof {
		h.describe(&proof[i], func(value string) string {
			values = append(values, value)
			return value
		})
		if proof[i].action == extend {
			appended = append(appended, strings.Trim(h.symbols.text[proof[i].value], `"`))
		}
	}
	return newShortener(values, appended)
}

// whole describes an operation of a proof with nothing left out.
func (h *History) whole(x *object, o operation) string {
	if i, found := slices.BinarySearchFunc(x.ops, o, byStart); found && o.action == enumerate {
		o.set = x.ops[i].set // the proof has only the elements that matter
	}
	if x.key == "" {
		return h.describe(&o, unshortened)
	}
	return h.describe(&o, unshortened) + " on key " + x.key
}

// shownAt returns where a position is on the timeline of a report. Entries that are whole operations
// can be in any order, so their starts and ends are counted by time.
func (h *History) shownAt(x *object, position int32) float64 {
	if h.records {
		return float64(position)
	}
	return float64(h.place(x, position))
}

// imbalance explains a mutex's violation by counting, if it can: acquires and releases alternate.
// The proof omits equally many early ones of each kind.
func imbalance(ops []operation, culprit *operation) (proof []operation, why string) {
	if culprit.called != acquire && culprit.called != release {
		return nil, ""
	}
	ops = prefix(ops, culprit.end)
	same := without(ops, func(o operation) bool { return o.called != culprit.called || !o.completed() })
	others := without(ops, func(o operation) bool { return o.called == culprit.called })
	lead, names := 1, [2]string{"acquires", "releases"}
	if culprit.called == release {
		lead, names = 0, [2]string{"releases", "acquires"}
	}
	if len(same) <= len(others)+lead {
		return nil, ""
	}
	slices.SortFunc(same, func(a, b operation) int { return int(a.end - b.end) })
	omitted := max(0, len(others)-3)
	proof = slices.Concat(same[omitted:], others[omitted:])
	slices.SortFunc(proof, byStart)
	return proof, fmt.Sprintf("that makes %d %s against at most %d %s; the first %d of each are omitted",
		len(same), names[0], len(others), names[1], omitted)
}

// origin returns the last write of what the culprit observed, if the proof lacks it. Without it, a
// read of a failed or overwritten write would look like a read of a value that nobody wrote.
func (s search) origin(x *object, proof []operation, culprit *operation) (source *operation, failed bool) {
	observed := culprit.observed()
	last := func(ops []operation) *operation {
		for i := len(ops) - 1; i >= 0 && len(observed) > 0; i-- {
			if o := &ops[i]; o.stores() && o.start < culprit.end && o.start != culprit.start &&
				(slices.Contains(observed, o.value) || (o.action == extend && len(proof) == 1 && s.isPart(o.value, observed[0]))) {
				return o
			}
		}
		return nil
	}
	source = last(x.ops)
	if f := last(x.failed); f != nil && (source == nil || f.action == extend || (f.action != swap && f.start > source.start)) {
		return f, true
	}
	if last(proof) != nil {
		return nil, false
	}
	return source, false
}

// overwriter returns a write that lies between a source and the culprit, or nil. Without one, the
// source would seem to account for what the culprit observed.
func overwriter(ops []operation, source, culprit *operation) *operation {
	for i := range ops {
		if o := &ops[i]; (o.action == write || o.action == swap) && o.start > source.end && o.end < culprit.start {
			return o
		}
	}
	return nil
}

// otherType points out a stored value that differs only by its quotes from one that was observed.
func (s search) otherType(x *object, culprit *operation) string {
	observed := map[string]id{}
	for _, v := range culprit.observed() {
		observed[strings.Trim(s.text[v], `"`)] = v
	}
	for _, o := range x.ops {
		if v, found := observed[strings.Trim(s.text[o.value], `"`)]; found && o.stores() && v != o.value {
			return fmt.Sprintf(" The value %s was written, but its type differs from that of %s.",
				abbreviate(s.text[o.value]), abbreviate(s.text[v]))
		}
	}
	return ""
}

// hints names the other assumptions under which the whole history would be linearizable.
func (h *History) hints(s search, x *object, proof []operation) (text string) {
	if h.model.actions["write"] != write {
		return ""
	}
	tried := map[id]bool{s.initial: true}
	for _, o := range slices.Concat(proof, x.ops[:min(len(x.ops), 10)]) {
		if other := s; o.requires() && !tried[o.expected] && len(tried) < 8 {
			other.initial, tried[o.expected] = o.expected, true
			if other.plausible(x.ops) && other.all(h.objects).outcome == legal {
				text = " The history is linearizable with --initial '" + abbreviate(s.text[o.expected]) + "'."
				break
			}
		}
	}
	readsNil := func(o operation) bool { return o.called == read && o.value == null }
	if slices.ContainsFunc(proof, readsNil) && !has(x.ops, extend) { // Knossos has no appends
		var rest []*object
		for _, y := range h.objects {
			rest = append(rest, &object{ops: without(y.ops, readsNil)})
		}
		if s.all(rest).outcome == legal {
			text += " Knossos would accept the history, because it lets a read of nil match any value."
		}
	}
	return text
}

// plausible is a quick test of whether the operations may be linearizable.
func (s search) plausible(ops []operation) bool {
	if has(ops, extend) && len(ops) > 1000 { // too many for Porcupine
		_, result := s.direct(ops)
		return result == legal
	}
	return !refuted(s.run(ops))
}

// WriteLinearization writes the order that Check verified as JSON Lines, key by key. It writes
// nothing unless the history was linearizable.
func (h *History) WriteLinearization(w io.Writer) error {
	out := bufio.NewWriter(w)
	lines := json.NewEncoder(out)
	for n, x := range h.linearized.objects {
		for _, i := range h.linearized.orders[n] {
			o := &x.ops[i]
			entry := h.entry(x, o.start)
			if err := lines.Encode(struct {
				Key           string `json:"key,omitempty"`
				Entry         int32  `json:"entry"`
				Line          int32  `json:"line"`
				Process       string `json:"process"`
				Text          string `json:"text"`
				Indeterminate bool   `json:"indeterminate,omitempty"`
			}{
				x.key, entry, h.index.lines[entry-1], h.symbols.text[o.process], h.describe(o, unshortened), !o.completed(),
			}); err != nil {
				return err
			}
		}
	}
	return out.Flush()
}

// describe returns an operation and its result as text, with each value as show returns it.
func (h *History) describe(o *operation, show func(value string) string) string {
	text := func(v id) string { return show(h.symbols.text[v]) }
	switch name := text(o.name); {
	case o.action == mismatch:
		return name + " " + text(o.expected) + " to " + text(o.value) + " → mismatch"
	case o.called == swap && o.action == read:
		return name + " → absent"
	case o.called == swap:
		return name + " " + text(o.expected) + " to " + text(o.value)
	case o.called.takesValue():
		return name + " " + text(o.value)
	case !o.called.returnsValue() || !o.completed():
		return name
	case o.called == enumerate:
		var all []string
		for _, e := range o.elements() {
			all = append(all, h.symbols.text[e])
		}
		return name + " → #{" + show(strings.Join(all, " ")) + "}"
	default:
		return name + " → " + text(o.value)
	}
}

func onKey(key string) string {
	if key == "" {
		return ""
	}
	return " on key " + abbreviate(key)
}
