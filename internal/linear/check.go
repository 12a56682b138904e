package linear

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"quoll/internal/edn"
	"quoll/jepsen/verdict"
)

const checkName = "LINEARIZABLE"

// budgets are the limits of successive rounds, so that one hard key cannot hide a violation that is
// easy to find in another.
var budgets = []int{8 << 20, 128 << 20, 2 << 30}

// Check decides whether the history is linearizable. Registers and keys start with the value
// initial, given in EDN or empty for nil. What is undecided when ctx ends stays so.
func (h *History) Check(ctx context.Context, initial string) (*verdict.Report, error) {
	start, err := h.model.parseInitial(initial)
	if err != nil {
		return nil, fmt.Errorf("invalid initial value %q: %w", initial, err)
	}
	c := verdict.Check{
		Check: checkName, Outcome: verdict.Holds,
		Means: "Every operation takes effect on the " + h.model.noun + " at one instant between its invocation and its completion.",
	}
	r := &verdict.Report{Title: fmt.Sprintf("%s: %d operations", h.name, h.calls), Unit: "entry"}
	open := slices.Sorted(maps.Keys(h.keys))
	for _, budget := range budgets {
		s := search{ctx: ctx, model: h.model, initial: start, budget: budget}
		open = slices.DeleteFunc(open, func(key string) bool {
			if r.Violations != nil {
				return true
			}
			result := s.run(h.keys[key])
			if result == porcupine.Illegal {
				r.Violations = []verdict.Violation{explain(s, key, h.keys[key])}
			}
			return result != porcupine.Unknown
		})
	}
	switch {
	case r.Violations != nil:
		c.Outcome = verdict.Violated
	case len(open) > 0 && ctx.Err() != nil:
		c.Outcome, c.Why = verdict.Undecided, "the search ran out of time"+onKey(open[0])+"; raise --search"
	case len(open) > 0:
		c.Outcome, c.Why = verdict.Undecided, "the search reached its memory limit"+onKey(open[0])+
			"; record fewer concurrent or indeterminate operations per key"
	}
	var doubts []string
	c.Evidence, doubts = h.evidence()
	r.Checks = []verdict.Check{c}
	r.Decide(doubts...)
	return r, nil
}

func (m *model) parseInitial(text string) (string, error) {
	r := edn.Reader{Text: text}
	if !r.More() {
		return "nil", nil
	}
	if m.actions["write"] != write {
		return "", errors.New("this model always starts empty")
	}
	v, err := r.Value()
	if err == nil && r.More() {
		err = errors.New("expected one EDN value")
	}
	return m.canonical(v), err
}

// evidence counts the completed operations whose outcome depends on the state, and says why they
// would prove nothing.
func (h *History) evidence() (n int, doubts []string) {
	changed, exercised := false, false
	for _, ops := range h.keys {
		firstChange := never
		for _, o := range ops {
			if o.completed() && !o.action.returnsValue() && !o.action.pure() {
				firstChange, changed = min(firstChange, o.start), true
			}
		}
		for _, o := range ops {
			if o.completed() && o.action.observes() {
				n++
				exercised = exercised || o.start > firstChange
			}
		}
	}
	switch {
	case !changed:
		doubts = []string{"no operation that changes the " + h.model.noun + " succeeded"}
	case !exercised:
		doubts = []string{"no successful operation observed the " + h.model.noun + " after a change"}
	}
	return n, doubts
}

func onKey(key string) string {
	if key == "" {
		return ""
	}
	return " on key " + abbreviate(key)
}

// explain reduces a history that is not linearizable to a violation.
func explain(s search, key string, ops []operation) verdict.Violation {
	small := shrinker{search: s, ops: ops}
	small.shrink()
	v := verdict.Violation{Check: checkName, Text: "These operations" + onKey(key) + " cannot be linearized."}
	for _, o := range small.ops {
		shown := verdict.Operation{
			Process: "process " + abbreviate(o.process), Text: o.String(), Start: float64(o.start),
			Indeterminate: !o.completed(), Culprit: o.end == small.culprit,
		}
		if o.completed() {
			shown.End = float64(o.end)
		}
		if shown.Culprit {
			why := "no order of the operations shown allows that"
			if len(small.ops) == 1 {
				why = "no earlier operation accounts for that"
			}
			v.Text = fmt.Sprintf("At entry %d, %s completed %s%s, but %s.", o.end, shown.Process, shown.Text, onKey(key), why)
		}
		v.History = append(v.History, shown)
	}
	return v
}

// String describes the operation and its result.
func (o *operation) String() string {
	switch {
	case o.action == swap:
		return o.name + " " + abbreviate(o.expected) + " to " + abbreviate(o.value)
	case o.action == mismatch:
		return o.name + " " + abbreviate(o.expected) + " to " + abbreviate(o.value) + " → refused"
	case o.action.takesValue():
		return o.name + " " + abbreviate(o.value)
	case !o.action.returnsValue() || !o.completed():
		return o.name
	case o.action == enumerate:
		return o.name + " → #{" + abbreviate(strings.Join(o.elements, " ")) + "} (other elements omitted)"
	default:
		return o.name + " → " + abbreviate(o.value)
	}
}

// abbreviate keeps both ends of a long value.
func abbreviate(text string) string {
	const keep = 40
	if r := []rune(text); len(r) > 2*keep {
		return string(r[:keep]) + "…" + string(r[len(r)-keep:])
	}
	return text
}
