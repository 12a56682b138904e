package znodecmd

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/transport/wire"
)

// A session at the command line, each line a process of its own.
func TestCommands(t *testing.T) {
	f := clitest.StartFake(t)
	for _, c := range []struct {
		args  string
		stdin string
		want  clitest.Result
	}{
		{args: "ls", want: clitest.Result{Out: "zookeeper\n"}},
		{args: "create /a hello", want: clitest.Result{Out: "/a\n"}},
		{args: "create /a", want: clitest.Result{Code: 1, Err: "quoll: create /a: znode already exists\n"}},
		{args: "create /x/y", want: clitest.Result{
			Code: 1, Err: "quoll: create /x/y: parent znode /x does not exist; use -p to create missing ancestors\n",
		}},
		{args: "create -s /a/q-", want: clitest.Result{Out: "/a/q-0000000007\n"}},
		{args: "create -s /a/", want: clitest.Result{Out: "/a/0000000007\n"}},
		{args: "create -c /a/c", want: clitest.Result{Out: "/a/c\n"}},
		{args: "create --ttl=1m /a/c/t", want: clitest.Result{Out: "/a/c/t\n"}},
		{args: "create -t 60000 a/c/u data world:anyone:cdrwa", want: clitest.Result{Out: "/a/c/u\n"}},
		{args: "get /a", want: clitest.Result{Out: "hello"}},
		{args: "set /a world", want: clitest.Result{}},
		{args: "set -v 7 /a again", want: clitest.Result{Code: 1, Err: "quoll: set /a: the version does not match --version; quoll stat shows the current one\n"}},
		{args: "set -v 1 /a -", stdin: "from\nstdin", want: clitest.Result{}},
		{args: "get a/", want: clitest.Result{Out: "from\nstdin"}},
		{args: "set /a -- -5", want: clitest.Result{}},
		{args: "get /a", want: clitest.Result{Out: "-5"}},
		{args: "ls /a", want: clitest.Result{Out: "0000000007\nc\nq-0000000007\n"}},
		{args: "create /a.b", want: clitest.Result{Out: "/a.b\n"}},
		{args: "ls -R", want: clitest.Result{Out: "/\n/a\n/a/0000000007\n/a/c\n/a/c/t\n/a/c/u\n/a/q-0000000007\n/a.b\n/zookeeper\n"}},
		{args: "delete /a.b", want: clitest.Result{}},
		{args: "ls /a/c/t", want: clitest.Result{}},
		{args: "ls /none", want: clitest.Result{Code: 1, Err: "quoll: ls /none: no such znode\n"}},
		{args: "delete /a", want: clitest.Result{Code: 1, Err: "quoll: delete /a: znode has children; use delete --recursive to delete them too\n"}},
		{args: "delete -r /none", want: clitest.Result{Code: 1, Err: "quoll: delete /none: no such znode; nothing was deleted\n"}},
		{args: "delete -r /a", want: clitest.Result{}},
		{args: "ls -R", want: clitest.Result{Out: "/\n/zookeeper\n"}},
		{args: "ls --auth digest:u:p /", want: clitest.Result{Out: "zookeeper\n"}},
	} {
		words := strings.Fields(c.args)
		args := append([]string{words[0], "--server=" + f.Addr}, words[1:]...)
		require.Equal(t, c.want, clitest.Invoke(t, c.stdin, args...), c.args)
	}
	require.Equal(t, []string{"digest:u:p"}, f.Identity)
	require.EqualValues(t, f.Sessions, f.Counted(wire.OpCloseSession), "each command closes its session, also one that fails")
	require.Equal(t, clitest.Result{Out: "imok\n"}, clitest.Invoke(t, "", "4lw", "ruok", f.Addr))
}

func TestCommandLineErrors(t *testing.T) {
	for args, want := range map[string]string{
		"":                      "Usage: quoll <command>",
		"frobnicate":            "unexpected argument frobnicate",
		"get":                   "<path>",
		"ls -o xml":             "--output",
		"create -e -c /a":       "only --sequential",
		"create -c --ttl=1s /a": "only --sequential",
		"create --ttl=-1s /a":   "expected a duration of at least 1ms",
		"create --ttl=5 --acl a:b:r / x world:anyone:r": "cannot be combined",
		"get /a//b":                        "empty name between two slashes",
		"get ..":                           "paths are absolute",
		"ls --server=http://a:1":           "without http://",
		"ls --server=,":                    "no server given",
		"ls --server=a:b":                  `invalid port "b"`,
		"ls --timeout=0s":                  "must be positive",
		"ls --auth=digest":                 "expected SCHEME:AUTH",
		"setAcl /a world":                  "SCHEME:ID:PERMS",
		"setAcl -R -v 1 /a world:anyone:r": "cannot be combined",
		"4lw status":                       "not a four-letter word",
		"help frobnicate":                  "unexpected argument frobnicate",
		"create --acl world:anyone /a":     "SCHEME:ID:PERMS",
		"create --acl world:anyone:x /":    "cdrwa",
		"delete -r -v 1 /a":                "cannot be combined",
		"bench --mix=fly=1":                `unknown operation "fly"`,
		"bench --mix=set=0":                "weight",
		"bench --mix=delete=1":             `unknown operation "delete"`,
		"bench --conns=0":                  "at least 1",
		"bench --size=2000000":             "--size",
		"bench --keys=0":                   "--keys",
		"bench --duration=0s":              "--duration",
		"bench --rate=-1":                  "positive",
		"bench --gap --fill=10":            "cannot be combined",
	} {
		r := clitest.Invoke(t, "", strings.Fields(args)...)
		require.Equal(t, cli.ExitUsage, r.Code, args)
		require.Contains(t, r.Err, want, args)
		require.Empty(t, r.Out, args)
	}
	r := clitest.Invoke(t, "", "--help")
	require.Zero(t, r.Code)
	require.Contains(t, r.Out, "bench")
	require.Zero(t, clitest.Invoke(t, "", "version").Code)
}

func TestJSON(t *testing.T) {
	f := clitest.StartFake(t)
	server := "--server=" + f.Addr
	require.Zero(t, clitest.Invoke(t, "", "create", server, "/a", "text").Code)
	require.Zero(t, clitest.Invoke(t, "\xff\x00", "create", server, "/a/b", "-").Code)

	var z cli.Znode
	require.NoError(t, json.Unmarshal([]byte(clitest.Invoke(t, "", "get", server, "-o", "json", "/a").Out), &z))
	require.Equal(t, "/a", z.Path)
	require.Equal(t, "text", *z.Data.Text)
	require.EqualValues(t, 1, z.NumChildren)

	z = cli.Znode{}
	require.NoError(t, json.Unmarshal([]byte(clitest.Invoke(t, "", "get", server, "-o", "json", "/a/b").Out), &z))
	require.Nil(t, z.Data.Text)
	require.Equal(t, "\xff\x00", string(z.Data.Base64))

	z = cli.Znode{}
	require.NoError(t, json.Unmarshal([]byte(clitest.Invoke(t, "", "set", server, "-o", "json", "/a", "x").Out), &z))
	require.EqualValues(t, 1, z.Version)
	require.Nil(t, z.Data)

	var l cli.Listing
	require.NoError(t, json.Unmarshal([]byte(clitest.Invoke(t, "", "ls", server, "-o", "json", "-R", "/a").Out), &l))
	require.Equal(t, cli.Listing{Path: "/a", Recursive: true, Names: []string{"/a", "/a/b"}}, l)
	require.NoError(t, json.Unmarshal([]byte(clitest.Invoke(t, "", "ls", server, "-o", "json", "/a/b").Out), &l))
	require.Equal(t, []string{}, l.Names)
}

// An ephemeral lives as long as its command: until it is interrupted.
func TestCreateEphemeralWaits(t *testing.T) {
	f := clitest.StartFake(t)
	ctx, cancel := context.WithCancel(t.Context())
	out := make(clitest.SignalWriter, 1)
	code := make(chan int)
	go func() {
		code <- clitest.Run([]string{"create", "--server=" + f.Addr, "-e", "/e"}, &cli.Console{Ctx: ctx, Out: out, Err: out})
	}()
	require.Equal(t, "/e\n", <-out)
	require.Zero(t, f.Counted(wire.OpCloseSession))
	cancel()
	require.Zero(t, <-code)
	require.Equal(t, 1, f.Counted(wire.OpCloseSession))
}

func TestStatText(t *testing.T) {
	stat := wire.Stat{
		Czxid: 0x1f, Mzxid: 0x20, Pzxid: 0x21, Ctime: 0, Mtime: time.Hour.Milliseconds(), Version: 1, Cversion: 2,
		Aversion: 3, EphemeralOwner: 0x7f, DataLength: 5, NumChildren: 6,
	}
	require.Equal(t, `cZxid = 0x1f
ctime = Thu Jan 01 00:00:00 UTC 1970
mZxid = 0x20
mtime = Thu Jan 01 01:00:00 UTC 1970
pZxid = 0x21
cversion = 2
dataVersion = 1
aclVersion = 3
ephemeralOwner = 0x7f
dataLength = 5
numChildren = 6
`, cli.StatText(stat))
}

func TestParseACL(t *testing.T) {
	acl, err := parseACL("digest:u:hash=:crw,world:anyone:r")
	require.NoError(t, err)
	require.Equal(t, []wire.ACL{
		{Perms: wire.PermCreate | wire.PermRead | wire.PermWrite, Scheme: "digest", ID: "u:hash="},
		{Perms: wire.PermRead, Scheme: "world", ID: "anyone"},
	}, acl)
	acl, err = parseACL("auth::cdrwa")
	require.NoError(t, err)
	require.Equal(t, []wire.ACL{{Perms: wire.PermAll, Scheme: "auth"}}, acl)
}
