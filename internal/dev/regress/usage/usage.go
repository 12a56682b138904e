//go:build linux

// Package usage reads from /proc what a process costs. All figures are zero once it has exited.
package usage

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

func read(pid int, name string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	return string(text)
}

// CPU returns the user and system time of a process.
func CPU(pid int) time.Duration {
	// see proc_pid_stat(5)
	const (
		user   = 11
		system = 12
		tick   = 10 * time.Millisecond
	)
	stat := read(pid, "stat")
	f := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	if len(f) <= system {
		return 0
	}
	u, _ := strconv.Atoi(f[user])
	s, _ := strconv.Atoi(f[system])
	return time.Duration(u+s) * tick
}

// Memory returns what a container would be charged for a process: its resident memory plus the
// bytes queued in the sockets of the given local ports, or its peak resident memory if that is more.
func Memory(pid int, ports ...int) int64 {
	status := read(pid, "status")
	field := func(name string) (kib int64) {
		_, rest, _ := strings.Cut(status, name)
		_, _ = fmt.Sscan(rest, &kib)
		return kib << 10
	}
	if len(ports) == 0 {
		return field("VmHWM:")
	}
	total := field("VmRSS:")
	for line := range strings.Lines(read(pid, "net/tcp") + read(pid, "net/tcp6")) {
		f := strings.Fields(line)
		if len(f) < 5 {
			continue
		}
		_, hex, _ := strings.Cut(f[1], ":")
		if port, _ := strconv.ParseInt(hex, 16, 32); !slices.Contains(ports, int(port)) {
			continue
		}
		for queue := range strings.SplitSeq(f[4], ":") {
			n, _ := strconv.ParseInt(queue, 16, 64)
			total += n
		}
	}
	return max(total, field("VmHWM:"))
}
