//go:build unix

package container

import (
	"io/fs"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOthersCannotReadGeneratedSecrets(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	const password = "ZOO_CFG_EXTRA=ssl.keyStore.password=placeholder"
	mode := func(dir string) fs.FileMode {
		info, err := os.Stat(dir + "/zoo.cfg")
		require.NoError(t, err)
		if info.Mode() == groupMode && os.Geteuid() == 0 {
			require.EqualValues(t, User, info.Sys().(*syscall.Stat_t).Gid)
		}
		return info.Mode()
	}
	for env, want := range map[string]fs.FileMode{
		"ZOO_TICK_TIME=1000":             0o644,
		password:                         0o640,
		password + " | " + confluentPort: 0o600,
	} {
		_, dir, err := apply(t, env, nil)
		require.NoError(t, err)
		require.Equal(t, want, mode(dir), env)
	}

	// An earlier image's file is corrected, but one that has been edited is the user's.
	for added, want := range map[string]fs.FileMode{"": 0o640, "snapCount=5\n": 0o644} {
		p, dir, err := apply(t, password, nil)
		require.NoError(t, err)
		require.NoError(t, writeNew(p.config, append(p.text, added...), 0o644))
		h := ThisHost()
		h.Environ = []string{
			password, "ZOO_CONF_DIR=" + dir, "ZOO_DATA_DIR=" + dir + "/data", "ZOO_DATA_LOG_DIR=" + dir + "/data",
		}
		p, err = Decide(h)
		require.NoError(t, err)
		require.NoError(t, p.Apply())
		require.Equal(t, want, mode(dir), added)
	}
}
