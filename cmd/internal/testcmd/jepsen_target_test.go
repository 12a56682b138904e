package testcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
	"quoll/jepsen/verdict"
	"quoll/jepsen/workload"
)

// A correct server that holds data is found correct under every workload, one after the other, and has the same data
// afterwards.
func TestJepsenLeavesATargetAsItWas(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in real time")
	}
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	for _, path := range []string{"/r0", "/r0/x", "/bank", "/lock", "/w", "/tests"} { // names that workloads use, too
		s.Must("create " + path + " precious")
	}
	before := s.Must("ls -R /")
	for _, target := range []string{s.Server, s.Server + "/tests"} {
		code, out, errs := clitest.Do(t, "jepsen", "--target", target, "--workload", strings.Join(workload.Names(), ","), "--for", "400ms", "--session", "2s", "--out", t.TempDir())
		// Runs this short may have too few operations, but nothing else may be held against them.
		valid, short := strings.Count(out, "verdict: valid\n"), strings.Count(out, "verdict: inconclusive: too few successful operations")
		require.Equal(t, len(workload.Names()), valid+short, "%s%s", out, errs)
		require.Equal(t, 3*min(1, short), code, errs)
		require.NotContains(t, errs, "cannot delete")
		require.Equal(t, before, s.Must("ls -R /"))
	}
	require.Equal(t, "precious", s.Must("get /r0"))
}

// An interrupt leaves nothing behind on the servers, but checks and keeps the history.
func TestJepsenInterrupted(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	out := t.TempDir()
	c := clitest.Begin(t, "jepsen", "--target", s.Server, "--workload", "mixed", "--for", "1m", "--out", out)
	require.Eventually(t, func() bool { return strings.Count(s.Run("ls -R /").Out, "/quoll-jepsen-") > 5 }, 30*time.Second, 10*time.Millisecond)
	c.Stop()
	require.Equal(t, verdict.Inconclusive.ExitCode(), <-c.Code)
	require.Equal(t, "zookeeper\n", s.Must("ls /"))

	require.Contains(t, c.Out.String(), "verdict: inconclusive: the run was interrupted")
	histories, err := filepath.Glob(filepath.Join(out, "*", "history.json.gz"))
	require.NoError(t, err)
	require.Len(t, histories, 1)
	code, text, errs := clitest.Do(t, "jepsen", "--judge", histories[0])
	require.Equal(t, verdict.Inconclusive.ExitCode(), code, errs)
	require.Contains(t, text, "the run was interrupted")
}

// Where nobody listens is said at once, whichever server it is, and no report is written.
func TestJepsenWithoutAServer(t *testing.T) {
	server, nobody, out := clitest.StartServer(t), clitest.ClosedPort(t), t.TempDir()
	began := time.Now()
	code, _, errs := clitest.Do(t, "jepsen", "--target", server+","+nobody, "--for", "1m", "--out", out)
	require.Equal(t, verdict.ExitSetup, code)
	require.Contains(t, errs, nobody+" is not serving: connect to "+nobody)
	require.Less(t, time.Since(began), 10*time.Second)
	reports, err := filepath.Glob(filepath.Join(out, "*", "report.html"))
	require.NoError(t, err)
	require.Empty(t, reports)
	left, err := os.ReadDir(out)
	require.NoError(t, err)
	require.Empty(t, left)
	require.Equal(t, "zookeeper\n", (&clitest.Shell{T: t, Server: server}).Must("ls /"))
}

// A run whose --break fails is not valid, and --junit says why.
func TestJepsenBreakFails(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in real time")
	}
	junit := filepath.Join(t.TempDir(), "new", "junit.xml")
	code, out, errs := clitest.Do(t, "jepsen", "--target", clitest.StartServer(t), "--for", "3s", "--rate", "50", "--checks", "C-DUR,C-FIFO",
		"--break", "no-such-command", "--heal", "true", "--out", t.TempDir(), "--junit", junit)
	require.Equal(t, 3, code, "%s%s", out, errs)
	text, err := os.ReadFile(junit)
	require.NoError(t, err)
	require.Regexp(t, `<error message="[^"]*(the break command failed .* exit status 127|no fault took effect)`, string(text))
	require.Regexp(t, `name="C-LINW".*\s*<skipped message="not applicable"`, string(text))
}

// A target file with an error runs nothing, and --junit records the error.
func TestJepsenBadTargetFile(t *testing.T) {
	dir := t.TempDir()
	file, junit := filepath.Join(dir, "bad.yaml"), filepath.Join(dir, "junit.xml")
	require.NoError(t, os.WriteFile(file, []byte("start: touch {{.TargetDir}}/ran\nredy: {send: ruok}\n"), 0o600))
	code, _, errs := clitest.Do(t, "jepsen", "--target-file", file, "--out", dir, "--junit", junit)
	require.Equal(t, 2, code)
	require.Contains(t, errs, `bad.yaml: line 2: "redy": unknown key`)
	require.NoFileExists(t, filepath.Join(dir, "ran"))
	text, err := os.ReadFile(junit)
	require.NoError(t, err)
	require.Regexp(t, `<error message="[^"]*unknown key`, string(text))
}
