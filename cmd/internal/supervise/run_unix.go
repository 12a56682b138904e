//go:build unix

package supervise

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Run runs the command, passes signals on to it, and returns its exit code, or 128 plus the number
// of the signal that killed it. When ctx ends, the command and its descendants receive SIGTERM, and
// SIGKILL after Grace. Descendants that outlive the command are terminated too, unless it
// succeeded without being asked to stop: it may have started a daemon on purpose.
func (c *Command) Run(ctx context.Context, signals <-chan os.Signal) (code int, err error) {
	supervisor, orders, err := c.start()
	if err != nil {
		return 0, fmt.Errorf("start the supervisor of %q: %w", c.Args[0], err)
	}
	defer func() { _ = orders.Close() }()
	exited := make(chan error, 1)
	go func() { exited <- supervisor.Wait() }()
	for done := ctx.Done(); ; {
		var order byte
		select {
		case <-done:
			order, done = orderTerminate, nil
		case s := <-signals:
			order = byte(s.(syscall.Signal))
			if _, foreground := terminal(); foreground && (s == syscall.SIGINT || s == syscall.SIGQUIT) {
				order = orderInterrupted // the terminal has sent it to the command too
			}
		case err = <-exited:
			if state := supervisor.ProcessState; state != nil && state.Exited() {
				return state.ExitCode(), nil
			}
			return 0, fmt.Errorf("the supervisor of %q died, so its processes may still be running: %w", c.Args[0], err)
		}
		_, _ = orders.Write([]byte{order}) // fails only if the supervisor has exited
	}
}

// start starts the supervisor and returns the pipe to it.
func (c *Command) start() (*exec.Cmd, *os.File, error) {
	self, err := executable()
	if err != nil {
		return nil, nil, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = r.Close() }()
	// ExtraFiles would replace descriptor 3, which the user may have opened for the command.
	inherited, err := syscall.Dup(int(r.Fd()))
	if err != nil {
		return nil, nil, errors.Join(err, w.Close())
	}
	defer func() { _ = syscall.Close(inherited) }()
	group := 0 // its own, so that a signal to ours does not reach the command twice
	if attached, _ := terminal(); attached {
		group = syscall.Getpgrp() // ours, so that it can use the terminal and obeys job control
	}
	cmd := &exec.Cmd{
		Path: self, Args: append([]string{supervisorName, strconv.Itoa(inherited), strconv.Itoa(group), c.Grace.String()}, c.Args...),
		Env: append(os.Environ(), c.Env...), Stdin: c.In, Stdout: c.Out, Stderr: c.Err,
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
		WaitDelay:   time.Second, // a daemon may keep a pipe open
	}
	if err = cmd.Start(); err != nil {
		return nil, nil, errors.Join(err, w.Close())
	}
	return cmd, w, nil
}

// terminal reports whether this process has a controlling terminal, and is in its foreground.
func terminal() (attached, foreground bool) {
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return false, false
	}
	defer func() { _ = tty.Close() }()
	group, err := unix.IoctlGetInt(int(tty.Fd()), unix.TIOCGPGRP)
	return true, err == nil && group == syscall.Getpgrp()
}
