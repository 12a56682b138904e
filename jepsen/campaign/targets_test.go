package campaign

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
)

func TestShippedTargetsParse(t *testing.T) {
	files, err := filepath.Glob("targets/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		_, err := ReadTarget(file, os.Args[0])
		require.NoError(t, err, file)
	}
}

// A proxy cannot reach the addresses at which the members dial each other.
func TestEtcdBypassesProxy(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs a shell")
	}
	etcd := filepath.Join(t.TempDir(), "etcd")
	require.NoError(t, os.WriteFile(etcd, []byte("#!/bin/sh\necho \"$no_proxy $NO_PROXY\"\n"), 0o700))
	t.Setenv("no_proxy", "localhost")
	t.Setenv("NO_PROXY", "localhost")

	target, err := ReadTarget("targets/etcd.yaml", etcd)
	require.NoError(t, err)
	args, err := newLauncher(&target, 1).command(&cluster.Node{})
	require.NoError(t, err)
	out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).Output()
	require.NoError(t, err)
	require.Equal(t, "* *\n", string(out))
}
