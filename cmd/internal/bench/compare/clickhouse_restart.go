package compare

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"quoll/cmd/internal/bench/table"
)

const (
	replayRow     = "clickhouse-restart"
	replayDivisor = 2 // Options.Large relative to the multis in the log
)

// replayer is a follower that takes no more snapshots, so that each restart replays the same log.
type replayer struct {
	server   int
	snapshot uint64 // the zxid of its newest one; 0: none
	logged   int    // transactions after that
}

// restartsWithLog measures the restart of a follower with the tables and a long log, which has the
// same length in both builds.
func (c *comparison) restartsWithLog() error {
	if !c.wants(replayRow) {
		return nil
	}
	replayers, err := c.prepareReplayers()
	if err != nil {
		return fmt.Errorf("row %s: %w", replayRow, err)
	}
	return c.alternateTimes(replayRow, c.Rounds, func(e *ensemble) (float64, error) {
		r := replayers[e.system]
		c.awaitQuiet()
		seconds, err := e.timeRestart(c.ctx, r.server)
		if err != nil {
			return 0, err
		}
		c.progress("%s, %s: %.2f s", replayRow, e.system, seconds)
		newest, err := newestSnapshot(e.DataDir(r.server))
		if err == nil && newest != r.snapshot {
			err = errors.New("the follower has a new snapshot, so its log is shorter than intended")
		}
		return 1000 * seconds, err
	})
}

// prepareReplayers makes a replayer in each ensemble, and extends their logs to the same length.
func (c *comparison) prepareReplayers() (map[table.System]replayer, error) {
	replayers := map[table.System]replayer{}
	length := c.Large / replayDivisor
	for _, e := range c.ensembles {
		c.awaitQuiet()
		r, err := c.stopSnapshots(e)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.system, err)
		}
		replayers[e.system], length = r, max(length, r.logged+1)
	}
	for _, e := range c.ensembles {
		o := c.workloadOptions(clickHouseWorkload, 0)
		o.Fill = length - replayers[e.system].logged
		if _, err := c.loadAndSettle(e, o); err != nil {
			return nil, err
		}
	}
	c.result.Note(replayRow, "%s transactions follow the snapshot", table.Count(length))
	return replayers, nil
}

// stopSnapshots restarts a follower with a snapCount that it never reaches.
func (c *comparison) stopSnapshots(e *ensemble) (r replayer, err error) {
	r.server, err = e.follower(c.ctx)
	if err != nil {
		return r, err
	}
	file := filepath.Join(filepath.Dir(e.DataDir(r.server)), "zoo.cfg")
	config, err := os.ReadFile(file)
	if err != nil {
		return r, err
	}
	err = os.WriteFile(file, fmt.Appendf(config, "\nsnapCount=%d\nsnapSizeLimitInKb=0\n", math.MaxInt32), 0o644)
	if err != nil {
		return r, err
	}
	last, err := e.zxid(c.ctx, r.server)
	if err != nil {
		return r, err
	}
	_, err = e.timeRestart(c.ctx, r.server)
	if err != nil {
		return r, err
	}
	r.snapshot, err = newestSnapshot(e.DataDir(r.server))
	if err != nil {
		return r, err
	}
	r.logged, err = loggedAfter(r.snapshot, last)
	return r, err
}

// loggedAfter returns the number of transactions between two of Quoll's zxids. A snapshot of 0
// stands for the start of the first epoch.
func loggedAfter(snapshot, last uint64) (int, error) {
	if snapshot == 0 {
		snapshot = 1 << quollCounterBits
	}
	if epochOf(table.Quoll, snapshot) != epochOf(table.Quoll, last) {
		return 0, errors.New("the length of the log is unknown, because there was an election after the last snapshot")
	}
	return int(last - snapshot), nil
}
