package vfs

import (
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDeferred(t *testing.T) {
	for _, fails := range []bool{false, true} {
		below := NewMem()
		require.NoError(t, below.MkdirAll("/d"))
		d := NewDeferred(below)
		f, err := d.Create("/d/a")
		require.NoError(t, err)
		b := []byte("12")
		_, err = f.WriteAt(b, 0)
		require.NoError(t, err)
		copy(b, "34")
		require.NoError(t, d.Rename("/d/a", "/d/b"))
		require.NoError(t, f.Sync())
		_, err = below.Stat("/d/b")
		require.ErrorIs(t, err, fs.ErrNotExist)
		if fails {
			_, err = below.Create("/d/a")
			require.NoError(t, err)
			require.Error(t, d.Commit())
			require.Error(t, f.Sync(), "nothing may pass for durable")
			continue
		}
		require.NoError(t, d.Commit())
		require.NoError(t, d.Commit())
		_, err = f.WriteAt(b, 2)
		require.NoError(t, err)
		f, err = below.Open("/d/b")
		require.NoError(t, err)
		b = make([]byte, 4)
		_, _ = f.ReadAt(b, 0)
		require.Equal(t, "1234", string(b))
	}
}
