package compare

import (
	"os/exec"
	"time"

	"github.com/prometheus/procfs"

	"quoll/cmd/internal/bench/table"
)

const (
	quietShare   = 0.2                    // of the processors' time; nine idle servers can take half of that
	quietWindow  = 500 * time.Millisecond // in which that is measured
	quietTimeout = 30 * time.Second       // after which the next run begins anyway

	// snapshotDelay covers the two seconds within which Quoll notices that a load has ended, and starts a
	// snapshot and a purge. Until then the machine only seems quiet.
	snapshotDelay = 2200 * time.Millisecond
)

// awaitQuiet waits until dirty pages are written and the machine is nearly idle, so that one
// system's snapshot does not slow down the next system. It needs Linux's /proc/stat.
func (c *comparison) awaitQuiet() { c.awaitQuietWithin(quietTimeout) }

// awaitQuietWithin is awaitQuiet with another limit.
func (c *comparison) awaitQuietWithin(limit time.Duration) {
	if c.Quick { // its figures do not count anyway
		return
	}
	_ = exec.CommandContext(c.ctx, "sync").Run() // not every system has this program
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return
	}
	for until := time.Now().Add(limit); time.Now().Before(until); {
		before, err := proc.Stat()
		if err != nil || pause(c.ctx, quietWindow) != nil {
			return
		}
		after, err := proc.Stat()
		if err != nil || busyShare(before.CPUTotal, after.CPUTotal) <= quietShare {
			return
		}
	}
	c.progress("the machine was still busy after %v", limit)
}

// busyShare returns which part of the processors' time was used between two readings.
func busyShare(before, after procfs.CPUStat) float64 {
	totalBefore, idleBefore := processorTime(before)
	totalAfter, idleAfter := processorTime(after)
	if totalAfter <= totalBefore {
		return 0
	}
	return 1 - (idleAfter-idleBefore)/(totalAfter-totalBefore)
}

// processorTime returns all time and the idle part, including what other virtual machines took.
// Waiting for the disk is not idle: a purge can keep the disk busy without using a processor.
func processorTime(s procfs.CPUStat) (total, idle float64) {
	idle = s.Idle + s.Steal
	return idle + s.User + s.Nice + s.System + s.Iowait + s.IRQ + s.SoftIRQ + s.Guest + s.GuestNice, idle
}

// awaitSnapshot gives Quoll time to start the snapshot that follows a load, so that awaitQuiet sees it.
func (c *comparison) awaitSnapshot(e *ensemble) {
	if (e.system == table.Quoll || e.system == table.Baseline) && !c.Quick {
		_ = pause(c.ctx, snapshotDelay) // the next run reports an interruption
	}
}
