package integration

import (
	"bytes"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/tree"
)

// withUsedNumbers returns a tree whose top-level znodes have had the given numbers of creates.
func withUsedNumbers(t *testing.T, used map[string]int32) *tree.Tree {
	content := tree.New(tree.Options{}).Content()
	var znodes []*tree.Znode
	for z := range content.Znodes {
		znodes = append(znodes, new(*z))
	}
	for path, creates := range used {
		znodes[0].Creates++
		znodes = append(znodes, &tree.Znode{Path: []byte(path), ACL: znodes[0].ACL, Creates: creates})
	}
	content.Znodes = slices.Values(znodes)

	var image bytes.Buffer
	require.NoError(t, content.Write(&image))
	old, err := tree.Restore(tree.Options{}, &image)
	require.NoError(t, err)
	return old
}

func TestSequenceNumbersDoNotRunOutUnannounced(t *testing.T) {
	const tenth = math.MaxInt32 / 10
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		used := map[string]int32{"/lock": math.MaxInt32 - tenth - 1, "/spent": math.MaxInt32 - 1, "/plain": math.MaxInt32}
		e.seed(0, "old", 100, withUsedNumbers(t, used))
		var log logRecorder
		e.recordInfo(&log)
		e.start(0)
		e.settle()
		take := func(parent string) []string {
			e.session(0).requireOK(1, wire.OpCreate, create(parent+"/n", "", wire.EphemeralSequential))
			time.Sleep(time.Second)
			return log.with("sequence numbers")
		}

		e.session(0).requireOK(1, wire.OpCreate, create("/plain/n", "", 0))
		require.Empty(t, take("/lock"))
		require.NotContains(t, e.asks(0, "mntr"), "sequence_numbers_left")
		require.Regexp(t, `WARN.*only if it is a lock or an election.*ClickHouse.*path=/lock\n`, take("/lock")[0])
		require.Empty(t, take("/lock"))
		require.Len(t, take("/spent"), 1)
		require.InDelta(t, tenth-2, e.numbers(0)["quoll_sequence_numbers_left{/lock}"], 0)
		require.Contains(t, e.asks(0, "mntr"), "spent_sequence_numbers_left\t0\n")
		require.NotContains(t, e.asks(0, "diag")+e.asks(0, "srvr"), "/lock")

		time.Sleep(15 * time.Second) // the children's sessions expire
		c := e.session(0)
		c.requireOK(1, wire.OpDelete, deletion("/lock", -1))
		c.requireOK(2, wire.OpCreate, create("/lock", "", 0))
		require.NotContains(t, e.asks(0, "mntr"), "lock_sequence_numbers_left")
	})
}
