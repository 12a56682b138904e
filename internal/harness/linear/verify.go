package linear

import "slices"

// verify reports whether order is a linearization of ops: it has every completed operation, has
// none twice, respects real time, and gives the recorded results when it is replayed. It relies on
// nothing that the searches compute.
func (s search) verify(ops []operation, order []int) bool {
	state := replay{text: s.text, value: []byte(s.text[s.initial]), set: map[id]bool{}, family: s.family}
	done, now := make([]bool, len(ops)), int32(0)
	for _, i := range order {
		o := &ops[i]
		if done[i] || o.end < now || (continuesDrain(ops, i) && !done[i-1]) || !state.apply(o) {
			return false
		}
		done[i], now = true, max(now, o.start)
	}
	for i := range ops {
		if ops[i].completed() && !done[i] {
			return false
		}
	}
	return true
}

// replay is the sequential specification of every model.
type replay struct {
	family family
	text   []string
	value  []byte // changed in place, or a long series of appends would take quadratic time
	set    map[id]bool
	queue  []id
	sum    int64
}

// apply executes o and reports whether it has the recorded result.
func (r *replay) apply(o *operation) bool {
	switch o.action {
	case increment:
		r.sum += integer(r.text[o.value])
	case read:
		if r.family == counters {
			return r.sum == integer(r.text[o.value])
		}
		return string(r.value) == r.text[o.value]
	case mismatch:
		return string(r.value) != r.text[o.expected]
	case write, swap:
		possible := o.action == write || string(r.value) == r.text[o.expected]
		r.value = append(r.value[:0], r.text[o.value]...)
		return possible
	case extend:
		if suffix := r.text[o.value]; r.value[0] == '"' && suffix[0] == '"' {
			r.value = append(r.value[:len(r.value)-1], suffix[1:]...)
		} else if suffix != "nil" {
			r.value = []byte(concat(string(r.value), suffix))
		}
	case add:
		r.set[o.value] = true
	case remove:
		delete(r.set, o.value)
	case enumerate:
		return len(r.set) == len(o.elements()) &&
			!slices.ContainsFunc(o.elements(), func(e id) bool { return !r.set[e] })
	case enqueue:
		r.queue = append(r.queue, o.value)
	default:
		head := null
		if len(r.queue) > 0 {
			head, r.queue = r.queue[0], r.queue[1:]
		}
		return head == o.value || !o.completed()
	}
	return true
}
