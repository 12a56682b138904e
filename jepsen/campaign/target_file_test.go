package campaign

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
	"quoll/internal/textfile"
	"quoll/jepsen/cluster"
	"quoll/jepsen/nemesis"
)

func TestTargetFileErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                    "the file is empty",
		"# nothing\n":         "the file is empty",
		"- start":             "line 1: expected entries of the form KEY: VALUE",
		"name: x":             "the key start is missing",
		"start: x\nlaunch: y": `line 2: "launch": unknown key; valid keys are binary, client, files,`,
		"start: x\nready:\n  send: a\n  expct: b":       `line 4: "expct": unknown key; valid keys are command, expect,`,
		"a: 1\nstart: x\nb: 2":                          `line 3: "b": unknown key`,
		"start: x\nstart: y":                            `line 2: "start": duplicate key`,
		"start: x\n---\nstart: y":                       "line 2: a second YAML document",
		"start:":                                        `line 1: "start": expected a string`,
		"start: {{.Binary}} serve":                      "quote a value that starts with {{",
		"start: {{.Binary}}":                            "quote a value that starts with {{",
		"start: x {{.Port}}":                            `line 1: "start": in line 1 of the value: unknown variable .Port; the variables are .ID`,
		"start: x {{range .Servers}}{{.Dir}}{{end}}":    "unknown variable .Dir",
		"start: x\nfiles:\n  a: |\n    ok\n    {{end}}": `line 3: "a": in line 2 of the value: unexpected {{end}}`,
		"start: x\nfiles: {../a: b}":                    `line 2: "../a": the path must be relative`,
		"start: x\nlog_files: ../../*":                  `line 2: "log_files": the path must be relative`,
		"start: x\nready: {expect: a}":                  `line 2: "ready": a probe needs exactly one of send, http and command`,
		"start: x\nready: {send: a, expect: (}":         `line 2: "expect": error parsing regexp`,
		"start: x\nstart_timeout: 30":                   "expected a positive duration such as 30s",
		"start: x\nreconfig: maybe":                     "expected true or false",
		"start: x\nguarantees: [C-LINV]":                `line 2: "guarantees": unknown check "C-LINV"`,
		"start: x\nguarantees: []":                      "expected a list of checks",
		"start: x\nguarantees: [-all]":                  "the list selects no check",
		strings.Repeat("#", maxTargetFile+1):            "larger than 1 MiB",
	} {
		_, err := parseDefinition([]byte(text))
		require.ErrorContains(t, err, want, "%.80s", text)
	}
}

func FuzzTargetFile(f *testing.F) {
	f.Add(quollFile)
	f.Add([]byte("start: &a x\ninit: *a\nready: {http: /}\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if d, err := parseDefinition(text); err == nil {
			require.NotNil(t, d.start)
			require.NotEmpty(t, d.checks)
		}
	})
}

func readTarget(t *testing.T, text string) Target {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mine.yaml")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	target, err := ReadTarget(file, "")
	require.NoError(t, err)
	return target
}

// Files are written at the first start and after a wipe, init runs once, and paths reach the shell
// as single words.
func TestLauncher(t *testing.T) {
	target := readTarget(t, "\ufeffbinary: bin/x\r\ninit: echo once >> inits\r\nstart: printf '[%s]' {{.Binary}} {{.DataDir}}/a\r\n"+
		"files:\r\n  data/id: '{{.ID}}'\r\n  cfg: |\r\n    {{.DataDir}}\r\n    {{range .Servers}}{{.PeerPort}},{{end}}")
	require.Equal(t, "mine", target.Name)
	dir := filepath.Join(t.TempDir(), `it's $HOME`)
	n := &cluster.Node{ID: 2, Servers: []cluster.Endpoint{{PeerPort: 7}, {PeerPort: 8}}, Dir: dir, DataDir: dir + "/data"}
	read := func(name string) string {
		b, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		return string(b)
	}
	l := newLauncher(&target, 1)
	args, err := l.Prepare(n)
	require.NoError(t, err)
	out, err := exec.Command(args[0], args[1:]...).Output()
	require.NoError(t, err)
	require.Equal(t, "["+target.def.dir+"/bin/x]["+dir+"/data/a]", string(out))
	require.Equal(t, dir+"/data\n7,8,", read("cfg"))

	require.NoError(t, os.WriteFile(filepath.Join(dir, "cfg"), []byte("rewritten"), 0o600))
	require.NoError(t, os.RemoveAll(n.DataDir))
	_, err = l.Prepare(n)
	require.NoError(t, err)
	require.Equal(t, []string{"rewritten", "2", "once\n"}, []string{read("cfg"), read("data/id"), read("inits")})
}

// The built-in targets snapshot often, at an interval that depends on the seed, unless Extra sets it.
func TestSnapCount(t *testing.T) {
	config := func(target Target, seed uint64) string {
		dir := t.TempDir()
		_, err := newLauncher(&target, seed).Prepare(&cluster.Node{Dir: dir})
		require.NoError(t, err)
		b, err := os.ReadFile(filepath.Join(dir, zooCfg))
		require.NoError(t, err)
		return string(b)
	}
	drawn := map[int]bool{}
	for seed := range uint64(50) {
		n := snapCount(seed)
		require.True(t, n >= 100 && n <= 2000, n)
		drawn[n] = true
	}
	require.Greater(t, len(drawn), 40)
	for _, target := range []Target{Quoll("q"), ZooKeeper("z"), {Command: cluster.Quoll("q")}} {
		require.Contains(t, config(target, 5), fmt.Sprintf("\nsnapCount=%d\n", snapCount(5)))
		target.Extra = []string{"snapCount=7"}
		own := config(target, 5)
		require.Contains(t, own, "\nsnapCount=7\n")
		require.Equal(t, 1, strings.Count(own, "snapCount"))
		require.NotContains(t, own, "purge")
	}
}

func TestProbes(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/up" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, "role 3")
	}))
	defer s.Close()
	n := &cluster.Node{ID: 3, Host: "127.0.0.1", ClientPort: s.Listener.Addr().(*net.TCPAddr).Port, Dir: t.TempDir()}
	for probe, want := range map[string]string{
		`http: /up`: "",
		`http: "http://{{.Host}}:{{.ClientPort}}/up", expect: role \d`: "",
		`http: /down`:               "503 Service Unavailable",
		`http: /up, expect: leader`: `the response "role 3" does not match "leader"`,
		`send: "GET /up HTTP/1.1\r\nHost: x\r\n\r\n", expect: role`: "", // the connection stays open
		`send: "GET /up HTTP/1.0\r\n\r\n", expect: leader`:          "does not match",
		`command: "test {{.ID}} = 3"`:                               "",
		`command: "echo no; false"`:                                 "exit status 1: no",
		`command: "echo no", expect: "yes"`:                         "does not match",
	} {
		target := readTarget(t, "start: x\nready: {timeout: 1m, "+probe+"}")
		if err := newLauncher(&target, 1).Ready(t.Context(), n); want == "" {
			require.NoError(t, err, probe)
		} else {
			require.ErrorContains(t, err, want, probe)
		}
	}
}

// A server that cannot be tested as asked is a setup error that says why.
func TestSetupErrors(t *testing.T) {
	const idle = "start: sleep 1000\nready: {command: 'true', timeout: 1m}\n"
	for _, c := range []struct {
		file string
		o    Options
		want string
	}{
		{"start: echo bad flag; exit 7", Options{}, "exit status 7"},
		{"start: x\ninit: echo cannot format; false", Options{}, "cannot format"},
		{"start: sleep 1000\nstart_timeout: 50ms\nready: {send: hello}", Options{}, "(readiness probe: dial tcp"},
		{idle, Options{Nemesis: []string{"kill-leader"}}, "kill-leader: the target has no leader probe"},
		{idle, Options{Nemesis: []string{Members}}, "none of the faults is available"},
		{idle, Options{LinkTLS: true}, "needs a target file that uses .KeyStore"},
	} {
		o := c.o
		o.Target, o.Dir, o.Servers, o.Network = readTarget(t, c.file), t.TempDir(), 1, NetworkNone
		_, err := Run(t.Context(), o, nil)
		require.ErrorContains(t, err, c.want)
	}
}

// A leader probe must single out one server.
func TestAwaitLeader(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorContains(t, awaitLeader(ended, 3, func(int) bool { return false }), "exactly one server to pass the leader probe")
	require.ErrorContains(t, awaitLeader(ended, 3, func(i int) bool { return i > 0 }), "servers [2 3] all passed it")

	probes := 0 // at first, two servers claim to lead
	require.NoError(t, awaitLeader(t.Context(), 3, func(i int) bool { probes++; return i == 2 || probes == 1 }))
	require.Equal(t, 9, probes, "two more rounds must agree")
}

func TestSelectChecks(t *testing.T) {
	base := []string{"C-LINW", "C-DUR"}
	for list, want := range map[string][]string{
		"":                base,
		"SAME c-sync":     {"C-SYNC", "SAME"},
		"-C-DUR":          {"C-LINW"},
		"-C-DUR SAME":     {"C-LINW", "SAME"},
		"all -C-LINW":     CheckNames()[1:],
		"all -all C-HOLD": {"C-HOLD"},
	} {
		got, err := selectChecks(base, strings.Fields(list))
		require.NoError(t, err)
		require.Equal(t, want, got, list)
	}
}

func TestUnconfirmed(t *testing.T) {
	hit, missed := nemesis.Fault{Kind: "kill"}, nemesis.Fault{Kind: "halves", Unconfirmed: "no traffic"}
	for _, c := range []struct {
		asked  string
		faults []nemesis.Fault
		want   []string
	}{
		{"kill halves", []nemesis.Fault{hit, missed, {Kind: "halves"}}, nil},
		{"kill halves", []nemesis.Fault{hit, missed}, []string{"the fault halves never took effect: no traffic"}},
		{"kill halves", []nemesis.Fault{hit}, []string{"the fault halves never took effect: the run was too short"}},
		{All, []nemesis.Fault{hit, missed}, nil},
		{All, []nemesis.Fault{{Kind: "kill", Failed: true, Err: "gone"}}, []string{"no fault took effect: gone"}},
	} {
		r := Result{Options: Options{Nemesis: strings.Fields(c.asked)}, Kinds: []string{"halves", "kill"}, Faults: c.faults}
		require.Equal(t, c.want, r.unconfirmed())
	}
	r := Result{Options: Options{Target: Target{Break: "x"}}}
	require.Equal(t, []string{"no fault took effect: the run was too short"}, r.unconfirmed())
	r.Faults = []nemesis.Fault{{Kind: commandKind}}
	require.Empty(t, r.unconfirmed())
	r.Faults = append(r.Faults, nemesis.Fault{Kind: commandKind, Unconfirmed: "exit status 127"})
	require.Equal(t, []string{"the break command failed 1 of 2 times: exit status 127"}, r.unconfirmed())
}

func TestTargetFileInTheWrongEncoding(t *testing.T) {
	for _, text := range []string{"start: server\r\n", "start: |\n  server\n"} {
		for _, file := range texttest.Appended(text, "name: other") {
			_, err := parseDefinition([]byte(file))
			require.ErrorIs(t, err, textfile.ErrStrayLine)
		}
		for _, file := range texttest.Unmarked(text) {
			_, err := parseDefinition([]byte(file))
			require.ErrorIs(t, err, textfile.ErrBinary)
		}
	}
}
