package znodecmd

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/quolltest"
)

// The transcripts in testdata are recorded from zkCli by zookeeper_test.go. After each "$ command"
// come its standard output (1), standard error (2), events (*) and exit code (?), unless that is 0.

// zkClient runs commands in one session. It returns one result for connecting, and one per command.
type zkClient func(t *testing.T, server string, commands []string) []clitest.Result

func ourClient(t *testing.T, server string, commands []string) (results []clitest.Result) {
	var out, errs bytes.Buffer
	s := newSession(&cli.Console{Ctx: t.Context(), Out: &out, Err: &errs}, cli.Target{Server: []string{server}, Timeout: time.Minute})
	s.zk = true
	defer s.close()
	record := func(err error) {
		require.NoError(t, err)
		if s.conn != nil { // the events of a reconfig may follow its reply
			_, err = s.conn.Sync(t.Context(), "/")
		}
		require.NoError(t, err)
		require.NoError(t, s.deliver())
		results = append(results, clitest.Result{Code: s.exitCode, Out: out.String(), Err: errs.String()})
		out.Reset()
		errs.Reset()
	}
	record(s.connect(t.Context()))
	for _, line := range commands {
		s.history = append(s.history, line)
		record(s.runLine(t.Context(), line))
	}
	return results
}

var (
	// zkCli prints events from another thread, so they may land anywhere in its output.
	zkEventText = regexp.MustCompile(`\nWATCHER::\n|\n(WatchedEvent .*)\n`)

	variable = regexp.MustCompile(`(Zxid = 0x|Owner = 0x|zxid: |version=)[1-9a-f][0-9a-f]*|(dataLength = )\d{3}`)
	version  = regexp.MustCompile(`(?m)^1 [0-9a-f]{9,} `)
	zkTime   = regexp.MustCompile(`(time = )\w{3} \w{3} \d\d \d\d:\d\d:\d\d \S+ \d{4}`)
	port     = regexp.MustCompile(`:\d{4,5}\b`)
)

// describe formats a result for a transcript, without the values that vary from run to run.
func describe(r clitest.Result) string {
	var events []string
	for _, m := range zkEventText.FindAllStringSubmatch(r.Out, -1) {
		if m[1] != "" && !strings.Contains(m[1], "state:Closed") && !strings.Contains(m[1], "state:Disconnected") { // these race with close
			events = append(events, m[1]+"\n")
		}
	}
	slices.Sort(events)
	var b strings.Builder
	for i, text := range []string{zkEventText.ReplaceAllString(r.Out, ""), r.Err, strings.Join(events, "")} {
		for raw := range strings.Lines(text) {
			line, whole := strings.CutSuffix(raw, "\n")
			if !whole {
				line += " (no newline)"
			} else if strings.HasSuffix(line, " ") {
				line += "(end)"
			}
			b.WriteString(strings.TrimSuffix([]string{"1 ", "2 ", "* "}[i]+line, " ") + "\n")
		}
	}
	if r.Code != 0 {
		fmt.Fprintf(&b, "? %d\n", r.Code)
	}
	text := version.ReplaceAllString(variable.ReplaceAllString(b.String(), "${1}${2}N"), "1 N ")
	return port.ReplaceAllString(zkTime.ReplaceAllString(text, "${1}TIME"), ":PORT")
}

// transcript runs the commands of a recorded transcript, and returns that and the new one.
func transcript(t *testing.T, client zkClient, name, server string, names *strings.Replacer) (recorded, got string) {
	recorded = clitest.ReadFile(t, "testdata", name)
	var typed, commands []string
	for line := range strings.Lines(recorded) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			typed, commands = append(typed, line), append(commands, names.Replace(strings.TrimSuffix(command, "\n")))
		}
	}
	results := client(t, server, commands)
	require.Len(t, results, 1+len(commands))
	for i, r := range results[1:] {
		got += typed[i] + describe(r)
	}
	return recorded, got
}

// withFailures adds the exit code 1 to the failures after which zkCli exits with 0.
func withFailures(recorded string) string {
	for _, ending := range []string{
		"$ redo 2\n2 Node already exists: /a\n",
		"BadVersion for /r/a/x/deep (no newline)\n",
		"2 Failed to delete some node(s) in the subtree!\n",
		"2 cannot set a quota under the path: /zookeeper/quota\n",
		"2 the num quota must be greater than zero\n",
		"2 the bytes quota must be greater than or equal to zero\n",
		"2 NumberFormatException happens when parsing the option value\n",
		"$ ls /\n1 Not connected\n",
	} {
		recorded = strings.ReplaceAll(recorded, ending, ending+"? 1\n")
	}
	return recorded
}

func startStandalone(t *testing.T) string {
	return clitest.StartServer(t, func(c *quoll.Config) { c.ExtendedTypes, c.EnforceQuota, c.MaxSessionTimeout = true, true, time.Hour })
}

// startEnsemble returns the address of server 1, and the values for zkcli_ensemble.txt.
func startEnsemble(t *testing.T) (string, *strings.Replacer) {
	e := quolltest.Start(t, 3, func(c *quoll.Config) {
		c.ReconfigEnabled, c.SuperDigest = true, "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
	})
	config := (&clitest.Shell{T: t, Server: e.Addrs()[0]}).Must("config")
	members := filepath.Join(t.TempDir(), "members.cfg")
	require.NoError(t, os.WriteFile(members, []byte("# as before\r\n"+config[:strings.Index(config, "version=")]), 0o600))
	observer := fmt.Sprintf("127.0.0.1:%d:%d:observer;127.0.0.1:%d", clitest.FreePort(t), clitest.FreePort(t), clitest.FreePort(t))
	return e.Addrs()[0], strings.NewReplacer("OBSERVER", observer, "MEMBERS", members)
}

func TestZKCliTranscript(t *testing.T) {
	want, got := transcript(t, ourClient, "zkcli.txt", startStandalone(t), strings.NewReplacer())
	require.Equal(t, withFailures(want), got)
}

func TestZKCliEnsembleTranscript(t *testing.T) {
	if testing.Short() {
		t.Skip("starts an ensemble")
	}
	server, names := startEnsemble(t)
	want, got := transcript(t, ourClient, "zkcli_ensemble.txt", server, names)
	require.Equal(t, want, got)
}

const (
	connected = "\nWATCHER::\n\nWatchedEvent state:SyncConnected type:None path:null zxid: -1\n"
	welcome   = "Welcome to ZooKeeper!\nJLine support is disabled\n" + connected
)

// zkInvocations are whole runs. Each prints "Connecting to SERVER" before its Out.
var zkInvocations = []struct {
	args, stdin string
	want        clitest.Result
}{
	{"-timeout 600000 -waitforconnection create -e /held x", "", clitest.Result{Out: connected, Err: "Created /held\n"}},
	{"-waitforconnection delete -v 5 /held", "", clitest.Result{Code: 1, Out: connected, Err: "version No is not valid : /held\n"}},
	{"-waitforconnection", "get /held\r\n\r\nget /none\r\ndelete /held", clitest.Result{Out: welcome + "x\n", Err: "Node does not exist: /none\n"}},
	{"-r", "sync /\nget /held\n", clitest.Result{Code: 1, Out: welcome + "Sync is OK\n", Err: "Node does not exist: /held\n"}},
	{"", "sync /\nls\nquit\nls /\n", clitest.Result{
		Code: 1, Out: welcome + "Sync is OK\n\nWATCHER::\n\nWatchedEvent state:Closed type:None path:null zxid: -1\n", Err: "ls [-s] [-w] [-R] path\n",
	}},
}

func TestZKCliInvocations(t *testing.T) {
	server := startStandalone(t)
	for _, c := range zkInvocations {
		c.want.Out = "Connecting to " + server + "\n" + c.want.Out
		require.Equal(t, c.want, clitest.Invoke(t, c.stdin, append([]string{"zkcli", "-server", server}, strings.Fields(c.args)...)...))
	}
	t.Setenv("QUOLL_SERVER", server)
	run := func(stdin string, args ...string) clitest.Result {
		return clitest.Invoke(t, stdin, append([]string{"zkcli"}, args...)...)
	}
	require.Equal(t, 127, run("", "frobnicate").Code)
	require.Regexp(t, `\nZooKeeper CLI version: 3\.9\.\d+-.*, built on `, run("", "version").Out)
	require.JSONEq(t, `{"path":"/","recursive":false,"names":["zookeeper"]}`, run("", "ls", "/", "--json").Out)
	require.JSONEq(t, "2", run("getAllChildrenNumber /zookeeper", "--json").Out)
	require.Contains(t, run("", "tree", "/zookeeper").Out, "/zookeeper\n├── config\n└── quota\n")
	require.True(t, strings.HasSuffix(run("create /raw\nset -b /raw G/8A\nget /raw").Out, "\x1b\xff\x00\n"), "a pipe gets exact bytes")
	require.Contains(t, run("", "-server", server+"/raw", "config", "-s").Out, "aclVersion = -1", "config ignores the chroot")
	require.Contains(t, run("addauth nothing x\nls /").Out, "state:AuthFailed type:None path:null zxid: -1\nNot connected\n")

	require.Zero(t, run("", "set", "/raw", "--", "-timeout").Code)
	require.True(t, strings.HasSuffix(run("", "get", "/raw").Out, "\n-timeout\n"))

	r := run("set -v x /raw y\ndelete /raw") // zkCli dies of an exception
	require.Equal(t, 1, r.Code)
	require.Zero(t, run("", "stat", "/raw").Code)

	r = run("", "-server", clitest.ClosedPort(t), "ls", "/")
	require.Equal(t, 1, r.Code)
	require.Regexp(t, "connection refused.*\nKeeperErrorCode = ConnectionLoss for /\n$", r.Err)
}

// No line makes either parser panic.
func FuzzParsers(f *testing.F) {
	for _, line := range []string{`create -es -t=5 "/a b" 'x' a:b:c`, `set -v`, `reconfig -add=x --json --`, `"`, `ls /a\ b/é`, "setquota -nx /"} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		s := newSession(&cli.Console{Ctx: t.Context(), Out: &bytes.Buffer{}, Err: &bytes.Buffer{}}, cli.Target{})
		s.zk = true
		s.parseZK(zkWords(line))
		completed, cursor, _ := s.complete(line, len(line))
		require.LessOrEqual(t, cursor, len(completed))
	})
}
