package compare

import (
	"slices"
	"time"

	"github.com/prometheus/procfs"

	"quoll/cmd/internal/bench/measure"
)

const (
	cpuPoll   = 100 * time.Millisecond
	clockTick = 10 * time.Millisecond // the unit of CPU time in /proc
)

// cpuSample is the CPU time that an ensemble's servers have used up to some moment.
type cpuSample struct {
	at   time.Time
	used time.Duration
}

type cpuSamples []cpuSample

// withServerCPU runs a load, and adds the CPU time of the servers' processes to its report.
func withServerCPU(pids []int, run func() (*measure.Report, error)) (*measure.Report, error) {
	stop := sampleCPU(pids)
	report, err := run()
	if samples := stop(); err == nil {
		report.ServerCores = samples.cores(report.Began, time.Duration(report.Seconds*float64(time.Second)))
	}
	return report, err
}

// sampleCPU samples the servers' CPU time until stop is called. Only the load generator's report
// shows which samples fall between its setup and its cleanup. Without /proc, the time is always 0.
func sampleCPU(pids []int) (stop func() cpuSamples) {
	result := make(chan cpuSamples)
	stopping := make(chan struct{})
	go func() {
		var all cpuSamples
		for {
			sample := cpuSample{at: time.Now()}
			for _, pid := range pids {
				sample.used += processTime(pid) // the stage reports a server that has died
			}
			all = append(all, sample)
			select {
			case <-time.After(cpuPoll):
			case <-stopping:
				result <- all
				return
			}
		}
	}()
	return func() cpuSamples {
		close(stopping)
		return <-result
	}
}

// processTime returns the user and system time of a process, or 0 if /proc does not list it.
func processTime(pid int) time.Duration {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	stat, _ := process.Stat() // zero after an exit
	return time.Duration(stat.UTime+stat.STime) * clockTick
}

// cores returns how many cores were busy on average in a window, or 0 if it has too few samples.
func (s cpuSamples) cores(from time.Time, length time.Duration) float64 {
	s = slices.DeleteFunc(slices.Clone(s), func(x cpuSample) bool { return x.at.Before(from) || x.at.After(from.Add(length)) })
	if len(s) < 2 {
		return 0
	}
	first, last := s[0], s[len(s)-1]
	return float64(last.used-first.used) / float64(last.at.Sub(first.at))
}
