//go:build unix

package storage

import (
	"context"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/log"
	"quoll/log/vfs"
)

func TestReplacedDirectoryFailsSnapshotsAndDelaysTheExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, dirs := t.TempDir(), NewDirectories(t.Context(), slog.New(slog.DiscardHandler))
		lock, err := dirs.Lock(dir + "/LOCK")
		require.NoError(t, err)
		defer lock.Close()
		dirs.AwaitExit(errDisk)

		require.NoError(t, os.Rename(dir, dir+".moved"))
		s := New(new(log.Log), Options{Config: &config.Config{DataDir: dir}, Directories: dirs})
		require.ErrorIs(t, s.create(1, nil), vfs.ErrReplaced)
		require.ErrorIs(t, s.ReceiveSnapshot(1, 0, strings.NewReader("")), vfs.ErrReplaced)
		require.Equal(t, []string{dir}, s.ReplacedDirectories())

		exited := make(chan bool, 1)
		go func() {
			dirs.AwaitExit(errDisk)
			exited <- true
		}()
		time.Sleep(time.Minute)
		require.Empty(t, exited)
		require.NoError(t, os.Rename(dir+".moved", dir))
		<-exited
		require.Empty(t, s.ReplacedDirectories())
	})
}

func TestDeletedFileIsNotWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		dir, dirs := t.TempDir(), NewDirectories(ctx, slog.New(slog.DiscardHandler))
		l, _, err := log.Open(log.Options{FS: dirs, Dir: dir, Server: 1, SegmentBytes: 16 << 10, Autocreate: true})
		require.NoError(t, err)
		defer l.Close()
		New(l, Options{Config: &config.Config{DataDir: dir}, Directories: dirs})

		require.NoError(t, os.RemoveAll(dir))
		require.ErrorIs(t, dirs.Rename(dir+"/a", dir+"/b"), os.ErrNotExist)
		require.ErrorIs(t, dirs.Remove(dir+"/a"), os.ErrNotExist)
		require.NoError(t, ctx.Err())
	})
}

func TestInnermostMount(t *testing.T) {
	const table = "/dev/b /mnt/my\\040disk ext4 rw 0 0\n/dev/a / ext4 rw 0 0\n/dev/c /data xfs rw 0 0\n"
	for dir, want := range map[string]string{"/data": "/data", "/datalog": "/", "/mnt/my disk/zk": "/mnt/my disk"} {
		require.Equal(t, want, innermostMount(table, dir))
	}
}
