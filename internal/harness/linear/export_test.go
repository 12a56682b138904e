package linear_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/harness/linear"
	"quoll/jepsen/history"
	"quoll/jepsen/sim"
	"quoll/jepsen/verdict"
	"quoll/transport/wire"
)

// The export of a correct ensemble under faults is linearizable.
func TestKnossosExportOfSimulatedRuns(t *testing.T) {
	for seed, workload := range []string{"register", "append", "mixed"} {
		plan := sim.Draw(uint64(seed+1), sim.Limits{Workload: workload})
		var text strings.Builder
		registers, err := linear.NewRegisters(sim.Run(plan, nil).History, false)
		require.NoError(t, err, workload)
		for _, path := range registers.Paths() {
			require.True(t, knossosAccepts(t, registers, path), "%s %s", workload, path)
		}
		_, err = registers.WriteIndependent(&text)
		require.NoError(t, err, workload)
		r := check(t, "cas-register", text.String())
		require.NotEqual(t, verdict.Invalid, r.Verdict, "%s: %v", workload, r.Violations)
		require.True(t, workload == "mixed" || r.Verdict == verdict.Valid, "%s: %s", workload, r.Reason)
	}
}

func TestExportOfStaleRead(t *testing.T) {
	r := history.Recorder{Now: func() int64 { return 1 }}
	do := func(op history.Op, result history.Result) {
		op.Path = "/list"
		r.Return(r.Call(history.Operation{Op: op}), 0, result)
	}
	do(history.Op{Kind: wire.OpCreate}, history.Result{})
	do(history.Op{Kind: wire.OpSetData, Data: []byte("a ")}, history.Result{})
	do(history.Op{Kind: wire.OpGetData}, history.Result{}) // may be stale
	do(history.Op{Kind: wire.OpSync}, history.Result{})
	r.Call(history.Operation{Op: history.Op{Kind: wire.OpSetData, Path: "/list", Data: []byte("a b "), Version: 1}})
	do(history.Op{Kind: wire.OpGetData}, history.Result{})

	var elle, knossos strings.Builder
	_, err := linear.WriteElle(&elle, &r.History)
	require.NoError(t, err)
	require.Equal(t, `{:index 0, :time 1000, :process 0, :type :invoke, :f :txn, :value [[:append 1 2]]}
{:index 1, :time 1000, :process 0, :type :ok, :f :txn, :value [[:append 1 2]]}
{:index 2, :time 1000, :process 0, :type :invoke, :f :txn, :value [[:r 1 nil]]}
{:index 3, :time 1000, :process 1, :type :invoke, :f :txn, :value [[:append 1 3]]}
{:index 4, :time 1000, :process 0, :type :ok, :f :txn, :value [[:r 1 []]]}
{:index 5, :time 1000, :process 1, :type :info, :f :txn, :value [[:append 1 3]]}
`, elle.String())
	registers, err := linear.NewRegisters(&r.History, false)
	require.NoError(t, err)
	require.False(t, knossosAccepts(t, registers, "/list"))
	_, err = registers.WriteKnossos(&knossos, "/list")
	require.NoError(t, err)
	require.Contains(t, knossos.String(), `:type :ok, :f :cas, :value ["" "a "]}`)
	require.Equal(t, verdict.Invalid, check(t, "cas-register", knossos.String()).Verdict)
}
