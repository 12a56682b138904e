package startup

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/log"
)

func TestEventsSince(t *testing.T) {
	o := log.Options{SnapDir: filepath.ToSlash(t.TempDir())}
	names := []string{"0001-20260301T115959Z-corrupt-a-0x1", "0002-20260301T120000Z-abandoned-a-0x1"}
	for _, name := range append([]string{""}, names...) { // earlier releases had no subdirectories
		dir := filepath.Join(o.SnapDir, QuarantineName, name)
		require.NoError(t, os.MkdirAll(dir, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "snapshot.0000000000000001"), nil, 0o600))
	}
	require.Len(t, Events(o), 3)

	noon := time.Date(2026, 3, 1, 13, 0, 0, 999e6, time.FixedZone("CET", 3600))
	require.Equal(t, names, EventsSince(Events(o), noon.Add(-time.Second)))
	require.Equal(t, names[1:], EventsSince(Events(o), noon))
	require.Empty(t, EventsSince(Events(o), noon.Add(time.Second)))
}
