package compare

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/table"
	"quoll/jepsen/cluster"
	"quoll/transport/fourletter"
)

// slowestSecond measures the slowest second of writes relative to the mean. The run is long enough
// to include snapshots of the filled tree.
func (c *comparison) slowestSecond() error {
	if !c.wants("lowest") {
		return nil
	}
	for _, e := range c.ensembles {
		if err := c.slowestSecondOn(e); err != nil {
			return fmt.Errorf("row lowest: %w", err)
		}
	}
	return nil
}

func (c *comparison) slowestSecondOn(e *ensemble) error {
	c.awaitQuiet()
	_, before, err := e.leadership(c.ctx)
	if err != nil {
		return err
	}
	stop, err := spin(c.Busy)
	defer stop()
	if err != nil {
		return err
	}
	counter := countSnapshots(e.DataDir(0), e.system == table.ZooKeeper)
	report, err := c.loadNow(e, load.Options{Mix: "set=100", Conns: 16, Inflight: 32, Size: 100, Keys: 1000, Duration: c.Long, Warmup: c.Warmup})
	begun, failed := counter.stop()
	err = errors.Join(err, failed)
	if err != nil {
		return err
	}
	c.addRun("lowest", e.system, report)
	if low := report.Total.LowestSecond; low != nil && report.Total.Rate > 0 {
		c.result.Set("lowest", e.system, 100*float64(*low)/report.Total.Rate)
	}
	_, after, err := e.leadership(c.ctx)
	if err != nil {
		return err
	}
	c.result.Note("lowest", "%s had %d elections and %d snapshots on server 1 in %v, with %d spinning processes",
		e.system, after-before, begun, c.Long, c.Busy)
	return nil
}

// leadership waits until the ensemble has recovered, and returns its leader and epoch. Every
// completed election increments the epoch.
func (e *ensemble) leadership(ctx context.Context) (leader int, epoch uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, servingTimeout)
	defer cancel()
	err = cluster.Await(ctx, string(e.system)+" to recover", func() bool {
		leaders := 0
		for i := range e.Size() {
			switch e.Mode(ctx, i) {
			case "":
				return false
			case "leader", "standalone":
				leader = i
				leaders++
			}
		}
		if e.system == table.Etcd {
			epoch = etcdTerm(ctx, e.ClientView(leader))
			return leaders == 1 && epoch > 0
		}
		text, _ := e.Ask(ctx, leader, "srvr")
		status := fourletter.ReadSrvr(text)
		epoch = epochOf(e.system, status.Zxid)
		return leaders == 1 && status.Mode != ""
	})
	return leader, epoch, err
}

// epochOf returns the epoch of a zxid, whose counter has 40 bits in Quoll and 32 in ZooKeeper.
func epochOf(system table.System, zxid uint64) uint64 {
	if system == table.Quoll || system == table.Baseline {
		return zxid >> 40
	}
	return zxid >> 32
}

// spin starts n processes that keep a CPU busy until stop is called or this process exits.
func spin(n int) (stop func(), err error) {
	var all []*exec.Cmd
	stop = func() {
		for _, cmd := range all {
			_ = cmd.Process.Kill() // it may have exited
			_ = cmd.Wait()         // its error says that it was killed
		}
	}
	for range n {
		cmd := exec.Command("sh", "-c", "while kill -0 $PPID; do :; done")
		if err := cmd.Start(); err != nil {
			return stop, fmt.Errorf("start a spinning process: %w", err)
		}
		all = append(all, cmd)
	}
	return stop, nil
}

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
