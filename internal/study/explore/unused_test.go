package explore

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	healthy    = "ensemble list=ABC\nfsync instant\nestablish A B C\n"
	leaderless = "ensemble list=ABC\nfsync instant\nstart A\n"
	withSpare  = "ensemble voters=4 list=ABC\nfsync instant\nestablish A B C\n"
	twoVoters  = "ensemble voters=2 list=AB\nfsync instant\nestablish A B\n"
)

// Each bound is reported if no run reaches it, and is not once the remedy has been applied.
func TestUnusedBounds(t *testing.T) {
	for _, c := range [][3]string{
		{healthy, "elections=1", "elections=1: no election"},
		{healthy, "elections=1 timeouts=1", ""},
		{twoVoters, "elections=1 crashes=1", ""},
		{leaderless, "elections=2", "elections=2: at most 1 election"},
		{leaderless, "elections=2 timeouts=1", ""},
		{leaderless, "writes=1 syncs=1", "writes=1: no write, syncs=1: no sync"},
		{healthy, "writes=1 syncs=1 forwarded", ""},
		{healthy, "forwarded silent", "silent: no silent recovery, forwarded: no forwarded write"},
		{leaderless, "crashes=1 timeouts=1", "crashes=1: no restart, timeouts=1: no timeout"},
		{"ensemble voters=1 list=A\nestablish A\n", "lost-disks=1", "lost-disks=1: no lost disk"},
		{healthy, "lost-disks=1 silent", ""},
		{leaderless, "snapshots=1", "snapshots=1: no snapshot"},
		{healthy, "snapshots=1", ""},
		{withSpare, "reconfig=AD", "reconfig=AD: no membership change"},
		{healthy, "reconfig=AB", ""},
		{twoVoters, "timeouts=1 early", "early: no early link"},
		{twoVoters, "timeouts=1 elections=1 early", ""},
		{"election voters=5\n", "elections=2", "elections=2: at most 1 election"},
		{"election voters=5\n", "elections=1", ""},
	} {
		script := c[0] + "explore outcomes " + c[1]
		r, err := run(t.Context(), script, options{})
		require.NoError(t, err, script)
		var got []string
		for _, u := range r.unused {
			got = append(got, u.bound+": "+u.finding)
		}
		require.Equal(t, c[2], strings.Join(got, ", "), script)
	}
}

// A search that ends early might have used its bounds later.
func TestUnfinishedSearchReportsNoUnusedBound(t *testing.T) {
	r, err := run(t.Context(), healthy+"explore elections=15 writes=15 crashes=15", options{Memory: 1 << 20})
	require.NoError(t, err)
	require.Equal(t, Incomplete, r.Verdict)
	require.Empty(t, r.unused)
}

func TestVerdictNamesUnusedBounds(t *testing.T) {
	execute := func(script string) (Verdict, string) {
		file := filepath.Join(t.TempDir(), "mine.trace")
		require.NoError(t, os.WriteFile(file, []byte(script), 0o600))
		var out strings.Builder
		command := Command{Profiles: []string{file}, For: time.Hour, Memory: "off"}
		verdict, err := command.Execute(t.Context(), &out, io.Discard)
		require.NoError(t, err)
		return verdict, out.String()
	}

	verdict, out := execute(unsafeQuorums + "explore outcomes elections=1 writes=1")
	require.Equal(t, Complete, verdict)
	require.Regexp(t, `\ncomplete: .*, but no election\n  .*mine.trace has .*add timeouts=1 or crashes=1\n$`, out)

	verdict, out = execute(leaderless + "explore writes=1")
	require.Equal(t, Inconclusive, verdict)
	require.Regexp(t, `\ninconclusive: .*\n  .*mine.trace has no write despite writes=1`, out)

	_, out = execute(healthy + "explore writes=1")
	require.True(t, strings.HasSuffix(out, "\ncomplete: no unexpected violation within the bounds\n"), out)
}
