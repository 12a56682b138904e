package servecmd

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

// What is between java and zoo.cfg in start scripts of ZooKeeper, as they are.
func TestMarkJVMFlags(t *testing.T) {
	for line, want := range map[string]string{
		"-Xms512m|-Xmx512m|-XX:+UseG1GC|-Djute.maxbuffer=5000|zoo.cfg": "--jvm-flag=-Xms512m|--jvm-flag=-Xmx512m|--jvm-flag=-XX:+UseG1GC|-Djute.maxbuffer=5000|zoo.cfg",
		"-server|-verbose:gc|-ea:org.x...|-d64|zoo.cfg":                "--jvm-flag=-server|--jvm-flag=-verbose:gc|--jvm-flag=-ea:org.x...|--jvm-flag=-d64|zoo.cfg",
		"-javaagent:/a.jar=7070:/a.yaml|-Xlog:gc*:file=/gc.log|-Xrs":   "--jvm-flag=-javaagent:/a.jar=7070:/a.yaml|--jvm-flag=-Xlog:gc*:file=/gc.log|--jvm-flag=-Xrs",
		"-cp|/lib/*:/etc|--add-opens|java.base/a=b|org.apache.zookeeper.server.quorum.QuorumPeerMain|zoo.cfg": "--jvm-flag=-cp /lib/*:/etc|" +
			"--jvm-flag=--add-opens java.base/a=b|--jvm-flag=org.apache.zookeeper.server.quorum.QuorumPeerMain|zoo.cfg",
		"--add-modules=a|--illegal-access=warn|zoo.cfg":    "--jvm-flag=--add-modules=a|--jvm-flag=--illegal-access=warn|zoo.cfg",
		"-Xmx1g -Dzookeeper.skipACL=yes||zoo.cfg":          "--jvm-flag=-Xmx1g|-Dzookeeper.skipACL=yes|zoo.cfg",
		"--log-level|debug|--profile=/tmp|-Dx= -y|zoo.cfg": "--log-level|debug|--profile=/tmp|-Dx= -y|zoo.cfg",

		"-Xmx1g\u00a0-Da=b|-Dc=d\u3000-Xms1g\r-De=f": "--jvm-flag=-Xmx1g|-Da=b|-Dc=d|--jvm-flag=-Xms1g|-De=f",
		"-Dpassword=a\u00a0b":                        "-Dpassword=a\u00a0b",

		"--|-Xmx|zoo.cfg": "--|-Xmx|zoo.cfg",
		"-cp":             "-cp",
	} {
		require.Equal(t, "serve|"+want, strings.Join(MarkJVMFlags(strings.Split("serve|"+line, "|")), "|"))
	}
	other := []string{"bench", "-Xmx1g"}
	require.Equal(t, other, MarkJVMFlags(other), "no other command is a server")
	require.Empty(t, MarkJVMFlags(nil))
}

// A server starts with them, and logs only their names.
func TestServeWithJVMFlags(t *testing.T) {
	cfg := clitest.ZooCfg(t, fmt.Sprintf("dataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\n", filepath.Join(t.TempDir(), "data"), clitest.FreePort(t)))
	server := clitest.Begin(t, "serve", "-Xmx1g", "-server", "-cp", "/lib/*", "-XX:+UseG1GC", "-XX:OnError=placeholder",
		"-javaagent:/a.jar=key=placeholder", "-Xrunagent:placeholder", "-Ddd.api-key=placeholder", "--log-level=debug", cfg)
	server.Await(server.Err, `clients are served`)
	require.Contains(t, server.Err.String(),
		`level=WARN msg="ignoring JVM flags" flags="-Xmx1g -server -cp -XX:+UseG1GC -XX:OnError -javaagent -Xrunagent"`)
	require.NotContains(t, server.Err.String(), "placeholder")
	require.Zero(t, server.End(), server.Err)
}

func TestFlagsFromTheEnvironmentComeFirst(t *testing.T) {
	t.Setenv("QUOLL_JVM_FLAGS", " -Xmx1g\n-Da=one\u00a0word\t-Db=2 ")
	require.Equal(t, []string{"serve", jvmFlag + "-Xmx1g", "-Da=one\u00a0word", "-Db=2", "-Db=3", "zoo.cfg"},
		MarkJVMFlags([]string{"serve", "-Db=3", "zoo.cfg"}))
}
