package datacmd

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/cmd/internal/clitest"
	"quoll/internal/data/restore"
	"quoll/internal/data/source"
	_ "quoll/internal/dev/proptest"
	"quoll/internal/memory"
)

func TestFollowingTheAdviceEndsTheBudgetWarning(t *testing.T) {
	advice := regexp.MustCompile(`at least (\w+)`)
	rapid.Check(t, func(t *rapid.T) {
		budget, configured := rapid.Int64Range(1<<20, 1<<36).Draw(t, "budget"), rapid.Bool().Draw(t, "configured")
		used := budget + rapid.Int64Range(-budget/6, budget).Draw(t, "excess")
		b := expectedBudget{limit: memory.Limit(3 * budget)}
		if configured {
			b = expectedBudget{configured: budget}
		}
		warning, full := b.check(used)
		require.Equal(t, used >= budget, full)
		advised, err := memory.ParseBudget(advice.FindStringSubmatch(warning)[1])
		require.NoError(t, err)
		raised := expectedBudget{limit: memory.Limit(advised)}
		if configured {
			raised = expectedBudget{configured: advised}
		}
		for _, roomy := range []expectedBudget{raised, {}, {configured: -1, limit: b.limit}} {
			warning, _ = roomy.check(used + used/6) // after some growth
			require.Empty(t, warning)
		}
	})
}

func TestImportReportsTheFootprintOfTheTree(t *testing.T) {
	dir := zooKeeper(t)
	s, err := source.Open(t.Context(), dir, source.Options{ZooKeeper: true})
	require.NoError(t, err)
	defer s.Close()
	built, err := restore.FromZooKeeper(s.Source.(*source.ZooKeeper).State)
	require.NoError(t, err)
	require.Equal(t, built.Footprint(), imported(t, dir, t.TempDir()).MemoryBytes)
}

func TestToolsCompareTheTreeWithTheBudget(t *testing.T) {
	const full = "of a data budget of 1 MiB (quoll.dataBudget), so writes that add data would fail"
	m, data := newMachines(t, 1)[0], t.TempDir()
	for _, path := range []string{"/a", "/b"} {
		once(t, data, "create "+path+" "+strings.Repeat("x", 900_000))
	}
	require.NoError(t, os.RemoveAll(m.top+"/zk/version-2"))
	must(t, "export", "--format", "zookeeper", data, m.top+"/zk")
	m.write("zk/version-2/log.1", "ZKLG\x00\x00\x00\x02"+strings.Repeat("\x00", 8)) // only the header

	m.refuses(full, "check", m.zooKeeper, m.quoll, "-Dquoll.dataBudget=1MiB")
	require.Contains(t, must(t, "migrate", "check", m.zooKeeper, m.quoll, "-Dquoll.dataBudget=2MiB"), "little room")
	require.NotContains(t, must(t, "migrate", "check", m.zooKeeper, m.quoll, "-Dquoll.dataBudget=3MiB"), "data budget")
	m.refuses("a third of a memory limit of 4 MiB", "check", m.zooKeeper, m.quoll, "--memory-limit=4M")
	require.NotContains(t, must(t, "migrate", "check", m.zooKeeper, m.quoll, "--memory-limit=off"), "data budget")
	require.Contains(t, must(t, "migrate", "check", m.zooKeeper, m.quoll, "--memory-limit=1G", "-Dquoll.dataBudget=1G"), "more than half")

	m.write("quoll.cfg", "dataDir="+t.TempDir()+"\nquoll.dataBudget=40\n")
	require.Contains(t, clitest.Invoke(t, "", "restore", data, m.quoll).Err, "a server will reject quoll.dataBudget")

	for _, args := range [][]string{{"restore", data}, {"import", m.zooKeeper}, {"migrate", "in", m.zooKeeper}} {
		m.write("quoll.cfg", "dataDir="+t.TempDir()+"\nquoll.dataBudget = 1MiB \r\n"+m.lines)
		r := clitest.Invoke(t, "", append(args, m.quoll)...)
		require.Zero(t, r.Code, r.Err)
		require.Contains(t, r.Err, full)
	}
}
