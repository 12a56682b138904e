//go:build zookeeper

package compat

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/campaign"
	"quoll/jepsen/cluster"
	"quoll/jepsen/driver"
	"quoll/secure"
	"quoll/transport/client"
	"quoll/transport/wire"
)

var (
	// In a rolling move, ZooKeeper's leader responds for a while after it has lost its quorum. Its
	// sync is no barrier then, so C-SYNC and C-LINW can fail by chance (see docs/harness/HARNESS.md).
	rollingIn  = flag.Bool("rolling-in", false, "move to Quoll one host at a time, instead of all at once")
	rollingOut = flag.Bool("rolling-out", true, "move back one host at a time, instead of all at once")
	secured    = flag.Bool("secure", false, "use TLS and SASL during the migration, for clients and between servers")
	workloads  = flag.String("workloads", "set,register,lock", "the harness workloads that run during the migration")
)

// longSession outlasts any pause on a loaded machine, so a session that ends was lost by the move.
const longSession = 3 * time.Minute

// TestMigration moves a ZooKeeper ensemble to Quoll and back. All along, the harness runs checked
// workloads, and Curator and kazoo hold locks and watches.
func TestMigration(t *testing.T) {
	m := startMigration(t)
	curator, kazoo := m.curator(), m.kazoo()
	m.hold(curator, "/locks/curator")
	m.hold(kazoo, "/locks/kazoo")
	m.watch("/changed-on-quoll", curator, kazoo)
	m.watch("/changed-afterwards", curator, kazoo)
	m.watch("/never-changed", curator, kazoo)
	m.startWorkloads()
	for i := range m.Size() {
		require.NoError(t, m.migrate("check", m.zooCfg(i), m.quollCfg(i)))
	}

	m.move(true, *rollingIn)
	m.checkHolders()
	m.change("/changed-on-quoll", curator, kazoo)
	m.watch("/watched-on-quoll", curator, kazoo)
	newcomer := m.kazoo() // its session is Quoll's
	m.hold(newcomer, "/locks/newcomer")

	m.move(false, *rollingOut)
	m.checkHolders()
	m.change("/changed-afterwards", curator, kazoo)
	m.change("/watched-on-quoll", curator, kazoo)
	require.Equal(t, "false", curator.ask("fired", "/never-changed", 0))
	require.Equal(t, "false", kazoo.ask("fired", "/never-changed", 0))
	for _, h := range m.holders {
		h.release()
		require.Empty(t, m.contenders(h.path))
	}
	operations := m.checkWorkloads()
	require.NoError(t, m.Failed())
	t.Logf("migration: ZooKeeper %s to Quoll and back, %d operations checked", m.version, operations)
}

// migration is an ensemble whose hosts each run ZooKeeper or Quoll, and its clients.
type migration struct {
	*cluster.Cluster
	t                   *testing.T
	ctx                 context.Context
	dir, quoll, version string
	onQuoll             sync.Map // bool by path of zoo.cfg
	properties          []string // -D flags for all servers
	access              client.Options

	holders []holder
	runs    map[string]*driver.Run
	stop    context.CancelFunc // of the runs
}

// holder is a client with a lock.
type holder struct {
	*foreign
	path, session string
	znodes        map[string]wire.Stat
}

func startMigration(t *testing.T) *migration {
	require.NotEmpty(t, os.Getenv("CURATOR_CLASSPATH"), "run this test with jepsen/compat/run migration")
	ctx, cancel := context.WithTimeout(t.Context(), 2*longSession)
	t.Cleanup(cancel)
	m := &migration{t: t, ctx: ctx, dir: t.TempDir(), quoll: quollBinary(t)}
	o := cluster.Options{
		Dir: m.dir, Size: 3, Command: m.command,
		Extra: []string{fmt.Sprint("maxSessionTimeout=", longSession.Milliseconds()), "preAllocSize=1024"},
	}
	if *secured {
		m.secure(&o)
	}
	var err error
	m.Cluster, err = cluster.Start(o)
	t.Cleanup(func() {
		m.Close()
		if t.Failed() {
			t.Logf("the servers' files and logs are in %s", keep(t, m.dir))
		}
	})
	require.NoError(t, err)
	for i := range m.Size() {
		text, rerr := os.ReadFile(m.zooCfg(i))
		require.NoError(t, rerr)
		m.write(m.quollCfg(i), strings.Replace(string(text), m.DataDir(i), m.DataDir(i)+"-quoll", 1))
	}
	require.NoError(t, m.AwaitServing(ctx))
	m.version = versionOf(t, m.Cluster)
	m.access.Servers, m.access.SessionTimeout, m.access.ConnectTimeout = m.Servers(), longSession, 5*time.Second
	if *secured {
		m.access.Servers = m.SecureServers()
	}
	return m
}

// secure requires TLS and SASL between the servers, and gives clients both.
func (m *migration) secure(o *cluster.Options) {
	out, err := exec.CommandContext(m.ctx, m.quoll, "certs", m.dir+"/keys", "localhost", "127.0.0.1").CombinedOutput()
	require.NoError(m.t, err, "%s", out)
	const module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
	m.write(m.dir+"/jaas.conf", fmt.Sprintf(`Server { %[1]s user_ann="a long password"; };
Client { %[1]s username="ann" password="a long password"; };
QuorumServer { %[1]s user_ensemble="another one"; };
QuorumLearner { %[1]s username="ensemble" password="another one"; };`, module))
	m.properties = []string{"-Djava.security.auth.login.config=" + m.dir + "/jaas.conf", "-Dzookeeper.fips-mode=false"}
	o.LinkTLS = true
	o.Secure = []string{
		"ssl.keyStore.location=" + m.dir + "/keys/server.pem", "ssl.trustStore.location=" + m.dir + "/keys/ca.pem",
		"serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
		"authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider", "sessionRequireClientSASLAuth=true",
		"quorum.auth.enableSasl=true", "quorum.auth.learnerRequireSasl=true", "quorum.auth.serverRequireSasl=true",
	}
	m.access.User = &client.User{Name: "ann", Password: "a long password"}
	m.access.TLS, err = secure.Open(secure.Settings{
		KeyStore: secure.Store{Location: m.dir + "/keys/client.pem"}, TrustStore: secure.Store{Location: m.dir + "/keys/ca.pem"},
	}, secure.ForClient, secure.World{Now: time.Now})
	require.NoError(m.t, err)
}

func (m *migration) write(name, text string) {
	require.NoError(m.t, os.WriteFile(name, []byte(text), 0o600))
}

func (m *migration) zooCfg(i int) string   { return filepath.Join(m.DataDir(i), "..", "zoo.cfg") }
func (m *migration) quollCfg(i int) string { return m.zooCfg(i) + ".quoll.cfg" }

// command starts whichever server the host has moved to.
func (m *migration) command(zooCfg string) []string {
	if moved, _ := m.onQuoll.Load(zooCfg); moved == true {
		return cluster.Quoll(m.quoll, m.properties...)(zooCfg + ".quoll.cfg")
	}
	return m.zooKeeper(zooCfg)
}

func (m *migration) zooKeeper(zooCfg string) []string {
	argv := cluster.ZooKeeper(os.Getenv("ZOOKEEPER_LIB"))(zooCfg)
	return slices.Concat(argv[:1], []string{"-XX:TieredStopAtLevel=1"}, m.properties, argv[1:])
}

func (m *migration) migrate(args ...string) error {
	if args[0] == "check" {
		args = append(args, m.properties...)
	}
	out, err := exec.CommandContext(m.ctx, m.quoll, append([]string{"migrate"}, args...)...).CombinedOutput()
	m.t.Logf("%s quoll migrate %s:\n%s", time.Now().Format(time.TimeOnly), strings.Join(args, " "), out)
	return err
}

// move takes all hosts to Quoll or back. Whenever a quorum runs the same server, the workloads must
// make progress. A rolling move leaves the leader for last, which is the harder order: it outlives its
// quorum, and may have logged more than the hosts that moved.
func (m *migration) move(toQuoll, rolling bool) {
	leader := -1
	m.await("a leader", func() (ok bool) {
		i, err := m.Leader(m.ctx)
		leader = i
		return err == nil
	})
	steps := [][]int{{0, 1, 2}}
	if rolling {
		steps = [][]int{{(leader + 1) % 3}, {(leader + 2) % 3}, {leader}}
	}
	for n, hosts := range steps {
		errs := make([]error, m.Size())
		var wg sync.WaitGroup
		for _, i := range hosts {
			wg.Go(func() { m.Stop(i) })
		}
		wg.Wait()
		for _, i := range hosts {
			wg.Go(func() { errs[i] = m.moveHost(i, toQuoll, n == 0 && i == hosts[0]) })
		}
		wg.Wait()
		require.NoError(m.t, errors.Join(errs...))
		m.awaitProgress()
	}
	require.NoError(m.t, m.AwaitServing(m.ctx))
	m.awaitProgress()
}

// moveHost converts a stopped host and starts its new server. With supervised, the old server is
// restarted after the conversion, as a supervisor might, and must refuse to run.
func (m *migration) moveHost(i int, toQuoll, supervised bool) error {
	args := []string{"in", m.zooCfg(i), m.quollCfg(i)}
	if !toQuoll {
		args = []string{"out", m.quollCfg(i), m.zooCfg(i), "--zookeeper-version", m.version}
	}
	if err := m.migrate(args...); err != nil {
		return err
	}
	if supervised {
		old := m.command(m.zooCfg(i))
		out, err := exec.CommandContext(m.ctx, old[0], old[1:]...).CombinedOutput()
		if exit, ok := errors.AsType[*exec.ExitError](err); !ok || !exit.Exited() {
			return fmt.Errorf("the sealed server %d did not refuse to start (%w):\n%s", i+1, err, out)
		}
	}
	m.onQuoll.Store(m.zooCfg(i), toQuoll)
	return m.Restart(i)
}

func (m *migration) await(what string, ok func() bool) {
	require.NoError(m.t, cluster.Await(m.ctx, what, func() bool { return ok() || m.Failed() != nil }))
	require.NoError(m.t, m.Failed())
}

// admin runs f in a new session that has seen every completed write. It retries after a lost
// connection, so f must be idempotent.
func (m *migration) admin(f func(c *client.Client) error) {
	for {
		c, err := client.Dial(m.ctx, m.access)
		require.NoError(m.t, err)
		if _, err = c.Sync(m.ctx, "/"); err == nil {
			err = f(c)
		}
		c.Abandon()
		if !errors.Is(err, client.ErrConnectionLoss) {
			require.NoError(m.t, err)
			return
		}
	}
}

func (m *migration) create(path string) {
	m.admin(func(c *client.Client) error {
		if _, err := c.Create(m.ctx, path, nil, wire.OpenACL, wire.Persistent); !errors.Is(err, wire.NodeExists) {
			return err
		}
		return nil
	})
}

func (m *migration) curator() *foreign {
	argv := []string{"java", "-XX:TieredStopAtLevel=1", "-cp", os.Getenv("CURATOR_CLASSPATH"), fmt.Sprint("-Dcurator-default-session-timeout=", longSession.Milliseconds())}
	if *secured {
		argv = append(slices.Concat(argv, m.properties), "-Dzookeeper.client.secure=true", "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
			"-Dzookeeper.ssl.keyStore.location="+m.dir+"/keys/client.pem", "-Dzookeeper.ssl.trustStore.location="+m.dir+"/keys/ca.pem")
	}
	return startForeign(m.t, append(argv, "Contender", strings.Join(m.access.Servers, ","))...)
}

func (m *migration) kazoo() *foreign {
	options := fmt.Sprintf(`{"timeout": %v`, longSession.Seconds())
	if *secured {
		options += fmt.Sprintf(`, "use_ssl": true, "ca": "%[1]s/keys/ca.pem", "certfile": "%[1]s/keys/client.pem", "keyfile": "%[1]s/keys/client.pem",
			"sasl_options": {"mechanism": "DIGEST-MD5", "username": "ann", "password": "a long password"}`, m.dir)
	}
	return startForeign(m.t, "/usr/bin/python3", "recipes/contender.py", strings.Join(m.access.Servers, ","), options+"}")
}

// contenders returns the znodes of a lock.
func (m *migration) contenders(path string) (stats map[string]wire.Stat) {
	m.admin(func(c *client.Client) error {
		stats = map[string]wire.Stat{}
		names, _, err := c.Children(m.ctx, path)
		if errors.Is(err, wire.NoNode) { // an empty container
			return nil
		}
		for _, name := range names {
			if err == nil {
				_, stats[name], err = c.Data(m.ctx, path+"/"+name)
			}
		}
		return err
	})
	return stats
}

func (m *migration) hold(f *foreign, path string) {
	require.True(m.t, f.acquire("mutex", path, patiently))
	h := holder{foreign: f, path: path, session: f.ask("session"), znodes: m.contenders(path)}
	require.Len(m.t, h.znodes, 1)
	m.holders = append(m.holders, h)
}

// checkHolders verifies that each holder has resumed its session, and that its znode is unchanged.
func (m *migration) checkHolders() {
	for _, h := range m.holders {
		require.Equal(m.t, h.session, h.ask("session"), h.path)
		require.Equal(m.t, h.znodes, m.contenders(h.path), h.path)
	}
}

func (m *migration) watch(path string, watchers ...*foreign) {
	m.create(path)
	for _, f := range watchers {
		require.Equal(m.t, "true", f.ask("watch", path))
	}
}

// change verifies that a watch has been quiet so far, and fires when its znode changes.
func (m *migration) change(path string, watchers ...*foreign) {
	for _, f := range watchers {
		require.Equal(m.t, "false", f.ask("fired", path, 0), path)
	}
	m.admin(func(c *client.Client) error {
		_, err := c.SetData(m.ctx, path, []byte("changed"), wire.AnyVersion)
		return err
	})
	for _, f := range watchers {
		require.Equal(m.t, "true", f.ask("fired", path, patiently.Milliseconds()), path)
	}
}

const workloadClients = 3

func (m *migration) startWorkloads() {
	ctx, stop := context.WithCancel(m.ctx)
	m.runs, m.stop = map[string]*driver.Run{}, stop
	for name := range strings.SplitSeq(*workloads, ",") {
		m.create("/" + name)
		for _, server := range m.access.Servers { // each must have the root before a client reads there
			one := migration{t: m.t, ctx: m.ctx, access: m.access}
			one.access.Servers = []string{server}
			one.admin(func(*client.Client) error { return nil })
		}
		run, err := driver.Start(ctx, driver.Options{
			Servers: m.access.Servers, Root: "/" + name, Workload: name, Clients: workloadClients, Rate: 40, Pipeline: 2,
			Session: longSession, For: 2 * longSession, Seed: *seed, Authenticate: m.access.Authenticate,
			Dial: func(ctx context.Context, _, address string) (net.Conn, error) { return m.access.Connect(ctx, address) },
		})
		require.NoError(m.t, err)
		m.runs[name] = run
	}
	m.awaitProgress()
}

// awaitProgress waits until all clients of the workloads are connected, and have had more replies.
func (m *migration) awaitProgress() {
	goals := map[*driver.Run]int{}
	for _, run := range m.runs {
		goals[run] = run.Progress().OK + 30
	}
	for run, goal := range goals {
		m.await("the workloads to make progress", func() bool {
			p := run.Progress()
			return p.OK >= goal && p.Connected == p.Clients
		})
	}
}

// checkWorkloads ends the workloads, reads everything from each server, and checks the histories
// for ZooKeeper's guarantees.
func (m *migration) checkWorkloads() (operations int) {
	m.stop()
	for name, run := range m.runs {
		run.Wait()
		require.NoError(m.t, run.Survey(m.ctx, patiently))
		out := run.Outcome()
		r := campaign.Record{Target: "zookeeper", Workload: name, Clients: workloadClients, History: out.History, Faults: out.Faults}
		if olderThan(m.version, 3, 9) { // these checks need the zxid in each event, which older servers omit
			require.NoError(m.t, r.Select([]string{"-C-WATCH2", "-C-WATCH3"}))
		}
		verdicts, violations := r.Judge(patiently)
		require.Empty(m.t, violations, name)
		verdicts = slices.DeleteFunc(verdicts, func(v campaign.Verdict) bool { return v.Outcome != campaign.Holds })
		require.NotEmpty(m.t, verdicts, name)
		var held []string
		for _, v := range verdicts {
			held = append(held, fmt.Sprintf("%s (%d)", v.Check, v.Evidence))
		}
		m.t.Logf("%s: %s", name, strings.Join(held, ", "))
		operations += len(out.History.Ops)
	}
	return operations
}
