package linear

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// request is an operation of a generated history. It shares no code with the checker.
type request struct {
	process, key    int
	f, outcome      string
	old, value      string
	list            []string
	observed        string
	start, end      int
	applied, silent bool // silent: the client times out
}

// reference is a plain implementation of every model.
type reference struct {
	value string
	items []string
}

// apply executes q and fills in its result. A drain takes one step, and has no outcome until its last.
func (r *reference) apply(q *request, model string) {
	q.outcome = "ok"
	if model == "counter" {
		sum, _ := strconv.Atoi(r.value)
		if amount, _ := strconv.Atoi(q.value); q.f == "add" {
			r.value = strconv.Itoa(sum + amount)
		} else {
			q.value = strconv.Itoa(sum)
		}
		return
	}
	switch q.f {
	case "read":
		if q.value = r.value; model == "set" {
			q.list = slices.Clone(r.items)
		}
	case "write", "delete":
		r.value = q.value
	case "append":
		r.value += q.value
	case "cas", "acquire", "release":
		if r.value != q.old {
			q.outcome = "fail"
		} else {
			r.value = q.value
		}
	case "add", "enqueue":
		r.items = append(r.items, q.value)
	case "remove":
		r.items = slices.DeleteFunc(r.items, func(e string) bool { return e == q.value })
	default:
		if q.value = ""; len(r.items) > 0 {
			q.value, r.items = r.items[0], r.items[1:]
		}
		if q.f == "drain" && q.value != "" {
			q.list, q.outcome = append(q.list, q.value), ""
		}
	}
}

// bruteForce tries every order, and every choice of indeterminate operations.
func bruteForce(model string, r reference, all []request) bool {
	all = slices.DeleteFunc(slices.Clone(all), func(q request) bool { return q.outcome == "fail" && q.observed == "" })
	set := func(l []string) []string { return slices.Compact(slices.Sorted(slices.Values(l))) }
	for i, q := range all {
		if slices.ContainsFunc(all, func(p request) bool { return p.outcome != "info" && p.end < q.start }) {
			continue
		}
		next, got, rest := reference{r.value, slices.Clone(r.items)}, q, slices.Delete(slices.Clone(all), i, i+1)
		next.apply(&got, model)
		ok := got.outcome == q.outcome && got.value == q.value && slices.Equal(set(got.list), set(q.list))
		switch {
		case q.outcome == "info":
			ok = q.f != "read"
		case q.observed == "absent":
			ok, next = r.value == "", r
		case q.f == "drain" && len(q.list) > 0:
			ok, q.list = got.value == q.list[0], q.list[1:]
			rest = append(rest, q)
		}
		if ok && bruteForce(model, next, rest) {
			return true
		}
	}
	return !slices.ContainsFunc(all, func(q request) bool { return q.outcome != "info" })
}

// workload describes a generated history.
type workload struct {
	model, mix     string // mix lists the operations
	ops, processes int
	values         int   // 0 for unique ones
	perKey         int   // 0 for a history without keys
	amounts        []int // of a counter's adds
	readEvery      int
	timeouts       float64
	faults         float64 // how often the object returns to an earlier state
	staleRead      bool    // one read near the end returns an old value
	separator      string  // follows each value
	observe        bool    // refused swaps are observations
}

func (w workload) request(rnd *rand.Rand, n int, r *reference) *request {
	mix := strings.Fields(w.mix)
	q := &request{f: mix[rnd.IntN(len(mix))], value: strconv.Itoa(n), old: r.value}
	if w.readEvery > 0 && (n+1)%w.readEvery == 0 {
		q.f = "read"
	} else {
		q.silent = q.f != "drain" && rnd.Float64() < w.timeouts
	}
	if w.values > 0 {
		q.value, q.old = strconv.Itoa(rnd.IntN(w.values)), strconv.Itoa(rnd.IntN(w.values))
	} else if q.f == "remove" {
		q.value = strconv.Itoa(n - rnd.IntN(min(n+1, 20)))
	}
	if w.amounts != nil {
		q.value = strconv.Itoa(w.amounts[rnd.IntN(len(w.amounts))])
	}
	q.value += w.separator
	switch q.f {
	case "append":
		q.old = "" // or every version of a long value would stay in memory
	case "acquire":
		q.old, q.value = "", "held"
	case "release", "delete":
		q.old, q.value = "held", ""
	}
	return q
}

// generate returns the entries of a history: each request at its start and at its end. A request
// that times out takes effect in time, late or never.
func (w workload) generate(rnd *rand.Rand) (entries []*request) {
	perKey := cmp.Or(w.perKey, w.ops)
	objects, earlier := make([]reference, w.ops/perKey+1), reference{}
	running, crashes := make([]*request, w.processes), make([]int, w.processes)
	var late []request
	for n := 0; len(entries) < 2*w.ops; {
		if len(late) > 0 && rnd.IntN(20) == 0 {
			objects[late[0].key].apply(&late[0], w.model)
			late = late[1:]
		}
		p := rnd.IntN(w.processes)
		switch q := running[p]; {
		case q == nil && n < w.ops:
			q = w.request(rnd, n, &objects[n/perKey])
			q.process, q.key, q.start = p+crashes[p]*w.processes, n/perKey, len(entries)
			running[p], entries, n = q, append(entries, q), n+1
		case q == nil || rnd.IntN(3) > 0: // processes are busy most of the time
		case !q.applied && q.silent && rnd.IntN(2) == 0:
			if q.applied = true; rnd.IntN(2) == 0 {
				late = append(late, *q)
			}
		case !q.applied:
			r := &objects[q.key]
			if w.faults > 0 && rnd.IntN(20) == 0 {
				earlier = reference{r.value, slices.Clone(r.items)}
			}
			if rnd.Float64() < w.faults {
				*r, earlier = earlier, reference{r.value, slices.Clone(r.items)}
				if rnd.IntN(2) == 0 {
					r.items = slices.Clone(earlier.items)
					slices.Reverse(r.items)
				}
			}
			r.apply(q, w.model)
			if q.applied = q.outcome != ""; w.observe && q.f == "cas" && q.outcome == "fail" {
				q.observed = map[bool]string{true: "absent", false: "mismatch"}[r.value == ""]
			}
			if w.staleRead && n < w.ops*9/10-100 {
				earlier = *r
			} else if w.staleRead && n > w.ops*9/10 && q.f == "read" && !q.silent {
				q.value, q.list, w.staleRead = earlier.value, earlier.items, false
			}
		default:
			if q.end = len(entries); q.silent {
				q.outcome, q.observed = "info", ""
				crashes[p]++
			}
			running[p], entries = nil, append(entries, q)
		}
	}
	return entries
}

// format is a way to write a history. Its entry takes process, type, f, value, position and observed.
type format struct{ open, entry, separator, close, null string }

const (
	ednEntry  = `{:index %[5]d, :time %[5]d000, :process %[1]d, :type :%s, :f :%s, :value %s%[6]s}`
	jsonEntry = `{"process":%d,"type":"%s","f":"%s","value":%s,"time":%d%s}`
)

var formats = []format{
	{"", ednEntry, "\n", "\n", "nil"},
	{"[", "#jepsen.history.Op" + ednEntry, "\r\n", "]", "nil"},
	{"", jsonEntry, "\n", "\n", "null"},
	{"[", jsonEntry, ",", "]", "null"},
	{"", "%[1]d :%s :%s %s", "\n", "\n", "nil"},
	{"INFO jepsen.util - :nemesis :info :start nil\n", "INFO jepsen.util - :p%[1]d\t:%s\t:%s\t%s", "\n", "", "nil"},
}

func (w workload) render(entries []*request, f format) string {
	literal := func(v string) string {
		if v != "" && w.model == "kv" {
			return strconv.Quote(v)
		}
		return cmp.Or(v, f.null)
	}
	lines := make([]string, len(entries))
	for i, q := range entries {
		kind, value, observed := "invoke", literal(q.value), ""
		if i == q.end {
			kind = q.outcome
		}
		switch returns := q.f == "read" || q.f == "dequeue" || q.f == "drain"; {
		case w.model == "mutex" || returns && kind != "ok":
			value = f.null
		case q.f == "cas":
			value = "[" + literal(q.old) + "," + value + "]"
		case q.f == "drain" || returns && w.model == "set":
			value = "[" + strings.Join(q.list, ",") + "]"
		}
		if w.perKey > 0 {
			value = fmt.Sprintf("[%d,%s]", q.key, value)
		}
		if kind == "fail" && q.observed != "" {
			observed = map[string]string{"nil": ", :observed ", "null": `,"observed":`}[f.null] + strconv.Quote(
				q.observed,
			)
		}
		lines[i] = fmt.Sprintf(f.entry, q.process, kind, q.f, value, i, observed)
	}
	return f.open + strings.Join(lines, f.separator) + f.close
}
