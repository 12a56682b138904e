package app

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/quolltest"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// writers are command lines that change znodes, each with its standard input after "<". They run on
// the znodes of resetZnodes. DUMP and BACKUP hold those with other data, and /t/new.
var writers = []string{
	"create /t/n x", "create -p /t/n/m/o x", "create -s /t/n- x", "create -e /t/n x",
	"set /t/a x", "set -p /t/n/m x", "delete /t/a/b", "delete -r /t/a", "deleteall /t/a",
	"setAcl /t/a world:anyone:cdra", "setAcl -R /t/a world:anyone:cdra",
	"setquota -n 5 /t/a", "setquota -b 5 /t/q", "delquota /t/q", "delquota -n /t/q",
	"txn <create /t/n x\nset /t/a x", "shell <create /t/n x\nset /t/a x",
	"load --to /t/n DUMP", "load --overwrite DUMP", "restore --path /t --overwrite BACKUP",
	"zkcli create /t/n x", "zkcli set /t/a x", "zkcli delete /t/a/b 0", "zkcli deleteall /t/a",
	"zkcli deleteall /t/a -b 0", "zkcli setAcl -R /t/a world:anyone:cdra", "zkcli setquota -n 5 /t/a",
	"zkcli delquota /t/q", "zkcli <create /t/n x\nset /t/a x\nls /",
	"lock /t/n", "lock --limit 2 /t/n", "lock --limit 2 --kazoo /t/n", "elect /t/n", "register /t/n me",
}

// reconfigurers are like writers, for the membership. Server 4 is an observer that does not run.
var reconfigurers = []string{"reconfig --remove 4", "zkcli reconfig -remove 4", "member remove 4"}

// others are the commands, apart from the readers, that do not change a running ensemble for their
// user.
var others = strings.Fields(`serve dev certs digest container config whoami status health doctor top 4lw zkserver
	backup archive import export migrate fsck purge recover rejoin version manual complete help
	bench compare sim explore lab course jepsen check edn idle null intercept`)

func TestEveryCommandIsAWriterOrNot(t *testing.T) {
	known := slices.Concat(readers, others)
	for _, line := range slices.Concat(writers, reconfigurers) {
		known = append(known, strings.Fields(line)[0])
	}
	for _, command := range model().Leaves(false) {
		require.Contains(t, known, command.Name, "add it to writers, readers or others")
	}
}

// bench runs commands against a server that fails one request.
type bench struct {
	t      *testing.T
	server string
	admin  *client.Client
	files  *strings.Replacer
	reset  func()
	state  func() string
}

func newBench(t *testing.T, server string) *bench {
	admin, err := client.Dial(t.Context(), client.Options{Servers: []string{server}})
	require.NoError(t, err)
	t.Cleanup(admin.Abandon)
	return &bench{t: t, server: server, admin: admin, files: strings.NewReplacer()}
}

type writerFunc func()

func (f writerFunc) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

// run returns the exit code and the resulting state. For a command that holds an ephemeral znode
// until it is interrupted, that is the state at which it reports success.
func (b *bench) run(line string, network *failingNetwork) (code int, state string) {
	b.reset()
	line, stdin, _ := strings.Cut(line, "<")
	ctx, interrupt := context.WithCancel(b.t.Context())
	defer interrupt()
	record := sync.OnceFunc(func() {
		state = b.state()
		interrupt()
	})
	c := &cli.Console{Ctx: ctx, In: strings.NewReader(stdin), Out: io.Discard, Err: io.Discard, Network: network}
	if regexp.MustCompile(`^(lock|elect|register|create -e) `).MatchString(line) {
		c.Out = writerFunc(record)
	}
	code = Run(append([]string{"--server", b.server}, strings.Fields(b.files.Replace(line))...), c)
	record()
	return code, state
}

// check fails each request of each command in turn. Exit code 0 requires the state of a run without
// failure.
func (b *bench) check(lines []string) {
	for _, line := range lines {
		b.reset()
		before := b.state()
		code, want := b.run(line, new(failingNetwork))
		require.Zero(b.t, code, line)
		require.NotEqual(b.t, before, want, line)
		failed := false
		for _, f := range []failure{{}, {lostResponse: true}, {code: wire.NoAuth}, {code: wire.ThrottledOp}} {
			for n, reached := int64(1), true; reached; n++ {
				network := &failingNetwork{failure: f}
				network.countdown.Store(n)
				code, got := b.run(line, network)
				if code == 0 {
					require.Equal(b.t, want, got, "%q exits with 0 after request %d has failed: %+v", line, n, f)
				}
				reached, failed = network.countdown.Load() <= 0, failed || code != 0
			}
		}
		require.True(b.t, failed, "%q never failed", line)
	}
}

// znodes describes /t and the quotas, without the parts of names that differ between runs. Gates
// are left out, since a semaphore leaves its own in the background.
func (b *bench) znodes() string {
	var all []string
	paths, _, _ := b.admin.Subtree(b.t.Context(), "/")
	for _, p := range paths {
		data, _, err := b.admin.Data(b.t.Context(), p)
		acl, _, _ := b.admin.ACL(b.t.Context(), p)
		if err == nil && !strings.Contains(p, "/locks") && !strings.Contains(p, "-__lock__") {
			all = append(all, fmt.Sprintf("%s %q %v", p, data, acl))
		}
	}
	slices.Sort(all)
	return regexp.MustCompile(`[0-9a-f-]{32,}|\d{10}`).ReplaceAllString(strings.Join(all, "\n"), "*")
}

func (b *bench) resetZnodes(data string) {
	ctx := b.t.Context()
	for _, root := range []string{"/t", "/zookeeper/quota/t"} {
		if _, err := b.admin.DeleteAll(ctx, root); err != nil {
			require.ErrorIs(b.t, err, wire.NoNode)
		}
	}
	var ops []wire.MultiOp
	for _, z := range [][2]string{
		{"/t"},
		{"/t/a", data},
		{"/t/a/b", data},
		{"/t/q"},
		{"/zookeeper/quota/t"},
		{"/zookeeper/quota/t/q"},
		{"/zookeeper/quota/t/q/zookeeper_limits", "count=9,bytes=-1"},
		{"/zookeeper/quota/t/q/zookeeper_stats", "count=0,bytes=0"},
	} {
		ops = append(ops, wire.MultiOp{Op: wire.OpCreate, Path: []byte(z[0]), Data: []byte(z[1]), ACL: wire.OpenACL})
	}
	_, err := b.admin.Multi(ctx, ops...)
	require.NoError(b.t, err)
}

func TestWritersSucceedOnlyIfAllWasDone(t *testing.T) {
	data, dir := t.TempDir(), t.TempDir()
	b := newBench(t, clitest.StartServer(t, func(c *quoll.Config) { c.DataDir = data }))
	b.files = strings.NewReplacer("DUMP", filepath.Join(dir, "dump"), "BACKUP", filepath.Join(dir, "backup"))
	b.resetZnodes("earlier")
	s := &clitest.Shell{T: t, Server: b.server}
	s.Must("create -p -s /t/new/job- x")
	s.Must(b.files.Replace("dump /t DUMP"))
	require.Zero(t, clitest.Invoke(t, "", "backup", data, b.files.Replace("BACKUP")).Code)
	b.reset, b.state = func() { b.resetZnodes("now") }, b.znodes
	b.check(writers)
}

func TestReconfigurersSucceedOnlyIfAllWasDone(t *testing.T) {
	if testing.Short() {
		t.Skip("starts an ensemble")
	}
	t.Setenv("QUOLL_AUTH", "digest:super:test")
	e := quolltest.Start(t, 3, func(c *quoll.Config) {
		c.ReconfigEnabled, c.SuperDigest = true, "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
	})
	s := &clitest.Shell{T: t, Server: e.Addrs()[e.Leader()]}
	b := newBench(t, s.Server)
	observer := fmt.Sprintf("server.4=127.0.0.1:%d:%d:observer;%s",
		clitest.FreePort(t), clitest.FreePort(t), clitest.ClosedPort(t))
	b.reset = func() { s.Must("reconfig --add " + observer) }
	b.state = func() string { return fmt.Sprint(strings.Contains(s.Must("config"), "server.4")) }
	b.check(reconfigurers)
}
