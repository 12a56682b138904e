package sim

import (
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"quoll/internal/platform"
)

// hangTime is the CPU time after which a run is abandoned. A run normally takes a fraction of a
// second, so one that exceeds the limit is looping without advancing virtual time. Time spent
// waiting for a processor does not count, so a loaded machine fails no run.
const hangTime = 60 * time.Second

// watchdog abandons runs that loop. It divides the process's CPU time among the runs in flight, and
// does nothing on a platform that does not report that time.
type watchdog struct {
	cpuTime func() time.Duration // nil means the process's
	running atomic.Int64         // includes abandoned runs, which keep spinning
}

// run plays a plan in a goroutine of its own. It keeps no history, which is most of a result.
func (d *watchdog) run(plan Plan, play func(Plan) *Result) *Result {
	cpuTime := d.cpuTime
	if cpuTime == nil {
		cpuTime = platform.CPUTime
	}
	end := make(chan *Result, 1)
	d.running.Add(1)
	go func() {
		defer d.running.Add(-1)
		defer func() {
			if p := recover(); p != nil { // Run recovers; this is a plan that it cannot even begin
				end <- failed(plan, panicked, fmt.Sprintf("%v\n%s", p, debug.Stack()))
			}
		}()
		r := play(plan)
		r.History = nil
		end <- r
	}()
	poll := time.NewTicker(time.Second)
	defer poll.Stop()
	var used time.Duration
	for last := cpuTime(); used < hangTime; {
		select {
		case r := <-end:
			return r
		case <-poll.C:
		}
		now := cpuTime()
		used += (now - last) / time.Duration(max(d.running.Load(), 1))
		last = now
	}
	return failed(plan, Hang, fmt.Sprintf("the run did not finish within %v of CPU time", hangTime))
}
