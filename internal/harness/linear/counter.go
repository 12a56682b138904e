package linear

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// amountBits limits the amount of an add, so that no sum overflows.
const amountBits = 32

// checkCounterValue checks the canonical text of an add's amount or a read's result.
func checkCounterValue(a action, text string) error {
	if _, err := strconv.ParseInt(text, 10, amountBits); err != nil && a == increment {
		return fmt.Errorf("expected a signed %d-bit integer", amountBits)
	}
	if _, err := strconv.ParseInt(text, 10, 64); err != nil && text != "nil" {
		return errors.New("expected a signed 64-bit integer or nil")
	}
	return nil
}

// integer converts text that has passed checkCounterValue. nil is 0.
func integer(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

func (s search) counterMachine(state string, o *operation) (string, bool) {
	sum, n := integer(state), integer(s.text[o.value])
	if o.action == read {
		return state, sum == n
	}
	return strconv.FormatInt(sum+n, 10), true
}

// counter is the history of one counter.
type counter struct {
	search
	ops       []operation
	numbers   []int64 // by operation: the amount or the result
	pools     [][]int // the indeterminate adds, grouped by amount
	decreases bool    // some amount is negative
}

func (s search) counter(ops []operation) *counter {
	c := &counter{search: s, ops: ops, numbers: make([]int64, len(ops))}
	poolOf := map[int64]int{}
	for i := range ops {
		n := integer(s.text[ops[i].value])
		c.numbers[i] = n
		c.decreases = c.decreases || (ops[i].action == increment && n < 0)
		if ops[i].completed() {
			continue
		}
		if _, known := poolOf[n]; !known {
			poolOf[n], c.pools = len(c.pools), append(c.pools, nil)
		}
		c.pools[poolOf[n]] = append(c.pools[poolOf[n]], i)
	}
	return c
}

// outOfBounds looks for a violation that needs no search: a read outside the bounds that the adds
// allow, as in Jepsen's checker, or below an earlier read of a counter that only grows. It returns
// the reads that prove it, with the culprit last.
func (c *counter) outOfBounds() (reads []operation, why string) {
	type sums struct{ positive, negative int64 }
	plus := func(s sums, n int64) sums { return sums{s.positive + max(n, 0), s.negative + min(n, 0)} }
	type completions struct {
		sums
		highest int // the read with the highest result, or -1
	}

	var invoked sums
	completed := completions{highest: -1}
	before := make([]completions, 0, len(c.ops)) // each operation's start
	for _, i := range byEnd(c.ops) {
		for next := len(before); next < len(c.ops) && c.ops[next].start < c.ops[i].end; next++ {
			before = append(before, completed)
			if c.ops[next].action == increment {
				invoked = plus(invoked, c.numbers[next])
			}
		}

		n, b := c.numbers[i], before[i]
		switch low, high := b.positive+invoked.negative, b.negative+invoked.positive; {
		case c.ops[i].action == increment:
			completed.sums = plus(completed.sums, n)
		case n < low:
			return []operation{c.ops[i]}, fmt.Sprintf("the adds make the counter at least %d", low)
		case n > high:
			return []operation{c.ops[i]}, fmt.Sprintf("the adds make the counter at most %d", high)
		case !c.decreases && b.highest >= 0 && n < c.numbers[b.highest]:
			return []operation{c.ops[b.highest], c.ops[i]}, "an earlier read returned more, and no add is negative"
		case completed.highest < 0 || n > c.numbers[completed.highest]:
			completed.highest = i
		}
	}
	return nil, ""
}

// boundsProof returns the reads of outOfBounds with the adds so far, and the culprit's end, or nil.
func (c *counter) boundsProof() (proof []operation, culprit int32) {
	reads, _ := c.outOfBounds()
	if reads == nil {
		return nil, 0
	}
	culprit = reads[len(reads)-1].end
	otherRead := func(o operation) bool { return o.action == read && !slices.Contains(reads, o) }
	return without(prefix(c.ops, culprit), otherRead), culprit
}

// counterState is the result of linearizing a part of the history.
type counterState struct {
	sum   int64
	next  int   // the first operation that must wait for one in open
	open  []int // the completed operations before next that have not taken effect, by end
	spent []int // by pool: the adds that have taken effect
	trail *step
}

func (st *counterState) key() string {
	key := binary.AppendUvarint(nil, uint64(st.next))
	for _, n := range slices.Concat(st.spent, st.open) {
		key = binary.AppendUvarint(key, uint64(n))
	}
	return string(key)
}

// decide searches depth first. If all amounts are equal, it never has a choice.
func (c *counter) decide() (order []int, _ outcome) {
	if reads, _ := c.outOfBounds(); reads != nil {
		return nil, illegal
	}

	const overhead = 100 // bytes per state, excluding its slices
	stack, seen := []counterState{{spent: make([]int, len(c.pools))}}, map[string]bool{}
	for left := c.budget; len(stack) > 0; {
		if left < 0 || c.ctx.Err() != nil {
			return nil, unknown
		}
		st := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		c.admit(&st)
		if len(st.open) == 0 {
			for s := st.trail; s != nil; s = s.previous {
				order = append(order, int(s.op))
			}
			slices.Reverse(order)
			return order, legal
		}

		choices := c.choices(&st)
		if len(choices) > 1 {
			key := st.key()
			if seen[key] {
				continue
			}
			seen[key] = true
			left -= len(choices) * (overhead + 8*(len(st.open)+len(st.spent)))
		}
		for _, i := range slices.Backward(choices) {
			stack = append(stack, c.apply(st, i))
		}
	}
	return nil, illegal
}

// admit adds the operations that real time allows to take effect next.
func (c *counter) admit(st *counterState) {
	for ; st.next < len(c.ops) && (len(st.open) == 0 || c.ops[st.next].start < c.ops[st.open[0]].end); st.next++ {
		if o := &c.ops[st.next]; o.completed() {
			at, _ := slices.BinarySearchFunc(st.open, o.end, func(i int, end int32) int { return int(c.ops[i].end - end) })
			st.open = slices.Insert(st.open, at, st.next)
		}
	}
}

// choices returns the operations that are worth trying next. A read that matches is never a
// mistake. Adds commute, so one is needed only if it ends first or moves the sum toward an open
// read. Of equal adds, the one that ends first leaves the most freedom.
func (c *counter) choices(st *counterState) (choices []int) {
	var up, down bool
	for _, i := range st.open {
		if n := c.numbers[i]; c.ops[i].action == read {
			if n == st.sum {
				return []int{i}
			}
			up, down = up || n > st.sum, down || n < st.sum
		}
	}
	if down && !c.decreases {
		return nil
	}

	consider := func(i int) {
		n := c.numbers[i]
		needed := i == st.open[0] || (up && n > 0) || (down && n < 0)
		equal := func(j int) bool { return c.numbers[j] == n }
		if c.ops[i].action == increment && needed && !slices.ContainsFunc(choices, equal) {
			choices = append(choices, i)
		}
	}
	for _, i := range st.open {
		consider(i)
	}
	for p, adds := range c.pools {
		if rest := adds[st.spent[p]:]; len(rest) > 0 && rest[0] < st.next {
			consider(rest[0])
		}
	}
	return choices
}

// apply returns the state after an operation.
func (c *counter) apply(st counterState, op int) counterState {
	st.trail = &step{previous: st.trail, op: int32(op)}
	st.open = slices.DeleteFunc(slices.Clone(st.open), func(i int) bool { return i == op })
	if c.ops[op].action == increment {
		st.sum += c.numbers[op]
	}
	if !c.ops[op].completed() {
		st.spent = slices.Clone(st.spent)
		st.spent[slices.IndexFunc(c.pools, func(adds []int) bool { return c.numbers[adds[0]] == c.numbers[op] })]++
	}
	return st
}

// summarize explains a proof. Every earlier add is part of it, so only the last few are shown.
func (c *counter) summarize() (shown []operation, why string) {
	const maxAdds = 8
	var adds int
	var completed, least, most int64 // the sums of the omitted adds
	for i, o := range slices.Backward(c.ops) {
		if o.action == increment {
			adds++
		}
		switch {
		case o.action == read || adds <= maxAdds:
			shown = append(shown, o)
		case o.completed():
			completed += c.numbers[i]
		default:
			least, most = least+min(c.numbers[i], 0), most+max(c.numbers[i], 0)
		}
	}
	slices.Reverse(shown)

	_, why = c.outOfBounds()
	if why == "" {
		why = "no order of the operations allows that"
	}
	if adds > maxAdds {
		why += fmt.Sprintf("; earlier adds are omitted, of which the completed ones total %d and the indeterminate ones "+
			"%d to %d", completed, least, most)
	}
	return shown, why
}
