//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"quoll/internal/dev/lockorder/overlay"
	"quoll/jepsen/cluster"
)

const (
	host        = "127.0.0.1"
	memoryLimit = "128MiB" // the smallest that the pool distinguishes

	// stopTimeout is three times the longest drain. After 20 s the server exits by itself, without
	// stacks.
	stopTimeout = 18 * time.Second
)

// server is a server of a round. Any goroutine may pause it or connect to it, but only one at a
// time may start or stop it.
type server struct {
	plain, secure string // its addresses
	clientTLS     *tls.Config
	tally         *tally // of its clients
	logFile       string
	edgesFile     string // see overlay.EdgesVariable

	command []string
	process atomic.Pointer[exec.Cmd]
	exited  chan struct{} // closed once process has ended
}

// configure writes the server's zoo.cfg to dir, which gets its log too.
func (s *server) configure(r *round, dir, zooCfg string) error {
	file := filepath.Join(dir, "zoo.cfg")
	s.tally, s.command = &r.tally, []string{r.program, "serve", file}
	s.logFile, s.edgesFile = filepath.Join(dir, "server.log"), r.edgesFile()
	return errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(file, []byte(zooCfg), 0o600))
}

// start starts the process, with a seed for its delays.
func (s *server) start(delaySeed uint64) error {
	log, err := os.OpenFile(s.logFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the process has a descriptor of its own

	process := exec.Command(s.command[0], s.command[1:]...)
	process.Stdout, process.Stderr = log, log
	process.Env = append(os.Environ(), "GOMEMLIMIT="+memoryLimit, "GOTRACEBACK=all",
		fmt.Sprint(overlay.DelayVariable, "=", delaySeed), overlay.EdgesVariable+"="+s.edgesFile)
	err = cluster.StartGroup(process)
	if err != nil {
		return err
	}

	exited := make(chan struct{})
	go func() {
		_ = process.Wait() // ProcessState has the result
		close(exited)
	}()
	s.process.Store(process)
	s.exited = exited
	return nil
}

func (s *server) signal(sig syscall.Signal) {
	_ = s.process.Load().Process.Signal(sig) // crashed reports a process that has ended
}

func (s *server) pause(ctx context.Context, d time.Duration) {
	s.signal(syscall.SIGSTOP)
	sleep(ctx, d)
	s.signal(syscall.SIGCONT)
}

// crashed returns an error if the process has ended.
func (s *server) crashed() error {
	select {
	case <-s.exited:
		return fmt.Errorf("the server has crashed: %v", s.process.Load().ProcessState)
	default:
		return nil
	}
}

// awaitSession returns a connection with a new session, which is a write that the event loop has
// committed.
func (s *server) awaitSession(ctx context.Context) (c *conn, err error) {
	err = persist(ctx, "accepted no session", func() error {
		c, err = s.connect(ctx, connOptions{timeout: longSession})
		return cmp.Or(s.crashed(), err)
	})
	return c, err
}

// checkAlive fails if the server has crashed or hangs.
func (s *server) checkAlive(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	_, err := s.awaitSession(ctx)
	return err
}

// stop drains the server, and returns its log.
func (s *server) stop() (log string, err error) {
	s.signal(syscall.SIGTERM)
	err = s.awaitStop()
	if err != nil {
		return "", err
	}
	text, err := os.ReadFile(s.logFile)
	if bytes.Contains(text, []byte("the event loop is stuck")) {
		return "", fmt.Errorf("%w: it has reported a stuck event loop", errHang)
	}
	return string(text), err
}

// awaitStop waits for a process that has received SIGTERM. That waits for all of its goroutines, so
// this also finds one that hangs without affecting the others.
func (s *server) awaitStop() error {
	select {
	case <-s.exited:
	case <-time.After(stopTimeout):
		return fmt.Errorf("%w: it has not exited %v after SIGTERM", errHang, stopTimeout)
	}
	if !s.process.Load().ProcessState.Success() {
		return errors.New("the server failed while it stopped: " + s.process.Load().ProcessState.String())
	}
	return nil
}

func (s *server) kill() {
	s.signal(syscall.SIGKILL)
	<-s.exited
}

// close ends a process that still runs, and has it write the stacks of all goroutines to its log.
func (s *server) close() {
	if s.process.Load() != nil {
		s.signal(syscall.SIGABRT)
		select {
		case <-s.exited:
		case <-time.After(stopTimeout):
			s.kill()
		}
	}
}
