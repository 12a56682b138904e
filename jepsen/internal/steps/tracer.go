package steps

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"quoll/internal/platform"
	"quoll/jepsen/cluster"
)

// Options says which calls are steps, and for how long a thread is held at each.
type Options struct {
	Before, After time.Duration // the holds before a step takes effect and after it, except for Open

	Opens bool // opening a file with O_TRUNC is a step
	// AfterOpen is the hold after Open. strace cannot select calls by their flags, so it delays the
	// opening of every file, in any directory.
	AfterOpen time.Duration
}

// Tracer is an strace that is attached to the processes of a server.
type Tracer struct {
	cmd     *exec.Cmd
	exited  chan struct{}
	changed chan struct{}

	mu       sync.Mutex
	parser   parser
	messages string // the beginning of strace's standard error
}

const (
	maxMessages = 16 << 10
	stopTimeout = 10 * time.Second
)

// Trace returns once strace is attached. It reports the steps in dir. The caller must call Stop.
func Trace(ctx context.Context, pids []int, dir string, opts Options) (*Tracer, error) {
	if len(pids) == 0 {
		return nil, errors.New("the server is not running")
	}
	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil, err
	}
	t := &Tracer{
		cmd:    exec.Command("strace", arguments(pids, opts)...),
		exited: make(chan struct{}), changed: make(chan struct{}, 1),
		parser: parser{dirs: []string{dir, resolved}, cwd: workingDirectories(), unfinished: map[string]Step{}},
	}
	t.cmd.Stdout = output{t, t.parser.feed}
	t.cmd.Stderr = output{t, t.addMessages}
	t.cmd.WaitDelay = time.Second
	t.cmd.Env = append(os.Environ(), "LC_ALL=C")
	if err := cluster.StartGroup(t.cmd); err != nil {
		return nil, err
	}
	go func() {
		defer close(t.exited)
		_ = t.cmd.Wait() // it ends by a signal, or with the server
	}()

	if err := t.awaitAttached(ctx, len(pids)); err != nil {
		t.Stop()
		return nil, err
	}
	return t, nil
}

func arguments(pids []int, opts Options) []string {
	var opens, others []string
	for _, name := range slices.Sorted(maps.Keys(calls)) {
		optional := "?" + name // no architecture has all of them
		switch {
		case calls[name] != Open:
			others = append(others, optional)
		case opts.Opens:
			opens = append(opens, optional)
		}
	}

	args := []string{
		"-f", "-y", "-xx", "-ttt", "-T", "-o", "/dev/stdout", "-e", "signal=none",
		"-e", "trace=" + strings.Join(slices.Concat(others, opens), ","),
	}
	hold := func(set []string, phase string, d time.Duration) string {
		if d == 0 || set == nil {
			return ""
		}
		return fmt.Sprintf(":delay_%s=%d", phase, d.Microseconds())
	}
	if delays := hold(others, "enter", opts.Before) + hold(others, "exit", opts.After); delays != "" {
		args = append(args, "-e", "inject="+strings.Join(others, ",")+delays)
	}
	if delay := hold(opens, "exit", opts.AfterOpen); delay != "" {
		args = append(args, "-e", "inject="+strings.Join(opens, ",")+delay)
	}
	for _, pid := range pids {
		args = append(args, "-p", strconv.Itoa(pid))
	}
	return args
}

// workingDirectories returns a function that remembers its results, since a thread may be gone by
// the time its last step is read.
func workingDirectories() func(thread string) string {
	known := map[string]string{}
	return func(thread string) string {
		if dir, err := os.Readlink("/proc/" + thread + "/cwd"); err == nil {
			known[thread] = dir
		}
		return known[thread]
	}
}

// output passes what strace prints to a function, under the Tracer's lock.
type output struct {
	t    *Tracer
	take func([]byte)
}

func (o output) Write(b []byte) (int, error) {
	o.t.mu.Lock()
	o.take(b)
	o.t.mu.Unlock()
	select {
	case o.t.changed <- struct{}{}:
	default:
	}
	return len(b), nil
}

func (t *Tracer) addMessages(b []byte) {
	if len(t.messages) < maxMessages {
		t.messages += string(b)
	}
}

func (t *Tracer) awaitAttached(ctx context.Context, processes int) error {
	for exited := false; ; {
		t.mu.Lock()
		attached, err := attachment(t.messages, processes, exited)
		t.mu.Unlock()
		if attached || err != nil {
			return err
		}
		select {
		case <-t.changed:
		case <-t.exited:
			exited = true
		case <-ctx.Done():
			return fmt.Errorf("strace did not attach: %w", context.Cause(ctx))
		}
	}
}

// attachment reports whether strace's messages show that it has attached to all the processes that
// still exist.
func attachment(messages string, processes int, exited bool) (attached bool, err error) {
	traced, gone := strings.Count(messages, " attached"), strings.Count(messages, "No such process")
	messages = strings.Join(strings.Fields(messages), " ")
	switch {
	case strings.Contains(messages, "not permitted"), strings.Contains(messages, "Permission denied"):
		return false, fmt.Errorf("strace may not attach to the server (%s): run as root or set the sysctl "+
			"kernel.yama.ptrace_scope=0, give a container the capability SYS_PTRACE, and detach any debugger", messages)
	case traced > 0 && traced+gone >= processes:
		return true, nil
	case exited:
		return false, fmt.Errorf("strace exited before it had attached: %s", messages)
	}
	return false, nil
}

// Changed receives a value when Steps or InProgress may have a new result.
func (t *Tracer) Changed() <-chan struct{} { return t.changed }

// Steps returns the steps that are complete, in order.
func (t *Tracer) Steps() []Step {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clip(t.parser.done)
}

// InProgress returns the steps that have begun but not ended, also those that a kill interrupted.
func (t *Tracer) InProgress() []Step {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.parser.inProgress()
}

// Stop detaches strace, which releases the threads that it holds. Steps is then final.
func (t *Tracer) Stop() {
	select {
	case <-t.exited:
		return
	default:
	}
	_ = t.cmd.Process.Signal(os.Interrupt) // it may just have ended with the server
	select {
	case <-t.exited:
	case <-time.After(stopTimeout):
	}
	// If it was still starting, it has left a child behind that waits forever.
	_ = platform.SignalGroup(t.cmd.Process.Pid, syscall.SIGKILL)
	<-t.exited
}
