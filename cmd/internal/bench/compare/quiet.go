package compare

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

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
func (c *comparison) awaitQuiet() {
	if c.Quick { // its figures do not count anyway
		return
	}
	_ = exec.CommandContext(c.ctx, "sync").Run() // not every system has this program
	for until := time.Now().Add(quietTimeout); time.Now().Before(until); {
		before, err := os.ReadFile("/proc/stat")
		if err != nil || pause(c.ctx, quietWindow) != nil {
			return
		}
		after, err := os.ReadFile("/proc/stat")
		if err != nil || busyShare(string(before), string(after)) <= quietShare {
			return
		}
	}
	c.progress("the machine was still busy after %v", quietTimeout)
}

// busyShare returns which part of the processors' time was used between two readings of /proc/stat; 0 if they cannot be
// read.
func busyShare(before, after string) float64 {
	totalBefore, idleBefore := processorTime(before)
	totalAfter, idleAfter := processorTime(after)
	if totalAfter <= totalBefore {
		return 0
	}
	return 1 - (idleAfter-idleBefore)/(totalAfter-totalBefore)
}

// processorTime reads the first line of /proc/stat: "cpu", then the ticks that all processors together have spent on user,
// nice, system, idle, waiting for the disk, interrupts, soft interrupts and other virtual machines. Only
// the last also counts as idle: a purge can keep the disk busy without using a processor.
func processorTime(stat string) (total, idle float64) {
	line, _, _ := strings.Cut(stat, "\n")
	for i, field := range strings.Fields(strings.TrimPrefix(line, "cpu")) {
		ticks, err := strconv.ParseFloat(field, 64)
		if err != nil {
			return 0, 0
		}
		total += ticks
		if i == 3 || i == 7 {
			idle += ticks
		}
	}
	return total, idle
}

// awaitSnapshot gives Quoll time to start the snapshot that follows a load, so that awaitQuiet sees it.
func (c *comparison) awaitSnapshot(e *ensemble) {
	if (e.system == table.Quoll || e.system == table.Baseline) && !c.Quick {
		_ = pause(c.ctx, snapshotDelay) // the next run reports an interruption
	}
}
