package idle

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quoll/secure"
	"quoll/transport/client"
)

// Options are the flags of quoll idle.
type Options struct {
	Servers  []string            // HOST:PORT each; the sessions are spread over them
	Sessions int                 // how many
	Watch    string              // path of a znode that every session watches; "": none
	Timeout  time.Duration       // of the sessions, each of which pings three times in it
	TLS      *secure.Credentials // nil: the connections are plain
	Dial     client.DialFunc     // nil: TCP

	Ephemerals string // parent under which every session creates an ephemeral; "": none
	Failover   string // the server that will be killed, whose sessions then move to the others; "": none
}

// Hold holds sessions for the process that called Start. It writes "ready" to out once all are
// open, and "told" once each has received a watch event. With Options.Failover, it writes "resumed"
// once all sessions of that server have moved, and waits for no session that has expired. It closes
// the sessions at the end of in.
func Hold(ctx context.Context, o Options, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var events atomic.Int64
	s := &sessions{Timeout: o.Timeout, Watch: o.Watch, TLS: o.TLS, Ephemerals: o.Ephemerals, Dial: o.Dial, OnLoss: cancel}
	s.OnEvent = func() {
		if events.Add(1) == int64(o.Sessions) {
			_, _ = io.WriteString(out, "told\n") // the reader may have gone
		}
	}
	if o.Failover != "" {
		var err error
		resumed := func() { _, _ = io.WriteString(out, "resumed\n") }
		s.Failover, err = newFailover(o.Servers, o.Failover, o.Sessions, resumed, s.OnEvent)
		if err != nil {
			return err
		}
		if s.Dial == nil {
			s.Dial = dialFromOwnAddress
		}
	}
	defer s.Abandon()
	pinging, release := context.WithCancel(ctx)
	defer release()
	pinged := make(chan error, 1)
	go func() { pinged <- s.Ping(pinging) }()
	if err := s.Open(ctx, o.Servers, o.Sessions); err != nil {
		return fmt.Errorf("open %d sessions, failed after %d: %w; "+
			"each needs a file descriptor here and one on its server (ulimit -n)", o.Sessions, s.Len(), err)
	}
	if _, err := io.WriteString(out, "ready\n"); err != nil {
		return err
	}
	go func() {
		_, _ = io.Copy(io.Discard, in) // an error ends it, too
		release()
	}()
	switch err := <-pinged; {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return err
	default:
		return s.Close()
	}
}

// perProcess bounds the sessions of one process. They fit into the usual file descriptor limit.
const perProcess = 5000

// Processes hold sessions.
type Processes []*process

type process struct {
	cmd    *exec.Cmd
	in     io.Closer
	out    *bufio.Reader
	stderr bytes.Buffer
	wait   func() error // waits for the exit; the error includes stderr
}

// Start opens n sessions in child processes and waits until all are open. program is the quoll
// binary, and args are extra flags for its idle command. Even after an error, the caller must close
// or kill the returned processes.
func Start(program string, servers []string, n int, args ...string) (all Processes, err error) {
	processes := (n + perProcess - 1) / perProcess
	for i := range processes {
		command := []string{"idle", "--servers=" + strings.Join(servers, ","), "--sessions=" + strconv.Itoa((n+i)/processes)}
		p := &process{cmd: exec.Command(program, append(command, args...)...)}
		p.cmd.Stderr = &p.stderr
		in, err := p.cmd.StdinPipe()
		if err != nil {
			return all, err
		}
		out, err := p.cmd.StdoutPipe()
		if err != nil {
			return all, err
		}
		if err := p.cmd.Start(); err != nil {
			return all, fmt.Errorf("start the sessions: %w", err)
		}
		p.in, p.out = in, bufio.NewReader(out)
		p.wait = sync.OnceValue(func() error {
			if err := p.cmd.Wait(); err != nil {
				return fmt.Errorf("%w: %s", err, bytes.TrimSpace(p.stderr.Bytes()))
			}
			return nil
		})
		all = append(all, p)
	}
	return all, all.Await("open its sessions")
}

// Await waits until every process has written a line, as Hold does when its sessions are open and
// when they have received an event. what describes the awaited step for the error message.
func (all Processes) Await(what string) error {
	for i, p := range all {
		if _, err := p.out.ReadString('\n'); err != nil {
			return fmt.Errorf("process %d of %d did not %s: %w", i+1, len(all), what, cmp.Or(p.wait(), err))
		}
	}
	return nil
}

// Kill kills all processes. Their sessions stay on the servers until they expire, as when a machine dies.
func (all Processes) Kill() {
	for _, p := range all {
		_ = p.cmd.Process.Kill() // it may have ended
		_ = p.wait()             // its error says that it was killed
	}
}

// Close closes all sessions and ends the processes. It returns any errors that they have had since
// Start.
func (all Processes) Close() (err error) {
	for _, p := range all {
		_ = p.in.Close() // an error means that the process has ended, and Wait reports why
	}
	for _, p := range all {
		if failed := p.wait(); failed != nil {
			err = errors.Join(err, fmt.Errorf("idle sessions: %w", failed))
		}
	}
	return err
}
