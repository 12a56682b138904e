package linear_test

import (
	"math"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"quoll/internal/harness/linear"
	"quoll/jepsen/history"
	"quoll/jepsen/verdict"
	"quoll/transport/wire"
)

var (
	knossosEntry = regexp.MustCompile(`^\{:index \d+, :time \d+, :process (\d+), :type :(\w+), :f :(\w+), :value (.*)\}\n$`)
	knossosPair  = regexp.MustCompile(`^\[("(?:\\.|[^"\\])*") (.*)\]$`)
)

// knossosAccepts applies Knossos's rules to an export, with none of this package's code: the file is one
// register that begins as nil, a read of nil matches any value, failed operations are dropped, and a
// process never follows an indeterminate one with another. It also checks the prediction.
func knossosAccepts(t *testing.T, registers *linear.Registers, path string) bool {
	t.Helper()
	var text strings.Builder
	_, err := registers.WriteKnossos(&text, path)
	require.NoError(t, err)

	var ops []porcupine.Operation
	invoked, now := map[string]int64{}, int64(0)
	for line := range strings.Lines(text.String()) {
		now++
		m := knossosEntry.FindStringSubmatch(line)
		require.NotNil(t, m, line)
		process, kind, input := m[1], m[2], [2]string{m[3], m[4]}
		require.Equal(t, kind == "invoke", invoked[process] == 0, line)
		switch {
		case kind == "invoke":
			invoked[process] = now
		case kind == "ok":
			ops = append(ops, porcupine.Operation{Input: input, Call: invoked[process], Return: now})
		case kind == "info" && input[0] != "read":
			ops = append(ops, porcupine.Operation{Input: input, Call: invoked[process], Return: math.MaxInt64, Output: kind})
		}
		if kind == "ok" || kind == "fail" {
			delete(invoked, process)
		}
	}
	accepts := porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return "nil" },
		Step: func(state, input, output any) (bool, any) {
			f, value := input.([2]string)[0], input.([2]string)[1]
			switch f {
			case "write":
				return true, value
			case "read":
				return value == "nil" || value == state, state
			}
			if pair := knossosPair.FindStringSubmatch(value); pair[1] == state {
				return true, pair[2]
			}
			return output == "info", state
		},
	}, ops)

	predicted, err := registers.Predict(t.Context(), path)
	require.NoError(t, err)
	require.Equal(t, map[bool]verdict.Verdict{true: verdict.Valid, false: verdict.Invalid}[accepts], predicted)
	return accepts
}

// Knossos rejects the export exactly if a read that must be linearizable was wrong, also about whether
// the znode exists.
func TestKnossosSeesWrongReads(t *testing.T) {
	for seed := range uint64(300) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		r := history.Recorder{Now: func() int64 { return 1 }}
		do := func(kind wire.Op, data string, result history.Result) {
			op := history.Op{Kind: kind, Path: "/r", Data: []byte(data), Version: wire.AnyVersion}
			r.Return(r.Call(history.Operation{Op: op}), 0, result)
		}
		strict, value, wrong := seed%2 == 0, "", false // "" is a missing znode
		for step := range 8 {
			seen, synced := value, rnd.IntN(2) == 0
			if rnd.IntN(8) == 0 {
				seen = []string{"", "a"}[rnd.IntN(2)]
			}
			if synced {
				do(wire.OpSync, "", history.Result{})
			}
			wrong = wrong || (seen != value && (synced || strict))
			do(wire.OpGetData, "", history.Result{Data: []byte(seen), Code: map[bool]wire.Code{true: wire.NoNode}[seen == ""]})

			kind, next := wire.OpSetData, string(rune('a'+step))
			if value == "" {
				kind = wire.OpCreate
			} else if rnd.IntN(3) == 0 {
				kind, next = wire.OpDelete, ""
			}
			do(kind, next, history.Result{})
			value = next
		}
		registers, err := linear.NewRegisters(&r.History, strict)
		require.NoError(t, err)
		require.Equal(t, !wrong, knossosAccepts(t, registers, "/r"), seed)
	}
}
