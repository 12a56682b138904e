package vfs

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestAvailableBytes(t *testing.T) {
	require.EqualValues(t, 10*4096, availableBytes(&unix.Statfs_t{Bavail: 10, Bfree: 20, Frsize: 4096, Bsize: 1 << 20}))
}
