package imagetest

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// network is a set of hosts that can reach each other, and nothing else.
type network struct {
	hostsFile  string
	namespaces map[string]string // for each host, a process in its network namespace
}

// newNamespace returns the ID of a process that holds a network namespace until the test ends.
func newNamespace(t *testing.T) string {
	cmd := exec.Command("cat")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		in.Close()
		_ = cmd.Wait()
	})
	return strconv.Itoa(cmd.Process.Pid)
}

func configure(t *testing.T, namespace string, commands ...string) {
	shell(t, "", `echo "$2" | nsenter -t "$1" -n ip -batch -`, namespace, strings.Join(commands, "\n"))
}

// newNetwork bridges the hosts or, as network_mode: host does, gives them one loopback interface.
func newNetwork(t *testing.T, shared bool, hosts ...string) *network {
	n := &network{hostsFile: "127.0.0.1 localhost\n", namespaces: map[string]string{}}
	hub := newNamespace(t)
	configure(t, hub, "link set lo up mtu 1500", "link add name hub up type bridge")
	// Some deployments listen on ports such as 42888, which an outgoing connection must not take.
	shell(t, "", `nsenter -t "$1" -n sh -c 'echo 49152 60999 >/proc/sys/net/ipv4/ip_local_port_range'`, hub)
	for i, host := range hosts {
		address := "127.0.0.1"
		n.namespaces[host] = hub
		if !shared && len(hosts) > 1 {
			address = fmt.Sprint("192.0.2.", i+1)
			own := newNamespace(t)
			n.namespaces[host] = own
			configure(t, hub, fmt.Sprintf("link add name port%d up master hub type veth peer name eth0 netns %s", i, own))
			configure(t, own, "link set lo up mtu 1500", "address add "+address+"/24 dev eth0", "link set eth0 up")
		}
		n.hostsFile += address + " " + host + "\n"
	}
	return n
}

// service is the definition of one container. Its volumes outlive it.
type service struct {
	t       *testing.T
	image   *image
	network *network
	host    string
	env     []string
	user    string
	command []string          // replaces the entry point, as in Kubernetes
	mounts  map[string]string // from a path in the container to one outside
}

func newService(t *testing.T, im *image, n *network, host string, env ...string) *service {
	return &service{t: t, image: im, network: n, host: host, env: env, mounts: map[string]string{}}
}

// newVolume fills dir from the image, as an engine does for a new volume.
func (s *service) newVolume(dir, inside string) string {
	shell(s.t, "", `mkdir -p "${2%/*}"; if [ -d "$1" ]; then cp -a "$1" "$2"; else mkdir "$2"; fi`, s.image.root+inside, dir)
	return dir
}

// mount adds named volumes or, for PATH:UID, empty host directories with that owner.
func (s *service) mount(volumes ...string) *service {
	for _, volume := range volumes {
		dir := filepath.Join(s.t.TempDir(), "volume")
		inside, owner, isBind := strings.Cut(volume, ":")
		if isBind {
			shell(s.t, "", `install -d -o "$1" -g 0 "$2"`, owner, dir)
		} else {
			s.newVolume(dir, inside)
		}
		s.mounts[inside] = dir
	}
	return s
}

func (s *service) mountFile(inside string, content []byte) {
	s.mounts[inside] = filepath.Join(s.t.TempDir(), "file")
	require.NoError(s.t, os.WriteFile(s.mounts[inside], content, 0o644))
}

// container is an instance of a service, with its own file system and anonymous volumes.
type container struct {
	service
	root    string
	process *os.Process
	exited  chan struct{}
	err     error // of the exit
}

// create makes a container, and starts it with the image's command or with args.
func (s *service) create(args ...string) *container {
	c := &container{service: *s, root: filepath.Join(s.t.TempDir(), "root")}
	shell(s.t, "", `cp -a "$1" "$2"; printf %s "$3" >"$2/etc/hosts"`, s.image.root, c.root, s.network.hostsFile)
	c.mounts = maps.Clone(s.mounts)
	for _, inside := range s.image.volumes {
		if c.mounts[inside] == "" {
			name := make([]byte, 32)
			rand.Read(name)
			c.mounts[inside] = s.newVolume(fmt.Sprintf("%s-volumes/%x/_data", c.root, name), inside)
		}
	}
	switch {
	case len(args) > 0:
		c.command = slices.Concat(s.image.entrypoint, args)
	case s.command == nil:
		c.command = slices.Concat(s.image.entrypoint, s.image.cmd)
	}
	s.t.Cleanup(c.kill)
	c.start()
	return c
}

// inside returns the command line that runs args in the container's root, as its user.
func (c *container) inside(args ...string) []string {
	return slices.Concat([]string{"chroot", "--userspec=" + cmp.Or(c.user, c.image.user), c.root, "/usr/bin/env", "-i"},
		c.image.env, c.env, args)
}

// start starts the container, or restarts it. Its first process stays root, so that it dies with the test.
func (c *container) start() {
	script := mountBase + `mount -t proc proc "$1/proc"; hostname ` + c.host + "\n"
	for _, inside := range slices.Sorted(maps.Keys(c.mounts)) {
		script += fmt.Sprintf(`if [ -d '%[1]s' ]; then mkdir -p "$1%[2]s"; else mkdir -p "$1%[3]s"; touch "$1%[2]s"; fi
			mount --bind '%[1]s' "$1%[2]s"`+"\n", c.mounts[inside], inside, filepath.Dir(inside))
	}
	script += `shift 2; exec 3>&-; "$@"; exit`
	cmd := exec.Command("nsenter", slices.Concat(
		[]string{"-t", c.network.namespaces[c.host], "-n", "sh", "-ec", script, "sh", c.root, self(c.t)}, c.inside(c.command...))...)
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL,
	}
	create := func(name string) *os.File {
		f, err := os.Create(c.root + name)
		require.NoError(c.t, err)
		c.t.Cleanup(func() { _ = f.Close() })
		return f
	}
	cmd.Stdout = create(".out")
	cmd.Stderr = create(".err")
	mounted, signal, err := os.Pipe()
	require.NoError(c.t, err)
	cmd.ExtraFiles = []*os.File{signal}
	require.NoError(c.t, cmd.Start())
	require.NoError(c.t, signal.Close())
	_, _ = io.Copy(io.Discard, mounted)
	require.NoError(c.t, mounted.Close())
	exited := make(chan struct{})
	c.process = cmd.Process
	c.exited = exited
	go func() {
		c.err = cmd.Wait()
		close(exited)
	}()
}

// kill ends all processes of the container at once.
func (c *container) kill() {
	if c.process != nil {
		_ = c.process.Kill()
		<-c.exited
	}
}

func (c *container) runs() bool {
	select {
	case <-c.exited:
		return false
	default:
		return true
	}
}

func (c *container) stdout() string {
	text, _ := os.ReadFile(c.root + ".out")
	return string(text)
}

func (c *container) log() string {
	text, _ := os.ReadFile(c.root + ".err")
	return string(text) + c.stdout()
}

// exec runs a shell command in the running container.
func (c *container) exec(script string) (string, error) {
	c.t.Helper()
	require.True(c.t, c.runs(), "%s has exited:\n%s", c.host, c.log())
	out, err := exec.Command("nsenter", slices.Concat(
		[]string{"-t", strconv.Itoa(c.process.Pid), "-n", "-m", "-p", "-u"}, c.inside("sh", "-c", script))...).CombinedOutput()
	return string(out), err
}

// timeout only ends a test that hangs.
const timeout = 90 * time.Second

// until repeats a check of the running container until it passes.
func (c *container) until(check func() error) {
	c.t.Helper()
	for end := time.Now().Add(timeout); ; time.Sleep(100 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		require.True(c.t, c.runs() && time.Now().Before(end), "%s: %v\n%s", c.host, err, c.log())
	}
}

// await repeats a shell command until it succeeds, and returns its output.
func (c *container) await(script string) (out string) {
	c.t.Helper()
	c.until(func() (err error) {
		if out, err = c.exec(script); err != nil {
			return fmt.Errorf("%s: %w: %s", script, err, out)
		}
		return nil
	})
	return out
}

// awaitLog waits until a pattern matches what read returns.
func (c *container) awaitLog(read func() string, pattern string) {
	c.t.Helper()
	c.until(func() error {
		if !regexp.MustCompile(pattern).MatchString(read()) {
			return fmt.Errorf("nothing matches %s", pattern)
		}
		return nil
	})
}

// wait returns the log and the result of a container that exits by itself.
func (c *container) wait() (string, error) {
	c.t.Helper()
	select {
	case <-c.exited:
	case <-time.After(timeout):
		require.Fail(c.t, "the container keeps running", c.log())
	}
	return c.log(), c.err
}

// refuses checks that a new container exits with an error that has all the phrases.
func (s *service) refuses(phrases ...string) {
	s.t.Helper()
	log, err := s.create().wait()
	require.Error(s.t, err, log)
	for _, phrase := range phrases {
		require.Contains(s.t, log, phrase)
	}
}

// run is docker compose run.
func (s *service) run(args ...string) string {
	s.t.Helper()
	log, err := s.create(args...).wait()
	require.NoError(s.t, err, log)
	return log
}
