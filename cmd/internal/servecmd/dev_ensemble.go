package servecmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/internal/platform"
)

// devEnsemble is the servers of quoll dev, which the user can stop and start one at a time.
type devEnsemble struct {
	console *cli.Console
	configs []quoll.Config
	failed  chan error // receives the first failure of a server

	mu       sync.Mutex
	servers  []*quoll.Server // nil while stopped
	failover failover        // after the latest stop
	closed   bool
}

const devCommands = "stop N, start N or restart N, where N is a server's number or \"leader\""

func newDevEnsemble(c *cli.Console, configs []quoll.Config) *devEnsemble {
	return &devEnsemble{console: c, configs: configs, failed: make(chan error, 1), servers: make([]*quoll.Server, len(configs))}
}

// start starts the server with index i. The caller holds mu, or has not shared e yet.
func (e *devEnsemble) start(i int) error {
	s, err := start(e.console, e.configs[i])
	if err != nil {
		return explainClientPort(err, &e.configs[i])
	}
	e.servers[i] = s
	go func() {
		<-s.Done()
		if !errors.Is(s.Err(), quoll.ErrClosed) {
			select {
			case e.failed <- fmt.Errorf("server on %s: %w", s.ClientAddr(), s.Err()):
			default:
			}
		}
	}()
	return nil
}

// explainClientPort replaces a server's advice on a client port that it cannot bind, which assumes
// a configuration file. It returns any other error unchanged.
func explainClientPort(err error, cfg *quoll.Config) error {
	bind, ok := errors.AsType[*net.OpError](err)
	if !ok || bind.Addr == nil || bind.Addr.String() != cmp.Or(cfg.ClientAddress, cfg.SecureClientAddress) {
		return err
	}
	return fmt.Errorf("%w; choose other ports with --client-port N or make run CLIENT_PORT=N (0 picks free ones)", bind)
}

// control carries out one of devCommands and reports it on the terminal.
func (e *devEnsemble) control(action, server string) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	n, _ := strconv.Atoi(server)
	if server == "leader" {
		n = 1 + leaderIndex(e.servers)
	}
	done := map[string]string{"stop": "stopped", "start": "started", "restart": "restarted"}[action]
	switch {
	case e.closed:
		return errors.New("the ensemble is shutting down")
	case done == "" || server == "":
		return errors.New("expected " + devCommands)
	case n == 0 && server == "leader":
		return errors.New("there is no leader at the moment")
	case n < 1 || n > len(e.servers):
		return fmt.Errorf("there is no server %q: use 1 to %d", server, len(e.servers))
	case action == "stop" && e.servers[n-1] == nil:
		return fmt.Errorf("server %d is already stopped", n)
	case action == "start" && e.servers[n-1] != nil:
		return fmt.Errorf("server %d is already running", n)
	}

	wasLeader := leaderIndex(e.servers) == n-1
	if s := e.servers[n-1]; s != nil {
		timed := timeFailover(e.console.Ctx, e.servers, n-1)
		if err := shutdown([]*quoll.Server{s}); err != nil {
			return fmt.Errorf("cannot stop server %d: %w", n, err)
		}
		e.servers[n-1] = nil
		e.failover = <-timed
	}
	if action != "stop" {
		if err := e.start(n - 1); err != nil {
			return fmt.Errorf("cannot start server %d: %w", n, err)
		}
	}
	fmt.Fprintf(e.console.Err, "server %d %s\n", n, done)
	if wasLeader && len(e.servers) > 1 {
		fmt.Fprintln(e.console.Err, describeSuccession(e.failover, e.servers))
	}
	return nil
}

// lastFailover returns the page's sentence on the failover after the latest stop, if there was one.
func (e *devEnsemble) lastFailover() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	f := e.failover
	if f.to == 0 {
		return ""
	}
	return fmt.Sprintf("The failover from server %d to server %d took %d ms.", f.from, f.to, f.took.Milliseconds())
}

// snapshot returns the servers by index, with nil for those that are stopped.
func (e *devEnsemble) snapshot() []*quoll.Server {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.servers)
}

// close stops all servers for good.
func (e *devEnsemble) close() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = true
	running := runningServers(e.servers)
	defer abortOnSignal(e.configs[0].Logger, running)()
	return shutdown(running)
}

// runningServers returns the servers that are not stopped.
func runningServers(servers []*quoll.Server) []*quoll.Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s *quoll.Server) bool { return s == nil })
}

// run carries out the commands on standard input until the user interrupts or a server fails. The
// end of the input does not stop the servers.
func (e *devEnsemble) run() error {
	lines, ended := make(chan string), make(chan struct{})
	defer close(ended)
	go readLines(e.console.In, lines, ended)
	for {
		select {
		case <-e.console.Ctx.Done():
			return nil
		case err := <-e.failed:
			return err
		case line := <-lines:
			if words := strings.Fields(line); len(words) > 0 {
				if err := e.control(words[0], strings.Join(words[1:], " ")); err != nil {
					fmt.Fprintln(e.console.Err, cli.Plain(err))
				}
			}
		}
	}
}

// readLines sends the lines of in. A background job that reads its terminal is normally suspended;
// with SIGTTIN ignored the read fails instead, and is retried in case the job returns.
func readLines(in io.Reader, lines chan<- string, ended <-chan struct{}) {
	signal.Ignore(platform.SIGTTIN)
	for {
		scanner := bufio.NewScanner(in)
		for scanner.Scan() {
			select {
			case lines <- scanner.Text():
			case <-ended:
				return
			}
		}
		if !errors.Is(scanner.Err(), syscall.EIO) {
			return
		}
		select {
		case <-time.After(time.Second):
		case <-ended:
			return
		}
	}
}
