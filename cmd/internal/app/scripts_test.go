package app

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

// host has the scripts of packaging/bin and the image's entry point on its PATH, and the test
// binary as quoll.
type host struct {
	t    *testing.T
	dir  string
	port int
	env  []string
}

func newHost(t *testing.T) *host {
	if _, err := exec.LookPath("bash"); err != nil || testing.Short() {
		t.Skip("needs bash, and starts many processes")
	}
	t.Parallel()
	h := &host{t: t, dir: t.TempDir(), port: clitest.FreePort(t)}
	self, err := os.Executable()
	require.NoError(t, err)
	require.NoError(t, os.Symlink(self, h.dir+"/quoll"))
	for _, script := range []string{"bin/zkServer.sh", "bin/zkCli.sh", "bin/zkCleanup.sh", "docker/entrypoint"} {
		target, aerr := filepath.Abs("../../../packaging/" + script)
		require.NoError(t, aerr)
		require.NoError(t, os.Symlink(target, filepath.Join(h.dir, filepath.Base(script))))
	}
	h.env = []string{clitest.AsCommand + "=1", "PATH=" + h.dir + ":" + os.Getenv("PATH"), "ZOO_CONF_DIR=" + h.dir, "ZOO_LOG_DIR=" + h.dir + "/logs"}
	t.Cleanup(func() { h.run("zkServer.sh", "stop") })
	return h
}

// configure writes zoo.cfg as a Windows editor would. PORT stands for the host's port.
func (h *host) configure(lines string) {
	text := "\ufeffdataDir = " + h.dir + "/data\ndataLogDir=" + h.dir + "/datalog\nforceSync=no\npreAllocSize=64\n" + lines + "\n"
	text = strings.NewReplacer("PORT", strconv.Itoa(h.port), "\n", "\r\n").Replace(text)
	require.NoError(h.t, os.WriteFile(h.dir+"/zoo.cfg", []byte(text), 0o644))
}

func (h *host) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(h.dir, name), args...)
	cmd.Env = h.env
	return cmd
}

func (h *host) run(name string, args ...string) clitest.Result {
	var errs strings.Builder
	cmd := h.command(name, args...)
	cmd.Stderr = &errs
	out, _ := cmd.Output() // the exit code tells
	return clitest.Result{Code: cmd.ProcessState.ExitCode(), Out: string(out), Err: errs.String()}
}

// expect runs a command line, checks its exit code, and returns its output.
func (h *host) expect(code int, line string) string {
	h.t.Helper()
	words := strings.Fields(line)
	r := h.run(words[0], words[1:]...)
	require.Equal(h.t, code, r.Code, "%s: %+v", line, r)
	return r.Out
}

// await repeats a command until it succeeds, and returns its output.
func (h *host) await(name string, args ...string) string {
	h.t.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		r := h.run(name, args...)
		if r.Code == 0 {
			return r.Out
		}
		require.True(h.t, time.Now().Before(end), "%s: %+v", name, r)
	}
}

// background runs a server until the test ends.
func (h *host) background(name string, args ...string) {
	cmd := h.command(name, args...)
	require.NoError(h.t, cmd.Start())
	h.t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()
	})
}

const plaintext = "clientPort=PORT\nclientPortAddress=127.0.0.1\n"

// The phrases and exit codes are ZooKeeper's.
func TestZKServer(t *testing.T) {
	h := newHost(t)
	h.configure(plaintext + "audit.enable=true\nauditlog.file=audit/audit.log")
	found := fmt.Sprintf("Client port found: %d. Client address: 127.0.0.1. Client SSL: false.\n", h.port)
	pidFile := h.dir + "/data/zookeeper_server.pid"
	require.Equal(t, found+"Error contacting service. It is probably not running.\n", h.expect(1, "zkServer.sh status"))
	require.Equal(t, "Starting zookeeper ... STARTED\n", h.expect(0, "zkServer.sh start"))
	require.Equal(t, found+"Mode: standalone\n", h.await("zkServer.sh", "status"))
	require.FileExists(t, h.dir+"/logs/audit/audit.log")
	pid := clitest.ReadFile(t, h.dir, "data/zookeeper_server.pid")
	require.Equal(t, "Starting zookeeper ... already running as process "+pid+".\n", h.expect(1, "zkServer.sh start"))

	zkCli := fmt.Sprintf("zkCli.sh -server 127.0.0.1:%d ", h.port)
	h.expect(0, zkCli+"create /kept value")
	require.Equal(t, "Stopping zookeeper ... STOPPED\nStarting zookeeper ... STARTED\n", h.expect(0, "zkServer.sh --config "+h.dir+" restart zoo.cfg"))
	h.await("zkServer.sh", "status", h.dir+"/zoo.cfg")
	require.Contains(t, h.expect(0, zkCli+"get /kept"), "\nvalue\n")
	h.expect(1, zkCli+"get /missing")

	// --config may follow the command or the file.
	require.NoError(t, os.Mkdir(h.dir+"/other", 0o755))
	for _, line := range []string{"print-cmd --config DIR a.cfg", "print-cmd a.cfg --config DIR"} {
		require.NoError(t, os.WriteFile(h.dir+"/other/a.cfg", []byte("dataDir=/unused"), 0o644))
		require.Contains(t, h.expect(0, "zkServer.sh "+strings.Replace(line, "DIR", h.dir+"/other", 1)), h.dir+"/other/a.cfg")
	}
	h.await("zkServer.sh", "status", "--config", h.dir)
	h.expect(2, "zkServer.sh status --config")

	// An invalid edit breaks neither the probes nor stop, and restart leaves the server running.
	for _, bad := range []string{"java.security.auth.login.config=" + h.dir + "/missing", "tickTime=soon"} {
		h.configure(plaintext + bad)
		refused := h.run("zkServer.sh", "restart")
		key, _, _ := strings.Cut(bad, "=")
		require.Equal(t, clitest.Result{Code: 1, Err: refused.Err}, refused)
		require.Contains(t, refused.Err, key)
	}
	h.await("zkServer.sh", "status")
	require.Equal(t, "Stopping zookeeper ... STOPPED\n", h.expect(0, "zkServer.sh stop"))
	require.NoFileExists(t, pidFile)

	// A stale PID file may name an unrelated process, such as this one.
	require.NoError(t, os.WriteFile(pidFile, []byte(strconv.Itoa(os.Getpid())), 0o644))
	require.Contains(t, h.expect(0, "zkServer.sh stop"), "no zookeeper to stop")
	r := h.run("zkServer.sh", "start")
	require.Equal(t, "Starting zookeeper ... FAILED TO START\n", r.Out)
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "tickTime")
	h.expect(2, "zkServer.sh reload")
}

// A server never starts without the settings in java.env, but a bad file does not prevent a stop.
func TestEnvironmentFiles(t *testing.T) {
	h := newHost(t)
	h.configure(plaintext)
	write := func(text string) { require.NoError(t, os.WriteFile(h.dir+"/java.env", []byte(text), 0o600)) }
	for _, text := range []string{"JVMFLAGS=-Da=b\nfalse", "\ufeffJVMFLAGS=-Da=b", "if true; then\r\nJVMFLAGS=-Da=b\r\nfi\r\n"} {
		write(text)
		require.Contains(t, h.expect(0, "zkServer.sh print-cmd"), " -Da=b ", text)
	}
	for _, text := range []string{
		"# flags\rJVMFLAGS=\"-Xmx1g \\\r-Da=b\"\r",
		"# flags\rA=1\r\r\nJVMFLAGS='-Xmx1g -Da=b'\n",
		"JVMFLAGS='-Xmx1g\u00a0-Da=b'",
		"JVMFLAGS='-Xmx1g\xa0-Da=b'", // Windows-1252
		"JVMFLAGS=\"-Xmx1g\u202f\u2003-Da=b\u3000$JVMFLAGS\"\u00a0# flags",
		"if\u00a0[\u00a0a\u00a0=\u00a0a\u00a0];\u00a0then\n\u00a0\u00a0export\u00a0JVMFLAGS='-Xmx1g -Da=b'\nfi",
		"A=1\n\ufeffJVMFLAGS='-Xmx1g \u200b-Da=\u2060b'",
		"# A=\u201ca\u00a0-b\u201d\n[ -f \"${BASH_SOURCE%/*}/zoo.cfg\" ] && JVMFLAGS='-Xmx1g -Da=b'",
		// A file that has to be rewritten still knows its own name.
		"[ -f \"$(dirname \"${BASH_SOURCE[0]}\")/zoo.cfg\" ] && JVMFLAGS='-Xmx1g -Da=b' # note\u00a0: optional",
		"[ -f \"${BASH_SOURCE%/*}/zoo.cfg\" ] && [ -f $BASH_SOURCE ] && JVMFLAGS='-Xmx1g -Da=b'\r\n",
		"\ufeff[ \"${BASH_SOURCE[1]##*/}\" = zkEnv.sh ] && JVMFLAGS='-Xmx1g -Da=b'",
		"BASH_SOURCE_DIR=b\r\nJVMFLAGS=\"-Xmx1g -Da=$BASH_SOURCE_DIR\"\r\n",
	} {
		write(text)
		require.Contains(t, h.expect(0, "zkServer.sh print-cmd"), " -Xmx1g -Da=b ", "%q", text)
	}
	write("JVMFLAGS='-Dpassword=\u00e0\u00a0b'; printf %s \"$JVMFLAGS\"") // U+00E0 also ends in the byte 0xa0
	require.Contains(t, h.expect(0, "zkServer.sh print-cmd"), "-Dpassword=\u00e0\u00a0b", "a value keeps its characters")

	for _, text := range []string{
		"JVMFLAGS='-Da=b\n", "JVMFLAGS=\u201c-Xmx1g -Da=b\u201d\n", "\xff\xfeA\x00=\x001\x00",
		"A\x00=\x001\x00", "\xff\xfeJVMFLAGS=-Da=b\n", // UTF-16 without its mark, and with appended UTF-8
		"JVMFLAGS=\x93-Xmx1g -Da=b\x94\n", "A=\u00ab-Xmx1g -Da=b\u00bb\nJVMFLAGS=$A\n",
	} {
		write(text)
		for _, command := range []string{"start", "restart", "start-foreground"} {
			r := h.run("zkServer.sh", command)
			require.Equal(t, 1, r.Code, r)
			require.Empty(t, r.Out)
			require.Contains(t, r.Err, "java.env is unreadable, has a syntax error")
		}
		h.expect(0, "zkServer.sh stop")
	}
}

// With only a TLS port, the probes use the server's certificate. zkCli.sh takes its certificate and
// password from the JVM flags.
func TestScriptsWithTLSAndSASL(t *testing.T) {
	h := newHost(t)
	jaas := `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret"; };
		Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="bob" password="secret"; };`
	require.NoError(t, os.WriteFile(h.dir+"/jaas.conf", []byte(jaas), 0o600))
	env := "JVMFLAGS='-Xmx1g -Djava.security.auth.login.config=" + h.dir + "/jaas.conf'\n"
	require.NoError(t, os.WriteFile(h.dir+"/java.env", []byte(env), 0o600))
	stores := regexp.MustCompile(`(?m)^ssl\.(key|trust)Store.*`).FindAllString(h.expect(0, "quoll certs "+h.dir+"/keys zoo1"), -1)
	h.configure(strings.Join(stores, "\n") + "\nsecureClientPort=PORT\nsecureClientPortAddress=127.0.0.1\n" +
		"authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider")
	h.background("zkServer.sh", "start-foreground")
	require.Contains(t, h.await("zkServer.sh", "status"), "Client SSL: true.\nMode: standalone\n")
	if runtime.GOOS == "linux" {
		pid := clitest.ReadFile(t, h.dir, "data/zookeeper_server.pid")
		require.NotContains(t, clitest.ReadFile(t, "/proc/"+pid, "cmdline"), "login.config", "a flag may be a password")
	}

	settings := regexp.MustCompile(`(?m)^zookeeper\..*`).FindAllString(clitest.ReadFile(t, h.dir, "keys/client.properties"), -1)
	h.env = append(h.env, "CLIENT_JVMFLAGS=-D"+strings.Join(settings, " -D"))
	require.Contains(t, h.expect(0, fmt.Sprintf("zkCli.sh -server 127.0.0.1:%d whoami", h.port)), "sasl: bob")
	require.Equal(t, "Stopping zookeeper ... STOPPED\n", h.expect(0, "zkServer.sh stop"))
}

// The image's health check finds a client port that is not 2181.
func TestImageHealthCheck(t *testing.T) {
	h := newHost(t)
	var check []string
	line := regexp.MustCompile(`HEALTHCHECK.*CMD (\[.*\])`).FindStringSubmatch(clitest.ReadFile(t, "../../../packaging/docker", "Dockerfile"))
	require.NoError(t, json.Unmarshal([]byte(line[1]), &check))
	h.env = append(h.env, "ZOO_DATA_DIR="+h.dir+"/data", "ZOO_DATA_LOG_DIR="+h.dir+"/datalog", "ZOO_ADMINSERVER_ENABLED=false",
		fmt.Sprintf("ZOO_SERVERS=server.1=localhost:2888:3888;127.0.0.1:%d", h.port)) // standalone, so it binds only the last port
	h.expect(1, strings.Join(check, " "))
	h.background("entrypoint")
	require.Equal(t, "standalone\n", h.await(check[0], check[1:]...))
	require.Contains(t, h.expect(1, "zkServer.sh stop"), "FAILED TO STOP", "the script did not start this server")
}

// zkCleanup.sh purges a stopped server at once and a running one after its next snapshot. It keeps
// everything if the data is corrupt.
func TestZKCleanup(t *testing.T) {
	h := newHost(t)
	h.configure(plaintext + "autopurge.purgeInterval=0\nsnapCount=4")
	files := func(pattern string) []string {
		names, err := filepath.Glob(h.dir + "/data*/" + pattern)
		require.NoError(t, err)
		return names
	}
	shell := &clitest.Shell{T: t, Server: fmt.Sprintf("127.0.0.1:%d", h.port)}
	start := func(line string) {
		h.expect(0, "zkServer.sh start")
		h.await("zkServer.sh", "status")
		shell.Must(line)
	}
	writeUntil := func(done func() bool) {
		for end := time.Now().Add(2 * time.Minute); !done(); {
			require.True(t, time.Now().Before(end))
			shell.Must("set /a " + strings.Repeat("x", 40_000))
		}
	}
	h.expect(1, "zkCleanup.sh -n 3") // there is no data yet
	start("create /a")
	writeUntil(func() bool { return len(files("snapshot.*")) >= 8 })
	oldest := files("snapshot.*")[0]
	require.Contains(t, h.expect(0, "zkCleanup.sh -n 5"), "after its next snapshot")
	writeUntil(func() bool { return files("snapshot.*")[0] != oldest })
	require.Empty(t, files("purge"))
	writeUntil(func() bool { return len(files("snapshot.*")) >= 8 })
	shell.Must("set /a last")
	h.expect(0, "zkServer.sh stop")

	all, snapshots, segments := files("*"), files("snapshot.*"), files("log.*")
	h.expect(1, "zkCleanup.sh -n 2")
	h.expect(1, "zkCleanup.sh")
	newest := snapshots[len(snapshots)-1]
	intact := clitest.ReadFile(t, "", newest)
	require.NoError(t, os.WriteFile(newest, []byte(intact[:len(intact)/2]), 0o644))
	h.expect(1, "zkCleanup.sh -n 3")
	require.Equal(t, all, files("*"))
	require.NoError(t, os.WriteFile(newest, []byte(intact), 0o644))

	require.Contains(t, h.expect(0, "zkCleanup.sh -n 3"), "Removing file: "+snapshots[0])
	require.Equal(t, snapshots[len(snapshots)-3:], files("snapshot.*"))
	require.NoFileExists(t, segments[0])
	require.Empty(t, h.expect(0, "zkCleanup.sh "+h.dir+"/data -n 3"))
	start("stat /a")
	require.Equal(t, "last", strings.TrimSpace(shell.Must("get /a")))
}
