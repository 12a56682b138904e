package operator

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/client"
	"quoll/transport/memnet"
)

// The paths on a host, as in the package and the manual.
const (
	zooCfg  = "/etc/quoll/zoo.cfg"
	dataDir = "/var/lib/quoll"
	logDir  = "/fast/quoll"
)

// lab is a network of hosts. It must be used inside a synctest bubble.
type lab struct {
	t     *testing.T
	root  string
	net   *memnet.Network
	sites *sites // nil if each host has only its name, which always works
	hosts []*host
	began time.Time
	// quickParser parses each command line with the grammar of its own command. Building that of
	// all commands would take half the time of a seeded run.
	quickParser bool

	mu         sync.Mutex // guards the transcript and each process's output
	transcript strings.Builder
}

// inLab runs f in a new lab and stops its servers afterwards.
func inLab(t *testing.T, f func(*lab)) {
	root, err := os.MkdirTemp("/dev/shm", "quoll-operator") // fsync is free there
	if err != nil {
		root = t.TempDir()
	}
	defer os.RemoveAll(root)
	synctest.Test(t, func(t *testing.T) {
		l := &lab{t: t, root: root, net: memnet.New(), began: time.Now()}
		defer func() {
			if t.Failed() || *verbose {
				t.Log("transcript:\n" + l.text())
			}
			for _, h := range l.hosts {
				h.stop()
			}
		}()
		f(l)
	})
}

// notef adds a line to the transcript.
func (l *lab) notef(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(&l.transcript, "%7.3f %s\n", time.Since(l.began).Seconds(), fmt.Sprintf(format, args...))
}

func (l *lab) text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.ReplaceAll(l.transcript.String(), l.root, "")
}

// host is a machine. Its files are below lab.root/name.
type host struct {
	lab     *lab
	name    string
	id      int
	process *process // of quoll serve; nil after stop
}

func (l *lab) addHost(name string, id int) *host {
	h := &host{lab: l, name: name, id: id}
	for _, dir := range []string{filepath.Dir(zooCfg), dataDir, logDir} {
		require.NoError(l.t, os.MkdirAll(h.path(dir), 0o755))
	}
	l.hosts = append(l.hosts, h)
	return h
}

func (h *host) String() string { return h.name }

// path returns where a file of the host really is.
func (h *host) path(name string) string { return filepath.Join(h.lab.root, h.name, name) }

func (h *host) write(name, text string) {
	require.NoError(h.lab.t, os.WriteFile(h.path(name), []byte(text), 0o644))
}

// read returns the content of a file, or "" if it is missing.
func (h *host) read(name string) string {
	text, _ := os.ReadFile(h.path(name))
	return string(text)
}

func (h *host) writeID() { h.write(dataDir+"/myid", fmt.Sprintln(h.id)) }

// erase replaces directories with empty ones.
func (h *host) erase(dirs ...string) {
	for _, dir := range dirs {
		require.NoError(h.lab.t, os.RemoveAll(h.path(dir)))
		require.NoError(h.lab.t, os.Mkdir(h.path(dir), 0o755))
	}
}

// copyDir replaces a directory with a file system snapshot of another.
func (l *lab) copyDir(to, from string) {
	synctest.Wait()
	require.NoError(l.t, os.RemoveAll(to))
	require.NoError(l.t, os.CopyFS(to, os.DirFS(from)))
}

func (h *host) serverLine() string { return fmt.Sprintf("server.%d=%s:2888:3888", h.id, h.name) }

// Listen implements transport.Network.
func (h *host) Listen(addr string) (net.Listener, error) {
	if h.lab.sites != nil {
		addr = h.lab.sites.local(h, addr)
	}
	return h.lab.net.Host(h.name).Listen(h.resolve(addr))
}

// Dial implements transport.Network.
func (h *host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	time.Sleep(time.Millisecond)
	if h.lab.sites != nil {
		return h.lab.sites.dial(ctx, h, h.resolve(addr))
	}
	return h.lab.net.Host(h.name).Dial(ctx, h.resolve(addr))
}

// resolve maps wildcard and loopback addresses to the host itself.
func (h *host) resolve(addr string) string {
	name, port, _ := net.SplitHostPort(addr)
	if slices.Contains([]string{"", "0.0.0.0", "127.0.0.1", "localhost"}, name) {
		return net.JoinHostPort(h.name, port)
	}
	return addr
}

// process is one run of the quoll command.
type process struct {
	host      *host
	terminate context.CancelCauseFunc
	done      chan struct{}
	code      int // valid once done is closed
	output    bytes.Buffer
}

// maxOutput ends a server that is in a loop, which may take no simulated time and so never end.
const maxOutput = 100 << 10

var timestamp = regexp.MustCompile(`^time=\S+ level=`)

// Write records the output of the process.
func (p *process) Write(text []byte) (int, error) {
	for line := range strings.Lines(string(text)) {
		p.host.lab.notef("        %s| %s", p.host, timestamp.ReplaceAllString(strings.TrimRight(line, "\n"), ""))
	}
	p.host.lab.mu.Lock()
	defer p.host.lab.mu.Unlock()
	if p.output.Len() > maxOutput {
		p.terminate(nil)
	}
	return p.output.Write(text)
}

func (p *process) said() string {
	p.host.lab.mu.Lock()
	defer p.host.lab.mu.Unlock()
	return p.output.String()
}

func (h *host) spawn(args ...string) *process {
	h.lab.notef("%s$ quoll %s", h, strings.Join(args, " "))
	ctx, cancel := context.WithCancelCause(context.Background())
	p := &process{host: h, terminate: cancel, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		defer cancel(nil)
		defer func() {
			if r := recover(); r != nil { // fail this run, with its transcript, instead of the whole batch
				p.code = 2
				h.lab.t.Errorf("PANIC: quoll %s on %s: %v\n%s", args[0], h, r, debug.Stack())
			}
		}()
		if p.code = runQuoll(ctx, h, args, p); p.code != 0 {
			h.lab.notef("        %s| exit code %d", h, p.code)
		}
	}()
	return p
}

// quoll runs a command to its end and returns its output and whether it succeeded.
func (h *host) quoll(args ...string) (string, bool) {
	p := h.spawn(args...)
	<-p.done
	return p.said(), p.code == 0
}

// start starts the server unless it is running. It does not wait for it to serve.
func (h *host) start() {
	if !h.running() {
		h.process = h.spawn("serve", h.path(zooCfg))
		synctest.Wait()
	}
}

func (h *host) stop() {
	if h.running() {
		h.lab.notef("%s$ stop", h)
		h.process.terminate(nil)
		<-h.process.done
	}
	h.process = nil
}

func (h *host) running() bool {
	if h.process == nil {
		return false
	}
	select {
	case <-h.process.done:
		return false
	default:
		return true
	}
}

func (h *host) clientOptions() client.Options {
	return client.Options{Servers: []string{h.name + ":2181"}, Dial: h.lab.net.Host("client").Dial, SessionTimeout: 4 * time.Second}
}

func (h *host) serving() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	opts := h.clientOptions()
	reply, _ := opts.FourLetterWord(ctx, opts.Servers[0], "srvr")
	return strings.Contains(reply, "Mode: ")
}

// await polls until done holds, and reports false if it does not within the limit.
func await(limit time.Duration, done func() bool) bool {
	for end := time.Now().Add(limit); !done(); time.Sleep(250 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// session runs f in a client session on the host's server.
func (h *host) session(f func(context.Context, *client.Client) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	c, err := client.Dial(ctx, h.clientOptions())
	if err != nil {
		return err
	}
	err = f(ctx, c)
	_ = c.Close(ctx) // a session that is left behind expires
	return err
}

// create writes a znode with a unique name below the root. Its data is its name.
func (h *host) create(name string) error {
	return h.session(func(ctx context.Context, c *client.Client) error {
		_, err := c.Create(ctx, "/"+name, []byte(name), nil, 0)
		return err
	})
}

// view is what a client reads from one server after sync.
type view struct {
	names  []string // the root's children, sorted
	config string   // /zookeeper/config
}

func (v *view) has(name string) bool { return slices.Contains(v.names, name) }

var voterLine = regexp.MustCompile(`(?m)^server\.\d+=([^:]+):\d+:\d+:participant`)

// voters returns the host names of the voters, sorted.
func (v *view) voters() (names []string) {
	for _, m := range voterLine.FindAllStringSubmatch(v.config, -1) {
		names = append(names, m[1])
	}
	slices.Sort(names)
	return names
}

func (h *host) view() (*view, error) {
	v := &view{}
	return v, h.session(func(ctx context.Context, c *client.Client) (err error) {
		if _, err = c.Sync(ctx, "/"); err != nil {
			return err
		}
		if v.names, _, err = c.Children(ctx, "/"); err != nil {
			return err
		}
		slices.Sort(v.names)
		config, _, err := c.Data(ctx, "/zookeeper/config")
		v.config = string(config)
		return err
	})
}
