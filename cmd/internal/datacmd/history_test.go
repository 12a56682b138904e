package datacmd

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/clitest"
	"quoll/internal/data/source"
	"quoll/internal/data/zkdata"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

func lastZxid(t *testing.T, name string) zab.Zxid {
	s, err := source.Open(t.Context(), name, source.Options{})
	require.NoError(t, err)
	defer s.Close()
	return s.Last()
}

// awaitLogged waits until a member's files hold everything that it has applied. A response does not
// imply that, because the other members can be the quorum that commits a write.
func awaitLogged(t *testing.T, server *quoll.Server) {
	t.Helper()
	status := server.Status()
	logged := func() bool { return lastZxid(t, status.Config.DataDir) >= zab.Zxid(status.Zxid) }
	require.Eventually(t, logged, time.Minute, 10*time.Millisecond)
}

func summary(t *testing.T, name string) (o overview) {
	require.NoError(t, json.Unmarshal([]byte(must(t, "inspect", name, "--json")), &o))
	return o
}

// No session survives a restore: its client may hold a lock that the backup does not know.
func TestRestoreExpiresSessions(t *testing.T) {
	s, dir := standalone(t)
	holder, err := client.Dial(t.Context(), client.Options{Servers: []string{s.Server}})
	require.NoError(t, err)
	defer holder.Abandon()
	_, err = holder.Multi(t.Context(), wire.MultiOp{Op: wire.OpCreate, Path: []byte("/lock"), ACL: wire.OpenACL, Flags: wire.Ephemeral})
	require.NoError(t, err)
	to := t.TempDir()
	require.Contains(t, must(t, "restore", dir, to), "expired 1 session with 1 ephemeral")
	require.Zero(t, summary(t, to).Tree.Sessions)
	require.Equal(t, []string{"zookeeper\n"}, once(t, to, "ls /"))
}

// Zxids are fencing tokens: a restore skips past every epoch that its source or destination knows.
func TestRestoreSkipsEpochs(t *testing.T) {
	h, file := newHost(t), filepath.Join(t.TempDir(), "backup")
	h.run(t, "create /a")
	early := lastZxid(t, h.zooCfg)
	must(t, "backup", h.zooCfg, file)
	for _, c := range []struct {
		skip  zab.Epoch
		flags []string
	}{{256, nil}, {256, nil}, {0, []string{"--skip-epochs=0"}}} {
		before := lastZxid(t, h.zooCfg).Epoch()
		must(t, append([]string{"restore", file, h.zooCfg, "--aside"}, c.flags...)...)
		h.run(t, "set /a 1")
		require.Equal(t, before+c.skip+1, lastZxid(t, h.zooCfg).Epoch())
	}
	fails(t, "it must start below epoch 32768", "restore", file, h.zooCfg, "--aside", "--skip-epochs=32500")
	require.Equal(t, []string{"1"}, h.run(t, "get /a"))

	to := t.TempDir()
	must(t, "restore", h.zooCfg, to, "--to", early.String())
	once(t, to, "set /a 2")
	require.Greater(t, lastZxid(t, to).Epoch(), lastZxid(t, h.zooCfg).Epoch()+256)
}

// rejoined waits until a server has quarantined its data, and starts it again as quoll serve does.
func rejoined(t *testing.T, server *quoll.Server, cfg quoll.Config) *quoll.Server {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	require.ErrorIs(t, server.AwaitServing(ctx), quoll.ErrDataAside)
	<-server.Done()
	return clitest.RunServers(t, []quoll.Config{cfg})[0]
}

// A member that was missed does not undo the restore of a quorum, although its log is longer.
func TestRestoreOfAQuorum(t *testing.T) {
	configs, file := clitest.Ensemble(t, 3, t.TempDir()), filepath.Join(t.TempDir(), "backup")
	servers := clitest.RunServers(t, configs)
	missed := &clitest.Shell{T: t, Server: servers[2].ClientAddr()}
	missed.Must("create /config good")
	awaitLogged(t, servers[2])
	must(t, "backup", configs[2].DataDir, file)
	missed.Must("set /config ruined")
	for _, server := range servers {
		require.NoError(t, server.Shutdown(t.Context()))
	}
	for _, cfg := range configs[:2] {
		must(t, "restore", file, cfg.DataDir, "--aside")
	}
	early := clitest.RunServer(t, configs[2])
	for _, server := range append(clitest.RunServers(t, configs[:2]), rejoined(t, early, configs[2])) {
		require.Equal(t, "good", (&clitest.Shell{T: t, Server: server.ClientAddr()}).Must("get /config"))
	}
}

// earlierZooKeeper returns the dataDir of zooKeeper as it was before its last log was written.
func earlierZooKeeper(t *testing.T) string {
	dir := zooKeeper(t)
	require.NoError(t, os.Remove(filepath.Join(dir, "version-2", "log.7")))
	return dir
}

func imported(t *testing.T, args ...string) (r importReport) {
	require.NoError(t, json.Unmarshal([]byte(must(t, append([]string{"import", "--json"}, args...)...)), &r))
	return r
}

// Each host converts its own copy, and the one that ZooKeeper would have elected leads: the current
// epoch counts before the last zxid. A host that comes late takes the leader's tree, even if it is
// ahead.
func TestImportOnEachHost(t *testing.T) {
	configs := clitest.Ensemble(t, 3, t.TempDir())
	synced := earlierZooKeeper(t) // it dropped the last txns when it joined an epoch that has none
	for name, epoch := range map[string]string{"currentEpoch": "1\n", "acceptedEpoch": "700"} {
		require.NoError(t, os.WriteFile(filepath.Join(synced, "version-2", name), []byte(epoch), 0o600))
	}
	late := zooKeeper(t)
	require.NoError(t, os.WriteFile(filepath.Join(late, "version-2", "currentEpoch"), []byte("2"), 0o600))
	winner := imported(t, synced, configs[0].DataDir)
	require.Equal(t, "0x100ff000007", winner.Zxid)
	require.NotEqual(t, winner.Znodes, imported(t, zooKeeper(t), configs[1].DataDir).Znodes)
	configs[2].DataDir = late // in place: ZooKeeper's files must not keep it from rejoining
	imported(t, late, late)

	servers := append(clitest.RunServers(t, configs[:2]), rejoined(t, clitest.RunServer(t, configs[2]), configs[2]))
	for _, server := range servers {
		require.Equal(t, fmt.Sprintln(winner.Znodes-1), (&clitest.Shell{T: t, Server: server.ClientAddr()}).Must("count /"))
	}
	require.Greater(t, lastZxid(t, configs[0].DataDir).Epoch(), zab.Epoch(700>>8+1))

	require.NoError(t, os.WriteFile(filepath.Join(late, "version-2", "currentEpoch"), []byte("\x00"), 0o600))
	fails(t, "instead of an epoch", "import", "--dry-run", late)
}

// A server does not serve an import that ZooKeeper has overtaken, and a restore works in that
// directory later.
func TestImportInPlace(t *testing.T) {
	dir := earlierZooKeeper(t)
	must(t, "import", dir, dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "version-2", "log.7"), []byte(clitest.ReadFile(t, realData, "log.7")), 0o600))
	_, err := quoll.Start(t.Context(), quoll.Config{DataDir: dir, ClientAddress: "127.0.0.1:0"})
	require.ErrorContains(t, err, "quoll import --aside")
	fails(t, "--aside", "import", dir, dir)
	want := []string{fmt.Sprintln(imported(t, dir, dir, "--aside").Znodes - 1)}
	require.Equal(t, want, once(t, dir, "count /"))

	file := filepath.Join(t.TempDir(), "backup")
	once(t, dir, "create /new 1")
	must(t, "backup", dir, file)
	must(t, "restore", file, dir, "--aside")
	require.Equal(t, []string{"1"}, once(t, dir, "get /new"))
	fails(t, "holds ZooKeeper's data", "restore", file, zooKeeper(t))
}

// ZooKeeper's log is found through its zoo.cfg, and never silently left out.
func TestImportWithADataLogDir(t *testing.T) {
	dir, logs := zooKeeper(t), zooKeeper(t)
	for _, name := range []string{"log.1", "log.7", "snapshot.6.gz"} { // it has never restarted
		require.NoError(t, os.Remove(filepath.Join(dir, "version-2", name)))
	}
	fails(t, "--log-dir", "import", dir, t.TempDir())
	want := imported(t, "--dry-run", logs)
	for _, args := range [][]string{{dir, "--log-dir", logs}, {clitest.ZooCfg(t, "dataDir="+dir+"\ndataLogDir="+logs)}} {
		got := imported(t, append(args, t.TempDir())...)
		require.Equal(t, want.Zxid, got.Zxid)
		require.Equal(t, want.Znodes, got.Znodes)
	}
}

func TestImportASnapshot(t *testing.T) {
	text, file := clitest.ReadFile(t, realData, "snapshot.6.gz"), filepath.Join(t.TempDir(), "backup.bin")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	want := fmt.Sprintln(summary(t, filepath.Join(realData, "snapshot.6.gz")).Tree.Znodes - 1)
	for _, args := range [][]string{{"import", file}, {"import", "-"}, {"restore", file}} {
		to := t.TempDir()
		r := clitest.Invoke(t, text, append(args, to)...)
		require.Zero(t, r.Code, r.Err)
		require.Equal(t, []string{want}, once(t, to, "count /"), args)
	}
}

// A ZooKeeper that has logged nothing since its start is noticed by its port or its command line.
func TestImportOfAnIdleZooKeeper(t *testing.T) {
	dir := zooKeeper(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	cfg := clitest.ZooCfg(t, fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\n", dir, l.Addr().(*net.TCPAddr).Port))
	fails(t, "is in use", "import", cfg, t.TempDir())
	if _, err = os.Stat("/proc/self"); err != nil {
		return
	}
	standIn := exec.Command("sh", "-c", "echo; read line", "org.apache.zookeeper.server.quorum.QuorumPeerMain", cfg)
	in, err := standIn.StdinPipe()
	require.NoError(t, err)
	out, err := standIn.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, standIn.Start())
	defer standIn.Wait()
	defer in.Close()
	_, err = out.Read(make([]byte, 1))
	require.NoError(t, err)
	fails(t, fmt.Sprint("the dataDir of process ", standIn.Process.Pid), "import", dir, t.TempDir())
	require.Contains(t, must(t, "import", "--dry-run", dir), "ZooKeeper is running")
}

// All hosts of one ensemble describe its voters alike, wherever the list comes from.
func TestZooKeeperVoters(t *testing.T) {
	const want = "group.1=1:2 server.1 server.2 weight.2=3"
	list := "server.2=b:1:2:participant;2181\nserver.1=0.0.0.0:1:2\nserver.3=c:1:2:observer;2181\ngroup.1=2:1\nweight.1=1\nweight.2=3\n"
	for _, text := range []string{list, "dynamicConfigFile=" + clitest.ZooCfg(t, list)} {
		l, err := source.Locate(clitest.ZooCfg(t, "dataDir=/data\n"+text), "")
		require.NoError(t, err)
		voters, err := zooKeeperVoters(l.Config, nil)
		require.NoError(t, err)
		require.Equal(t, want, voters)
		require.NoError(t, os.WriteFile(l.Config.Path+".dynamic.next", nil, 0o600))
		_, err = zooKeeperVoters(l.Config, nil)
		require.ErrorContains(t, err, "reconfiguration is in progress")
	}
	for zxid, want := range map[zkdata.Zxid]string{1<<32 + 5: want, 1 << 32: ""} { // a txn, or filled in locally
		from := zkdata.New()
		op := zkdata.Op{Type: zkdata.TypeReconfig, Path: []byte("/zookeeper/config"), Data: []byte(strings.ReplaceAll(list, "0.0.0.0", "a"))}
		require.NoError(t, from.Apply(&zkdata.Txn{Zxid: zxid, Type: zkdata.TypeReconfig, Ops: []zkdata.Op{op}}))
		voters, err := zooKeeperVoters(nil, from)
		require.NoError(t, err)
		require.Equal(t, want, voters)
	}
}
