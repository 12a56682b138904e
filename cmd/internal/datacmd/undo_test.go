package datacmd

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll"
	"quoll/cmd/internal/clitest"
	_ "quoll/internal/dev/proptest"
	"quoll/transport"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

// undoable is a server and its data directory.
type undoable struct {
	*clitest.Shell
	dir string
}

func startUndoable(t *testing.T, setup ...string) undoable {
	dir := t.TempDir()
	u := undoable{&clitest.Shell{T: t, Server: clitest.StartServer(t, func(c *quoll.Config) {
		c.DataDir, c.ExtendedTypes = dir, true
		c.ContainerCheckInterval, c.Logger = 10*time.Millisecond, slog.New(slog.DiscardHandler)
	})}, dir}
	u.do(setup...)
	return u
}

func (u undoable) do(lines ...string) {
	for _, line := range lines {
		u.Must(line)
	}
}

var undoCommand = regexp.MustCompile(`(?m)^  quoll (undo .*)$`)

// latest runs the last command that a text offers.
func (u undoable) latest(text string, flags ...string) clitest.Result {
	all := undoCommand.FindAllStringSubmatch(text, -1)
	require.NotEmpty(u.T, all, text)
	return clitest.Invoke(u.T, "", append(strings.Fields(all[len(all)-1][1]), flags...)...)
}

func (u undoable) list(top string) string { return u.Must("undo --path " + top + " " + u.dir) }

func (u undoable) dial() *client.Client {
	c, err := client.Dial(u.T.Context(), client.Options{Servers: []string{u.Server}})
	require.NoError(u.T, err)
	u.T.Cleanup(c.Abandon)
	return c
}

func TestUndoADeletedSubtree(t *testing.T) {
	u := startUndoable(t, "create /team t", "create /team/app top", "create /team/app/q", "create -s /team/app/q/n-",
		"delete /team/app/q/n-0000000000", "create -c /team/app/box", "create /team/app/box/a x", "create -t 3600000 /team/app/ttl",
		"setAcl /team/app world:anyone:rcd")
	_, err := u.dial().Create(t.Context(), "/team/app/live", nil, nil, wire.Ephemeral)
	require.NoError(t, err)
	u.do("delete -r /team")
	listing := u.list("/team/app")
	require.Contains(t, listing, "deleted 5 znodes in /team/app\n")
	require.Contains(t, u.latest(listing, "--dry-run").Err, "nothing was changed: 6 created")
	require.Equal(t, "zookeeper\n", u.Must("ls /"))

	first := u.latest(listing)
	require.Zero(t, first.Code, first.Err)
	require.Equal(t, "box\nq\nttl\n", u.Must("ls /team/app"))
	require.Equal(t, "t", u.Must("get /team"))
	require.Equal(t, "world:anyone:cdr\n", u.Must("getAcl /team/app"))
	require.Equal(t, clitest.Result{Err: "0 created, 0 overwritten, 0 deleted, 5 unchanged, 0 conflicts\n"}, u.latest(listing))
	require.Regexp(t, `(?s)/box .*container\n.*/ttl .*TTL\n`, must(t, "inspect", u.dir, "--path", "/team", "--at", u.zxid()))

	reversed := u.latest(first.Err)
	require.Zero(t, reversed.Code, reversed.Err)
	require.Empty(t, u.Must("ls /team"))
	require.Zero(t, u.latest(reversed.Err).Code)
	require.Equal(t, "/team/app/q/n-0000000001\n", u.Must("create -s /team/app/q/n-"))
}

func (u undoable) zxid() string {
	z, err := u.dial().Sync(u.T.Context(), "/")
	require.NoError(u.T, err)
	return z.String()
}

func TestUndoOffersTheServerOfAZooCfg(t *testing.T) {
	u := startUndoable(t, "create /app", "delete /app")
	_, port, _ := net.SplitHostPort(u.Server)
	cfg := clitest.ZooCfg(t, fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%s\n", filepath.ToSlash(u.dir), port))
	require.Contains(t, must(t, "undo", cfg, "--path", "/app"), "--server "+u.Server+"\n")
}

func TestUndoKeepsConflicts(t *testing.T) {
	u := startUndoable(t, "create /app", "create /app/a 1", "create /app/b 1", "create /app/c 1")
	require.Zero(t, clitest.Invoke(t, "set /app/a 2\nset /app/b 2\ndelete /app/c\ncreate /app/new", "txn", "--server", u.Server).Code)
	listing := u.list("/app")
	require.Contains(t, listing, "deleted 1 znode, overwrote 2 znodes, created 1 znode in /app")
	u.do("set /app/b 3", "create /app/c 3")
	r := u.latest(listing)
	require.Equal(t, exitConflicts, r.Code)
	require.Equal(t, "overwrite /app/a\nconflict /app/b: it has changed since\nconflict /app/c: it was created again since\n", r.Out)
	require.Equal(t, "133", u.Must("get /app/a")+u.Must("get /app/b")+u.Must("get /app/c"))
	require.Contains(t, u.latest(listing, "--remove-created").Out, "delete /app/new\n")
}

// meanwhile calls f just before a client sends its first request that contains some text.
type meanwhile struct {
	transport.TCP
	net.Conn
	text string
	f    func()
}

func (m *meanwhile) Dial(ctx context.Context, addr string) (_ net.Conn, err error) {
	m.Conn, err = m.TCP.Dial(ctx, addr)
	return m, err
}

func (m *meanwhile) Write(b []byte) (int, error) {
	if strings.Contains(string(b), m.text) {
		m.f()
	}
	return m.Conn.Write(b)
}

func TestUndoKeepsWhatOthersWriteWhileItRuns(t *testing.T) {
	u := startUndoable(t, "create /app", "create /app/a earlier", "create /app/b earlier", "create /app/b/c earlier")
	incident := "set /app/a wrong\ndelete /app/b/c\ndelete /app/b"
	require.Zero(t, clitest.Invoke(t, incident, "txn", "--server", u.Server).Code)
	race := &meanwhile{text: "earlier", f: sync.OnceFunc(func() { u.do("set /app/a theirs", "create /app/b theirs") })}
	r := clitest.InvokeOn(t, race, "", strings.Fields(undoCommand.FindStringSubmatch(u.list("/app"))[1])...)
	require.Equal(t, exitConflicts, r.Code, r.Err)
	require.Contains(t, r.Err, "1 created, 0 overwritten, 0 deleted, 0 unchanged, 2 conflicts")
	require.Equal(t, "theirstheirsearlier", u.Must("get /app/a")+u.Must("get /app/b")+u.Must("get /app/b/c"))
}

func TestUndoListsAScriptAsOneIncident(t *testing.T) {
	u := startUndoable(t, "create /app")
	for _, verb := range []string{"create", "delete"} {
		for i := range 12 {
			u.Must(fmt.Sprint(verb, " /app/", i))
		}
	}
	listing := u.list("/app")
	require.Equal(t, 2, strings.Count(listing, "\n"), listing)
	require.Contains(t, u.latest(listing).Err, "12 created")
}

func TestUndoRestoresAnExpiredContainerOnlyAsAParent(t *testing.T) {
	u := startUndoable(t, "create /app", "create -c /app/box b", "create -s /app/box/n-", "delete /app/box/n-0000000000")
	require.Eventually(t, func() bool { return u.Must("ls /app") == "" }, 10*time.Second, 10*time.Millisecond)
	listing := u.list("/app")
	require.Equal(t, 2, strings.Count(listing, "\n"), "the expiry is no incident")
	require.Equal(t, "create /app/box\ncreate /app/box/n-0000000000\n", u.latest(listing).Out)
}

func TestUndoChecksItsSource(t *testing.T) {
	u := startUndoable(t, "create /keep", "create /app x", "delete /app")
	other := startUndoable(t, "create /keep", "create /app y", "delete /app")
	r := other.latest(strings.ReplaceAll(u.list("/app"), u.Server, other.Server))
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "not from this ensemble")

	archive, backup, short := filepath.Join(t.TempDir(), "archive"), filepath.Join(t.TempDir(), "backup"), t.TempDir()
	must(t, "archive", "--once", u.dir, archive)
	must(t, "backup", u.dir, backup)
	must(t, "restore", backup, short)
	listing := u.Must("undo --path /app " + archive)
	r = u.latest(strings.ReplaceAll(listing, archive, short))
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "quoll archive")
	u.do("create /later") // the archive is out of date
	require.Zero(t, u.latest(listing).Code)
	require.Equal(t, "x", u.Must("get /app"))
}

// znodes is a model of a subtree: the data and the ACL by path.
type znodes map[string][2]string

// edit is a write that a client attempts.
type edit struct {
	op        wire.Op
	path      string
	data, acl string
}

func (e edit) perform(ctx context.Context, c *client.Client) (err error) {
	acl := []wire.ACL{wire.OpenACL[0], {Perms: wire.PermRead, Scheme: zab.SchemeIP, ID: e.acl}}
	switch e.op {
	case wire.OpCreate:
		_, err = c.Create(ctx, e.path, []byte(e.data), acl, wire.Persistent)
	case wire.OpSetData:
		_, err = c.SetData(ctx, e.path, []byte(e.data), wire.AnyVersion)
	case wire.OpSetACL:
		_, err = c.SetACL(ctx, e.path, acl, wire.AnyVersion)
	default:
		_, err = c.DeleteAll(ctx, e.path)
	}
	return err
}

func (m znodes) apply(e edit) {
	z, exists := m[e.path]
	_, hasParent := m[path.Dir(e.path)]
	switch {
	case e.op == wire.OpCreate && !exists && hasParent:
		m[e.path] = [2]string{e.data, e.acl}
	case e.op == wire.OpSetData && exists:
		m[e.path] = [2]string{e.data, z[1]}
	case e.op == wire.OpSetACL && exists:
		m[e.path] = [2]string{z[0], e.acl}
	case e.op == wire.OpDelete:
		maps.DeleteFunc(m, func(p string, _ [2]string) bool { return strings.HasPrefix(p+"/", e.path+"/") })
	}
}

func readZnodes(t *rapid.T, c *client.Client, top string) (m znodes, counters map[string]int32) {
	m, counters = znodes{}, map[string]int32{}
	paths, _, err := c.Subtree(t.Context(), top)
	require.NoError(t, err)
	require.NoError(t, c.ReadAll(t.Context(), paths, true, func(p string, z *client.Znode) error {
		m[p], counters[p] = [2]string{string(z.Data), z.ACL[1].ID}, (z.Stat.Cversion+z.Stat.NumChildren)/2
		return nil
	}))
	return m, counters
}

// Others write before, during and after an incident. Except for conflicts, the undo leaves the tree
// of a run with only their writes, and it never changes what they have written since.
func TestUndoEqualsARunWithoutTheIncident(t *testing.T) {
	var u undoable
	var others, culprit *client.Client
	runs, unique := 0, 0
	rapid.Check(t, func(rt *rapid.T) {
		if runs%10 == 0 { // each undo reads the whole log
			u = startUndoable(t)
			others, culprit = u.dial(), u.dial()
		}
		runs++
		ctx, top := t.Context(), fmt.Sprint("/", runs)
		draw := func(ops ...wire.Op) edit {
			unique++
			p := rapid.SampledFrom([]string{"/a", "/b", "/a/a", "/a/b", "/b/a", "/a/a/a", "/c"}).Draw(rt, "path")
			return edit{rapid.SampledFrom(ops).Draw(rt, "op"), top + p, fmt.Sprint(unique), fmt.Sprintf("10.0.%d.%d", unique/250%250, unique%250)}
		}
		all := []wire.Op{wire.OpDelete, wire.OpSetData, wire.OpSetACL, wire.OpCreate}
		require.NoError(rt, edit{wire.OpCreate, top, "", "10.0.0.0"}.perform(ctx, others))
		for range 25 {
			_ = draw(wire.OpCreate, wire.OpCreate, wire.OpCreate, wire.OpCreate, wire.OpDelete).perform(ctx, others) // it may not fit
		}
		without, counters := readZnodes(rt, others, top)
		touched, removed := map[string]bool{}, map[string]bool{} // by the others
		theirs := map[string]bool{}                              // data and ACLs
		otherWrites := func() {
			if e := draw(all...); e.perform(ctx, others) == nil {
				without.apply(e)
				theirs[e.data], theirs[e.acl] = true, true
				touched[e.path], removed[e.path] = true, removed[e.path] || e.op == wire.OpDelete
			}
		}
		var first, last zab.Zxid
		for range rapid.IntRange(1, 8).Draw(rt, "incident") {
			if draw(all...).perform(ctx, culprit) == nil {
				last = culprit.LastZxid()
				if first == 0 {
					first = last
				}
			}
			if rapid.IntRange(0, 3).Draw(rt, "interleaved") == 3 {
				otherWrites()
			}
		}
		for range rapid.IntRange(0, 4).Draw(rt, "later") {
			otherWrites()
		}
		if first == 0 {
			return
		}
		before, _ := readZnodes(rt, others, top)
		line := fmt.Sprintf("undo %s --path %s --incident %v-%v --remove-created --json", u.dir, top, first, last)
		r := u.Run(line)
		conflicts := map[string]bool{}
		for text := range strings.Lines(r.Out) {
			var o undone
			require.NoError(rt, json.Unmarshal([]byte(text), &o))
			if o.Conflict != "" {
				conflicts[o.Path] = true
			}
		}
		if !strings.Contains(r.Err, "changed no persistent znode") {
			require.Equal(rt, min(len(conflicts), 1)*exitConflicts, r.Code, r.Err)
		}
		require.True(rt, len(touched) > 0 || len(conflicts) == 0, "conflicts without other writers: %v", conflicts)

		after, raised := readZnodes(rt, others, top)
		above := func(p string, set map[string]bool) bool {
			return set[p] || set[path.Dir(p)] || set[path.Dir(path.Dir(p))]
		}
		for _, p := range slices.Concat(slices.Collect(maps.Keys(after)), slices.Collect(maps.Keys(without))) {
			_, existed := without[p]
			_, exists := after[p]
			switch {
			case conflicts[p]:
				require.Equal(rt, before[p], after[p], p)
			case !existed && touched[p] && theirs[after[p][0]] && theirs[after[p][1]]:
				// They created it under a parent that the incident made.
			case !existed && above(path.Dir(p), removed): // they could not have deleted what the incident had deleted first
			default:
				require.Equal(rt, without[p], after[p], "%s\n%s", p, r.Out)
			}
			if exists && existed && !above(p, removed) {
				require.GreaterOrEqual(rt, raised[p], counters[p], p)
			}
		}
		u.Run(line)
		again, same := readZnodes(rt, others, top)
		require.Equal(rt, after, again)
		require.Equal(rt, raised, same)
	})
}
