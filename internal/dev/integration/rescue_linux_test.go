package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/datadir"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// requireSaved checks that the tree which quoll recover and quoll fsck would continue from has every
// acknowledged write, and that no start does with less.
func (s *site) requireSaved() {
	s.restarts()
	store, err := datadir.Open(datadir.Place{FS: vfs.OS(), Dir: s.path("data"), LogDir: s.path(s.logDir)})
	require.NoError(s, err)
	defer store.Close()
	saved, err := store.Tree(store.Last())
	require.NoError(s, err)
	for _, path := range s.acknowledged {
		_, ok := saved.Lookup([]byte(path))
		require.True(s, ok, "%s is lost", path)
	}
}

// deletedButOpen returns the site's deleted data files whose space this process still holds.
func (s *site) deletedButOpen() (names []string) {
	for _, fd := range s.glob("/proc/self/fd/*") {
		name, _ := os.Readlink(fd) // the descriptor of the listing is closed by now
		if strings.HasPrefix(name, s.base) && strings.HasSuffix(name, " (deleted)") {
			names = append(names, name)
		}
	}
	return names
}

// A stop that comes before any repair loses nothing, whichever files were deleted.
func TestStopSavesTheTree(t *testing.T) {
	for _, logDir := range []string{"data", "log"} {
		for deleted := range 1 << 3 {
			t.Run(fmt.Sprintf("%s/%03b", logDir, deleted), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newSite(t, logDir)
					s.fill()
					segments := s.glob(s.path(logDir), "log.*")
					open := len(segments) - 2 // the last is the spare
					snapshots := s.glob(s.path("data"), "snapshot.*")
					for i, files := range [][]string{segments[:open], segments[open:], snapshots} {
						if deleted>>i&1 == 1 {
							s.remove(files...)
						}
					}
					s.stop()
					s.requireSaved()
				})
			})
		}
	}
}

// Nor does it lose anything if the directories themselves are gone.
func TestStopSavesTheTreeOfDeletedDirectories(t *testing.T) {
	for _, c := range []struct {
		logDir  string
		deleted []string
	}{{"data", []string{"data"}}, {"log", []string{"data"}}, {"log", []string{"log"}}, {"log", []string{"data", "log"}}} {
		for _, noticedAfter := range []time.Duration{0, 3 * time.Second} {
			t.Run(fmt.Sprint(c, noticedAfter), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newSite(t, c.logDir)
					s.fill()
					for _, dir := range c.deleted {
						s.remove(s.volume(dir), s.path(dir))
					}
					time.Sleep(noticedAfter)
					s.stop()
					s.requireSaved()
				})
			})
		}
	}
}

// A server waits for a directory that it can neither create nor write to.
func TestStopWaitsForAUsableDirectory(t *testing.T) {
	for name, spoil := range map[string]func(s *site) (cure func()){
		"dangling link": func(s *site) func() {
			s.remove(s.volume("data"))
			return func() { require.NoError(s, os.Mkdir(s.volume("data"), 0o755)) }
		},
		"unwritable": func(s *site) func() { // permissions do not stop root
			s.remove(s.glob(s.path("data"), "log.*")...)
			require.NoError(s, os.MkdirAll(s.path("data/unfinished.mark/busy"), 0o755))
			return func() { s.remove(s.path("data/unfinished.mark")) }
		},
	} {
		inSite(t, name, func(s *site) {
			cure := spoil(s)
			s.session.Abandon()
			ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
			defer cancel()
			err := s.server.Shutdown(ctx)
			synctest.Wait() // for the attempt that falls on the deadline, which would race with the cure
			cure()
			<-s.server.Done()

			require.ErrorIs(s, err, quoll.ErrUnsaved)
			s.requireSaved()
		})
	}
}

// While the snapshot cannot be written, the server keeps its lock but not the space of deleted files.
func TestStopWaitsUntilTheTreeIsSaved(t *testing.T) {
	for name, cure := range map[string]func(s *site, obstacle string){
		"obstacle removed":  func(s *site, obstacle string) { s.remove(obstacle) },
		"directory emptied": func(s *site, _ string) { s.remove(s.glob(s.path("data"), "*")...) },
	} {
		inSite(t, name, func(s *site) {
			obstacle := filepath.Join(s.path("data"), log.SnapshotName(zab.Zxid(s.server.Status().Zxid)))
			require.NoError(s, os.MkdirAll(obstacle+"/busy", 0o755)) // permissions do not stop root
			s.remove(s.glob(s.path("data"), "log.*")...)
			require.NotEmpty(s, s.deletedButOpen())
			s.session.Abandon()

			ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
			defer cancel()
			err := s.server.Shutdown(ctx)
			open := s.deletedButOpen()
			_, lockErr := vfs.OS().Lock(s.path("data/LOCK"))
			synctest.Wait()
			cure(s, obstacle) // before any assertion, or a failed test would wait for the server
			<-s.server.Done()

			require.ErrorIs(s, err, quoll.ErrUnsaved)
			require.Empty(s, open)
			require.ErrorIs(s, lockErr, vfs.ErrLocked)
			s.requireSaved()
		})
	}
}
