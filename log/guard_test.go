//go:build unix

package log_test

import (
	"io"
	"os"
	"path"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

type observedDisk struct {
	vfs.Pinned
	opens        int
	beforeOpen   func(name string) // may be nil
	beforeRemove func(name string) // may be nil
}

func (c *observedDisk) Remove(name string) error {
	if c.beforeRemove != nil {
		c.beforeRemove(name)
	}
	return c.Pinned.Remove(name)
}

func (c *observedDisk) Open(name string) (vfs.File, error) {
	c.opens++
	if c.beforeOpen != nil {
		c.beforeOpen(name)
	}
	return c.Pinned.Open(name)
}

// guardedLog returns a log on the real file system with one transaction in each segment.
func guardedLog(t *testing.T, segments uint64) (*log.Log, *observedDisk, string) {
	const size = 16 << 10
	disk, dir := new(observedDisk), t.TempDir()
	l, _, err := log.Open(log.Options{FS: disk, Dir: dir, Server: 1, SegmentBytes: size, Autocreate: true})
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	epochs := []zab.Record{{Kind: zab.RecordAcceptedEpoch, Epoch: 1}, {Kind: zab.RecordCurrentEpoch, Epoch: 1}}
	require.NoError(t, l.Append(epochs))
	for i := range segments {
		txn := zab.Record{Kind: zab.RecordTxn, Zxid: zab.MakeZxid(1, i+1), Data: make([]byte, size)}
		require.NoError(t, l.Append([]zab.Record{txn}))
		require.NoError(t, l.Sync())
	}
	return l, disk, dir
}

// A server checks its directory for every new segment, which must not get slower as the log grows.
func TestOnlyAThoroughCheckOpensClosedSegments(t *testing.T) {
	const segments = 10
	l, disk, dir := guardedLog(t, segments)
	opens := func(thorough bool) int {
		disk.opens = 0
		_, err := l.CheckDirectory(dir, thorough, log.Check{})
		require.NoError(t, err)
		return disk.opens
	}
	require.Equal(t, 1, opens(false))
	require.Equal(t, 1+segments, opens(true))

	require.NoError(t, os.Remove(path.Join(dir, log.SegmentName(2))))
	opens(true)
	require.True(t, l.Health().Suspects)
}

func TestNewSegmentDoesNotWaitForAThoroughCheck(t *testing.T) {
	l, disk, dir := guardedLog(t, 3)
	overtaken := false
	disk.beforeOpen = func(name string) {
		if path.Base(name) != log.SegmentName(1) {
			return
		}
		checked := make(chan error, 1)
		go func() {
			_, err := l.CheckDirectory(dir, false, log.Check{})
			checked <- err
		}()
		select {
		case err := <-checked:
			overtaken = err == nil
		case <-time.After(20 * time.Second): // it is blocked
		}
	}

	_, err := l.CheckDirectory(dir, true, log.Check{})
	require.NoError(t, err)
	require.True(t, overtaken)
}

// The purge waits for the check to pass, so its segments must not be mistaken for an older copy.
func TestOpenSegmentDeletedDuringAPurge(t *testing.T) {
	l, disk, dir := guardedLog(t, 4)
	for _, counter := range []uint64{2, 3} {
		require.NoError(t, l.CreateSnapshot(zab.MakeZxid(1, counter), func(io.Writer) error { return nil }))
	}

	open := path.Join(dir, log.SegmentName(4))
	disk.beforeRemove = func(name string) {
		if path.Base(name) == log.SegmentName(1) {
			require.NoError(t, os.Remove(open))
			_, err := l.CheckDirectory(dir, false, log.Check{Corrupt: func(string, error) {}})
			require.NoError(t, err)
		}
	}
	_, err := l.Purge(2)
	require.NoError(t, err)
	require.Equal(t, []string{open}, l.CorruptFiles())
}
