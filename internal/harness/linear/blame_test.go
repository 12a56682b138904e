package linear

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/verdict"
)

// recorded returns the requests as they stood after the first n entries. One that is going to fail
// stays without effect.
func recorded(entries []*request, n int) (all []request) {
	for i, q := range entries[:n] {
		r := *q
		switch {
		case r.start != i:
			continue
		case r.end >= n && r.outcome == "fail":
			r.observed = ""
		case r.end >= n:
			r.outcome = "info"
		}
		all = append(all, r)
	}
	return all
}

// shownIn returns the requests of an explanation, as its reader sees them.
func shownIn(v verdict.Violation, entries []*request) (all []request) {
	for _, o := range v.History {
		r := *entries[int(o.Start)-1]
		if o.Indeterminate && r.outcome != "fail" {
			r.outcome = "info"
		}
		all = append(all, r)
	}
	return all
}

// The explanation shows and names the blamed operation, whose response is the first that no order
// allows. No order of the operations that it shows is legal either.
func TestBlame(t *testing.T) {
	for _, mix := range mixes {
		for seed := range *histories {
			w, rnd := mix.vary(seed, 8)
			entries := w.generate(rnd)
			text := w.render(entries, formats[0])
			h, s, ops := load(t, w.model, text)
			linearizable := func(n int) bool {
				if strings.Contains(w.mix, "drain") { // brute force takes minutes for one that is in flight
					return !refuted(s.porcupine(prefix(ops, int32(n))))
				}
				return bruteForce(w.model, reference{}, recorded(entries, n))
			}
			r, err := h.Check(t.Context(), "")
			require.NoError(t, err)
			for _, v := range r.Violations {
				blamed := slices.DeleteFunc(slices.Clone(v.History), func(o verdict.Operation) bool { return !o.Culprit })
				require.Len(t, blamed, 1, text)
				o, end := blamed[0], int(blamed[0].End)
				require.Contains(t, v.Text, fmt.Sprintf("At line %d, %s completed %s", end, o.Process, o.Text), text)
				require.True(t, linearizable(end-1), "%s\n%s", v.Text, text)
				require.False(t, linearizable(end), "%s\n%s", v.Text, text)
				if !strings.Contains(w.mix, "drain") { // its parts are shown one by one
					require.False(t, bruteForce(w.model, reference{}, shownIn(v, entries)), "%v\n%s", v, text)
				}
			}
		}
	}
}
