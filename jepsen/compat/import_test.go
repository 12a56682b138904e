//go:build zookeeper

package compat

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
	"quoll/transport/client"
	"quoll/transport/fourletter"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

var histories = flag.Int("histories", 12, "ZooKeepers that are killed and whose data move in, each with the next seed")

// servers is how many there are; the one that knows most is the one that moves.
var servers = flag.Int("servers", 1, "servers of the ZooKeeper that is killed")

var most = flag.Int("most", 1500, "ms that clients write before the kill, at most")

// golden is how the directories in internal/data/zkdata/testdata were made.
var golden = flag.String("golden", "", "a directory that gets the files of the last ZooKeeper, and what it showed")

// newStart is after how many histories the ZooKeeper begins with an empty tree: starts on old data are what is tested, and
// take longer the more there are.
const newStart = 8

// TestImport has random clients write to a ZooKeeper, kills it while they do, and moves what it left behind in. The
// ZooKeeper starts from the same files; then both must show the same tree, and the sessions must go on.
func TestImport(t *testing.T) {
	quoll := quollBinary(t)
	var zk *cluster.Cluster
	znodes, txns, digests, version := 0, 0, 0, ""
	for i := range *histories {
		n := *seed + uint64(i)
		rnd := rand.New(rand.NewPCG(n, 17))
		if i%newStart == 0 || zk == nil || zk.Ended(0) != nil {
			if zk != nil {
				zk.Close()
			}
			zk = startZooKeeper(t, rnd)
		}
		h := history{Rand: rnd, version: versionOf(t, zk)}
		old := openSession(t, zk.Servers()[0], nil, "0")
		h.write(zk.Servers(), func() {
			for _, i := range rnd.Perm(zk.Size()) {
				zk.Kill(i)
			}
		})
		left := newest(t, quoll, zk)
		for i := range zk.Size() {
			require.NoError(t, zk.Restart(i))
		}
		if err := zk.AwaitServing(t.Context()); err != nil {
			require.Error(t, zk.Ended(0), err)
			t.Logf("seed %d: nothing to compare with, since ZooKeeper itself does not start again: %v", n, err)
			continue
		}
		want := showAll(t, zk.Servers()[0])
		dir := t.TempDir()
		r := moveIn(t, quoll, left, filepath.Join(dir, "s1", "data"))
		q, err := cluster.Start(cluster.Options{Dir: dir, Size: 1, Command: cluster.Quoll(quoll, noReaper), Extra: lines})
		require.NoError(t, err)
		require.NoError(t, q.AwaitServing(t.Context()))
		got := showAll(t, q.Servers()[0])
		if lost := unlisted(t, zk.Servers()[0], want, got); lost != "" {
			t.Logf("seed %d: nothing to compare with, since ZooKeeper has %s but its parent does not list it", n, lost)
			zk.Close()
			zk = nil
			q.Close()
			continue
		}
		h.judge(t, want, got, fmt.Sprintf("seed %d; %+v", n, r))
		openSession(t, q.Servers()[0], old, r.Last)
		q.Close()
		znodes += len(want)
		txns, digests, version = txns+r.Txns, digests+r.Digests, h.version
		if *golden != "" {
			saveGolden(t, left, want)
		}
		if t.Failed() {
			t.Logf("seed %d: kept in %s", n, keep(t, left))
			return
		}
	}
	require.Positive(t, znodes, "ZooKeeper failed to recover from every history")
	t.Logf("import: %d histories of ZooKeeper %s, %d znodes compared, %d txns replayed, %d digests", *histories, version, znodes, txns, digests)
}

// newest copies the data of all servers of a ZooKeeper that is down, and returns those with the last txn, as operators do.
func newest(t *testing.T, quoll string, zk *cluster.Cluster) (dir string) {
	t.Helper()
	last := uint64(0)
	for i := range zk.Size() {
		left := t.TempDir()
		require.NoError(t, os.CopyFS(left, os.DirFS(zk.DataDir(i))))
		n, err := strconv.ParseUint(moveIn(t, quoll, left, "--dry-run").Last, 0, 64)
		require.NoError(t, err)
		if dir == "" || n > last {
			dir, last = left, n
		}
	}
	return dir
}

// moved is what the report of an import tells the test.
type moved struct {
	Last          string
	Txns, Digests int
	Faults        []string
}

// moveIn runs an import.
func moveIn(t *testing.T, quoll, from, to string) (r moved) {
	t.Helper()
	out, err := exec.Command(quoll, "import", "--json", from, to).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		t.Fatalf("%s: kept in %s", failed.Stderr, keep(t, from))
	}
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(out, &r))
	return r
}

// keep saves what a test has failed on.
func keep(t *testing.T, dir string) string {
	t.Helper()
	to, err := os.MkdirTemp("", "import-failed-")
	require.NoError(t, err)
	require.NoError(t, os.CopyFS(to, os.DirFS(dir)))
	return to
}

// saveGolden saves the files of a ZooKeeper without the zeros behind the logs, and a line for each znode.
func saveGolden(t *testing.T, dir string, all map[string]shownZnode) {
	require.NoError(t, os.RemoveAll(*golden))
	require.NoError(t, os.CopyFS(*golden, os.DirFS(filepath.Join(dir, "version-2"))))
	logs, err := filepath.Glob(filepath.Join(*golden, "log.*"))
	require.NoError(t, err)
	for _, name := range logs {
		b, err := os.ReadFile(name)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(name, bytes.TrimRight(b, "\x00"), 0o600))
	}
	var text bytes.Buffer
	for _, p := range slices.Sorted(maps.Keys(all)) {
		z := all[p]
		fmt.Fprintf(&text, "%q %#v %+v %v\n", p, z.Data, z.Stat, z.ACL)
	}
	require.NoError(t, os.WriteFile(filepath.Join(*golden, "shown"), text.Bytes(), 0o600))
}

// startZooKeeper starts one that writes its files in one of the ways that there are, and snapshots all the time.
func startZooKeeper(t *testing.T, rnd *rand.Rand) *cluster.Cluster {
	t.Helper()
	lib := os.Getenv("ZOOKEEPER_LIB")
	require.NotEmpty(t, lib, "set ZOOKEEPER_LIB to the directory of ZooKeeper's jars; jepsen/compat/import does")
	extra := append([]string{
		fmt.Sprintf("snapCount=%d", []int{100, 1000, 5000}[rnd.IntN(3)]),
		"snapshot.compression.method=" + []string{"", "gz", "snappy"}[rnd.IntN(3)],
		fmt.Sprintf("digest.enabled=%t", rnd.IntN(4) > 0),
		fmt.Sprintf("closeSessionTxn.enabled=%t", rnd.IntN(4) > 0),
		fmt.Sprintf("serializeLastProcessedZxid.enabled=%t", rnd.IntN(2) > 0),
		"preAllocSize=1024", "fsync.warningthresholdms=10000",
	}, lines...)
	command := func(zooCfg string) []string {
		args := cluster.ZooKeeper(lib)(zooCfg)
		return append([]string{args[0], noReaper, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dzookeeper.jmx.log4j.disable=true"}, args[1:]...)
	}
	c, err := cluster.Start(cluster.Options{Dir: t.TempDir(), Size: *servers, Command: command, Extra: extra})
	t.Cleanup(c.Close)
	require.NoError(t, err)
	require.NoError(t, c.AwaitServing(t.Context()))
	t.Logf("zoo.cfg: %s", strings.Join(extra[:6], " "))
	return c
}

func versionOf(t *testing.T, c *cluster.Cluster) string {
	text, err := c.Ask(t.Context(), 0, "srvr")
	require.NoError(t, err)
	version, _, _ := strings.Cut(fourletter.ReadSrvr(text).Version, "-")
	return version
}

// history is what random clients do until their server is killed.
type history struct {
	*rand.Rand
	version string
}

func (h *history) write(addrs []string, kill func()) {
	h.limit(addrs)
	ctx, cancel := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	for range 2 + h.IntN(6) {
		w := writer{Rand: rand.New(rand.NewPCG(h.Uint64(), 0)), addrs: addrs, types: !olderThan(h.version, 3, 5)}
		writers.Go(func() { w.run(ctx) })
	}
	time.Sleep(time.Duration(20+h.IntN(*most)) * time.Millisecond) // the moment is meant to be any
	kill()
	cancel()
	writers.Wait()
}

// limit puts quotas on znodes that are there and that are not.
func (h *history) limit(addrs []string) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	c, err := client.Dial(ctx, client.Options{Servers: addrs})
	if err != nil {
		return
	}
	for _, path := range []string{"/a", "/a/zookeeper_limits", "/a/zookeeper_stats", "/b", "/b/x", "/b/x/zookeeper_limits", "/b/x/zookeeper_stats"} {
		_, _ = c.Create(ctx, "/zookeeper/quota"+path, []byte("count=100000,bytes=-1"), wire.OpenACL, wire.Persistent)
	}
	_ = c.Close(ctx)
}

// writer is a client, or one after another.
type writer struct {
	*rand.Rand
	addrs []string
	types bool // the server has containers and times to live
}

func (w *writer) run(ctx context.Context) {
	for ctx.Err() == nil {
		c, err := client.Dial(ctx, client.Options{Servers: w.addrs[w.IntN(len(w.addrs)):], SessionTimeout: 10 * time.Minute})
		if err != nil {
			return
		}
		_ = c.Auth(ctx, "digest", []byte(superUser))
		_ = c.Auth(ctx, "digest", []byte("u1:p"))
		for n := w.IntN(2000); n > 0 && ctx.Err() == nil; n-- {
			w.step(ctx, c)
		}
		if w.IntN(3) > 0 {
			_ = c.Close(ctx)
		} else {
			c.Abandon()
		}
	}
}

// path draws one of few names, so that clients meet.
func (w *writer) path() string {
	p := "/" + string(rune('a'+w.IntN(4)))
	for w.IntN(2) == 0 {
		p += "/" + []string{"x", "y", "zookeeper", "ü", "a b"}[w.IntN(5)]
	}
	return p
}

func (w *writer) data() []byte {
	switch w.IntN(8) {
	case 0:
		return nil
	case 1:
		return []byte{}
	case 2:
		return make([]byte, w.IntN(5000))
	}
	return fmt.Appendf(nil, "%x", w.Uint64())
}

func (w *writer) acl() []wire.ACL {
	switch w.IntN(6) {
	case 0:
		return []wire.ACL{{Perms: wire.PermAll, Scheme: "digest", ID: digest("u1:p")}, {Perms: wire.PermRead, Scheme: "world", ID: "anyone"}}
	case 1:
		return []wire.ACL{{Perms: wire.Perm(1 + w.IntN(31)), Scheme: "ip", ID: fmt.Sprintf("127.0.%d.0/24", w.IntN(200))}}
	}
	return wire.OpenACL
}

func (w *writer) create() wire.MultiOp {
	op := wire.MultiOp{Op: wire.OpCreate, Path: []byte(w.path()), Data: w.data(), ACL: w.acl()}
	switch w.IntN(12) {
	case 0, 1:
		op.Flags = wire.Ephemeral
	case 2, 3:
		op.Flags = wire.PersistentSequential
	case 4:
		op.Flags = wire.EphemeralSequential
	case 5:
		if w.types {
			op.Op, op.Flags = wire.OpCreateContainer, wire.Container
		}
	case 6:
		if w.types {
			op.Op, op.Flags, op.TTLMs = wire.OpCreateTTL, wire.PersistentTTL, 1_000_000_000+w.Int64N(1e9)
		}
	case 7:
		if w.types {
			op.Op = wire.OpCreate2
		}
	}
	return op
}

// step sends one request; most may fail, and do.
func (w *writer) step(ctx context.Context, c *client.Client) {
	switch w.IntN(10) {
	case 0, 1, 2, 3:
		if op := w.create(); op.Op == wire.OpCreateTTL {
			_, _, _ = c.CreateTTL(ctx, string(op.Path), op.Data, op.ACL, op.Flags, time.Duration(op.TTLMs)*time.Millisecond)
		} else {
			_, _ = c.Create(ctx, string(op.Path), op.Data, op.ACL, op.Flags)
		}
	case 4, 5:
		_, _ = c.SetData(ctx, w.path(), w.data(), -1)
	case 6:
		_, _ = c.SetACL(ctx, w.path(), w.acl(), -1)
	case 7:
		_, _ = c.DeleteAll(ctx, w.path())
	case 8:
		_ = c.Delete(ctx, w.path(), -1)
	case 9:
		parent := w.path()
		ops := []wire.MultiOp{{Op: wire.OpSetData, Path: []byte(parent), Data: w.data(), Version: -1}}
		for range w.IntN(4) {
			op := w.create()
			op.Path = []byte(fmt.Sprintf("%s/%x", parent, w.Uint32()))
			ops = append(ops, op, wire.MultiOp{Op: wire.OpCheck, Path: op.Path, Version: 0})
			if w.IntN(3) == 0 {
				ops = append(ops, wire.MultiOp{Op: wire.OpDelete, Path: op.Path, Version: -1})
			}
		}
		_, _ = c.Multi(ctx, ops...)
	}
}

// shownZnode is all that a client can learn of a znode.
type shownZnode struct {
	Data     []byte
	Stat     wire.Stat
	ACL      []wire.ACL
	Children int
	Broken   bool // and nothing is known of what is below it
}

// showAll reads the whole tree.
func showAll(t *testing.T, addr string) map[string]shownZnode {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, err := client.Dial(ctx, client.Options{Servers: []string{addr}})
	require.NoError(t, err)
	defer func() { _ = c.Close(ctx) }()
	require.NoError(t, c.Auth(ctx, "digest", []byte(superUser)))
	all := map[string]shownZnode{}
	for todo := []string{"/"}; len(todo) > 0; {
		p := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		data, stat, err := c.Data(ctx, p)
		if errors.Is(err, wire.MarshallingError) { // a ZooKeeper that has lost an access control list
			all[p] = shownZnode{Broken: true}
			continue
		}
		require.NoError(t, err, p)
		acl, _, err := c.ACL(ctx, p)
		require.NoError(t, err, p)
		names, _, err := c.Children(ctx, p)
		require.NoError(t, err, p)
		all[p] = shownZnode{Data: data, Stat: stat, ACL: acl, Children: len(names)}
		for _, name := range names {
			todo = append(todo, strings.TrimSuffix(p, "/")+"/"+name)
		}
	}
	return all
}

// unlisted returns an imported znode that ZooKeeper also has, but that its parent there does not
// list, or "". ZooKeeper 3.9.6 corrupts its own tree in this way when it replays the deletion and
// re-creation of a parent over a snapshot that already holds the new children.
func unlisted(t *testing.T, addr string, listed, imported map[string]shownZnode) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, err := client.Dial(ctx, client.Options{Servers: []string{addr}})
	require.NoError(t, err)
	defer func() { _ = c.Close(ctx) }()
	require.NoError(t, c.Auth(ctx, "digest", []byte(superUser)))
	for p := range imported {
		_, seen := listed[p]
		if parent, ok := listed[filepath.Dir(p)]; seen || !ok || parent.Broken {
			continue
		}
		if _, _, err := c.Data(ctx, p); err == nil {
			return p
		}
	}
	return ""
}

// judge compares what both show. The list of servers is each one's own.
func (h *history) judge(t *testing.T, want, got map[string]shownZnode, context string) {
	t.Helper()
	faults := 0
	fault := func(format string, args ...any) {
		if faults++; faults <= 5 {
			t.Errorf(format+"\n"+context, args...)
		}
	}
	var broken []string
	for p, w := range want {
		g, ok := got[p]
		switch {
		case ok && w.Broken:
			broken = append(broken, p)
		case p == "/zookeeper/config", p == "/zookeeper" && olderThan(h.version, 3, 5): // where there was no list
		case !ok:
			fault("%s is missing", p)
		case fmt.Sprintf("%#v", w) != fmt.Sprintf("%#v", g):
			fault("%s:\nZooKeeper shows %#v\nQuoll shows     %#v", p, w, g)
		}
	}
	for p := range got {
		if _, ok := want[p]; !ok && p != "/zookeeper/config" && !slices.ContainsFunc(broken, func(b string) bool { return strings.HasPrefix(p, b+"/") }) {
			fault("%s is too much", p)
		}
	}
}

// openSession opens a session, or goes on with one whose client has seen a zxid, and leaves it without a word.
func openSession(t *testing.T, addr string, old *owned, seen string) *owned {
	t.Helper()
	last, err := strconv.ParseInt(seen, 0, 64)
	require.NoError(t, err)
	c, err := net.DialTimeout("tcp", addr, patience)
	require.NoError(t, err)
	defer c.Close()
	req := wire.ConnectRequest{LastZxidSeen: last, TimeoutMs: 700_000, Password: make([]byte, wire.PasswordSize)}
	if old != nil {
		req.SessionID, req.Password = old.id, old.password
	}
	_, err = c.Write(wire.EndFrame(req.Append(wire.BeginFrame(nil)), 0))
	require.NoError(t, err)
	frame, end := (&conn{Conn: c, in: bufio.NewReader(c)}).read()
	require.Empty(t, end)
	d := jute.NewDecoder(frame)
	var r wire.ConnectResponse
	r.Decode(&d)
	require.NotZero(t, r.SessionID, "the session %v is over", old)
	if old != nil {
		require.Equal(t, old.id, r.SessionID)
	}
	return &owned{id: r.SessionID, password: append([]byte(nil), r.Password...)}
}
