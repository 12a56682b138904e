package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/pprof/profile"
	"github.com/prometheus/procfs"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/table"
	"quoll/transport/fourletter"
)

// loopFunctions are those under which Quoll's event loop runs, on whichever goroutine.
var loopFunctions = []string{
	"quoll/internal/server.(*Server).loop",
	"quoll/internal/server.(*Server).collectInputs",
	"quoll/internal/server.(*Server).turn",
}

// backgroundThreads begin the names of the threads that collect garbage, compile or write a snapshot.
// No write passes through them, so they are not a serial stage.
var backgroundThreads = []string{"GC Thread", "G1 ", "VM Thread", "C1 Compiler", "C2 Compiler", "Snapshot Thread"}

// timesLoop reports whether the runs of a workload also measure the leader's loop.
func (o *Options) timesLoop(w workload) bool { return w.loopRow != "" && o.wants(w.loopRow) }

// loadTimingLoop is like loadAndSettle, and adds the CPU time per write of the leader's serial
// stage to the report: Quoll's event loop, or ZooKeeper's busiest thread.
func (c *comparison) loadTimingLoop(e *ensemble, o load.Options) (*measure.Report, error) {
	defer c.awaitSnapshot(e)
	c.awaitQuiet()
	leader, epoch, err := e.leadership(c.ctx)
	if err != nil {
		return nil, err
	}
	stop := c.profile(e, &o, leader)
	before, errBefore := e.usage(c.ctx, leader)
	report, err := withServerCPU(e.pids(), func() (*measure.Report, error) { return c.generate(e, o) })
	after, errAfter := e.usage(c.ctx, leader) // first, because a profile ends with a collection
	stop()
	err = errors.Join(err, errBefore, errAfter)
	if err != nil {
		return nil, err
	}
	if epochOf(e.system, after.zxid) != epoch {
		return nil, fmt.Errorf("%s: an election disturbed the measurement of the leader", e.system)
	}
	var used time.Duration
	if e.system == table.ZooKeeper {
		report.Loop, used = busiestThread(before.threads, after.threads)
	} else {
		used, err = e.loopTime(c.ctx, leader, after.process-before.process)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.system, err)
		}
	}
	report.LoopPerWrite = used.Seconds() * 1e6 / float64(after.zxid-before.zxid)
	return report, nil
}

// setLoopRow fills a workload's loopRow from the reports of loadTimingLoop.
func (c *comparison) setLoopRow(w workload, reports map[table.System]table.Rounds) {
	timed := map[table.System]table.Rounds{}
	for _, system := range []table.System{table.Quoll, table.Baseline, table.ZooKeeper} {
		timed[system] = reports[system]
		var rounds []string
		for _, r := range reports[system] {
			rounds = append(rounds, strings.TrimSpace(fmt.Sprintf("%.2f %s", r.LoopPerWrite, r.Loop)))
		}
		if rounds != nil {
			c.result.Note(w.loopRow, "%s, by round: %s", system, strings.Join(rounds, ", "))
		}
	}
	c.result.SetRounds(w.loopRow, timed, func(r *measure.Report) float64 { return r.LoopPerWrite })
}

// usage is what a server has done up to some moment.
type usage struct {
	zxid    uint64
	process time.Duration
	threads map[thread]time.Duration // of ZooKeeper only
}

type thread struct {
	id   int
	name string // cut off after 15 bytes
}

func (e *ensemble) usage(ctx context.Context, server int) (u usage, err error) {
	u.process = processTime(e.Pid(server))
	u.zxid, err = e.zxid(ctx, server)
	if err == nil && e.system == table.ZooKeeper {
		u.threads, err = threadTimes(e.Pid(server))
	}
	return u, err
}

// zxid returns the last zxid that a server has applied.
func (e *ensemble) zxid(ctx context.Context, server int) (uint64, error) {
	text, err := e.Ask(ctx, server, "srvr")
	if err != nil {
		return 0, fmt.Errorf("%s: srvr of server %d: %w", e.system, server+1, err)
	}
	status := fourletter.ReadSrvr(text)
	if status.Mode == "" {
		return 0, fmt.Errorf("%s: server %d is not serving", e.system, server+1)
	}
	return status.Zxid, nil
}

// threadTimes returns the CPU time of each thread of a process.
func threadTimes(pid int) (map[thread]time.Duration, error) {
	all, err := procfs.AllThreads(pid)
	if err != nil {
		return nil, fmt.Errorf("list the threads of process %d: %w", pid, err)
	}
	times := map[thread]time.Duration{}
	for _, t := range all {
		name, errName := t.Comm()
		stat, errStat := t.Schedstat()
		if errName == nil && errStat == nil { // otherwise it has exited
			times[thread{t.PID, name}] = time.Duration(stat.RunningNanoseconds)
		}
	}
	if len(times) == 0 {
		return nil, fmt.Errorf("/proc has no schedstat for the threads of process %d", pid)
	}
	return times, nil
}

// busiestThread returns the thread that used the most time between two readings, except for
// backgroundThreads.
func busiestThread(before, after map[thread]time.Duration) (name string, used time.Duration) {
	for t, total := range after {
		begins := func(prefix string) bool { return strings.HasPrefix(t.name, prefix) }
		if !slices.ContainsFunc(backgroundThreads, begins) && total-before[t] > used {
			name, used = t.name, total-before[t]
		}
	}
	return name, used
}

// loopTime returns the event loop's part of the CPU time that a server used during its last
// profile. The profile only gives the share, because sampling misses some of the time.
func (e *ensemble) loopTime(ctx context.Context, server int, process time.Duration) (time.Duration, error) {
	p, err := e.lastProfile(ctx, server)
	if err != nil {
		return 0, err
	}
	share, err := loopShare(p)
	return time.Duration(share * float64(process)), err
}

// loopShare returns the fraction of a CPU profile's samples that are under loopFunctions.
func loopShare(p *profile.Profile) (float64, error) {
	inLoop := func(l *profile.Location) bool { // it has several lines if functions were inlined
		return slices.ContainsFunc(l.Line, func(line profile.Line) bool {
			return slices.Contains(loopFunctions, line.Function.Name)
		})
	}
	var loop, all int64
	for _, s := range p.Sample {
		all += s.Value[0]
		if slices.ContainsFunc(s.Location, inLoop) {
			loop += s.Value[0]
		}
	}
	if loop == 0 {
		return 0, fmt.Errorf("the leader's profile has no sample in %s", strings.Join(loopFunctions, ", "))
	}
	return float64(loop) / float64(all), nil
}
