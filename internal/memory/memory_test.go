package memory

import (
	"bytes"
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScale(t *testing.T) {
	for limit, want := range map[Limit]int{0: 64 << 20, 1 << 40: 64 << 20, 2 << 30: 64 << 20, 512 << 20: 16 << 20, 1 << 20: 4 << 20} {
		require.Equal(t, want, limit.Scale(64<<20))
	}
}

func TestReadAll(t *testing.T) {
	const limit = 2 * chunkBytes
	input := bytes.Repeat([]byte("abcdefg"), limit/7+1)
	for _, n := range []int{0, 1, chunkBytes, chunkBytes + 1, limit} {
		got, err := ReadAll(bytes.NewReader(input[:n]), limit)
		require.NoError(t, err)
		require.NotNil(t, got)
		require.True(t, bytes.Equal(input[:n], got))
	}
	_, err := ReadAll(bytes.NewReader(input[:limit+1]), limit)
	require.EqualError(t, err, "the input is larger than the limit of 2 MiB")
	_, err = ReadFile(filepath.Join(t.TempDir(), "missing"))
	require.ErrorIs(t, err, fs.ErrNotExist)
}
