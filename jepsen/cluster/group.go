package cluster

import (
	"bytes"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"quoll/internal/platform"
)

// A Launcher's server is a process group, because start scripts often do not exec the server.

// StartGroup starts a command in its own process group. On Linux, it does not outlive this process.
func StartGroup(cmd *exec.Cmd) error {
	cmd.SysProcAttr = platform.ProcessGroup(true)
	return start(cmd)
}

// signal sends sig to the server. An error means that it has just exited.
func (p *process) signal(sig syscall.Signal) {
	if p.group {
		_ = platform.SignalGroup(p.cmd.Process.Pid, sig)
	} else {
		_ = p.cmd.Process.Signal(sig)
	}
}

// wait waits until all the server's processes have exited, and so released their ports and files.
func (p *process) wait() {
	_ = p.cmd.Wait() // ProcessState has the result
	for pgid := p.cmd.Process.Pid; p.group; {
		left := groupMembers(pgid)
		if len(left) == 0 {
			break
		}
		for alive(left[0], pgid) {
			time.Sleep(poll)
		}
	}
	p.endedAt = time.Now()
	if p.drained != nil {
		select {
		case <-p.drained:
		case <-time.After(time.Second): // a process that has left the group may keep the pipe open
		}
	}
	close(p.exited)
}

// groupMembers returns the live processes of a group. It finds none on a system without /proc.
func groupMembers(pgid int) (pids []int) {
	if platform.SignalGroup(pgid, 0) != nil {
		return nil
	}
	members, _ := family(processTable(), pgid)
	return members
}

// status is what the kernel reports about a live process.
type status struct{ pid, parent, group int }

// processTable returns all live processes.
func processTable() (table []status) {
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if s, live := readStatus(pid); live {
			table = append(table, s)
		}
	}
	return table
}

// readStatus reports whether a process still has a running thread. An orphaned zombie may stay
// forever in a container whose first process does not reap.
func readStatus(pid int) (s status, live bool) {
	// Fields after the command name; see proc_pid_stat(5).
	const (
		state   = 0
		parent  = 1
		group   = 2
		threads = 17
	)
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	f := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(f) <= threads || (f[state] == "Z" && f[threads] == "1") {
		return status{}, false
	}
	s.pid = pid
	s.parent, _ = strconv.Atoi(f[parent])
	s.group, _ = strconv.Atoi(f[group])
	return s, true
}

// alive reports whether a process is live and in a group.
func alive(pid, pgid int) bool {
	s, live := readStatus(pid)
	return live && s.group == pgid
}

// family returns the members of a process group, and those of their descendants that have left it,
// as the children of PostgreSQL do. It cannot find a daemon, whose parent has exited.
func family(table []status, pgid int) (members []int, strays []status) {
	found := map[int]bool{}
	for _, s := range table {
		if s.group == pgid {
			members = append(members, s.pid)
			found[s.pid] = true
		}
	}
	for known := 0; known < len(found); { // IDs wrap around, so a child may precede its parent
		known = len(found)
		for _, s := range table {
			if found[s.parent] && !found[s.pid] {
				strays = append(strays, s)
				found[s.pid] = true
			}
		}
	}
	return members, strays
}

// Pids returns the IDs of all processes of server i, or nil if it is not running. They include
// children that have left the server's process group.
func (c *Cluster) Pids(i int) []int {
	pid := c.Pid(i)
	if pid == 0 {
		return nil
	}
	all, strays := family(processTable(), pid)
	if len(all) == 0 {
		return []int{pid}
	}
	for _, s := range strays {
		all = append(all, s.pid)
	}
	return all
}
