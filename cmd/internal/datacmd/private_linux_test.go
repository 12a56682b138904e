package datacmd

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCopiesAreAsPrivateAsTheirSource(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	h, file := newHost(t), filepath.Join(t.TempDir(), "backup")
	h.run(t, "create /secret x")
	modeAfter := func(args ...string) os.FileMode {
		syscall.Umask(0o022)
		must(t, args...)
		names, _ := filepath.Glob(h.cfg.DataDir + "/snapshot.*")
		require.Len(t, names, 1)
		info, err := os.Stat(names[0])
		require.NoError(t, err)
		return info.Mode()
	}
	require.EqualValues(t, 0o640, modeAfter("recover", "--yes", h.zooCfg))
	must(t, "backup", h.zooCfg, file)
	require.EqualValues(t, 0o600, modeAfter("restore", "--aside", file, h.zooCfg))
	require.EqualValues(t, 0o600, modeAfter("recover", "--yes", h.zooCfg))
}
