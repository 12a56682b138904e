package config_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/config"
)

// A new ensemble has the servers of zoo.cfg, even where a start would recall the old ones.
func TestNewEnsembleIgnoresLastServers(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "zoo.cfg")
	require.NoError(t, os.WriteFile(name, []byte("clientPort=2181\ndataDir="+filepath.ToSlash(dir)), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "myid"), []byte("1"), 0o600))
	last := config.DynamicList{Servers: three(), Self: 1, Version: 1}
	require.NoError(t, last.Remember(&config.Config{DataDir: dir, MyID: 1}))

	p, err := config.ReadFor(name, nil, config.NeedStartup)
	require.NoError(t, err)
	require.Len(t, p.Servers, 3)
	p, err = config.ReadFor(name, nil, config.NeedNewEnsemble)
	require.NoError(t, err)
	require.Empty(t, p.Servers)
	written, _, err := config.ReadAsWritten(name, nil)
	require.NoError(t, err)
	require.Equal(t, written, p.Config)
}
