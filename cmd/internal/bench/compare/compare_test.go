package compare

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/table"
)

// Defaults replace only zero values.
func TestDefaults(t *testing.T) {
	quick := Options{Quick: true, Fill: 5}
	quick.setDefaults()
	require.Equal(t, 5, quick.Fill)
	require.Equal(t, 2*time.Second, quick.Duration)
	full := Options{}
	full.setDefaults()
	require.Equal(t, 5*time.Minute, full.Long)
	require.Equal(t, 1_000_000, full.Fill)
	require.Equal(t, 9, full.expiryRounds)
	fewer := Options{Rounds: 2}
	fewer.setDefaults()
	require.Equal(t, 2, fewer.expiryRounds)
}

// Every row has a goal, and belongs to a stage that measures it.
func TestRows(t *testing.T) {
	c := &comparison{ZooKeeper: "jars", LockLoad: "generators"}
	// Their goal is 0, or relative to an earlier release.
	withoutGoal := []string{"reconnect-expired", "rolling-applied", "clickhouse-loop", replayRow}
	staged := map[string]int{}
	for _, s := range c.stages() {
		for _, row := range s.rows {
			staged[row]++
		}
	}
	for _, row := range selectRows(nil) {
		require.Equal(t, 1, staged[row.Name], row.Name)
		if !slices.Contains(withoutGoal, row.Name) {
			require.NotEqual(t, row.Goal.Ratio > 0, row.Goal.Value > 0, row.Name)
		}
		if row.Lower && row.Goal.Value > 0 {
			require.Less(t, row.Stretch.Value, row.Goal.Value, row.Name)
		}
	}
	require.Len(t, staged, len(rows)+1, "the rows and the sweep")
	require.Len(t, selectRows([]string{"gap", "ls"}), 2)
}

func TestFileSystem(t *testing.T) {
	mounts := []*procfs.MountInfo{
		{MountPoint: "/", FSType: "rootfs"},
		{MountPoint: "/", FSType: "ext4"},
		{MountPoint: "/tmp", FSType: "tmpfs"},
		{MountPoint: "/tmp/disk", FSType: "xfs"},
	}
	for dir, want := range map[string]string{"/home": "ext4", "/tmp/a": "tmpfs", "/tmpfile": "ext4", "/tmp/disk": "xfs", "/tmp/disk/b": "xfs"} {
		require.Equal(t, want, fileSystem(mounts, dir), dir)
	}
	require.Equal(t, "unknown", fileSystem(nil, "/"))
}

func TestBusyShare(t *testing.T) {
	before := procfs.CPUStat{User: 100, System: 50, Idle: 800, Iowait: 50}
	stolen := procfs.CPUStat{User: 110, Nice: 5, System: 60, Idle: 860, Iowait: 50, Steal: 15}
	require.InDelta(t, 0.25, busyShare(before, stolen), 1e-9)
	waiting := procfs.CPUStat{User: 100, System: 50, Idle: 850, Iowait: 100}
	require.InDelta(t, 0.5, busyShare(before, waiting), 1e-9)
	require.Zero(t, busyShare(before, before))
}

// A row has a note if operations failed.
func TestFailedOperationsAreNoted(t *testing.T) {
	c := &comparison{Progress: io.Discard, result: &table.Result{Rows: selectRows([]string{"writes", "gap"})}}
	typical := &measure.Report{Total: measure.OpReport{Acked: 40, Rate: 40}}
	c.addRun("writes", table.Etcd, &measure.Report{Total: measure.OpReport{Acked: 10, Failed: 10}}, typical, typical)
	require.Same(t, typical, c.result.Runs[0].Report)
	c.addRun("gap", table.Etcd, &measure.Report{Total: measure.OpReport{Acked: 90, Failed: 10}})
	require.Equal(t, "etcd: 10 of 100 operations failed", c.result.Row("writes").Note)
	require.Empty(t, c.result.Row("gap").Note)
	require.Len(t, c.result.Runs, 2)
}

// A row has a note where it may be the load generator that was measured.
func TestLoaderLimits(t *testing.T) {
	report := func(rate float64) *measure.Report {
		return &measure.Report{Mix: "get=100", Conns: 16, Total: measure.OpReport{Rate: rate}}
	}
	c := &comparison{Progress: io.Discard, result: &table.Result{Rows: selectRows([]string{"reads"})}}
	c.addLoaderCost(table.ZooKeeper, report(1000))
	c.addRun("reads", table.ZooKeeper, report(100))
	c.addRun("reads", table.Quoll, report(700))
	c.addRun("reads", table.Etcd, report(900)) // whose loader is another
	c.noteLoaderLimits()
	require.Equal(t, "quoll reached 70 % of the load generator's limit, measured against the null server", c.result.Row("reads").Note)
}

// The open loops have the same rate for all systems, one that ZooKeeper can do with ease.
func TestOpenLoopRate(t *testing.T) {
	report := func(rate float64) table.Rounds { return table.Rounds{{Total: measure.OpReport{Rate: rate}}} }
	closed := map[table.System]table.Rounds{table.Quoll: report(900), table.Etcd: report(20)}
	require.InDelta(t, 450, openLoopRate(closed), 0)
	closed[table.ZooKeeper] = report(200)
	require.InDelta(t, 100, openLoopRate(closed), 0)
}

func TestMedian(t *testing.T) {
	values := []float64{3, 1, 2}
	require.InDelta(t, 2, median(values), 0)
	require.Equal(t, []float64{3, 1, 2}, values, "the order of the runs stays")
	require.InDelta(t, 2, median([]float64{2, 1}), 0)
}

// The JVM's response has a line for each class, and the sum at the end.
func TestHistogramTotal(t *testing.T) {
	bytes, ok := histogramTotal("4711:\n num     #instances         #bytes  class name (module)\n" +
		"   1:         12345        1234567  [B (java.base@17)\nTotal        400000      123456789\n")
	require.True(t, ok)
	require.InDelta(t, 123456789, bytes, 0)
	_, ok = histogramTotal("4711:\ncould not attach\n")
	require.False(t, ok)
}

// Snapshots that were there before do not count, and a purge leaves the newest ones.
func TestSnapshotCounter(t *testing.T) {
	dir := t.TempDir()
	write := func(name string) {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "version-2"), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "version-2", name), nil, 0o600))
	}
	write("snapshot.9")
	write("log.1")
	counter := countSnapshots(dir, true)
	for _, name := range []string{"snapshot.a", "snapshot.ff", "snapshot.100", "snapshot.1000"} {
		write(name)
	}
	require.Eventually(t, func() bool {
		left, err := snapshots(dir)
		return err == nil && len(left) == keptSnapshots
	}, 5*time.Second, 10*time.Millisecond)
	begun, err := counter.stop()
	require.NoError(t, err)
	require.Equal(t, 4, begun)
	left, err := snapshots(dir)
	require.NoError(t, err)
	for i, name := range []string{"snapshot.ff", "snapshot.100", "snapshot.1000"} {
		require.Equal(t, name, filepath.Base(left[i]))
	}
	require.FileExists(t, filepath.Join(dir, "version-2", "log.1"))
}

// The warm-up ends on a long plateau. The JVM also passes short ones, and slow rounds.
func TestFlat(t *testing.T) {
	rates := []float64{2, 3, 4.4, 4, 4.3, 4.1, 4.4, 4.2, 4.5, 7, 10, 13, 11, 14.3, 13, 13, 14, 14, 10, 13, 14, 12, 14, 14.5}
	for n := range rates {
		require.False(t, flat(rates[:n]), "after %d rounds", n)
	}
	require.True(t, flat(rates))
}

// Only the samples within the load's window count.
func TestServerCores(t *testing.T) {
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	samples := cpuSamples{{at(0), 0}, {at(1), 2 * time.Second}, {at(3), 3 * time.Second}, {at(4), 5 * time.Second}}
	require.InDelta(t, 0.5, samples.cores(at(1), 2*time.Second), 1e-9)
	require.Zero(t, samples.cores(at(2), time.Second))
}

// The seconds just before and after the failure do not count.
func TestRemainingRate(t *testing.T) {
	require.InDelta(t, 25, remainingRate(&measure.Report{PerSecond: []int64{100, 90, 0, 20, 30}}), 0)
}

func TestSlowdownCancelsDrift(t *testing.T) {
	require.InDelta(t, 1, slowdown([]float64{16, 8, 4, 2, 1}), 1e-9, "only the drift")
	require.InDelta(t, 3, slowdown([]float64{16, 24, 4, 6, 1}), 1e-9)
	require.InDelta(t, 3, slowdown([]float64{100, 3, 1, 3, 1, 3, 1}), 1e-9, "a cold start")
}

func TestEndsInGap(t *testing.T) {
	require.True(t, endsInGap(&measure.Report{LongestGapAt: 1.991, LongestGap: 4009}, 6*time.Second))
	require.False(t, endsInGap(&measure.Report{LongestGapAt: 1.991, LongestGap: 3900}, 6*time.Second))
}

func TestSlowRepeat(t *testing.T) {
	for repeat, want := range map[int]int{1: 1, 3: 1, 4: 2, 9: 3} {
		require.Equal(t, want, (&Options{Repeat: repeat}).slowRepeat())
	}
}

// README.md defines every row, and the manual's tables have the groups, labels and order of table.md.
func TestRowsAreDocumented(t *testing.T) {
	readme, err := os.ReadFile("README.md")
	require.NoError(t, err)
	all := slices.Clone(rows)
	o := &Options{}
	o.setDefaults()
	o.labelRows(all)
	for _, row := range all {
		require.Contains(t, string(readme), "`"+row.Name+"`")
	}
	page, err := os.ReadFile("../../../../docs/reference/PERFORMANCE.md")
	require.NoError(t, err)
	var heading string
	for line := range strings.Lines(string(page)) {
		if title, ok := strings.CutPrefix(line, "## "); ok {
			heading = strings.TrimSpace(title)
		}
		cells := strings.Split(line, " | ")
		if len(cells) != 6 || cells[0] == "| Benchmark" {
			continue
		}
		i := slices.IndexFunc(all, func(row table.Row) bool { return "| "+row.What == cells[0] && row.Group == heading })
		require.GreaterOrEqual(t, i, 0, "unknown or misplaced row: %s", line)
		all = all[i+1:]
	}
	require.Empty(t, all, "the page ends with the last row")
}

func TestEpochOf(t *testing.T) {
	require.EqualValues(t, 2, epochOf(table.Quoll, 0x20000000007))
	require.EqualValues(t, 2, epochOf(table.ZooKeeper, 0x200000007))
}

func TestSoakRunsOnlyOnRequest(t *testing.T) {
	require.False(t, new(Options).wants(soakRow))
	require.Len(t, selectRows([]string{soakRow}), 1)
}

func TestDNSIsSkippedWithoutNamespaces(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	c := &comparison{ctx: t.Context(), dir: t.TempDir(), result: &table.Result{Rows: selectRows([]string{"dns"})}}
	require.NoError(t, c.isolateDNS())
	require.Contains(t, c.result.Row("dns").Note, "skipped: a private network needs root")
}

func TestReconnectSessions(t *testing.T) {
	for limit, want := range map[int]int{1002: 4, 20_000: 38_000, 50_999: 99_998, 51_000: 100_000, 1 << 20: 100_000} {
		n, err := reconnectSessions(100_000, 3, limit)
		require.NoError(t, err)
		require.Equal(t, want, n)
	}
	_, err := reconnectSessions(100_000, 3, 1001)
	require.ErrorContains(t, err, "file descriptors")
	_, err = reconnectSessions(100_000, 2, 1<<20)
	require.ErrorContains(t, err, "three servers")
}

func TestBaselineNeedsARow(t *testing.T) {
	_, err := Run(t.Context(), Options{Baseline: "old", Only: []string{"empty"}})
	require.ErrorContains(t, err, "--baseline applies to none")
}

// With a baseline, the TLS rows get enough rounds for a confidence interval.
func TestTLSRounds(t *testing.T) {
	o := Options{}
	o.setDefaults()
	require.Equal(t, 3, o.tlsRounds(false))
	require.Equal(t, 5, o.tlsRounds(true))
	o.Baseline = "old"
	require.Equal(t, 7, o.tlsRounds(false))
}
