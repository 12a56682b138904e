package imagetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/clitest"
)

// sandbox runs the entry point in a directory, with a quoll that prints its arguments and
// QUOLL_JVM_FLAGS instead of serving. It needs no privileges.
type sandbox struct {
	t    *testing.T
	dir  string
	env  []string
	exec string // the shell that runs the entry point
}

func newSandbox(t *testing.T, shell string, env ...string) *sandbox {
	c := &sandbox{t: t, dir: t.TempDir(), exec: shell}
	for _, dir := range []string{"bin", "conf", "data", "datalog"} {
		require.NoError(t, os.Mkdir(c.path(dir), 0o755))
	}
	for _, name := range []string{"quoll", "zkServer.sh"} {
		// A link, because a file that was just written cannot always be executed (ETXTBSY).
		echo, err := filepath.Abs("testdata/echo")
		require.NoError(t, err)
		require.NoError(t, os.Symlink(echo, c.path("bin/"+name)))
	}
	zkEnv, err := filepath.Abs(repository + "packaging/bin/zkEnv.sh")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(zkEnv, c.path("bin/zkEnv.sh")))
	self, err := os.Executable()
	require.NoError(t, err)
	c.env = append([]string{
		"REAL_QUOLL=" + self, clitest.AsCommand + "=1",
		"PATH=" + c.path("bin") + ":" + os.Getenv("PATH"),
		"ZOO_CONF_DIR=" + c.path("conf"), "ZOO_DATA_DIR=" + c.path("data"), "ZOO_DATA_LOG_DIR=" + c.path("datalog"),
	}, env...)
	return c
}

func (c *sandbox) path(name string) string { return filepath.Join(c.dir, name) }

func (c *sandbox) write(name, text string) {
	require.NoError(c.t, os.WriteFile(c.path(name), []byte(text), 0o644))
}

func (c *sandbox) read(name string) string {
	text, err := os.ReadFile(c.path(name))
	require.NoError(c.t, err)
	return string(text)
}

// run returns the words of the command that the entry point became, and what it said.
func (c *sandbox) run(args ...string) (words []string, said string, err error) {
	entrypoint, err := filepath.Abs(repository + "packaging/docker/entrypoint")
	require.NoError(c.t, err)
	cmd := exec.Command(c.exec, append([]string{entrypoint}, args...)...)
	var errs strings.Builder
	cmd.Dir, cmd.Env, cmd.Stderr = c.dir, c.env, &errs
	out, err := cmd.Output()
	return strings.Fields(string(out)), errs.String(), err
}

// serve starts the server and returns its configuration as Quoll understands it.
func (c *sandbox) serve(args ...string) quoll.Config {
	c.t.Helper()
	words, said, err := c.run(args...)
	require.NoError(c.t, err, said)
	require.Regexp(c.t, `^entrypoint: \S+/zoo.cfg: dataDir=.*\n$`, said)
	if len(args) < 2 {
		args = []string{"quoll", "serve", c.path("conf/zoo.cfg")}
	}
	require.Equal(c.t, args, words)
	cfg, warnings, err := quoll.ReadConfig(c.path("conf/zoo.cfg"), nil)
	require.NoError(c.t, err)
	for _, w := range warnings {
		require.Len(c.t, cfg.Servers, 1, w)
		require.Contains(c.t, w.String(), "cannot tolerate any server failure")
	}
	return cfg
}

// shells runs a test in each shell that an image may have as sh.
func shells(t *testing.T, test func(t *testing.T, shell string)) {
	for _, shell := range []string{"sh", "dash", "bash"} {
		if _, err := exec.LookPath(shell); err != nil {
			require.NotEqual(t, "sh", shell)
			continue
		}
		t.Run(shell, func(t *testing.T) { test(t, shell) })
	}
}

// What people write for the official image means the same here.
func TestVariables(t *testing.T) {
	shells(t, func(t *testing.T, shell string) {
		cfg := newSandbox(t, shell).serve()
		require.True(t, cfg.Standalone())
		require.Equal(t, ":2181", cfg.ClientAddress)
		require.Equal(t, 2*time.Second, cfg.TickTime)
		require.Equal(t, 5, cfg.InitLimit)
		require.Equal(t, 2, cfg.SyncLimit)
		require.Equal(t, 60, cfg.MaxClientCnxns)
		require.Equal(t, ":8080", cfg.AdminAddress)

		const three = "ZOO_SERVERS=server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181\n server.3=zoo3:2888:3888;2181"
		c := newSandbox(t, shell, "ZOO_MY_ID=2", three, "ZOO_TICK_TIME=1000", "ZOO_INIT_LIMIT=7", "ZOO_SYNC_LIMIT=3",
			"ZOO_MAX_CLIENT_CNXNS=0", "ZOO_STANDALONE_ENABLED=true", "ZOO_4LW_COMMANDS_WHITELIST=srvr, mntr",
			"ZOO_AUTOPURGE_PURGEINTERVAL=1", "ZOO_AUTOPURGE_SNAPRETAINCOUNT=5", "ZOO_CFG_EXTRA=minSessionTimeout=500 snapCount=7000")
		cfg = c.serve("zkServer.sh", "start-foreground")
		require.Len(t, cfg.Servers, 3)
		require.EqualValues(t, 2, cfg.MyID)
		require.Equal(t, "2\n", c.read("data/myid"))
		require.Equal(t, c.path("datalog"), cfg.DataLogDir)
		require.Equal(t, time.Second, cfg.TickTime)
		require.Equal(t, 7, cfg.InitLimit)
		require.Equal(t, 3, cfg.SyncLimit)
		require.Equal(t, []string{"srvr", "mntr"}, cfg.FourLetterWords)
		require.Equal(t, 500*time.Millisecond, cfg.MinSessionTimeout)

		c = newSandbox(t, shell, "ZOO_SERVERS=server.1=zoo1:2888:3888 server.2=zoo2:2888:3888 server.3=zoo3:2888:3888", "ZOO_CFG_EXTRA=4lw.commands.whitelist=*")
		c.write("4lw.commands.whitelist=file", "") // a name that the * would match
		cfg = c.serve("serve")
		require.Equal(t, ":2181", cfg.ClientAddress)
		require.Equal(t, []string{"*"}, cfg.FourLetterWords)
	})
}

// The ports are those that the official image opens in the same environment.
func TestPorts(t *testing.T) {
	const (
		three = "ZOO_SERVERS=server.1=zoo1:2888:3888 server.2=zoo2:2888:3888 server.3=zoo3:2888:3888"
		tls   = "ZOO_CFG_EXTRA=secureClientPort=2281 ssl.keyStore.location=/key ssl.trustStore.location=/trust"
	)
	for _, c := range []struct {
		env                   []string
		client, secure, admin string
		servers               int
	}{
		{[]string{"ZOO_PORT=2182", "ZOO_ADMINSERVER_ENABLED=false"}, ":2182", "", "", 0},
		{[]string{"ZOO_PORT=tcp://10.0.0.9:2999", "ZOO_CFG_EXTRA=admin.enableServer=false"}, ":2181", "", "", 0},
		{[]string{tls}, ":2181", ":2281", ":8080", 0},
		{[]string{tls, three}, "", ":2281", ":8080", 3},
		{[]string{"ZOO_STANDALONE_ENABLED=false"}, "0.0.0.0:2181", "", ":8080", 1},
		{[]string{"ZOO_MY_ID=4", "ZOO_CFG_EXTRA=standaloneEnabled=False clientPort=2182"}, ":2182", "", ":8080", 1},
		{[]string{"ZOO_STANDALONE_ENABLED=false", three}, ":2181", "", ":8080", 3},
	} {
		cfg := newSandbox(t, "sh", c.env...).serve()
		require.Equal(t, []string{c.client, c.secure, c.admin}, []string{cfg.ClientAddress, cfg.SecureClientAddress, cfg.AdminAddress}, c.env)
		require.Len(t, cfg.Servers, c.servers, c.env)
	}
}

// Files that are there count more than variables, and are never written over.
func TestFilesStay(t *testing.T) {
	shells(t, func(t *testing.T, shell string) {
		c := newSandbox(t, shell, "ZOO_MY_ID=2", "ZOO_TICK_TIME=1000")
		c.write("conf/zoo.cfg", "mine")
		c.write("data/myid", "7\n")
		_, said, err := c.run()
		require.NoError(t, err)
		require.Contains(t, said, "myid contains 7, so ZOO_MY_ID=2 has no effect")
		require.Equal(t, "mine", c.read("conf/zoo.cfg"))
		require.Equal(t, "7\n", c.read("data/myid"))
	})
}

// Mistakes, and the variables of other ZooKeeper images, never pass silently.
func TestMistakes(t *testing.T) {
	shells(t, func(t *testing.T, shell string) {
		for variable, want := range map[string]string{
			"ZOO_SERVERS=zoo1:2888:3888,zoo2:2888":                      "would run standalone",
			"ZOO_SERVERS=server1=zoo1:2888:3888 server2=zoo2:2888:3888": "would run standalone",
			"ZOO_MY_ID=zoo-1":          "is not a number",
			"ZOO_ENABLE_AUTH=yes":      "set ZOO_SERVER_USERS",
			"ALLOW_ANONYMOUS_LOGIN=no": "would have no effect",
			"QUOLL_MIGRATE=in":         "holds no data to convert",
		} {
			c := newSandbox(t, shell, variable)
			_, said, err := c.run()
			require.Error(t, err, variable)
			require.Contains(t, said, want)
			require.NoFileExists(t, c.path("conf/zoo.cfg"))
			require.NoFileExists(t, c.path("data/myid"))
		}
		_, said, err := newSandbox(t, shell, "ZOO_HEAP_SIZE=512").run()
		require.NoError(t, err)
		require.Contains(t, said, "ZOO_HEAP_SIZE is ignored")
	})
}

func TestOtherCommands(t *testing.T) {
	shells(t, func(t *testing.T, shell string) {
		c := newSandbox(t, shell, "JVMFLAGS=-Dzookeeper.snapCount=5 -Xmx1g")
		words, _, err := c.run("quoll", "get", "/a")
		require.NoError(t, err)
		require.Equal(t, []string{"quoll", "get", "/a"}, words)
		require.NoFileExists(t, c.path("conf/zoo.cfg"))

		words, _, err = c.run()
		require.NoError(t, err)
		require.Equal(t, []string{"quoll", "serve", c.path("conf/zoo.cfg"), "env:", "-Dzookeeper.snapCount=5", "-Xmx1g"}, words)

		const hostile = `-Dzookeeper.a='$(false)"*`
		c = newSandbox(t, shell, "ZOOKEEPER_CLIENT_PORT=2181", "KAFKA_OPTS=-Xmx1g "+hostile, "JVMFLAGS=-Db=c")
		words, _, err = c.run()
		require.NoError(t, err)
		require.Equal(t, []string{"quoll", "serve", c.path("conf/zoo.cfg"), "env:", hostile, "-Db=c"}, words)

		c = newSandbox(t, shell, "ZOO_LOG_DIR=/logs")
		_, _, err = c.run("sh", "-c", "test -f conf/zoo.cfg && zkServer.sh start-foreground")
		require.NoError(t, err)
		words, _, err = c.run()
		require.NoError(t, err)
		require.Contains(t, words, "-Dzookeeper.log.dir=/logs")

		words, _, err = newSandbox(t, shell, "ZOO_LOG_DIR=/logs", "JVMFLAGS=-Dzookeeper.log.dir=/mine").run()
		require.NoError(t, err)
		require.NotContains(t, words, "-Dzookeeper.log.dir=/logs")
	})
}

// The server, and the check of a move, get the properties that the official image's JVM would get.
// They may hold passwords, so none is an argument.
func TestProperties(t *testing.T) {
	shells(t, func(t *testing.T, shell string) {
		c := newSandbox(t, shell, "JAVA_TOOL_OPTIONS=-Da=1", "JVMFLAGS=-Xmx1g -Dd=4")
		config := c.path("conf/zoo.cfg")
		c.write("conf/zookeeper-env.sh", "echo noise\nSERVER_JVMFLAGS=-Db=2\n")
		c.write("conf/java.env", "\ufeffexport JVMFLAGS=\"$JVMFLAGS -Dc=*\"\r\n")
		words, said, err := c.run()
		require.NoError(t, err, said)
		require.Equal(t, []string{"quoll", "serve", config, "env:", "-Da=1", "-Db=2", "-Dc=*", "-Xmx1g", "-Dd=4"}, words)

		words, said, err = c.run("migrate", "check", "-De=5")
		require.NoError(t, err, said)
		require.Equal(t, []string{
			"quoll", "migrate", "check", config, config, "-De=5", "env:", "-Da=1", "-Db=2", "-Dc=*", "-Xmx1g", "-Dd=4",
		}, words)

		c.write("conf/java.env", `JVMFLAGS="-Dc=3`)
		words, said, err = c.run()
		require.Error(t, err)
		require.Empty(t, words)
		require.Contains(t, said, "java.env is unreadable")
	})
}

// A directory that cannot be written is named, with what to do about it.
func TestNotWritable(t *testing.T) {
	shells(t, func(t *testing.T, shell string) {
		for _, dir := range []string{"conf", "data"} {
			c := newSandbox(t, shell)
			require.NoError(t, os.RemoveAll(c.path(dir)))
			c.write(dir, "not a directory")
			words, said, err := c.run()
			require.Error(t, err)
			require.Empty(t, words)
			require.Contains(t, said, "cannot be written")
		}
	})
}

// The image starts the file itself, without a shell in front of it.
func TestExecutable(t *testing.T) {
	info, err := os.Stat(repository + "packaging/docker/entrypoint")
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o111), info.Mode()&0o111)
}
