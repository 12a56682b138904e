package servecmd

import (
	"io/fs"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExplainSandbox(t *testing.T) {
	for _, c := range []struct {
		path     string
		cause    error
		override string
	}{
		{"/usr/local/zookeeper/data/LOCK", syscall.EROFS, "ReadWritePaths="},
		{"/home/zookeeper/myid", syscall.EACCES, "ProtectHome=no"},
		{"/root/server.pem", syscall.EACCES, "ProtectHome=no"},
		{"/home/zookeeper/myid", syscall.ENOENT, ""},
		{"/srv/home/data", syscall.EACCES, ""},
	} {
		err := &fs.PathError{Op: "open", Path: c.path, Err: c.cause}
		explained := explainSandbox(err)
		require.ErrorIs(t, explained, err)
		if c.override == "" {
			require.EqualError(t, explained, err.Error())
		} else {
			require.ErrorContains(t, explained, c.override)
		}
	}
}
