package compare

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// snapshotCounter counts the snapshots that a server begins.
type snapshotCounter struct {
	stopping chan struct{}
	stopped  chan struct{}

	// Owned by the polling goroutine until it stops:
	seen  map[string]bool // the files
	begun int
	err   error
}

const (
	// snapshotPoll is how often the directory is read. No server writes snapshots so often.
	snapshotPoll = 250 * time.Millisecond
	// keptSnapshots are left by a purge, as by ZooKeeper's own (autopurge.snapRetainCount).
	keptSnapshots = 3
)

// countSnapshots begins to count the new snapshots below a server's directory. purge: it also removes all but the newest.
// ZooKeeper removes its own every hour at most. A server that writes a large one every few seconds would fill the disk
// until then, and the page cache of all systems.
func countSnapshots(dir string, purge bool) *snapshotCounter {
	s := &snapshotCounter{stopping: make(chan struct{}), stopped: make(chan struct{}), seen: map[string]bool{}}
	s.poll(dir, false)
	s.begun = 0 // these were there before
	go func() {
		defer close(s.stopped)
		t := time.NewTicker(snapshotPoll)
		defer t.Stop()
		for s.err == nil {
			select {
			case <-s.stopping:
				return
			case <-t.C:
				s.poll(dir, purge)
			}
		}
	}()
	return s
}

// poll counts the snapshots that are new since the last call.
func (s *snapshotCounter) poll(dir string, purge bool) {
	all, err := snapshots(dir)
	if err != nil {
		s.err = fmt.Errorf("look for snapshots: %w", err)
		return
	}
	for _, file := range all {
		if !s.seen[file] {
			s.seen[file] = true
			s.begun++
		}
	}
	if !purge || len(all) <= keptSnapshots {
		return
	}
	for _, file := range all[:len(all)-keptSnapshots] {
		if err := os.Remove(file); err != nil {
			s.err = fmt.Errorf("remove an old snapshot: %w", err)
			return
		}
	}
}

// stop ends the count and returns it.
func (s *snapshotCounter) stop() (int, error) {
	close(s.stopping)
	<-s.stopped
	return s.begun, s.err
}

// snapshots returns the files of all snapshots below a directory, oldest first. Quoll and ZooKeeper both call them
// snapshot.ZXID, in hexadecimal.
func snapshots(dir string) (all []string, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // a server may remove files at any time
		}
		if err == nil && strings.HasPrefix(d.Name(), "snapshot.") {
			all = append(all, path)
		}
		return err
	})
	// The numbers have no leading zeros, so a shorter one is smaller.
	slices.SortFunc(all, func(a, b string) int {
		if len(a) != len(b) {
			return len(a) - len(b)
		}
		return strings.Compare(a, b)
	})
	return all, err
}

// newestSnapshot returns the zxid of the newest snapshot below a directory, or 0 if there is none.
func newestSnapshot(dir string) (uint64, error) {
	all, err := snapshots(dir)
	if err != nil || len(all) == 0 {
		return 0, err
	}
	return strconv.ParseUint(strings.TrimPrefix(filepath.Ext(all[len(all)-1]), "."), 16, 64)
}
