package linear

import (
	"flag"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/verdict"
)

var histories = flag.Int("histories", 400, "random histories per workload")

var mixes = []workload{
	{model: "register", mix: "read write"},
	{model: "cas-register", mix: "read write cas"},
	{model: "cas-register", mix: "read write cas cas", observe: true},
	{model: "kv", mix: "read read write append cas delete", observe: true},
	{model: "kv", mix: "read append", separator: ","},
	{model: "kv", mix: "read read write append append append", separator: ","},
	{model: "kv", mix: "read read write append append cas delete", separator: ",", observe: true},
	{model: "kv", mix: "read write cas delete"},
	{model: "mutex", mix: "acquire release"},
	{model: "counter", mix: "add read", amounts: []int{1}},
	{model: "counter", mix: "add add read", amounts: []int{0, 1, 2, 3, 4}},
	{model: "counter", mix: "add read", amounts: []int{-2, -1, 1, 3}},
	{model: "set", mix: "add read"},
	{model: "set", mix: "add remove read"},
	{model: "queue", mix: "enqueue dequeue"},
	{model: "queue", mix: "enqueue enqueue enqueue dequeue drain"},
}

// vary returns a random variant of a workload.
func (w workload) vary(seed, ops int) (workload, *rand.Rand) {
	rnd := rand.New(rand.NewPCG(uint64(seed), 1))
	w.ops, w.processes, w.values = ops, 1+rnd.IntN(5), []int{0, 0, 2, 3}[rnd.IntN(4)]
	w.timeouts, w.faults = rnd.Float64()*0.4, rnd.Float64()*5/float64(ops)
	return w, rnd
}

// load parses a history and returns its first key.
func load(t testing.TB, model, text string) (*History, search, []operation) {
	h, err := Read("h", strings.NewReader(text), model)
	require.NoError(t, err)
	s := search{ctx: t.Context(), family: h.model.family, text: h.symbols.text, budget: firstBudget}
	if len(h.objects) == 0 {
		return h, s, nil
	}
	return h, s, h.objects[0].ops
}

func TestFileToVerdictAgreesWithBruteForce(t *testing.T) {
	for _, mix := range mixes {
		seen := map[bool]int{}
		for seed := range *histories {
			w, rnd := mix.vary(seed, 8)
			f := formats[seed%len(formats)]
			w.observe = w.observe && strings.Contains(f.entry, "{")
			entries := w.generate(rnd)
			var all []request
			for i, q := range entries {
				if q.start == i {
					all = append(all, *q)
				}
			}
			text, want := w.render(entries, f), bruteForce(w.model, reference{}, all)
			seen[want]++
			h, s, ops := load(t, w.model, text)
			r, err := h.Check(t.Context(), "")
			require.NoError(t, err, text)
			require.NotEqual(t, verdict.Undecided, r.Checks[0].Outcome, text)
			require.Equal(t, want, r.Verdict != verdict.Invalid, text)
			order, result := s.porcupine(ops)
			require.Equal(t, want, result == legal, text)
			require.Equal(t, want, s.verify(ops, order), text)
		}
		require.Greater(t, min(seen[true], seen[false]), *histories/20, mix)
	}
}

func TestDirectAlgorithmsAgreeWithPorcupine(t *testing.T) {
	for _, mix := range mixes {
		for seed := range *histories / 2 {
			w, rnd := mix.vary(seed, 10+seed%16)
			text := w.render(w.generate(rnd), formats[0])
			_, s, ops := load(t, w.model, text)
			switch order, result := s.direct(ops); result {
			case legal:
				relaxed := has(ops, extend) && strings.Contains(w.mix, "cas") // see appends
				require.True(t, s.verify(ops, order) || relaxed, text)
			case illegal:
				_, want := s.porcupine(ops)
				require.NotEqual(t, legal, want, text)
			case unknown:
				require.True(t, has(ops, extend) && (w.separator == "" || w.values > 0) || has(ops, remove) || s.family == queues && w.values > 0, text)
			}
		}
	}
}

// No reduction turns a linearizable history into a violation.
func TestShrinkingIsSound(t *testing.T) {
	for _, mix := range mixes {
		for seed := range *histories / 10 {
			w, rnd := mix.vary(seed, 14)
			w.faults = 0
			text := w.render(w.generate(rnd), formats[0])
			if _, s, ops := load(t, w.model, text); len(byEnd(ops)) > 0 {
				proof, _ := s.shrink(ops)
				require.False(t, refuted(s.run(proof)), text)
			}
		}
	}
}

func TestVerifyRejectsWrongOrders(t *testing.T) {
	const twoWrites = "0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :write 2\n1 :invoke :read nil\n0 :ok :write 2\n1 :ok :read 1"
	_, s, ops := load(t, "register", twoWrites)
	require.True(t, s.verify(ops, []int{0, 2, 1}))
	for why, order := range map[string][]int{"result": {0, 1, 2}, "time": {1, 0, 2}, "missing": {0, 2}, "twice": {0, 2, 1, 1}} {
		require.False(t, s.verify(ops, order), why)
	}
	_, s, ops = load(t, "queue", "0 :invoke :enqueue 1\n1 :invoke :drain nil\n1 :ok :drain [1]")
	require.True(t, s.verify(ops, []int{0, 1, 2}))
	require.False(t, s.verify(ops, []int{2, 0, 1}))
}

func TestLongHistoriesAreDecided(t *testing.T) {
	for _, w := range append(slices.Clone(mixes), workload{model: "cas-register", mix: "read write cas", values: 5}) {
		w.ops, w.processes, w.timeouts = 2000, 10, 0.05
		if strings.Contains(w.mix, "append") && (w.separator == "" || w.observe) {
			w.ops, w.processes, w.timeouts = 500, 4, 0.002
		}
		for _, want := range []verdict.Verdict{verdict.Valid, verdict.Invalid} {
			h, _, _ := load(t, w.model, w.render(w.generate(rand.New(rand.NewPCG(1, 2))), formats[0]))
			r, err := h.Check(t.Context(), "")
			require.NoError(t, err)
			require.Equal(t, want, r.Verdict, w)
			for _, v := range r.Violations {
				// A queue's proof needs more skipped elements than indeterminate dequeues.
				require.LessOrEqual(t, len(v.History), map[bool]int{false: 12, true: 20}[w.model == "queue"], "%v: %v",
					w, v)
			}
			if w.faults = 0.05; w.values > 0 || w.model == "mutex" {
				w.timeouts = 0 // they would explain anything
			}
		}
	}
}

// Each read needs an indeterminate operation of its own, which no local check can tell.
func TestIndeterminateOperationsAreCounted(t *testing.T) {
	const timeouts = "0 :invoke :write 1\n0 :info :write 1\n0 :invoke :cas [2 1]\n0 :info :cas [2 1]\n"
	const round = "0 :invoke :write 2\n0 :ok :write 2\n0 :invoke :read nil\n0 :ok :read 1\n"
	for rounds, want := range map[int]outcome{100: legal, 101: illegal} {
		_, s, ops := load(t, "cas-register", strings.Repeat(timeouts, 50)+strings.Repeat(round, rounds))
		_, got := s.direct(ops)
		require.Equal(t, want, got)
	}
}
