package znodecmd

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

func TestJSONErrorsKeepTheirText(t *testing.T) {
	t.Setenv("QUOLL_SERVER", startStandalone(t))
	for line, text := range map[string]string{
		"get --json /a":       "quoll: get /a: no such znode\n",
		"get --json":          "quoll: expected \"<path>\"\nquoll: see quoll get --help\n",
		"zkcli --json get /a": "Node does not exist: /a\n",
	} {
		r := clitest.Invoke(t, "", strings.Fields(line)...)
		added, ok := strings.CutPrefix(r.Err, text)
		require.True(t, ok && json.Valid([]byte(added)), r.Err)
	}
}

func TestWritesForScripts(t *testing.T) {
	server := startStandalone(t)
	t.Setenv("QUOLL_SERVER", server)
	for _, step := range []struct{ line, in, out, code string }{
		{line: "create -p /a/b/c x", out: "/a/b/c\n"},
		{line: "create -p /a/b/c --json", code: "NodeExists"},
		{line: "create -p /a/b --json --server " + server + "/missing", code: "NoNode"},
		{line: "set -c /a/d/e 1 -o json", code: "NoNode"},
		{line: "set -c -v 1 /a 1 --json", code: "Usage"},
		{line: "set -p /a/d/e 1"},
		{line: "set -c /a/d/e 2"},
		{line: "txn --json", in: "set /a/d/e 3\ncheck -v 7 /a", code: "BadVersion"},
		{line: "txn --json", in: "set /a/d/e 3\ndelete -r /a", code: "Usage"},
		{line: "txn --json", code: "Usage"},
		{line: "get /a/d/e", out: "2"},
		{line: "txn", in: "\ufeff# note\r\ncheck -v 1 /a/d/e\r\ndelete /a/d/e\r\ncreate /a/f\r\nset /a/f 'x y'", out: "/a/f\n"},
		{line: "get /a/f", out: "x y"},
		{line: "txn --json", in: `set /a/f {"a":"b"}`, code: "Usage"},
		{line: "txn --json", in: `create '/a/g' "[{"a": 1}]"`, code: "Usage"},
		{line: "txn", in: `set /a/f "[x]" -v 1` + "\n\ufeff" + `set /a/f "{\"a\": [\"b\"]}"`},
		{line: "txn", in: `set /a/f '{"a": {"b":1}}'`},
		{line: "get /a/f", out: `{"a": {"b":1}}`},
		{line: "delete -R /a/b"},
		{line: "ls -r /a", out: "/a\n/a/d\n/a/f\n"},
		{line: "zkcli --json ls -r /a", code: "Failed"},
		{line: "shell", in: "get --json /none", code: "NoNode"},
		{line: "delete -r / --json --server " + server + "/a", code: "Failed"},
		{line: "zkcli --json -server " + server + "/a deleteall / -b 0", code: "BadArguments"},
		{line: "ls -r /a", out: "/a\n"},
		{line: "txn", in: "create /a/b\nset -v 0 /a/b 1\nset /a/b 2", out: "/a/b\n"},
		{line: "zkcli --json -server " + server + "/a deleteall /"},
		{line: "zkcli get --json /a", code: "NoNode"},
	} {
		r := clitest.Invoke(t, step.in, strings.Fields(step.line)...)
		var failure cli.Failure
		if r.Code != 0 {
			last := r.Err[strings.LastIndex(r.Err, "\n{")+1:]
			require.NoError(t, json.Unmarshal([]byte(last), &failure), r.Err)
		}
		require.Equal(t, step.code, failure.Code, "%s: %s", step.line, r.Err)
		require.Equal(t, step.out, r.Out, step.line)
	}
}
