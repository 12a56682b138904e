package campaign

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/history"
	"quoll/transport/wire"
)

func TestSuccessesCountEachOperationOnce(t *testing.T) {
	r := history.Recorder{Now: func() int64 { return 1 }}
	r.Dial(history.Conn{})
	for _, kind := range []wire.Op{wire.OpCreate, wire.OpSetData, wire.OpSetData, wire.OpSync, wire.OpGetChildren} {
		r.Return(r.Call(history.Operation{Op: history.Op{Kind: kind, Path: "/a"}}), 0, history.Result{})
	}
	for workload, want := range map[string]string{
		"register": "3 writes (including 2 setData calls), 1 reads, 1 syncs",
		"set":      "3 writes, 1 reads (including 1 getChildren calls)",
	} {
		record := Record{Workload: workload, Clients: 1, History: &r.History}
		require.Equal(t, "successful operations: "+want, record.successes())
	}
}
