package compare

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/bench/table"
	"quoll/jepsen/cluster"
)

// ZooKeeper's heap grows with the tree, and is never smaller than in the other stages.
func TestClickHouseHeap(t *testing.T) {
	for large, want := range map[int]string{1_000_000: "-Xmx3906m", 20_000: "-Xmx2048m"} {
		var o cluster.Options
		(&comparison{Large: large}).configureClickHouse(&ensemble{system: table.ZooKeeper}, &o)
		require.Equal(t, []string{"env", "_JAVA_OPTIONS=" + want}, o.Prefix(0))
	}
}

// Only complete snapshots count.
func TestNewestSnapshot(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		file string
		want uint64
	}{
		{"log.0000010000000001", 0},
		{"snapshot.00000100000000ff", 0x100000000ff},
		{"snapshot.0000010000000009", 0x100000000ff},
		{"unfinished.snapshot.0000010000000100", 0x100000000ff},
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, step.file), nil, 0o600))
		newest, err := newestSnapshot(dir)
		require.NoError(t, err)
		require.Equal(t, step.want, newest, step.file)
	}
}

func TestLoggedAfter(t *testing.T) {
	n, err := loggedAfter(0x20000000005, 0x20000000007)
	require.NoError(t, err)
	require.Equal(t, 2, n)
	n, err = loggedAfter(0, 0x10000000007)
	require.NoError(t, err)
	require.Equal(t, 7, n)
	_, err = loggedAfter(0x10000000005, 0x20000000007)
	require.ErrorContains(t, err, "election")
}
