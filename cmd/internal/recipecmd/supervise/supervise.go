// Package supervise runs a command that must stop when its caller says so, or dies.
//
// A process that is killed cannot clean up, so the command's parent is a supervisor: a second copy
// of this executable, in a process group of its own, that reads orders from a pipe. If the pipe
// closes, the supervisor kills the command and its descendants. A process that is stopped cannot give
// orders either, so the supervisor also keeps the command's deadline.
//
// On Linux the supervisor is a subreaper and finds every descendant, including daemons. Elsewhere
// it signals the command's process group, or only the command if that shares the caller's terminal.
package supervise

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"quoll/internal/platform"
)

// Exit codes for a command that cannot be started, as in a shell.
const (
	exitCannotRun = 126
	exitNotFound  = 127
)

// feature names this package's job on a system that cannot support it.
const feature = "supervising a command"

// Command describes a command to supervise.
type Command struct {
	Args     []string // the program and its arguments
	Env      []string // added to this process's environment
	In       io.Reader
	Out, Err io.Writer
	Grace    time.Duration // between SIGTERM and SIGKILL

	// Deadline, if not nil, returns the time at which to terminate the command. Run keeps asking for a
	// later one. The supervisor enforces the last that it has received, even if this process is stopped.
	Deadline func() time.Time
}

// ErrDeadline means that the command was terminated, or not started, because of its Deadline.
var ErrDeadline = errors.New("the command's deadline was not renewed in time")

// Check returns an error and an exit code if program cannot be run.
func Check(program string) (code int, err error) {
	err = platform.RequireUnix(feature)
	if err != nil {
		return exitCannotRun, err
	}
	_, err = exec.LookPath(program)
	if err == nil {
		return 0, nil
	}
	code = exitCannotRun
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		code = exitNotFound
	}
	return code, fmt.Errorf("cannot run %q: %w", program, errors.Unwrap(err))
}

// Signals relays the signals that Run passes on, until stop is called. Signals that this process
// inherited as ignored, as under nohup, stay ignored.
func Signals() (signals <-chan os.Signal, stop func()) {
	c := make(chan os.Signal, 16)
	for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, platform.SIGUSR1, platform.SIGUSR2} {
		if !signal.Ignored(s) {
			signal.Notify(c, s)
		}
	}
	return c, func() { signal.Stop(c) }
}
