//go:build unix

package supervise

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"
)

// supervisorName is the supervisor's argv[0]. It does not contain the program's name, so that
// killing the program by name leaves the supervisor to clean up.
const supervisorName = "(supervisor)"

// An order is one byte: the number of a signal for the command, or one of these.
const (
	orderTerminate   = 0xff // stop the command and its descendants
	orderInterrupted = 0xfe // the command has received a signal to stop from elsewhere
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
	if len(os.Args) < 5 || os.Args[0] != supervisorName {
		return
	}
	fd, err1 := strconv.Atoi(os.Args[1])
	group, err2 := strconv.Atoi(os.Args[2])
	grace, err3 := time.ParseDuration(os.Args[3])
	s := &supervisor{grace: grace, orders: make(chan byte), exited: make(chan int, 1), childless: make(chan struct{})}
	err := errors.Join(err1, err2, err3)
	if err == nil {
		err = s.start(fd, group, os.Args[4:])
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "quoll: cannot run %q: %v\n", os.Args[4], err)
		os.Exit(ExitCannotRun)
	}
	os.Exit(s.run())
}

// supervisor is the state of the supervisor process.
type supervisor struct {
	grace     time.Duration
	pid       int           // of the command
	ownGroup  bool          // the command leads a process group
	orders    chan byte     // closed when the caller has died
	exited    chan int      // receives the command's exit code
	childless chan struct{} // closed when all children have been reaped
}

func (s *supervisor) start(fd, group int, args []string) error {
	Signals() // catch and drop them: only the caller decides when to stop
	syscall.CloseOnExec(fd)
	path, err := exec.LookPath(args[0])
	if err != nil {
		return err
	}
	attr := &syscall.SysProcAttr{Setpgid: true, Pgid: group}
	adoptOrphans(attr)
	if s.pid, err = syscall.ForkExec(path, args, &syscall.ProcAttr{Env: os.Environ(), Files: []uintptr{0, 1, 2}, Sys: attr}); err != nil {
		return err
	}
	s.ownGroup = group == 0
	go s.reap()
	go func() {
		defer close(s.orders)
		pipe := os.NewFile(uintptr(fd), "orders")
		for order := make([]byte, 1); ; s.orders <- order[0] {
			if n, _ := pipe.Read(order); n == 0 {
				return
			}
		}
	}()
	return nil
}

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
		case order, ok := <-s.orders:
			if !ok || order == orderTerminate {
				s.terminate(s.grace)
				return <-s.exited
			}
			sig := syscall.Signal(order)
			stopping = stopping || order == orderInterrupted || sig == syscall.SIGTERM || sig == syscall.SIGINT || sig == syscall.SIGQUIT
			if order != orderInterrupted {
				_ = syscall.Kill(s.pid, sig) // it may just have exited
			}
		}
	}
}

// terminate returns when the command and its descendants are gone. orderTerminate can shorten the
// grace period, and the caller's death ends it.
func (s *supervisor) terminate(grace time.Duration) {
	s.signalAll(syscall.SIGTERM)
	s.signalAll(syscall.SIGCONT) // a stopped process cannot handle SIGTERM
	sig, orders, deadline := syscall.Signal(0), s.orders, time.After(grace)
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
				deadline = time.After(s.grace)
			}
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
		if pids = []int{s.pid}; s.ownGroup {
			pids[0] = -s.pid
		}
	}
	for _, pid := range pids {
		found = syscall.Kill(pid, sig) == nil || found
	}
	return found
}
