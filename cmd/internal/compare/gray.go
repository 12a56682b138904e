package compare

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"strconv"
	"time"

	"quoll/cmd/internal/load"
	"quoll/cmd/internal/measure"
	"quoll/jepsen/cluster"
)

// grayFailure is a row in which the leader fails without closing its sockets.
type grayFailure struct {
	row    string
	choose chooseVictim
	lasts  time.Duration // longer than syncLimit, 10 s, where a system may wait that long
	fsync  time.Duration // added to each fsync; 0: the process is frozen instead
	figure func(*measure.Report) float64
}

var grayFailures = []grayFailure{
	{row: "frozen", choose: leaderSeenFromFollowers, lasts: 16 * time.Second, figure: longestGap},
	{row: "slow-disk", choose: leaderSeenFromItself, lasts: 6 * time.Second, fsync: 500 * time.Millisecond, figure: remainingRate},
	{row: "hung-disk", choose: leaderSeenFromItself, lasts: 13 * time.Second, fsync: time.Minute, figure: longestGap},
}

// grayPace is the interval between writes. strace slows down every system call of the leader, which
// an unpaced writer would measure instead of the disk.
const grayPace = 10 * time.Millisecond

func longestGap(r *measure.Report) float64 { return r.LongestGap }

// remainingRate returns the rate from one second after the failure on, in whole percent of the rate
// before it.
func remainingRate(r *measure.Report) float64 {
	const failure = int(disturbAfter / time.Second)
	return math.Round(100 * mean(r.PerSecond[failure+1:]) / max(1, mean(r.PerSecond[:failure-1])))
}

func (c *comparison) grayFailures() (err error) {
	for _, g := range grayFailures {
		if _, missing := exec.LookPath("strace"); missing != nil && g.fsync > 0 && c.wants(g.row) {
			err = errors.Join(err, fmt.Errorf("row %s needs strace to delay fsync; install it, or select other rows with --only: %w", g.row, missing))
			continue
		}
		err = errors.Join(err, c.failureRow(g.row, func(e *ensemble) (float64, error) { return c.gray(g, e) }))
	}
	return err
}

// gray measures one failure, and waits until the ensemble has recovered from it.
func (c *comparison) gray(g grayFailure, e *ensemble) (float64, error) {
	leader, servers, err := g.choose(c.ctx, e)
	if err != nil {
		return 0, err
	}
	report, err := c.writeDuring(g.row, e, load.Options{Servers: servers, Duration: disturbAfter + g.lasts, Pace: grayPace}, func() error {
		lasts := g.lasts + 500*time.Millisecond // the writer's clock starts a little later
		if g.fsync > 0 {
			return delayFsync(c.ctx, e.Pid(leader), g.fsync, lasts)
		}
		e.Pause(leader)
		defer e.Resume(leader)
		return pause(c.ctx, lasts)
	})
	if err != nil {
		return 0, err
	}
	if report.PerSecond[len(report.PerSecond)-1] == 0 {
		c.result.Note(g.row, "%s was still stalled when the failure ended after %v", e.system, g.lasts)
	}
	return g.figure(report), e.awaitRecovery(c.ctx)
}

// awaitRecovery waits until all servers serve and only one of them claims to lead.
func (e *ensemble) awaitRecovery(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, servingTimeout)
	defer cancel()
	return cluster.Await(ctx, string(e.system)+" to recover", func() bool {
		modes := map[string]int{}
		for i := range e.Size() {
			modes[e.Mode(ctx, i)]++
		}
		return modes["leader"] == 1 && modes[""] == 0
	})
}

// delayFsync delays every fsync of a process for some time. Killing strace releases the process.
func delayFsync(ctx context.Context, pid int, delay, lasts time.Duration) error {
	traced, cancel := context.WithTimeout(ctx, lasts)
	defer cancel()
	out, err := exec.CommandContext(traced, "strace", "-qq", "-f", "-o", os.DevNull, "-e", "trace=fsync,fdatasync",
		"-e", fmt.Sprintf("inject=fsync,fdatasync:delay_enter=%d", delay.Microseconds()), "-p", strconv.Itoa(pid)).CombinedOutput()
	if traced.Err() != nil {
		return context.Cause(ctx)
	}
	return errors.Join(fmt.Errorf("strace exited early; it needs root or kernel.yama.ptrace_scope=0: %q", out), err)
}
