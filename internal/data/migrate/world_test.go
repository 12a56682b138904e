//go:build linux

package migrate_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/migrate"
	"quoll/internal/data/startup"
	"quoll/internal/data/zkdata"
	"quoll/internal/data/zkexport"
	"quoll/log/vfs"
	"quoll/transport/memnet"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// The tests run the shipped conversions and real Quoll servers on real directories, in virtual time.
// ZooKeeper is a model that keeps its state in its own file formats.

// lockOwner is a session that ZooKeeper created. It owns the znode /lock throughout.
const lockOwner = 0x0100_0000_1234_0001

// node is one host.
type node struct {
	migrate.Host
	t   *testing.T
	id  int
	top string
	// tune, if not nil, changes Quoll's configuration.
	tune func(*quoll.Config)
}

// newNodes returns the hosts of a ZooKeeper ensemble in epoch 1. Their directories vary with layout.
func newNodes(t *testing.T, n, layout int) (nodes []*node) {
	keys := map[string]string{}
	for id := 1; id <= n; id++ {
		keys["server."+strconv.Itoa(id)] = "a:1:2"
	}
	for id := 1; id <= n; id++ {
		top := t.TempDir()
		h := migrate.Host{
			Disk: newDisk(t, 0), ZooKeeper: []string{top + "/zk", top + "/zklog"}, DataDir: top + "/quoll", LogDir: top + "/quoll",
			Voters: startup.VotersOf(keys), MyID: strconv.Itoa(id),
		}
		switch (layout + id) % 3 {
		case 1:
			h.ZooKeeper, h.LogDir = h.ZooKeeper[:1], top+"/quolllog"
		case 2: // in place
			h.DataDir, h.LogDir = h.ZooKeeper[0], h.ZooKeeper[1]
		}
		for _, dir := range h.ZooKeeper {
			require.NoError(t, os.MkdirAll(dir+"/version-2", 0o755))
		}
		nodes = append(nodes, &node{Host: h, t: t, id: id, top: top})
		nodes[id-1].saveZooKeeper(zooKeeper{current: 1, accepted: 1, last: 1<<32 + 2, znodes: map[string]uint64{"lock": 1<<32 + 2}})
	}
	return nodes
}

// move runs a command, which crashes at its kth change unless k is 0.
func (n *node) move(in bool, k int) (o migrate.Outcome, err error) {
	h := n.Host
	h.Disk = newDisk(n.t, k)
	if in {
		var plan *migrate.Arrival
		if plan, err = h.PlanIn(n.t.Context()); err == nil {
			o, err = plan.Outcome, plan.Apply(n.t.Context())
		}
	} else {
		var d *migrate.Departure
		if d, err = h.Out(zkexport.Target{}); err == nil {
			o = d.Outcome
		}
	}
	require.False(n.t, n.zooKeeperCanStart() && n.quollCanStart(), "both systems can start on host %d", n.id)
	if err == nil {
		require.Equal(n.t, []bool{in, !in}, []bool{n.quollCanStart(), n.zooKeeperCanStart()})
	}
	return o, err
}

func (n *node) mustMove(in bool, want migrate.Outcome) {
	n.t.Helper()
	got, err := n.move(in, 0)
	require.NoError(n.t, err)
	require.Equal(n.t, want, got)
}

// zooKeeperCanStart does what ZooKeeper does: it creates its directories if they are missing.
func (n *node) zooKeeperCanStart() bool {
	return !slices.ContainsFunc(n.ZooKeeper, func(dir string) bool { return os.MkdirAll(dir+"/version-2", 0o755) != nil })
}

// quollCanStart asks the startup table. A directory that no migration has touched does not count.
func (n *node) quollCanStart() bool {
	cfg := n.config(memnet.New(), 0)
	cfg.SetDefaults()
	o, err := startup.OptionsOf(&cfg)
	require.NoError(n.t, err)
	holds, err := startup.HoldsData(o.Log)
	require.NoError(n.t, err)
	if m, _ := n.Record(); m == nil && !holds {
		return false
	}
	found, err := startup.Inspect(o)
	require.NoError(n.t, err)
	return found.Refusal(n.DataDir) == nil
}

func (n *node) config(network *memnet.Network, crashAt int) quoll.Config {
	name := func(id int) string { return "host" + strconv.Itoa(id) }
	cfg := quoll.Config{
		DataDir: n.DataDir, DataLogDir: n.LogDir, MyID: zab.ServerID(n.id), ClientAddress: name(n.id) + ":2181", TickTime: 100 * time.Millisecond,
		MaxSessionTimeout: time.Hour, PreAllocSize: 64 << 10, Network: network.Host(name(n.id)),
		FS: vfs.NewFault(noSync{vfs.OS()}, vfs.CrashAt(crashAt, false)),
	}
	for id := 1; id <= strings.Count(n.Voters, "server."); id++ {
		cfg.Servers = append(cfg.Servers, quoll.ServerSpec{ID: zab.ServerID(id), Host: name(id), LinkPort: 2888, ElectionPort: 3888})
	}
	if n.tune != nil {
		n.tune(&cfg)
	}
	return cfg
}

// runQuoll runs Quoll on the hosts while use runs. crashAt gives each server's crash point, or 0.
func runQuoll(nodes []*node, crashAt func() int, use func(network *memnet.Network)) {
	network := memnet.New()
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for _, n := range nodes {
		cfg := n.config(network, crashAt())
		running.Go(func() {
			for again := true; again; { // as quoll serve does
				s, err := quoll.Start(ctx, cfg)
				if err != nil {
					return
				}
				<-s.Done()
				again = errors.Is(s.Err(), quoll.ErrDataAside)
			}
		})
	}
	use(network)
}

// zooKeeper is the durable state of a ZooKeeper server.
type zooKeeper struct {
	current, accepted uint32
	last              uint64
	znodes            map[string]uint64 // czxid by name, of the children of the root
	timeoutMs         int32             // of lockOwner; 0 means an hour
}

func (n *node) loadZooKeeper() zooKeeper {
	dir := n.ZooKeeper[0] + "/version-2"
	epochs := startup.Import{SnapDir: dir}
	require.NoError(n.t, epochs.ReadEpochs(vfs.OS()))
	z := zooKeeper{current: epochs.CurrentEpoch, accepted: epochs.AcceptedEpoch, znodes: map[string]uint64{}}
	files, err := zkdata.Find(dir, dir)
	if errors.Is(err, zkdata.ErrNoData) {
		return z
	}
	require.NoError(n.t, err)
	t, _, err := zkdata.Load(n.t.Context(), files, zkdata.LoadOptions{})
	require.NoError(n.t, err)
	z.last = uint64(t.Last)
	require.GreaterOrEqual(n.t, z.current, t.Last.Epoch(), "ZooKeeper would not start")
	require.GreaterOrEqual(n.t, z.accepted, z.current, "ZooKeeper would not start")
	for znode := range t.Znodes() {
		if name := string(znode.Path[1:]); name != "" && !strings.HasPrefix(name, "zookeeper") {
			z.znodes[name] = uint64(znode.Stat.Czxid)
		}
	}
	return z
}

func (n *node) saveZooKeeper(z zooKeeper) {
	dir := n.ZooKeeper[0] + "/version-2"
	if z.last != 0 {
		export, err := zkexport.Prepare(z.tree(n.t), zkexport.Target{})
		require.NoError(n.t, err)
		// The model keeps its txns in snapshots, but a first move requires a log.
		emptyLog := n.ZooKeeper[len(n.ZooKeeper)-1] + "/version-2/log.1"
		require.NoError(n.t, os.RemoveAll(emptyLog))
		require.NoError(n.t, export.Write(noSync{vfs.OS()}, dir, 0, 0))
		require.NoError(n.t, os.WriteFile(emptyLog, nil, 0o644))
	}
	require.NoError(n.t, os.WriteFile(dir+"/currentEpoch", fmt.Append(nil, z.current), 0o644))
	require.NoError(n.t, os.WriteFile(dir+"/acceptedEpoch", fmt.Append(nil, z.accepted), 0o644))
}

func (z zooKeeper) tree(t *testing.T) *tree.Tree {
	acl := wire.AppendACLs(nil, wire.OpenACL)
	var all []*tree.Znode
	for _, name := range []string{"/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"} {
		all = append(all, &tree.Znode{Path: []byte(name), ACL: acl})
	}
	for name, czxid := range z.znodes {
		znode := &tree.Znode{Path: []byte("/" + name), ACL: acl, Czxid: zab.Zxid(czxid), Mzxid: zab.Zxid(czxid)}
		if name == "lock" {
			znode.Owner = lockOwner
		}
		all = append(all, znode)
	}
	slices.SortStableFunc(all[4:], func(a, b *tree.Znode) int { return int(b.Czxid) - int(a.Czxid) })
	all[0].Creates = int32(len(z.znodes) + 1)
	content := tree.Content{Zxid: zab.Zxid(z.last), Sessions: []tree.Session{{ID: lockOwner, TimeoutMs: cmp.Or(z.timeoutMs, 3_600_000)}}, Znodes: slices.Values(all)}
	var file bytes.Buffer
	require.NoError(t, content.Write(&file))
	built, err := tree.Restore(tree.Options{}, &file)
	require.NoError(t, err)
	return built
}

// noSync skips the system calls that wait for the disk.
type noSync struct{ vfs.FS }

type noSyncFile struct{ vfs.File }

func (noSyncFile) Sync() error { return nil }

func (noSync) SyncDir(string) error { return nil }

func (d noSync) Create(name string) (vfs.File, error) { return withoutSync(d.FS.Create(name)) }

func (d noSync) OpenReadWrite(name string) (vfs.File, error) {
	return withoutSync(d.FS.OpenReadWrite(name))
}

func withoutSync(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return noSyncFile{f}, nil
}

// disk crashes at a chosen change. Real directories keep everything in such a crash, so it also
// checks that a power loss could not reorder a seal and the record.
type disk struct {
	*vfs.Fault
	t        *testing.T
	unsynced map[string]bool // directories in which version-2 or the record has changed
}

func newDisk(t *testing.T, crashAt int) *disk {
	return &disk{Fault: vfs.NewFault(noSync{vfs.OS()}, vfs.CrashAt(crashAt, false)), t: t, unsynced: map[string]bool{}}
}

// change counts a change that the Fault does not perform.
func (d *disk) change() error { return d.Fault.SyncDir("/") }

func (d *disk) order(name string) {
	if base := path.Base(name); base == "version-2" || base == "migration" {
		require.Empty(d.t, d.unsynced, "before changing %s", name)
		d.unsynced[path.Dir(name)] = true
	}
}

func (d *disk) Symlink(target, name string) error {
	if err := d.change(); err != nil {
		return err
	}
	d.order(name)
	return migrate.OS{}.Symlink(target, name)
}

func (d *disk) Exchange(a, b string) error {
	if err := d.change(); err != nil {
		return err
	}
	d.order(a)
	return migrate.OS{}.Exchange(a, b)
}

func (d *disk) Rename(from, to string) error {
	d.order(to)
	return d.Fault.Rename(from, to)
}

func (d *disk) SyncDir(dir string) error {
	delete(d.unsynced, dir)
	return d.Fault.SyncDir(dir)
}
