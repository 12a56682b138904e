package znodecmd

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/quolltest"
)

func TestShellScript(t *testing.T) {
	s := against(t, startStandalone(t))
	require.Equal(t, "/a\n/a/b c\nit's \"x\"\n/a/e\nNodeDataChanged /a\n-\n", s.script("\ufeff# don't run this\r\n"+`create /a
		create /a/b\ c "it's \"x\""
		get '/a/b c'
		create -e /a/e
		watch /a
		set /a -
		get /a`))
	require.Equal(t, "b c\n", s.Must("ls /a"), "the session ends with the shell")
	for script, want := range map[string]string{
		"sync\n\nget /none": "quoll: line 3: get /none: no such znode\n",
		"get 'a":            "quoll: line 1: missing the closing '\n",
		"fly":               "quoll: line 1: unknown command \"fly\"; help lists the commands\n",
		"get":               "quoll: line 1: expected \"<path>\"; see help get\n",
		"load":              "quoll: line 1: load: name the file of the dump, or pipe it to quoll load\n",
		"addauth nothing x": "quoll: line 1: addauth nothing: the server rejected these credentials\n",
		"close\nls":         "quoll: line 2: the session is closed or has expired; connect opens a new one\n",
	} {
		r := clitest.Invoke(t, script+"\ndelete -r /a", "shell", "--server="+s.Server)
		require.Equal(t, cli.ExitFailure, r.Code, script)
		require.Contains(t, r.Err, want)
	}
	require.Equal(t, "b c\n", s.script("close\nconnect "+s.Server+"/a\nls\nexit\nfly"), "a script stops at its first error")
}

func TestShellKeepsTheQuotesOfJSON(t *testing.T) {
	s := against(t, startStandalone(t))
	s.Must("create /a")
	long := "[" + strings.Repeat("1,", maxTyped)
	for _, data := range []string{`{"mode":"on"}`, `["a b","it's"]`, `{"\\":"\"\n\u00e9"}`, `[]`, long + `"a"]`} {
		require.Equal(t, data+"\n", s.script("set /a "+data+" --version=-1\nget /a"))
	}
	for typed, want := range map[string]string{
		`'{"a": 1}'`: `{"a": 1}`, `"{\"a\": 1}"`: `{"a": 1}`, `{\"a\":1}`: `{"a":1}`,
		`"a"`: `a`, `"[a] b"`: `[a] b`, `"[a] "'b'`: `[a] b`, `"[a] "b`: `[a] b`, `[a]`: `[a]`,
	} {
		require.Equal(t, want+"\n", s.script("set /a "+typed+"\nget /a"))
	}

	s.Must("set /a unchanged")
	for _, typed := range []string{`{"a": 1}`, `{"a":1,}`, `k={"a":1}`, `"{"a":1}"`, `"{ "a": 1 }"`, `"[1, "a"]"`, long + `"a"`} {
		for _, command := range []string{"shell", "txn"} {
			r := clitest.Invoke(t, "set /a "+typed, command, "--server="+s.Server)
			require.Equal(t, cli.ExitFailure, r.Code, "%s: %s", command, typed)
			require.Contains(t, r.Err, "put it in single quotes")
		}
	}
	require.Equal(t, "unchanged", s.Must("get /a"))
}

// Every verb has help and --json, and the shell has every verb of zkCli.
func TestEveryVerb(t *testing.T) {
	s := against(t, startStandalone(t))
	script := "help\n"
	for _, e := range verbs() {
		script += "help " + e.Name + "\n"
	}
	help := s.script(script)
	require.Equal(t, len(verbs()), strings.Count(help, " --json "))
	for name := range zkSyntax {
		require.Contains(t, help, "\nUsage: "+strings.Replace(name, "exit", "quit", 1)+" ")
	}
}

func TestTreeAndDu(t *testing.T) {
	s := against(t, startStandalone(t))
	s.script("create /a 1\ncreate /a/b 22\ncreate /a/b/c 4444\ncreate /a/b/c/d 88888888\ncreate /a/b.x\ncreate /a/b.x/y 1")
	require.Equal(t, "/a\n├── b\n│   └── c\n│       └── d\n└── b.x\n    └── y\n", s.Must("tree /a"))
	require.Equal(t, "/\n├── a\n└── zookeeper\n", s.Must("tree -d 1"))
	require.JSONEq(t, `{"name":"b.x","path":"/a/b.x","children":[{"name":"y","path":"/a/b.x/y"}]}`, s.Must("tree --json /a/b.x"))
	require.Equal(t, strings.Fields("ZNODES BYTES PATH  6 16 /a  3 14 /a/b  2 1 /a/b.x"), strings.Fields(s.Must("du /a")))
	require.JSONEq(t, `[{"path":"/a/b","znodes":3,"bytes":14}]`, s.Must("du -d 0 --json /a/b"))

	s.Must("setAcl /a/b/c world:anyone:a")
	s.Must("tree -d 2 /a")
	for _, line := range []string{"tree /a", "du /a", "du /a/b/c"} {
		r := s.Run(line)
		require.Equal(t, cli.ExitFailure, r.Code, "the result is incomplete")
		require.Contains(t, r.Err, "/a/b/c: not allowed")
	}
}

func TestQuota(t *testing.T) {
	s := against(t, startStandalone(t))
	s.Must("create /a abc")
	s.Must("setquota --count 5 --hard-bytes 4 /a")
	require.Equal(t, "znodes: 1 used, soft limit 5, hard limit none\nbytes: 3 used, soft limit none, hard limit 4\n", s.Must("listquota /a"))
	require.Contains(t, s.Run("set /a abcde").Err, "quota")
	s.Must("delquota --hard-bytes /a")
	var report quotaReport
	require.NoError(t, json.Unmarshal([]byte(s.Must("listquota --json /a")), &report))
	require.Equal(t, quota{"count": 5, "bytes": -1, "countHardLimit": -1, "byteHardLimit": -1}, report.Limits)

	require.Equal(t, cli.ExitFailure, s.Run("set /zookeeper/quota/a/zookeeper_limits junk").Code)
	s.Must("delquota /a")
	for _, line := range []string{"listquota /a", "delquota /a", "setquota -n 0 /a", "setquota -n 1 /"} { // some exit with 0 in zkcli
		require.Equal(t, cli.ExitFailure, s.Run(line).Code, line)
	}
}

// Watches survive a reconnection, and an expired session is not replaced silently.
func TestShellReconnects(t *testing.T) {
	e := quolltest.Start(t, 1)
	other := against(t, e.ConnectString())
	other.Must("create /a")
	in, typed := io.Pipe()
	c := clitest.BeginWith(t, in, "shell", "--timeout=5m", "--server="+e.ConnectString())
	io.WriteString(typed, "watch -R /b\nls -w /a\ncreate -e /e\n")
	c.Await(c.Out, "^/e$")
	e.Stop(0)
	c.Await(c.Err, "connection lost")
	e.Restart(0)
	c.Await(c.Err, "reconnected")
	io.WriteString(typed, "stat /e\n")
	var owner int64
	other.Must("create /a/child")
	_, err := fmt.Sscan(c.Await(c.Out, "ephemeralOwner = (.*)")[1], &owner)
	require.NoError(t, err)
	other.script("create /b\ncreate /b/c")
	c.Await(c.Out, "^NodeCreated /b/c$")
	require.Contains(t, c.Out.String(), "NodeChildrenChanged /a\n")

	e.Expire(owner)
	c.Await(c.Err, "the session has expired")
	io.WriteString(typed, "ls\n")
	require.Equal(t, cli.ExitFailure, <-c.Code)
}

func TestHistoryHoldsNoCredentials(t *testing.T) {
	for _, line := range []string{
		"addauth digest u:p", "addAuth digest u:p", "adauth x u:p", "'addauth' x u:p", "hunter2", " set /password p",
		"ls --auth=x:u:p", "create /a x digest:u:hash=:r", "connect sasl:u:secret",
	} {
		require.False(t, saveable(line), line)
	}
	for _, line := range []string{"ls", "get /digest", "setAcl /a sasl:bob:cdrwa,world:anyone:r"} {
		require.True(t, saveable(line), line)
	}
}
