package nemesis

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

// DiskRollback is the fault that returns a server's disk to an earlier state.
const DiskRollback = "disk-rollback"

// rollbacks is what the Nemesis remembers of that fault.
type rollbacks struct {
	done    int
	lagging []int // the server that was rolled back last, until it has caught up
}

// diskRollback takes an image of one server's data directory, lets the run go on, and restarts the
// server from the image.
//
// Two times in three, that happens at the worst moment, as in lostDisk: the server has been part of a
// bare quorum, and restarts together with the servers that missed that quorum's writes. They are a
// quorum too, but must wait for a server that has the writes. Otherwise the others keep running.
func diskRollback(a *attack) (func() error, error) {
	order := a.leaderFirst()
	split := len(order) - (len(order)-1)/2
	quorum, stale := order[:split], order[split:]
	victim := a.addVictim(quorum[a.rnd.IntN(len(quorum))])
	if a.rollbacks.done%3 == 2 {
		quorum, stale = []int{victim}, nil
	}

	image, err := os.MkdirTemp(filepath.Dir(a.target.DataDir(victim)), "image-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(image) }() // otherwise it goes with the server's directory
	err = a.takeImage(victim, image)
	if err != nil {
		return nil, err
	}
	taken := time.Now()
	err = a.outdateImage()
	if err != nil {
		return nil, err
	}

	missed := a.commitWithout(stale)
	a.killTogether(quorum)
	a.confirmDown(victim)
	if a.BeforeHeal != nil { // no later write may cover up a lost one
		a.BeforeHeal()
	}
	a.detail += fmt.Sprintf(", %.1f s old%s", time.Since(taken).Seconds(), missed)
	a.rollbacks = rollbacks{done: a.rollbacks.done + 1, lagging: []int{victim}}
	err = errors.Join(a.restoreImage(victim, image), a.start(victim), a.startAll(stale))
	if err != nil {
		return nil, errors.Join(err, a.startAll(order))
	}
	if stale != nil {
		a.awaitElection(append([]int{victim}, stale...))
	}
	return func() error { return a.startAll(order) }, nil
}

// takeImage copies the data directory of a server that is either paused, as for the snapshot of a
// volume, or stopped, as for a backup.
func (a *attack) takeImage(server int, image string) error {
	a.confirmData(server)
	resume := func() error { a.target.Resume(server); return nil }
	if a.rnd.IntN(2) == 0 {
		a.detail = "to an image of the running server"
		a.target.Pause(server)
	} else {
		a.detail = "to an image of the stopped server"
		a.target.Stop(server)
		resume = func() error { return a.start(server) }
	}
	if why := a.survived(server); why != "" { // the copy could be a state that the disk never had
		return errors.Join(errors.New(why), resume())
	}
	return errors.Join(copyTree(a.target.DataDir(server), image), resume())
}

// outdateImage lets all servers commit writes, and then go on for ImageAge.
func (a *attack) outdateImage() error {
	waiting, cancel := context.WithTimeout(a.ctx, a.serveLimit())
	defer cancel()
	err := a.allServe(waiting)
	if err == nil && a.Writes != nil && !a.awaitWrites() {
		err = errors.New("too few writes succeeded after the image was taken")
	}
	if err == nil {
		a.sleep(a.ctx, cmp.Or(a.ImageAge, a.Hold))
	}
	if a.ctx.Err() != nil {
		return errors.New("the run ended before the disk was rolled back")
	}
	return err
}

// commitWithout kills servers, and lets the others commit writes. It returns the end of the detail.
func (a *attack) commitWithout(stale []int) string {
	if stale == nil {
		return ", while the others kept running"
	}
	a.killTogether(stale)
	if !a.awaitWrites() {
		return fmt.Sprintf(", after %d of the others had been down while few writes succeeded", len(stale))
	}
	return fmt.Sprintf(", after %d of the others had missed writes", len(stale))
}

// awaitElection gives servers that have just started the time to form an ensemble, which they should not.
func (a *attack) awaitElection(servers []int) {
	a.sleep(context.WithoutCancel(a.ctx), a.Hold)
	starting := func(s int) bool { return a.target.Mode(a.ctx, s) == "" }
	a.await(a.Startup, nil, func() bool { return !slices.ContainsFunc(servers, starting) })
}

// restoreImage durably replaces the data directory's content, so that no power loss undoes a part of that.
func (n *Nemesis) restoreImage(server int, image string) error {
	dir := n.target.DataDir(server)
	if err := n.empty(server); err != nil {
		return err
	}
	if err := copyTree(image, dir); err != nil {
		return err
	}
	return filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err == nil && (e.IsDir() || e.Type().IsRegular()) {
			err = persist(name)
		}
		return err
	})
}

// copyTree copies one directory's content into another, with its owners, modes, links and holes.
func copyTree(from, to string) error {
	if out, err := exec.Command("cp", "-a", from+"/.", to).CombinedOutput(); err != nil {
		return fmt.Errorf("copy %s: %w: %s", from, err, bytes.TrimSpace(out))
	}
	return nil
}

// awaitCatchUp waits until no server lags because its disk was rolled back.
func (n *Nemesis) awaitCatchUp(ctx context.Context) error {
	for _, server := range n.rollbacks.lagging {
		for n.CaughtUp != nil && !n.CaughtUp(ctx, server) {
			if !n.sleep(ctx, servingPoll) {
				return context.Cause(ctx)
			}
		}
	}
	n.rollbacks.lagging = nil
	return nil
}
