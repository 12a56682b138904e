package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/datadir"
	"quoll/internal/server"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/memnet"
)

// site is a standalone server on the real file system and a fake clock. Its directories are symbolic
// links to volumes, so that redirecting one has the effect of an unmount, without privileges.
type site struct {
	*testing.T
	base, logDir string
	server       *server.Server
	session      *client.Client
	acknowledged []string
	noSnapshots  bool
	older        string // an image from before the open segment
}

const siteSegment = 16 << 10

func newSite(t *testing.T, logDir string) *site {
	s := &site{T: t, base: t.TempDir(), logDir: logDir}
	for _, dir := range s.dirs() {
		require.NoError(t, os.Mkdir(s.volume(dir), 0o755))
		require.NoError(t, os.Symlink(s.volume(dir), s.path(dir)))
	}
	require.NoError(t, s.start())
	return s
}

func (s *site) dirs() []string           { return slices.Compact([]string{"data", s.logDir}) }
func (s *site) path(dir string) string   { return filepath.Join(s.base, dir) }
func (s *site) volume(dir string) string { return s.path(dir) + ".volume" }

func (s *site) metric(name string) float64 {
	return (&ensemble{servers: []*server.Server{s.server}}).numbers(0)[name]
}

func (s *site) start() (err error) {
	host := memnet.New().Host("127.0.0.1")
	cfg := quoll.Config{
		DataDir: s.path("data"), DataLogDir: s.path(s.logDir), ClientAddress: "127.0.0.1:2181", Network: host,
		PreAllocSize: siteSegment, SnapSizeLimit: siteSegment,
	}
	if s.noSnapshots {
		cfg.SnapSizeLimit = 1 << 30
	}
	s.server, err = server.Start(s.Context(), cfg)
	if err != nil {
		return err
	}
	s.Cleanup(s.stop)
	require.NoError(s, s.server.AwaitServing(s.Context()))
	s.session, err = client.Dial(s.Context(), client.Options{Servers: []string{s.server.ClientAddr()}, Dial: host.Dial})
	require.NoError(s, err)
	return nil
}

func (s *site) stop() {
	s.session.Abandon()
	crash(s.server) // it skips the drain, but closes the files like any stop
	require.NotContains(s, s.server.Err().Error(), s.base, "it has failed")
}

func (s *site) write(size int) {
	path, err := s.session.Create(s.Context(), fmt.Sprint("/n", len(s.acknowledged)), make([]byte, size), nil, persistent)
	require.NoError(s, err)
	s.acknowledged = append(s.acknowledged, path)
	synctest.Wait()
}

// fill leaves snapshots, a purged log, and an open segment that is half full, and so has a spare.
func (s *site) fill() {
	s.write(siteSegment)
	s.older = s.image()
	for range 4 {
		s.write(siteSegment)
	}
	s.write(siteSegment/2 - 1024)
	s.write(0)
	time.Sleep(time.Second + time.Millisecond) // so that no later step coincides with a check
}

// image returns a copy of what a crash would leave now.
func (s *site) image() string {
	synctest.Wait()
	image := s.TempDir()
	for _, dir := range s.dirs() {
		require.NoError(s, os.CopyFS(filepath.Join(image, dir), os.DirFS(s.path(dir))))
	}
	return image
}

// restarts reports whether a server starts from the present files. It must then have every write.
func (s *site) restarts() bool {
	again := &site{T: s.T, base: s.image(), logDir: s.logDir}
	if err := again.start(); err != nil {
		require.ErrorContains(s, err, again.base)
		return false
	}
	defer again.stop()
	for _, path := range s.acknowledged {
		_, _, err := again.session.Data(s.Context(), path)
		require.NoError(s, err, "an acknowledged write is lost")
	}
	return true
}

func (s *site) glob(parts ...string) []string {
	names, err := filepath.Glob(filepath.Join(parts...))
	require.NoError(s, err)
	return names
}

func (s *site) remove(names ...string) {
	for _, name := range names {
		require.NoError(s, os.RemoveAll(name))
	}
}

func (s *site) contents(dirs []string) map[string]string {
	files := map[string]string{}
	for _, dir := range dirs {
		for _, name := range s.glob(s.path(dir), "*") {
			b, _ := os.ReadFile(name) // a directory counts by its name
			files[name] = string(b)
		}
	}
	return files
}

// with returns an image whose directories hold only the given files.
func (s *site) with(files ...string) string {
	image := s.TempDir()
	for _, dir := range s.dirs() {
		require.NoError(s, os.Mkdir(filepath.Join(image, dir), 0o755))
		for _, name := range files {
			require.NoError(s, os.MkdirAll(filepath.Dir(filepath.Join(image, dir, name)), 0o755))
			require.NoError(s, os.WriteFile(filepath.Join(image, dir, name), []byte("7\n"), 0o644))
		}
	}
	return image
}

// fates leave an empty directory at the path of a server's own.
var fates = []struct {
	name  string
	apply func(s *site, dir string)
	undo  func(s *site, dir string) // nil if the original is gone
}{
	{"emptied", func(s *site, dir string) { s.remove(s.glob(s.path(dir), "*")...) }, nil},
	{"deleted", func(s *site, dir string) {
		s.remove(s.volume(dir))
		require.NoError(s, os.Mkdir(s.volume(dir), 0o755))
	}, nil},
	{"renamed", func(s *site, dir string) {
		require.NoError(s, os.Rename(s.volume(dir), s.path(dir)+".moved"))
		require.NoError(s, os.Mkdir(s.volume(dir), 0o755))
	}, func(s *site, dir string) {
		s.remove(s.volume(dir))
		require.NoError(s, os.Rename(s.path(dir)+".moved", s.volume(dir)))
	}},
	{"unmounted", func(s *site, dir string) {
		s.remove(s.path(dir))
		require.NoError(s, os.Mkdir(s.path(dir), 0o755))
	}, func(s *site, dir string) {
		s.remove(s.path(dir))
		require.NoError(s, os.Symlink(s.volume(dir), s.path(dir)))
	}},
}

// ownership is the most that a server may do to a successor.
type ownership int

const (
	leftAlone ownership = iota
	marked
	repaired
)

// successors make the image that takes the place of a server's directories.
var successors = []struct {
	name  string
	want  ownership
	image func(s *site) string
}{
	{"empty", repaired, func(s *site) string { return s.with() }},
	{"whole copy", repaired, (*site).image},
	{"copy with purged files", repaired, func(s *site) string {
		image := s.image()
		first := filepath.Join(s.logDir, "log.0000000001")
		require.NoError(s, os.Link(filepath.Join(s.older, first), filepath.Join(image, first)))
		s.write(0)
		return image
	}},
	{"copy in progress", repaired, func(s *site) string {
		image := s.image()
		for _, name := range s.glob(image, "*", "*.0*") {
			require.NoError(s, os.Truncate(name, 100))
		}
		return image
	}},
	{"older copy", marked, func(s *site) string { return s.older }},
	{"copy without its ID", leftAlone, func(s *site) string {
		s.remove(s.glob(s.older, "*", "directories")...)
		return s.older
	}},
	{"copy that has served", leftAlone, func(s *site) string {
		clone := &site{T: s.T, base: s.image(), logDir: s.logDir, acknowledged: slices.Clone(s.acknowledged)}
		require.NoError(s, clone.start())
		clone.fill()
		clone.stop()
		return clone.base
	}},
	{"restore", leftAlone, func(s *site) string {
		image, from := s.with(), s.image()
		restoreOffline(s, datadir.Place{FS: vfs.OS(), Dir: filepath.Join(from, "data"), LogDir: filepath.Join(from, s.logDir)},
			log.Options{FS: vfs.OS(), SnapDir: filepath.Join(image, "data"), Dir: filepath.Join(image, s.logDir)})
		return image
	}},
	{"another server", leftAlone, func(s *site) string {
		other := newSite(s.T, s.logDir)
		other.stop()
		return other.base
	}},
	{"another myid", leftAlone, func(s *site) string { return s.with("myid") }},
	{"ZooKeeper", leftAlone, func(s *site) string { return s.with("version-2/log.1") }},
}

// After the alarm, a server that stops or crashes restarts from what is its own with every
// acknowledged write, or refuses to. It changes nothing else.
func TestLostDirectory(t *testing.T) {
	layouts := []struct {
		name, logDir string
		lost         []string
	}{
		{"shared", "data", []string{"data"}},
		{"both", "log", []string{"data", "log"}},
		{"dataLogDir", "log", []string{"log"}},
		{"dataDir", "log", []string{"data"}},
	}
	if testing.Short() {
		layouts = layouts[:1]
	}
	for _, layout := range layouts {
		for _, fate := range fates {
			for _, next := range successors {
				want := next.want
				switch layout.name + " " + next.name {
				case "dataLogDir restore", "dataDir older copy": // an empty directory; one without segments
					want = repaired
				}
				if fate.undo != nil {
					want = min(want, marked)
				}

				t.Run(layout.name+"/"+fate.name+"/"+next.name, func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						s := newSite(t, layout.logDir)
						s.fill()
						image := next.image(s)
						synctest.Wait()
						for _, dir := range layout.lost {
							fate.apply(s, dir)
							require.NoError(t, os.CopyFS(s.path(dir), os.DirFS(filepath.Join(image, dir))))
						}
						s.checkSurvival(layout.lost, want)

						if fate.undo != nil {
							for _, dir := range layout.lost {
								fate.undo(s, dir)
							}
							require.True(t, s.restarts(), "the original is whole")
						}
					})
				})
			}
		}
	}
}

// checkSurvival writes and simulates a crash in each phase of a repair, and then stops the server.
func (s *site) checkSurvival(lost []string, want ownership) {
	before := s.contents(lost)
	for range 3 {
		time.Sleep(time.Second + 100*time.Millisecond)
		s.write(0)
		if want != leftAlone {
			s.restarts()
		}
	}
	time.Sleep(time.Second)
	require.Equal(s, want == repaired, s.metric("quoll_corrupt_files") == 0, "only a repair ends the alarm")

	if want == repaired {
		s.write(siteSegment)
		s.write(0)
		require.True(s, s.restarts())
		require.FileExists(s, s.path("data/serverlist"))
		for _, dir := range lost {
			_, err := vfs.OS().Lock(s.path(dir + "/LOCK"))
			require.ErrorIs(s, err, vfs.ErrLocked)
		}
	}
	s.stop()

	after := s.contents(lost)
	switch want {
	case repaired:
		require.True(s, s.restarts())
		return
	case marked:
		s.restarts()
		for _, dir := range lost {
			delete(before, s.path(dir+"/directories"))
			delete(after, s.path(dir+"/directories"))
		}
	case leftAlone:
	}
	require.Equal(s, before, after)
}

func inSite(t *testing.T, name string, test func(s *site)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, "data")
			s.fill()
			test(s)
		})
	})
}

func TestLostFiles(t *testing.T) {
	fromEnd := func(s *site, pattern string, n int) string {
		names := s.glob(s.path("data"), pattern)
		return names[len(names)-n]
	}
	for name, test := range map[string]struct {
		lose  func(s *site)
		alarm bool
	}{
		"open segment": {func(s *site) { s.remove(fromEnd(s, "log.*", 2)) }, true},
		"snapshots":    {func(s *site) { s.remove(s.glob(s.path("data"), "snapshot.*")...) }, true},
		"open segment moved and linked": {func(s *site) {
			open, image := fromEnd(s, "log.*", 2), s.image()
			s.remove(open)
			require.NoError(s, os.Symlink(filepath.Join(image, "data", filepath.Base(open)), open))
			time.Sleep(5 * time.Second)
			s.remove(s.path("data/quarantine")) // an image cannot hold the link
		}, true},
		"deleted on NFS": {func(s *site) {
			require.NoError(s, os.Rename(fromEnd(s, "log.*", 2), s.path("data/.nfs0001")))
		}, true},
		"overwritten by cp": {func(s *site) { s.rollBack(fromEnd(s, "log.*", 2)) }, true},
		"overwritten while busy": {func(s *site) {
			s.rollBack(fromEnd(s, "log.*", 2))
			s.write(0)
		}, true},
		"truncated": {func(s *site) { require.NoError(s, os.Truncate(fromEnd(s, "log.*", 2), 0)) }, true},
		"a second server has run": {func(s *site) {
			s.remove(s.path("data/LOCK"))
			second := &site{T: s.T, base: s.base, logDir: s.logDir}
			require.NoError(s, second.start())
			second.stop()
		}, true},
		"spare segment":    {func(s *site) { s.remove(fromEnd(s, "log.*", 1)) }, false},
		"LOCK and the ID":  {func(s *site) { s.remove(s.path("data/LOCK"), s.path("data/directories")) }, false},
		"superseded files": {func(s *site) { s.remove(s.glob(s.path("data"), "log.*")[0], fromEnd(s, "snapshot.*", 2)) }, false},
	} {
		inSite(t, name, func(s *site) {
			test.lose(s)
			s.checkSurvival(s.dirs(), repaired)
			require.Equal(s, test.alarm, s.metric("quoll_repairs_total") > 0)
		})
	}
}

// rollBack overwrites a file in place with what it held before a write.
func (s *site) rollBack(name string) {
	old, err := os.ReadFile(name)
	require.NoError(s, err)
	s.write(0)
	time.Sleep(time.Second)
	require.NoError(s, os.WriteFile(name, old, 0o644))
}

func TestLostFilesAreRepairedPromptly(t *testing.T) {
	inSite(t, "deleted again and again", func(s *site) {
		for range 5 {
			s.remove(s.glob(s.path("data"), "snapshot.*")...)
			time.Sleep(12 * time.Second)
			require.True(s, s.restarts())
		}
	})
	inSite(t, "closed segment", func(s *site) {
		s.stop()
		s.noSnapshots = true
		require.NoError(s, s.start())
		s.fill()
		segments := s.glob(s.path("data"), "log.*")
		s.remove(segments[len(segments)-3])
		require.False(s, s.restarts())
		time.Sleep(time.Second + 100*time.Millisecond)
		require.True(s, s.restarts())
	})
	inSite(t, "planned stop in the pause between repairs", func(s *site) {
		for _, wait := range []time.Duration{4 * time.Second, time.Second + 100*time.Millisecond} {
			s.write(0)
			for _, segment := range s.glob(s.path("data"), "log.*") {
				require.NoError(s, os.Truncate(segment, 0))
			}
			time.Sleep(wait)
		}
		require.False(s, s.restarts())
		require.NoError(s, s.server.Shutdown(s.Context()))
		require.True(s, s.restarts())
	})
	inSite(t, "planned stop after the alarm", func(s *site) {
		s.stop()
		require.NoError(s, os.WriteFile(s.path("data/myid"), []byte("1\n"), 0o644))
		require.NoError(s, s.start())
		synctest.Wait()
		s.remove(s.glob(s.path("data"), "*")...)
		time.Sleep(time.Second + 100*time.Millisecond)
		require.NoError(s, s.server.Shutdown(s.Context()))
		require.True(s, s.restarts())
		require.Equal(s, "1\n", s.contents(s.dirs())[s.path("data/myid")])
	})
}

// moveFiles renames the files that match a pattern.
func (s *site) moveFiles(from, pattern, to string) {
	require.NoError(s, os.MkdirAll(to, 0o755))
	for _, name := range s.glob(from, pattern) {
		require.NoError(s, os.Rename(name, filepath.Join(to, filepath.Base(name))))
	}
}

// An operator who moves the files before stopping the server expects every write at the new place.
func TestMovedFiles(t *testing.T) {
	move := func(s *site, pattern, to string) {
		s.moveFiles(s.path("data"), pattern, to)
		time.Sleep(time.Minute)
		s.write(0)
		require.Positive(s, s.metric("quoll_corrupt_files"))
		require.False(s, s.restarts())
	}
	inSite(t, "all of them", func(s *site) {
		base := s.TempDir()
		move(s, "*", base+"/data")
		s.write(siteSegment / 2)
		s.write(0) // into the spare segment, which has moved too
		_, err := vfs.OS().Lock(base + "/data/LOCK")
		require.ErrorIs(s, err, vfs.ErrLocked)
		require.NoError(s, s.server.Shutdown(s.Context()))
		s.base = base
		require.True(s, s.restarts())
	})
	inSite(t, "to dataLogDir", func(s *site) {
		move(s, "log.*", s.path("log"))
		require.NoError(s, s.server.Shutdown(s.Context()))
		s.logDir = "log"
		require.True(s, s.restarts())
	})
	t.Run("from both directories", func(t *testing.T) { // the lost snapshot starts a scrub
		synctest.Test(t, func(t *testing.T) {
			s, base := newSite(t, "log"), t.TempDir()
			s.fill()
			s.moveFiles(s.path("log"), "*", base+"/log")
			move(s, "*", base+"/data")
			s.stop()
			s.base = base
			require.True(t, s.restarts())
		})
	})

	for name, next := range map[string]func(s *site){
		"and back":    func(s *site) { s.moveFiles(s.path("aside"), "*", s.path("data")) },
		"and deleted": func(s *site) { s.remove(s.path("aside")) },
		"and the log outgrows them": func(s *site) {
			for range 3 {
				s.write(siteSegment)
			}
		},
	} {
		inSite(t, name, func(s *site) {
			move(s, "*", s.path("aside"))
			next(s)
			s.checkSurvival(s.dirs(), repaired)
		})
	}
}

func TestUnusableSuccessor(t *testing.T) {
	for name, obstruct := range map[string]func(s *site) (undo func()){
		"none": func(s *site) func() {
			s.remove(s.volume("data"))
			return func() { require.NoError(s, os.Mkdir(s.volume("data"), 0o755)) }
		},
		"locked by a tool": func(s *site) func() {
			lock, err := vfs.OS().Lock(s.path("data/LOCK"))
			require.NoError(s, err)
			return func() {
				require.Len(s, s.contents(s.dirs()), 1)
				require.NoError(s, lock.Close())
			}
		},
		"unwritable": func(s *site) func() { // permissions do not stop root
			require.NoError(s, os.MkdirAll(s.path("data/unfinished.mark/busy"), 0o755))
			return func() { s.remove(s.path("data/unfinished.mark")) }
		},
	} {
		inSite(t, name, func(s *site) {
			s.remove(s.glob(s.path("data"), "*")...)
			undo := obstruct(s)
			s.write(0)
			time.Sleep(time.Minute)
			require.NoError(s, s.server.Err())
			require.Positive(s, s.metric("quoll_corrupt_files"))
			synctest.Wait() // for an attempt that is due now, which would race with undo
			undo()
			s.checkSurvival(s.dirs(), repaired)
		})
	}
}

func TestStopWithoutRepair(t *testing.T) {
	inSite(t, "emptied", func(s *site) {
		s.remove(s.glob(s.path("data"), "*")...)
		s.stop()
		require.False(s, s.restarts())
		s.requireSaved()
	})
	inSite(t, "no successor", func(s *site) {
		s.remove(s.path("data"), s.volume("data"))
		s.write(0)
		time.Sleep(2 * time.Second)
		require.NoDirExists(s, s.path("data"), "the operator may be about to move a copy there")
		s.session.Abandon()
		began := time.Now()
		require.NoError(s, s.server.Shutdown(s.Context()))
		require.Less(s, time.Since(began), time.Second)
		s.requireSaved()
	})
}
