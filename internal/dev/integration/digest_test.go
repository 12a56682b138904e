package integration

import (
	"bytes"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/transport/fourletter"
	"quoll/transport/wire"
	"quoll/zab"
)

// falsify rewrites the log of a stopped server with other data and valid checksums.
func (e *ensemble) falsify(i int, old, with string) {
	opts := log.Options{FS: e.disks[i], Dir: "/data", Server: zab.ServerID(i + 1), Autocreate: true, PreallocBytes: 1 << 20}
	l, found, err := log.Open(opts)
	require.NoError(e.t, err)
	require.NoError(e.t, l.Close())
	records := []zab.Record{
		{Kind: zab.RecordAcceptedEpoch, Epoch: found.State.AcceptedEpoch},
		{Kind: zab.RecordCurrentEpoch, Epoch: found.State.CurrentEpoch},
	}
	for _, t := range found.State.Tail {
		data := bytes.ReplaceAll(t.Data, []byte(old), []byte(with))
		records = append(records, zab.Record{Kind: zab.RecordTxn, Zxid: t.Zxid, Data: data})
	}
	names, err := opts.FS.List(opts.Dir)
	require.NoError(e.t, err)
	for _, name := range names {
		if name != startup.QuarantineName {
			require.NoError(e.t, opts.FS.Remove(path.Join(opts.Dir, name)))
		}
	}
	l, _, err = log.Open(opts)
	require.NoError(e.t, err)
	require.NoError(e.t, l.Append(records))
	require.NoError(e.t, l.Sync())
	require.NoError(e.t, l.Close())
}

// diverge restarts all servers, and gives some of them another value of /a, which it creates.
func (e *ensemble) diverge(values map[int]string) {
	s := e.session(0)
	s.requireOK(1, wire.OpCreate, create("/a", "right", 0))
	s.requireOK(2, wire.OpCreate, create("/b", "", 0))
	e.settle()
	require.Contains(e.t, string(e.word(e.leader(), "mntr")), "zk_digest_mismatches_count\t0\n")
	e.restartWith(values)
}

func (e *ensemble) restartWith(values map[int]string) {
	for i := range e.servers {
		e.stop(i)
	}
	for i, value := range values {
		e.falsify(i, "right", value)
	}
	for i := range e.servers {
		e.start(i)
	}
}

func (e *ensemble) requireRight(i int) {
	reply := e.session(i).requireOK(1, wire.OpGetData, plain("/a"))
	require.Contains(e.t, string(reply), "right", "server %d", i+1)
}

// Whether it leads, follows or observes, the server whose tree differs gets the quorum's, once.
func TestDivergedTreeIsReplaced(t *testing.T) {
	for odd := range 4 {
		inEnsemble(t, 3, 1, nil, func(e *ensemble) {
			e.diverge(map[int]string{odd: "wrong"})
			require.Equal(t, []int{odd}, e.supervise(30*time.Second))
			for i := range 4 {
				e.requireRight(i)
				require.Equal(t, i == odd, strings.Contains(string(e.word(i, "mntr")), "quarantined_trees\t1\n"))
			}
			events := startup.Events(log.Options{FS: e.disks[odd], SnapDir: "/data"})
			require.Len(t, events, 1)
			require.Equal(t, startup.Diverged, events[0].Reason)
		})
	}
}

// Two of five are outvoted, and one of them leads.
func TestTwoDivergedTreesAreReplaced(t *testing.T) {
	inEnsemble(t, 5, 0, nil, func(e *ensemble) {
		e.diverge(map[int]string{3: "wrong", 4: "wrong"})
		require.ElementsMatch(t, []int{3, 4}, e.supervise(30*time.Second))
		for i := range 5 {
			e.requireRight(i)
		}
	})
}

// A cause that outlasts the sync takes the server out of service until the operator clears its
// quarantine, and fills no disk.
func TestServerThatDivergesAgainStaysOut(t *testing.T) {
	for odd := range 3 {
		inEnsemble(t, 3, 0, func(c *quoll.Config) { c.ReadOnlyMode = true }, func(e *ensemble) {
			e.diverge(map[int]string{odd: "wrong"})
			require.Equal(t, []int{odd}, e.supervise(10*time.Second))
			e.restartWith(map[int]string{odd: "wrong"})
			require.Equal(t, []int{odd}, e.supervise(30*time.Second))
			require.False(t, e.serves(odd))
			require.Equal(t, fourletter.Diverged, fourletter.ReadDiag(string(e.word(odd, "diag"))).Condition)
			require.NotEqual(t, "ro", string(e.word(odd, "isro")))
			e.requireRight((odd + 1) % 3)

			e.stop(odd)
			e.start(odd)
			for range 300 { // a restart must not bring the wrong tree back, however briefly
				time.Sleep(50 * time.Millisecond)
				require.False(t, e.serves(odd))
				require.NotEqual(t, "ro", string(e.word(odd, "isro")))
			}

			e.stop(odd)
			events := startup.Events(log.Options{FS: e.disks[odd], SnapDir: "/data"})
			require.Len(t, events, 2)
			for _, event := range events {
				names, err := e.disks[odd].List(event.Dir)
				require.NoError(t, err)
				for _, name := range names {
					require.NoError(t, e.disks[odd].Remove(path.Join(event.Dir, name)))
				}
			}
			e.start(odd)
			require.Empty(t, e.supervise(10*time.Second))
			e.requireRight(odd)
		})
	}
}

// Without a quorum that agrees, the leader only names the servers. An observer is no part of one.
func TestDivergedTreesWithoutAQuorumAreReported(t *testing.T) {
	inEnsemble(t, 3, 1, nil, func(e *ensemble) {
		e.diverge(map[int]string{0: "wrong", 1: "false"})
		require.Empty(t, e.supervise(30*time.Second))
		mntr := string(e.word(e.leader(), "mntr"))
		require.NotContains(t, mntr, "zk_digest_mismatches_count\t0\n")
		require.Regexp(t, `zk_[12]_diverged\t1\n`, mntr) // a leader that is one of them names only itself
		e.session(0).requireOK(1, wire.OpCreate, create("/c", "", 0))
	})
}
