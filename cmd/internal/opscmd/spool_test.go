package opscmd

import (
	"bytes"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpoolUsesAFileOnlyWhileThatHelps(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var want, got bytes.Buffer
	s := spool{out: &got}
	write := func(fill byte, n int) {
		piece := bytes.Repeat([]byte{fill}, n)
		want.Write(piece)
		_, err := s.Write(piece)
		require.NoError(t, err)
	}
	write('a', spoolFileFrom-1)
	require.Nil(t, s.file)
	write('b', 1)
	require.Zero(t, s.size)

	s.fileErr = syscall.ENOSPC
	write('c', spoolFileFrom)
	require.Zero(t, got.Len())
	require.NoError(t, s.flush())
	require.True(t, bytes.Equal(want.Bytes(), got.Bytes()))
}
