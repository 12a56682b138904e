package startup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/zab"
	"quoll/zab/lineage"
	"quoll/zab/membership"
)

// everyKey is a file with all the lines that v0.11.0 reads.
const everyKey = `read=1
since=2
server.1=a:1:2:participant
version=0
#ensemble=0
#edited=3
#edit=4
#peers=true
#copy=true
#forced=1f 17
#ignored=8 a
#keeper=true
#uneditedvoters=true
#uneditedlist=true
#config=5
#then.server.1=a:1:2:participant
#then.version=9
#then.#ensemble=7`

// everyField returns the state that everyKey stores.
func everyField() ListState {
	servers := []membership.Server{{ID: 1, Address: "a:1:2"}}
	return ListState{
		BootstrapList: &membership.List{Servers: servers}, VotersBase: 2, ListBase: 4,
		Forced: replica.Forced{HistoryID: 0x1f, Epoch: 17}, Ignored: []lineage.ID{8, 10}, KeeperExtensions: true,
		Voters: 1, Edited: 3, List: 5, UneditedVoters: true, UneditedList: true, Peers: true, Copy: true,
		Baseline: &membership.List{Servers: servers, Version: 9, HistoryID: 7},
	}
}

func TestListStateFormat(t *testing.T) {
	s := everyField()
	require.Equal(t, everyKey, s.Text())
	require.Equal(t, s, parseListState(everyKey))
}

func TestIrregularListStateFiles(t *testing.T) {
	unchanged := func(*ListState) {}
	zero := func(s *ListState) { *s = ListState{} }
	for name, c := range map[string]struct {
		from, to string
		effect   func(*ListState)
	}{
		"empty file":          {everyKey, "", zero},
		"bad digest":          {"read=1", "read=x", zero},
		"bad zxid":            {"since=2", "since=", zero},
		"bad bootstrap list":  {"\nversion=0", "\nversion", zero},
		"unknown key":         {"#config", "#future=1\n#config", unchanged},
		"repeated key":        {"#config", "#peers=false\n#config", unchanged},
		"key without a value": {"#peers", "#peers\n#peers", unchanged},
		"key before the list": {"since=2", "since=2\n#peers=false", unchanged},
		"bad peers":           {"#peers=true", "#peers=1", func(s *ListState) { s.Peers = false }},
		"no copy":             {"#copy=true", "", func(s *ListState) { s.Copy = false }},
		"no uneditedlist":     {"#uneditedlist=true", "", func(s *ListState) { s.UneditedList = false }},
		"bad ignored history": {"=8 a", "=x a", func(s *ListState) { s.Ignored = []lineage.ID{10} }},
		"bad baseline":        {"version=9", "version=", func(s *ListState) { s.Baseline = nil }},
		"no edit":             {"#edit=4", "", func(s *ListState) { s.Edited, s.ListBase = 5, 9 }},
	} {
		want := everyField()
		c.effect(&want)
		require.Equal(t, want, parseListState(strings.Replace(everyKey, c.from, c.to, 1)), name)
	}
}

// releasedListState returns a file that the binary of a release wrote. v0.1.0 had none, and the
// samples of v0.4.0 to v0.11.0 all have the same keys.
func releasedListState(t testing.TB, name string) string {
	text, err := os.ReadFile(filepath.Join("testdata", "serverlist", name))
	require.NoError(t, err)
	return string(text)
}

func TestReleasedListStateFiles(t *testing.T) {
	const first zab.Zxid = 0x10000000001
	for name, want := range map[string]struct {
		list            uint64
		history         lineage.ID
		peers, unedited bool
	}{
		"v0.2.0-member":      {0x6715ec07f28f28ac, 0xaeaae90ea05a5079, false, false},
		"v0.3.0-member":      {0x6715ec07f28f28ac, 0xbe8c50c505965193, true, false},
		"v0.11.0-member":     {0x3e38f37ceebbf5d0, 0xf6827bfabb350c75, true, true},
		"v0.11.0-standalone": {0xaf0bceadeffbc618, 0xb42122cddf76ac73, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			text := releasedListState(t, name)
			s := parseListState(text)
			require.Equal(t, []uint64{want.list, want.list}, []uint64{s.List, s.Edited})
			require.Equal(t, []zab.Zxid{first, first}, []zab.Zxid{s.VotersBase, s.ListBase})
			require.Equal(t, want.history, s.Baseline.HistoryID)
			require.Equal(t, want.peers, s.Peers)
			require.Equal(t, []bool{want.unedited, want.unedited}, []bool{s.UneditedVoters, s.UneditedList})
			if strings.HasPrefix(name, "v0.11.0") {
				require.Equal(t, text, s.Text(), "a rollback must find the bytes that it wrote")
			}
		})
	}
}

// Whatever a server reads from a file, it reads the same again after it has rewritten the file.
func FuzzListState(f *testing.F) {
	f.Add(everyKey)
	f.Add(releasedListState(f, "v0.2.0-member"))
	f.Add(releasedListState(f, "v0.11.0-standalone"))
	f.Fuzz(func(t *testing.T, text string) {
		s := parseListState(text)
		if s.BootstrapList == nil {
			require.Zero(t, s)
			return
		}
		again := parseListState(s.Text())
		if s.Forced.Epoch == 0 {
			s.Forced.HistoryID = 0 // it is not written without an epoch
		}
		// Package membership normalizes the lists, and has its own fuzz target.
		s.BootstrapList, s.Baseline = again.BootstrapList, again.Baseline
		require.Equal(t, s, again)
	})
}
