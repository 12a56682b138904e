//go:build zookeeper

package znodecmd

import (
	"bytes"
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
	"quoll/jepsen/cluster"
)

// These tests need Java and ZooKeeper's jars. jepsen/compat/run zkcli runs them.

var update = flag.Bool("update", false, "record the transcripts in testdata from zkCli")

func jars(t *testing.T) string {
	lib := os.Getenv("ZOOKEEPER_LIB")
	require.NotEmpty(t, lib, "set ZOOKEEPER_LIB to the directory of ZooKeeper's jars")
	return lib
}

func java(t *testing.T, stdin string, args ...string) clitest.Result {
	cmd := exec.CommandContext(t.Context(), "java", append([]string{
		"-cp", filepath.Join(jars(t), "*"), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
		"-Dzookeeper.extendedTypesEnabled=true", "-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8", "-Dstderr.encoding=UTF-8",
	}, args...)...)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errs
	err := cmd.Run()
	require.NotNil(t, cmd.ProcessState, "%v", err)
	return clitest.Result{Code: cmd.ProcessState.ExitCode(), Out: out.String(), Err: errs.String()}
}

func javaClient(t *testing.T, server string, commands []string) (results []clitest.Result) {
	r := java(t, lines(commands), "testdata/Transcript.java", "-server", server)
	outs, errs := strings.Split(r.Out, "\x00"), strings.Split(r.Err, "\x00")
	require.Len(t, errs, len(commands)+2, r.Err)
	for i := range 1 + len(commands) {
		code, err := strconv.Atoi(outs[2*i+1])
		require.NoError(t, err)
		results = append(results, clitest.Result{Code: code, Out: outs[2*i], Err: errs[i]})
	}
	return results
}

func requireRecorded(t *testing.T, name, server string, names *strings.Replacer) {
	want, got := transcript(t, javaClient, name, server, names)
	if *update {
		require.NoError(t, os.WriteFile(filepath.Join("testdata", name), []byte(got), 0o644))
		return
	}
	require.Equal(t, want, got)
}

func TestJavaServer(t *testing.T) {
	c, err := cluster.Start(cluster.Options{
		Dir: t.TempDir(), Size: 1, Command: cluster.ZooKeeper(jars(t)),
		Extra: []string{"extendedTypesEnabled=true", "enforceQuota=true", "forceSync=no"},
	})
	t.Cleanup(c.Close)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	require.NoError(t, c.AwaitServing(ctx))
	server := c.Servers()[0]

	t.Run("zkCli", func(t *testing.T) { requireRecorded(t, "zkcli.txt", server, strings.NewReplacer()) })
	t.Run("quoll zkcli", func(t *testing.T) {
		want, got := transcript(t, ourClient, "zkcli.txt", server, strings.NewReplacer())
		require.Equal(t, withFailures(want), got)
	})
	t.Run("dump and load", func(t *testing.T) {
		testCopy(t, server, startStandalone(t), "/there")
		testCopy(t, startStandalone(t), server, "/back")
	})
}

func TestJavaClientOnAnEnsemble(t *testing.T) {
	server, names := startEnsemble(t)
	requireRecorded(t, "zkcli_ensemble.txt", server, names)
}

func TestJavaClientInvocations(t *testing.T) {
	server := startStandalone(t)
	for _, c := range zkInvocations {
		c.want.Out = "Connecting to " + server + "\n" + c.want.Out
		got := java(t, c.stdin, append([]string{"org.apache.zookeeper.ZooKeeperMain", "-server", server}, strings.Fields(c.args)...)...)
		require.Equal(t, describe(c.want), describe(got), "%q %q", c.args, c.stdin)
	}
}
