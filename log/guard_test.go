//go:build unix

package log_test

import (
	"os"
	"path"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

type openCounter struct {
	vfs.Pinned
	opens int
}

func (c *openCounter) Open(name string) (vfs.File, error) {
	c.opens++
	return c.Pinned.Open(name)
}

// A server checks its directory for every new segment, which must not get slower as the log grows.
func TestOnlyAThoroughCheckOpensClosedSegments(t *testing.T) {
	const segments, size = 10, 16 << 10
	disk, dir := new(openCounter), t.TempDir()
	l, _, err := log.Open(log.Options{FS: disk, Dir: dir, Server: 1, SegmentBytes: size, Autocreate: true})
	require.NoError(t, err)
	defer l.Close()
	epochs := []zab.Record{{Kind: zab.RecordAcceptedEpoch, Epoch: 1}, {Kind: zab.RecordCurrentEpoch, Epoch: 1}}
	require.NoError(t, l.Append(epochs))
	for i := range uint64(segments) {
		txn := zab.Record{Kind: zab.RecordTxn, Zxid: zab.MakeZxid(1, i+1), Data: make([]byte, size)}
		require.NoError(t, l.Append([]zab.Record{txn}))
		require.NoError(t, l.Sync())
	}

	opens := func(thorough bool) int {
		disk.opens = 0
		_, err = l.CheckDirectory(dir, thorough, log.Check{})
		require.NoError(t, err)
		return disk.opens
	}
	require.Equal(t, 1, opens(false))
	require.Equal(t, segments, opens(true))

	require.NoError(t, os.Remove(path.Join(dir, log.SegmentName(2))))
	opens(true)
	require.True(t, l.Health().Suspects)
}
