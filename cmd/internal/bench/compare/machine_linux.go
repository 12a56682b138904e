package compare

import (
	"math"
	"syscall"

	"github.com/prometheus/procfs"
)

// processorModel returns the name of the first processor, or "" if the kernel reports none.
func processorModel() string {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return ""
	}
	processors, err := proc.CPUInfo()
	if err != nil || len(processors) == 0 {
		return ""
	}
	return processors[0].ModelName
}

// fileLimit returns the hard limit of open files. procfs reports only the soft one.
func fileLimit() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxInt32
	}
	return int(min(limit.Max, math.MaxInt32))
}
