//go:build linux

// Package usage reads from /proc what a process costs. All figures are zero once it has exited.
package usage

import (
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/procfs"
)

// CPU returns the user and system time of a process.
func CPU(pid int) time.Duration {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	stat, _ := process.Stat() // zero after an exit
	return time.Duration(stat.CPUTime() * float64(time.Second))
}

// Memory returns what a container would be charged for a process: its resident memory plus the
// bytes queued in the sockets of the given local ports, or its peak resident memory if that is more.
func Memory(pid int, ports ...int) int64 {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	status, _ := process.NewStatus() // zero after an exit
	if len(ports) == 0 {
		return int64(status.VmHWM)
	}
	return int64(max(status.VmRSS+queued(pid, ports), status.VmHWM))
}

// queued returns the bytes in the TCP sockets of some local ports, in pid's network namespace.
//
//nolint:staticcheck // procfs recommends netlink, which shows only the caller's namespace
func queued(pid int, ports []int) (total uint64) {
	fs, err := procfs.NewFS(fmt.Sprint("/proc/", pid))
	if err != nil {
		return 0
	}
	v4, _ := fs.NetTCP()  // empty after an exit
	v6, _ := fs.NetTCP6() // also empty without IPv6
	for _, socket := range slices.Concat(v4, v6) {
		if slices.Contains(ports, int(socket.LocalPort)) {
			total += socket.TxQueue + socket.RxQueue
		}
	}
	return total
}
