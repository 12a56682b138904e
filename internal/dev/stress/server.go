//go:build linux

package main

import (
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
	"quoll/jepsen/certificates"
	"quoll/jepsen/cluster"
	"quoll/secure"
)

const (
	host        = "127.0.0.1"
	memoryLimit = "128MiB" // the smallest that the pool distinguishes

	// stopTimeout is three times the longest drain. After 20 s the server exits by itself, without
	// stacks.
	stopTimeout = 18 * time.Second
)

// zooCfg omits fsync, which only a power loss would notice.
const zooCfg = `dataDir=%[1]s
clientPortAddress=%[2]s
clientPort=%[3]d
secureClientPortAddress=%[2]s
secureClientPort=%[4]d
client.portUnification=true
ssl.keyStore.location=%[5]s
ssl.trustStore.location=%[6]s
tickTime=2000
maxClientCnxns=0
admin.enableServer=false
4lw.commands.whitelist=*
forceSync=no
`

// server is the standalone server of a round. Any goroutine may pause it, but only one at a time
// may start or stop it.
type server struct {
	plain, secure string // its addresses
	clientTLS     *tls.Config
	logFile       string
	edgesFile     string // see overlay.EdgesVariable

	command      []string
	releasePorts func()
	process      atomic.Pointer[exec.Cmd]
	exited       chan struct{} // closed once process has ended
}

// configure writes the server's files to dir. The caller must call close.
func (s *server) configure(program, dir string) error {
	s.logFile, s.edgesFile = filepath.Join(dir, "server.log"), filepath.Join(dir, "edges")
	settings, err := certificates.Write(filepath.Join(dir, "certificates"), []string{host}, time.Now())
	if err != nil {
		return err
	}
	credentials, err := secure.Open(settings, secure.ForClient, secure.World{Now: time.Now})
	if err != nil {
		return err
	}
	s.clientTLS = credentials.Client(host)

	ports, release, err := cluster.TakePorts(2)
	if err != nil {
		return err
	}
	s.releasePorts = release
	s.plain, s.secure = fmt.Sprint(host, ":", ports[0]), fmt.Sprint(host, ":", ports[1])

	file := filepath.Join(dir, "zoo.cfg")
	s.command = []string{program, "serve", file}
	return os.WriteFile(file, fmt.Appendf(nil, zooCfg, filepath.Join(dir, "data"), host, ports[0], ports[1],
		settings.KeyStore.Location, settings.TrustStore.Location), 0o600)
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
	if s.releasePorts != nil {
		s.releasePorts()
	}
}
