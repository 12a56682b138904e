package datacmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

func TestTruncatedArchive(t *testing.T) {
	h, archive := newHost(t), t.TempDir()
	h.run(t, "create /a", "create /b", "create /c")
	must(t, "archive", "--once", h.zooCfg, archive)
	run := filepath.Join(archive, "run.000001")
	info, err := os.Stat(filepath.Join(run, "log.0000000001"))
	require.NoError(t, err)
	require.NoError(t, os.Truncate(filepath.Join(run, info.Name()), info.Size()/2))
	for _, name := range []string{archive, run} {
		fails(t, "the archive is truncated", "restore", name, t.TempDir())
		fails(t, "the archive is truncated", "inspect", name)
	}
	require.NotContains(t, clitest.Invoke(t, "", "inspect", archive).Out, "last copied at")
}

// The advice for a copied directory works, and a zoo.cfg never leads elsewhere unnoticed.
func TestCopiedSource(t *testing.T) {
	h, data, logs, to := newHost(t), t.TempDir(), t.TempDir(), t.TempDir()
	h.run(t, "create /app old")
	require.NoError(t, os.CopyFS(data, os.DirFS(h.cfg.DataDir)))
	require.NoError(t, os.CopyFS(logs, os.DirFS(h.cfg.DataLogDir)))
	h.run(t, "set /app new")
	fails(t, "with --log-dir", "backup", data, t.TempDir())
	fails(t, "with --source-log-dir", "restore", data, to)
	must(t, "restore", data, to, "--source-log-dir", logs)
	require.Equal(t, "old", must(t, "inspect", to, "--path", "/app", "--data"))
	s, _ := standalone(t)
	must(t, "restore", data, "--source-log-dir", logs, "--path", "/app", "--server", s.Server)
	require.Equal(t, "old", s.Must("get /app"))

	for _, args := range [][]string{
		{"inspect", h.zooCfg},
		{"fsck", h.zooCfg},
		{"recover", "--dry-run", h.zooCfg},
		{"backup", h.zooCfg, t.TempDir()},
		{"restore", h.zooCfg, t.TempDir()},
		{"archive", "--once", h.zooCfg, t.TempDir()},
	} {
		require.Contains(t, clitest.Invoke(t, "", args...).Err, "reading dataDir "+h.cfg.DataDir+" and the log in "+h.cfg.DataLogDir, args)
	}
}

func TestArchiveInADataDirectory(t *testing.T) {
	a, b := newHost(t), newHost(t)
	a.run(t, "create /who a")
	must(t, "archive", "--once", a.zooCfg, b.cfg.DataDir) // nothing marks it yet
	fails(t, "holds an archive", "backup", b.zooCfg, t.TempDir())
	b.run(t, "create /who b")
	fails(t, "is a data directory", "archive", "--once", a.zooCfg, b.cfg.DataDir)
	for _, name := range []string{b.zooCfg, b.cfg.DataDir} {
		require.Equal(t, "b", must(t, "inspect", name, "--path", "/who", "--data"))
	}
}

func TestWrongDestinations(t *testing.T) {
	h, backups := newHost(t), t.TempDir()
	t.Chdir(t.TempDir())
	h.run(t, "create /a")
	must(t, "backup", h.zooCfg, backups+"/")
	fails(t, "holds backups", "restore", h.zooCfg, backups, "--aside")
	fails(t, "holds a zoo.cfg", "restore", h.zooCfg, filepath.Dir(h.zooCfg))
	fails(t, "no such file", "restore", h.zooCfg, "zoo.cgf")
	fails(t, "not an existing directory", "backup", h.zooCfg, "nightly/")
	for _, args := range [][]string{
		{"restore", h.zooCfg, ""},
		{"restore", "", "new"},
		{"backup", h.zooCfg, ""},
		{"archive", "--once", h.zooCfg, ""},
		{"restore", h.zooCfg, "--path", "", "--server", clitest.ClosedPort(t)},
	} {
		r := clitest.Invoke(t, "", args...)
		require.Equal(t, cli.ExitUsage, r.Code, args)
		require.Contains(t, r.Err, "is empty", args)
	}
	left, err := os.ReadDir(".")
	require.NoError(t, err)
	require.Empty(t, left)
	must(t, "restore", h.zooCfg, "new/")
}

// The data that a restore has replaced can be read from the quarantine directories.
func TestReadQuarantine(t *testing.T) {
	for _, separate := range []bool{true, false} {
		h, first, second := newHost(t), filepath.Join(t.TempDir(), "first"), filepath.Join(t.TempDir(), "second")
		if !separate {
			h.cfg.DataLogDir = h.cfg.DataDir
		}
		h.run(t, "create /app old")
		must(t, "backup", h.cfg.DataDir, first)
		must(t, "restore", first, h.cfg.DataDir, "--aside")
		for _, dir := range []string{h.cfg.DataDir, h.cfg.DataLogDir} { // from here on the data have a snapshot
			require.NoError(t, os.RemoveAll(filepath.Join(dir, "quarantine")))
		}
		h.run(t, "set /app new")
		must(t, "restore", first, h.cfg.DataDir, "--aside")
		must(t, "backup", filepath.Join(h.cfg.DataDir, "quarantine"), second, "--log-dir", filepath.Join(h.cfg.DataLogDir, "quarantine"))
		require.Equal(t, "new", must(t, "inspect", second, "--path", "/app", "--data"))

		h.run(t, "set /app newer")
		must(t, "restore", first, h.cfg.DataDir, "--aside")
		choices := strings.Split(clitest.Invoke(t, "", "inspect", filepath.Join(h.cfg.DataDir, "quarantine")).Err,
			"\n  ")
		require.Len(t, choices, 3)
		for i, want := range []string{"new", "newer"} {
			require.Equal(t, want, must(t, "inspect", strings.Trim(choices[1+i], "'\n"), "--path", "/app", "--data"))
		}
	}
}
