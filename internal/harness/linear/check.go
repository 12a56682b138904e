package linear

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"quoll/internal/harness/edn"
	"quoll/jepsen/verdict"
)

const checkName = "LINEARIZABLE"

// The search budget grows from round to round, so that one hard key cannot hide a violation that is
// easy to find in another.
const (
	firstBudget = 8 << 20
	lastBudget  = 2<<30 - 1
)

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
	r := &verdict.Report{Title: fmt.Sprintf("%s: %d operations", h.name, h.calls), Unit: h.index.unit()}
	var doubts []string
	if h.memory < 0 {
		r.Title, c.Why = h.name, outOfMemory
	} else {
		s := search{ctx: ctx, family: h.model.family, initial: h.symbols.id(start), budget: min(lastBudget, h.memory/2)}
		r.Violations, c.Why, err = h.decide(s)
		if err != nil {
			return nil, err
		}
		c.Evidence, doubts = h.evidence()
		if h.records {
			r.Unit = "step"
		}
	}
	if r.Violations != nil {
		c.Outcome = verdict.Violated
	} else if c.Why != "" {
		c.Outcome = verdict.Undecided
	}
	r.Checks = []verdict.Check{c}
	r.Decide(doubts...)
	return r, nil
}

const outOfMemory = "the history does not fit in memory; raise GOMEMLIMIT or the container's limit, or split it by key"

// decide returns a violation, the reason why the history is undecided, or neither.
func (h *History) decide(s search) (_ []verdict.Violation, undecided string, _ error) {
	s.text, h.linearized = h.symbols.text, decision{}
	var d decision
	if h.records {
		var err error
		d, err = s.records(h)
		if err != nil {
			return nil, "", err
		}
	} else {
		d = s.all(h.objects)
	}
	for _, a := range h.ambiguities {
		if d.outcome == unknown {
			break
		}
		objects, err := a.read()
		if errors.Is(err, errMemory) {
			return nil, outOfMemory, nil
		}
		s.text = h.symbols.text
		if other := s.all(objects); other.outcome == unknown {
			d = other
		} else if err != nil || other.outcome != d.outcome {
			return nil, "", a.err
		}
	}
	if d.outcome == illegal && h.touching != nil { // what is legal in the file's order is so in any case
		d, _ = s.concurrently(h)
		if d.outcome == legal {
			return nil, "", h.touching
		}
	}
	switch {
	case d.outcome == legal:
		h.linearized = d
		return nil, "", nil
	case d.outcome == unknown && s.ctx.Err() != nil:
		return nil, "the search ran out of time" + onKey(d.object.key) + "; raise --search", nil
	case d.outcome == unknown:
		return nil, "the search reached its memory limit" + onKey(d.object.key) +
			"; record fewer concurrent or indeterminate operations per key", nil
	case h.unknownWrite != nil:
		return nil, "", h.unknownWrite
	case d.object.lateAmounts:
		return nil, "", h.lateAmount
	}
	s.budget = d.budget
	proof, culprit, confirmed := s.prove(d.object.ops)
	if !confirmed {
		return nil, "two algorithms disagree" + onKey(d.object.key) + "; please report this history as a bug in Quoll", nil
	}
	return []verdict.Violation{h.explain(s, d.object, proof, culprit)}, "", nil
}

// concurrently checks the history with operations of different processes whose times touch as
// concurrent. It also reports whether it has kept any process's touching operations in order.
func (s search) concurrently(h *History) (d decision, ordered bool) {
	for turn, turns := 0, 1; turn < turns && (turn == 0 || d.outcome == legal); turn++ {
		var objects []*object
		objects, turns = h.concurrent(turn)
		d, ordered = s.all(objects), turns > 0
	}
	return d, ordered
}

// records checks a history of whole operations. Unless ProcessOrder says otherwise, a violation must
// not depend on the order of the file.
func (s search) records(h *History) (decision, error) {
	if h.ProcessOrder != NoOrder {
		d, ordered := s.concurrently(h)
		if d.outcome != illegal || !ordered || h.ProcessOrder == FileOrder {
			return d, nil
		}
	}
	h.turn = noTurn
	h.objects, _ = h.concurrent(noTurn)
	d := s.all(h.objects)
	if d.outcome == legal && h.ProcessOrder != NoOrder {
		return d, fmt.Errorf("%s: the verdict depends on whether a process's operations follow each other if one starts "+
			"at the time when another ends; choose with --process-order file if they ran in the order of the file, "+
			"which makes the history invalid, or --process-order none if they may be concurrent", h.name)
	}
	return d, nil
}

// decision is the result for all keys.
type decision struct {
	outcome outcome
	objects []*object // if all are legal,
	orders  [][]int   // with the linearization of each
	object  *object   // the first that is illegal, or else undecided
	budget  int       // of the last round
}

// all checks objects. It prefers a violation that does not rest on amounts from completions.
func (s search) all(objects []*object) decision {
	d := s.inRounds(objects)
	if d.outcome != illegal || !d.object.lateAmounts {
		return d
	}
	definite := slices.DeleteFunc(slices.Clone(objects), func(x *object) bool { return x.lateAmounts })
	if other := s.inRounds(definite); other.outcome == illegal {
		return other
	}
	return d
}

// inRounds checks objects in rounds, as many at a time as the budget allows.
func (s search) inRounds(objects []*object) decision {
	results := make([]outcome, len(objects))
	orders := make([][]int, len(objects))
	limit := max(s.budget, 1<<16)
	for s.budget = min(firstBudget, limit); ; s.budget = int(min(16*int64(s.budget), int64(limit))) {
		var next atomic.Int64
		var workers sync.WaitGroup
		for range min(runtime.GOMAXPROCS(0), limit/s.budget) {
			workers.Go(func() {
				for i := int(next.Add(1)) - 1; i < len(objects); i = int(next.Add(1)) - 1 {
					if results[i] != unknown {
						continue
					}
					orders[i], results[i] = s.run(objects[i].ops)
					if results[i] == illegal {
						next.Store(int64(len(objects)))
					}
				}
			})
		}
		workers.Wait()
		switch bad, open := slices.Index(results, illegal), slices.Index(results, unknown); {
		case bad >= 0:
			return decision{outcome: illegal, object: objects[bad], budget: s.budget}
		case open < 0:
			return decision{outcome: legal, objects: objects, orders: orders}
		case s.budget == limit:
			return decision{object: objects[open]}
		}
	}
}

func (m *model) parseInitial(text string) (string, error) {
	r := edn.Reader{Text: text}
	if !r.More() {
		return "nil", nil
	}
	if m.actions["write"] != write {
		return "", errors.New("this model always starts empty or at 0")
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
	for _, x := range h.objects {
		ops, firstChange := x.ops, int32(never)
		for _, o := range ops {
			if o.completed() && !o.action.returnsValue() && !o.action.pure() {
				firstChange, changed = min(firstChange, o.start), true
			}
		}
		for _, o := range ops {
			if o.completed() && o.called.observes() {
				n++
				exercised = exercised || o.start > firstChange
			}
		}
	}
	switch unread, added := h.unread(); {
	case !changed:
		doubts = []string{"no operation that changes the " + h.model.noun + " succeeded"}
	case !exercised:
		doubts = []string{"no successful operation observed the " + h.model.noun + " after a change"}
	case 2*unread > added:
		doubts = []string{
			fmt.Sprintf("%d of %d added elements were never read; end the test with a read", unread, added),
		}
	}
	return n, doubts
}

// unread counts the acknowledged adds of a set, and those that no read has returned or followed.
func (h *History) unread() (unread, added int) {
	for _, x := range h.objects {
		last := &operation{}
		for i := range x.ops {
			if x.ops[i].action == enumerate {
				last = &x.ops[i]
			}
		}
		for _, o := range x.ops {
			if o.action == add && o.completed() {
				added++
				if o.end > last.start && !last.contains(o.value) {
					unread++
				}
			}
		}
	}
	return unread, added
}
