package linear

import (
	"cmp"
	"flag"
	"hash/maphash"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"quoll/jepsen/verdict"
)

var benchDir = flag.String("dir", "", "keep the benchmarks' histories in this directory, and reuse them")

var benchmarks = []struct {
	name string
	workload
}{
	{"unique", workload{model: "cas-register", mix: "read write cas", ops: 1e6}},
	{"stale", workload{model: "cas-register", mix: "read write cas", ops: 1e6, staleRead: true}},
	{"five", workload{model: "cas-register", mix: "read write cas", ops: 1e5, values: 5}},
	{"keys", workload{model: "cas-register", mix: "read write cas", ops: 1e6, values: 5, perKey: 100}},
	{"append", workload{model: "kv", mix: "read append", ops: 1e5, perKey: 1000, separator: " "}},
	{"long", workload{model: "kv", mix: "append", ops: 1e5, readEvery: 1000, separator: " "}},
	{"counter", workload{model: "counter", mix: "add read", ops: 1e5, amounts: []int{1}}},
	{"queue", workload{model: "queue", mix: "enqueue dequeue", ops: 1e5}},
	{"set", workload{model: "set", mix: "add", ops: 1e5, readEvery: 1000}},
	{"removals", workload{model: "set", mix: "add add remove", ops: 1e5, readEvery: 1000}},
}

// fromFile measures reading and checking each history.
func fromFile(b *testing.B, check func(b *testing.B, h *History, valid bool)) {
	for _, c := range benchmarks {
		b.Run(c.name, func(b *testing.B) {
			name := filepath.Join(cmp.Or(*benchDir, b.TempDir()), c.name+".edn")
			if _, err := os.Stat(name); err != nil {
				c.processes, c.timeouts = 10, 0.05
				require.NoError(b,
					os.WriteFile(name, []byte(c.render(c.generate(rand.New(rand.NewPCG(1, 2))), formats[0])), 0o600))
			}
			for b.Loop() {
				f, err := os.Open(name)
				require.NoError(b, err)
				h, err := Read(name, f, c.model)
				require.NoError(b, cmp.Or(err, f.Close()))
				check(b, h, !c.staleRead)
			}
		})
	}
}

func BenchmarkCheck(b *testing.B) {
	fromFile(b, func(b *testing.B, h *History, valid bool) {
		r, err := h.Check(b.Context(), "")
		require.NoError(b, err)
		require.Equal(b, map[bool]verdict.Verdict{true: verdict.Valid, false: verdict.Invalid}[valid], r.Verdict)
	})
}

// BenchmarkPorcupine gives Porcupine the same parsed operations. It stops at 4 GiB of states for one
// key, or after a minute.
func BenchmarkPorcupine(b *testing.B) {
	fromFile(b, func(b *testing.B, h *History, _ bool) {
		decided, deadline := 1.0, time.Now().Add(time.Minute)
		for _, x := range h.objects {
			ops := make([]porcupine.Operation, len(x.ops))
			for i, o := range x.ops {
				ops[i] = porcupine.Operation{Input: &x.ops[i], Call: int64(o.start), Return: int64(o.end)}
			}
			initial, apply := search{family: h.model.family, text: h.symbols.text}.machine(x.ops)
			left, seed := int64(4<<30), maphash.MakeSeed()
			result := porcupine.CheckOperationsTimeout(porcupine.Model{
				Init: func() any { return initial },
				Hash: func(state any) uint64 { return maphash.String(seed, state.(string)) },
				Equal: func(x, y any) bool {
					if x == y { // a known state takes no memory
						left += int64(100 + len(x.(string)) + len(ops)/8)
					}
					return x == y
				},
				Step: func(state, input, _ any) (bool, any) {
					if left < 0 {
						return false, state
					}
					next, ok := apply(state.(string), input.(*operation))
					if ok {
						left -= int64(100 + len(next) + len(ops)/8)
					}
					return ok, next
				},
			}, ops, max(time.Until(deadline), 1))
			if result == porcupine.Unknown || left < 0 {
				decided = 0
				break
			}
		}
		b.ReportMetric(decided, "decided")
	})
}
