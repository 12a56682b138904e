//go:build unix

package supervise

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// supervisorName is the supervisor's argv[0]. It does not contain the program's name, so that
// killing the program by name leaves the supervisor to clean up.
const supervisorName = "(supervisor)"

// An order is an int64: a new deadline on the monotonic clock, the negated number of a signal for the
// command, or one of these. The only report is one byte, which says that the deadline has passed.
const (
	orderTerminate   = -0xff // stop the command and its descendants
	orderInterrupted = -0xfe // the command has received a signal to stop from elsewhere
)

const (
	// pollInterval is how often the supervisor looks for survivors while it terminates them.
	pollInterval = 20 * time.Millisecond
	// leftoverGrace is the least time that descendants get to exit when the caller is in no hurry.
	leftoverGrace = 5 * time.Second
)

// Any executable that links this package, test binaries included, can act as the supervisor.
// Initialization also runs on the main thread, which the parent-death signal is tied to.
func init() {
	if len(os.Args) < 3 || os.Args[0] != supervisorName {
		return
	}
	s := &supervisor{orders: make(chan int64), exited: make(chan int, 1), childless: make(chan struct{})}
	var fd, group int
	var deadline int64
	_, err := fmt.Sscan(os.Args[1], &fd, &s.reports, &group, &s.grace, &deadline)
	if err == nil && deadline <= monotonic() {
		s.reportExpiry()
		os.Exit(exitCannotRun)
	}
	if err == nil {
		s.expiry = time.NewTimer(time.Duration(deadline - monotonic()))
		err = s.start(fd, group, os.Args[2:])
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "quoll: cannot run %q: %v\n", os.Args[2], err)
		os.Exit(exitCannotRun)
	}
	os.Exit(s.run())
}

// supervisor is the state of the supervisor process.
type supervisor struct {
	grace     time.Duration
	pid       int           // of the command
	ownGroup  bool          // the command leads a process group
	reports   int           // the pipe to the caller
	expiry    *time.Timer   // fires at the deadline
	orders    chan int64    // closed when the caller has died
	exited    chan int      // receives the command's exit code
	childless chan struct{} // closed when all children have been reaped
}

func (s *supervisor) start(fd, group int, args []string) error {
	Signals() // catch and drop them: only the caller decides when to stop
	syscall.CloseOnExec(fd)
	syscall.CloseOnExec(s.reports)
	path, err := exec.LookPath(args[0])
	if err != nil {
		return err
	}
	attr := &syscall.SysProcAttr{Setpgid: true, Pgid: group}
	adoptOrphans(attr)
	process := &syscall.ProcAttr{Env: os.Environ(), Files: []uintptr{0, 1, 2}, Sys: attr}
	s.pid, err = syscall.ForkExec(path, args, process)
	if errors.Is(err, syscall.ENOEXEC) {
		// A script without #!, which execvp(3) also passes to the shell.
		s.pid, err = syscall.ForkExec("/bin/sh", append([]string{"sh", "--", path}, args[1:]...), process)
	}
	if err != nil {
		return err
	}
	s.ownGroup = group == 0
	go s.reap()
	go func() {
		defer close(s.orders)
		pipe := os.NewFile(uintptr(fd), "orders")
		for order := int64(0); binary.Read(pipe, binary.BigEndian, &order) == nil; {
			if order > 0 {
				s.expiry.Reset(time.Duration(order - monotonic()))
			} else {
				s.orders <- order
			}
		}
	}()
	return nil
}

func (s *supervisor) reportExpiry() { _, _ = syscall.Write(s.reports, []byte{0}) }

// reap waits for the command and for adopted orphans.
func (s *supervisor) reap() {
	defer close(s.childless)
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, 0, nil); {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return
		case pid == s.pid && status.Signaled():
			s.exited <- 128 + int(status.Signal())
		case pid == s.pid:
			s.exited <- status.ExitStatus()
		}
	}
}

// run follows orders until the command has exited, and returns its exit code.
func (s *supervisor) run() int {
	for stopping := false; ; {
		select {
		case code := <-s.exited:
			if stopping || code != 0 {
				s.terminate(max(s.grace, leftoverGrace))
			}
			return code
		case <-s.expiry.C:
			s.reportExpiry()
			s.terminate(s.grace)
			return <-s.exited
		case order, ok := <-s.orders:
			if !ok || order == orderTerminate {
				s.terminate(s.grace)
				return <-s.exited
			}
			sig := syscall.Signal(-order)
			stopping = stopping || order == orderInterrupted || sig == syscall.SIGTERM || sig == syscall.SIGINT || sig == syscall.SIGQUIT
			if order != orderInterrupted {
				_ = syscall.Kill(s.pid, sig) // it may just have exited
			}
		}
	}
}

// terminate returns when the command and its descendants are gone. orderTerminate and the deadline can
// shorten the grace period, and the caller's death ends it.
func (s *supervisor) terminate(grace time.Duration) {
	deadline := time.After(grace)
	var hurried <-chan time.Time
	s.signalAll(syscall.SIGTERM)
	s.signalAll(syscall.SIGCONT) // a stopped process cannot handle SIGTERM
	sig, orders := syscall.Signal(0), s.orders
	for poll := time.Tick(pollInterval); ; {
		if !s.signalAll(sig) {
			select {
			case <-s.childless:
				return
			default:
			}
		}
		select {
		case order, ok := <-orders:
			if !ok {
				sig, orders = syscall.SIGKILL, nil
			} else if order == orderTerminate {
				hurried = cmp.Or(hurried, time.After(s.grace))
			}
		case <-s.expiry.C:
			s.reportExpiry()
			hurried = cmp.Or(hurried, time.After(s.grace))
		case <-hurried:
			sig = syscall.SIGKILL
		case <-deadline:
			sig = syscall.SIGKILL
		case <-poll:
		}
	}
}

// signalAll signals the command and its descendants, and reports whether there were any.
func (s *supervisor) signalAll(sig syscall.Signal) (found bool) {
	pids, known := descendants()
	if !known {
		pids = []int{s.pid}
		if s.ownGroup {
			pids[0] = -s.pid
		}
	}
	for _, pid := range pids {
		found = syscall.Kill(pid, sig) == nil || found
	}
	return found
}
