//go:build unix

package storage

import (
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func modeOf(t *testing.T, name string) fs.FileMode {
	info, err := os.Stat(name)
	require.NoError(t, err)
	return info.Mode() &^ fs.ModeDir
}

func TestNewDataIsClosedToOtherUsers(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	parent, dirs := t.TempDir()+"/parent", NewDirectories(t.Context(), slog.New(slog.DiscardHandler))
	require.NoError(t, dirs.MkdirAll(parent+"/data/"))
	require.EqualValues(t, 0o755, modeOf(t, parent))
	require.EqualValues(t, 0o750, modeOf(t, parent+"/data"))

	lock, err := dirs.Lock(parent + "/data/LOCK")
	require.NoError(t, err)
	defer lock.Close()
	f, err := dirs.Create(parent + "/data/log.1")
	require.NoError(t, err)
	require.NoError(t, f.Close())
	require.EqualValues(t, 0o640, modeOf(t, parent+"/data/log.1"))
}

func TestExistingDataIsClosedToOtherUsers(t *testing.T) {
	for name, c := range map[string]struct {
		foreign       string
		before, after fs.FileMode // of the directory
	}{
		"alone":            {"lost+found", 0o755, 0o750},
		"with a group":     {"lost+found", 0o775 | fs.ModeSetgid, 0o770 | fs.ModeSetgid},
		"beside ZooKeeper": {"version-2", 0o755, 0o755},
		"writable by all":  {"lost+found", 0o777 | fs.ModeSticky, 0o777 | fs.ModeSticky},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			want := map[string]fs.FileMode{
				"log.1": 0o660, "snapshot.1": 0o660, "unfinished.1": 0o660, "seed.2": 0o660, "quarantine": 0o660, "serverlist": 0o660,
				"myid": 0o664, c.foreign: 0o664,
			}
			for file := range want {
				require.NoError(t, os.WriteFile(filepath.Join(dir, file), nil, 0o600))
				require.NoError(t, os.Chmod(filepath.Join(dir, file), 0o664))
			}
			require.NoError(t, os.Chmod(dir, c.before))

			lock, err := NewDirectories(t.Context(), slog.New(slog.DiscardHandler)).Lock(dir + "/LOCK")
			require.NoError(t, err)
			defer lock.Close()
			for file, mode := range want {
				require.Equal(t, mode, modeOf(t, filepath.Join(dir, file)), file)
			}
			require.Equal(t, c.after, modeOf(t, dir))
		})
	}
}
