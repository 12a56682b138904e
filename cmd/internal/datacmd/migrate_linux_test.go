package datacmd

import (
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/config"
	"quoll/internal/data/source"
	"quoll/internal/data/zkdata"
	"quoll/internal/freeport"
	"quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
)

// machine is a host with the files of a stopped ZooKeeper.
type machine struct {
	t                       *testing.T
	top, zooKeeper, quoll   string // its directory, and the two zoo.cfg in it
	client, election, lines string
	server                  *quoll.Server
}

func newMachines(t *testing.T, n int) (all []*machine) {
	ports, release, err := freeport.Take(3 * n)
	require.NoError(t, err)
	t.Cleanup(release)
	lines := "extendedTypesEnabled=true\ntickTime=1000\ninitLimit=30\nsyncLimit=30\nmaxSessionTimeout=600000\npreAllocSize=64\nadmin.enableServer=false\n4lw.commands.whitelist=*\n"
	for i := 0; i < n && n > 1; i++ {
		lines += fmt.Sprintf("server.%d=127.0.0.1:%d:%d;127.0.0.1:%d\n", i+1, ports[3*i], ports[3*i+1], ports[3*i+2])
	}
	if n == 1 {
		lines += fmt.Sprintf("clientPortAddress=127.0.0.1\nclientPort=%d\n", ports[2])
	}
	for i := range n {
		top := t.TempDir()
		m := &machine{
			t: t, top: top, zooKeeper: top + "/zk.cfg", quoll: top + "/quoll.cfg", lines: lines,
			client: fmt.Sprint("127.0.0.1:", ports[3*i+2]), election: fmt.Sprint("127.0.0.1:", ports[3*i+1]),
		}
		require.NoError(t, os.CopyFS(top+"/zk/version-2", os.DirFS(realData)))
		m.write("zk/myid", fmt.Sprintln(i+1))
		m.write("zk.cfg", "dataDir="+top+"/zk\n"+lines)
		m.write("quoll.cfg", "dataDir="+top+"/quoll\n"+lines)
		all = append(all, m)
	}
	return all
}

func (m *machine) write(name, text string) {
	require.NoError(m.t, os.MkdirAll(filepath.Dir(m.top+"/"+name), 0o755))
	require.NoError(m.t, os.WriteFile(m.top+"/"+name, []byte(text), 0o600))
}

func (m *machine) config(name string) quoll.Config {
	cfg, _, err := quoll.ReadConfig(name, nil)
	require.NoError(m.t, err)
	return cfg
}

func (m *machine) stop() { require.NoError(m.t, m.server.Shutdown(m.t.Context())) }

// files returns the names and contents below the host's directory.
func (m *machine) files() map[string]string {
	all := map[string]string{}
	require.NoError(m.t, filepath.WalkDir(m.top, func(name string, d fs.DirEntry, err error) error {
		content, _ := os.ReadFile(name) // nothing for a directory or a seal
		all[name] = d.Type().String() + string(content)
		return err
	}))
	return all
}

// refuses requires that a command fails with this message and changes nothing.
func (m *machine) refuses(message string, args ...string) {
	m.t.Helper()
	before := m.files()
	r := clitest.Invoke(m.t, "", append([]string{"migrate"}, args...)...)
	require.Equal(m.t, cli.ExitFailure, r.Code, r.Out)
	require.Contains(m.t, r.Out+r.Err, message)
	require.Equal(m.t, before, m.files())
}

// runbook types the commands of docs/operate/MIGRATING.md on three machines.
type runbook struct {
	t        *testing.T
	machines []*machine
	sections map[string][]string // commands by heading
	unused   map[string]bool
}

func newRunbook(t *testing.T) *runbook {
	b := &runbook{t: t, machines: newMachines(t, 3), sections: map[string][]string{}, unused: map[string]bool{}}
	var heading string
	command := regexp.MustCompile("^    ((?:quoll|systemctl) .*)|command: \\[(.*)\\]|`(quoll migrate \\w+ /[^`]*)`")
	for line := range strings.Lines(clitest.ReadFile(t, "../../../docs/operate", "MIGRATING.md")) {
		if strings.HasPrefix(line, "#") {
			heading = strings.Trim(line, "# \n")
		}
		if strings.HasPrefix(line, "    quoll migrate in") || strings.HasPrefix(line, "    quoll migrate out") {
			require.Contains(t, line, " &&", "no server may start after a refused move")
		}
		if m := command.FindStringSubmatch(line); m != nil {
			b.sections[heading] = append(b.sections[heading],
				strings.TrimSuffix(m[1], " &&")+strings.ReplaceAll(m[2], ",", "")+m[3])
			b.unused[heading] = true
		}
	}
	return b
}

// run types each command on all machines, and returns the output.
func (b *runbook) run(commands ...string) (out string) {
	require.NotEmpty(b.t, commands)
	me, err := user.Current()
	require.NoError(b.t, err)
	for _, command := range commands {
		var started []*quoll.Server
		for _, m := range b.machines {
			args := strings.Fields(strings.NewReplacer(
				"/etc/zookeeper/zoo.cfg", m.zooKeeper, "/conf/zoo.cfg", m.zooKeeper, "/etc/quoll/zoo.cfg", m.quoll,
				"--user quoll", "--user "+me.Username,
				"zoo1:2181", b.machines[0].client, "zoo2:2181", b.machines[1].client, "zoo3:2181", b.machines[2].client,
			).Replace(command))
			switch command {
			case "systemctl enable --now --no-block quoll":
				m.server = clitest.RunServer(b.t, m.config(m.quoll))
				started = append(started, m.server)
			case "quoll serve /conf/zoo.cfg":
				m.server = clitest.RunServer(b.t, m.config(m.zooKeeper))
				started = append(started, m.server)
			case "systemctl disable --now quoll":
				m.stop()
			case "systemctl disable --now zookeeper", "systemctl enable --now zookeeper": // only its files are here
			default:
				require.Equal(b.t, "quoll", args[0])
				out += must(b.t, args[1:]...)
			}
		}
		clitest.AwaitServing(b.t, started)
	}
	return out
}

func (b *runbook) section(heading string) []string {
	delete(b.unused, heading)
	return b.sections[heading]
}

// hold opens a session that owns an ephemeral znode, and returns its ID and password.
func (b *runbook) hold(name string) (int64, [16]byte) {
	c, err := client.Dial(b.t.Context(), client.Options{Servers: []string{b.machines[0].client}, SessionTimeout: 10 * time.Minute})
	require.NoError(b.t, err)
	defer c.Abandon()
	_, err = c.Create(b.t.Context(), name, nil, nil, wire.Ephemeral)
	require.NoError(b.t, err)
	for _, m := range b.machines {
		(&clitest.Shell{T: b.t, Server: m.client}).Must("sync /")
	}
	awaitLogged(b.t, b.machines[0].server)
	s, err := source.Open(b.t.Context(), b.machines[0].server.Status().Config.DataDir, source.Options{})
	require.NoError(b.t, err)
	defer s.Close()
	now, err := s.Load()
	require.NoError(b.t, err)
	session, ok := now.Session(c.SessionID())
	require.True(b.t, ok)
	return int64(session.ID), session.Password
}

// requireZooKeeperHas reads what ZooKeeper would start from on each machine.
func (b *runbook) requireZooKeeperHas(session int64, name string) {
	for _, m := range b.machines {
		files, err := zkdata.Find(m.top+"/zk", m.top+"/zk")
		require.NoError(b.t, err)
		require.Empty(b.t, files.Logs)
		t, _, err := zkdata.Load(b.t.Context(), files, zkdata.LoadOptions{})
		require.NoError(b.t, err)
		require.Equal(b.t, [][]byte{[]byte(name)}, t.Ephemerals(session))
	}
}

// check runs migrate check, which must change nothing.
func (b *runbook) check(command string) {
	before := b.machines[0].files()
	out := b.run(command)
	require.Contains(b.t, out, "ok          voters: server.1 server.2 server.3\n")
	require.Contains(b.t, out, "the shortest session timeout is 10m0s")
	require.Equal(b.t, before, b.machines[0].files())
}

// Every command in docs/operate/MIGRATING.md runs as written, and does what the page says.
func TestRunbookForSystemd(t *testing.T) {
	b := newRunbook(t)
	first := b.machines[0]
	b.check(b.section("Prepare")[0])
	require.Contains(t, b.run(b.section("Move in")...), "as guessable as ZooKeeper's")
	require.Error(t, os.MkdirAll(first.top+"/zk/version-2", 0o755), "ZooKeeper is sealed")
	require.Equal(t, clitest.ReadFile(t, realData, "log.7"), clitest.ReadFile(t, first.top, "zk/version-2.sealed.1/log.7"))
	require.Contains(t, must(t, "migrate", "in", first.zooKeeper, first.quoll), "already moved")
	require.Contains(t, clitest.Invoke(t, "", "migrate", "out", first.quoll, first.zooKeeper).Err, "stop Quoll on this host first")
	id, password := b.hold("/lock")
	require.Equal(t, tree.DerivePassword(id), password)
	require.Contains(t, must(t, "4lw", "mntr", "--server", first.client), "derived_passwords\t1")

	require.NotContains(t, b.run(b.section("Move back")...), cli.Hex(uint64(id)))
	b.requireZooKeeperHas(id, "/lock")
	_, err := quoll.Start(t.Context(), first.config(first.quoll))
	require.ErrorContains(t, err, "is sealed")
	first.refuses("is sealed", "finish", first.quoll)

	require.Contains(t, b.run(b.section("Move in")...), "restored")
	b.run(b.section("Finish")...)
	id, password = b.hold("/later")
	require.NotEqual(t, tree.DerivePassword(id), password)
	require.NotContains(t, must(t, "4lw", "mntr", "--server", first.client), "derived_passwords")
	require.Contains(t, b.run(b.section("Move back")...), "expires     session "+cli.Hex(uint64(id)))
	require.Equal(t, map[string]bool{"With Kubernetes": true}, b.unused, "these procedures are not tested")
}

func TestRunbookForKubernetes(t *testing.T) {
	if testing.Short() {
		t.Skip("like TestRunbookForSystemd, but in place")
	}
	b := newRunbook(t)
	commands := b.section("With Kubernetes")
	require.Len(t, commands, 5)
	check, in, serve, out, finish := commands[0], commands[1], commands[2], commands[3], commands[4]
	b.check(check)
	b.run(in, serve)
	id, _ := b.hold("/lock")
	b.run("systemctl disable --now quoll", in, serve, finish, "systemctl disable --now quoll", out, out)
	b.requireZooKeeperHas(id, "/lock")
}

func TestMigrateRefusesBadInput(t *testing.T) {
	for message, harm := range map[string]func(m *machine){
		"a reconfiguration is in progress": func(m *machine) { m.write("zk.cfg.dynamic.next", m.lines+"server.4=a:1:2") },
		"no usable data: txns are missing": func(m *machine) {
			require.NoError(t, os.Remove(m.top+"/zk/version-2/snapshot.6.gz"))
			require.NoError(t, os.Remove(m.top+"/zk/version-2/log.1"))
		},
		"no usable data: no snapshot": func(m *machine) {
			m.write("zk/version-2/snapshot.0.gz", "junk")
			m.write("zk/version-2/snapshot.6.gz", "junk")
			require.NoError(t, os.Remove(m.top+"/zk/version-2/log.1"))
		},
		"has no txn log: check dataLogDir": func(m *machine) {
			require.NoError(t, os.Remove(m.top+"/zk/version-2/log.1"))
			require.NoError(t, os.Remove(m.top+"/zk/version-2/log.7"))
		},
		"the logs cannot replace":  func(m *machine) { m.write("zk/version-2/snapshot.100000500", "junk") },
		"instead of an epoch":      func(m *machine) { m.write("zk/version-2/currentEpoch", "\x00") },
		"zklog/version-2: no such": func(m *machine) { m.write("zk.cfg", "dataDir="+m.top+"/zk\ndataLogDir="+m.top+"/zklog\n"+m.lines) },
		`cfg has "standalone"`:     func(m *machine) { m.write("quoll.cfg", "dataDir="+m.top+"/quoll\n") },
		"must use the same ID":     func(m *machine) { m.write("quoll/myid", "2") },
		"does not name a server":   func(m *machine) { m.write("zk/myid", "9") },
		"write this server's ID":   func(m *machine) { require.NoError(t, os.Remove(m.top+"/zk/myid")) },
		"already holds Quoll data": func(m *machine) { must(t, "import", m.top+"/zk", m.quoll) },
		"holds ZooKeeper's own":    func(m *machine) { m.write("quoll.cfg", "dataDir="+m.top+"/zk/version-2\n"+m.lines) },
		"has no record of it":      func(m *machine) { must(t, "migrate", "in", m.zooKeeper, m.top+"/other") },
		"migration is corrupt":     func(m *machine) { m.write("quoll/migration", "{") },
	} {
		m := newMachines(t, 3)[0]
		harm(m)
		m.refuses(message, "in", m.zooKeeper, m.quoll)
		m.refuses(message, "check", m.zooKeeper, m.quoll)
	}
	m := newMachines(t, 3)[0]
	m.refuses("is not ZooKeeper's zoo.cfg", "in", m.top+"/zk", m.quoll)
	m.refuses("no migration to finish", "finish", m.quoll)
	for _, args := range [][]string{{"in", "a"}, {"out", "a"}, {"finish", "a", "b"}, {"in", "a", "b", "--keep-acls"}, {"check", "a", "--without-data"}, {"in", "a", "b", "--user=a"}} {
		require.Equal(t, cli.ExitUsage, clitest.Invoke(t, "", append([]string{"migrate"}, args...)...).Code, args)
	}
}

func TestMigrateRefusesSwappedArguments(t *testing.T) {
	m := newMachines(t, 3)[0]
	m.write("quoll/myid", "1")
	for range 2 { // before and after the move
		m.refuses("swapped", "check", m.quoll, m.zooKeeper)
		m.refuses("swapped", "in", m.quoll, m.zooKeeper, "--without-data")
		m.refuses("swapped", "out", m.zooKeeper, m.quoll, "--without-data")
		must(t, "migrate", "in", m.zooKeeper, m.quoll)
	}
}

// The seal is a symbolic link, which tar archives without an error.
func TestMigrateInWarnsOfOldBackupJobs(t *testing.T) {
	m := newMachines(t, 1)[0]
	out := must(t, "migrate", "in", m.zooKeeper, m.quoll)
	require.Contains(t, out, "can still succeed, but saves no data: replace it with quoll backup")
	require.Contains(t, out, "deleting version-2 no longer resets this server")
	require.Contains(t, out, "Quoll has no JMX")
}

func TestExportDoesNotAdviseRemovingTheSeal(t *testing.T) {
	m := newMachines(t, 1)[0]
	must(t, "migrate", "in", m.zooKeeper, m.quoll)
	r := clitest.Invoke(t, "", "export", "--format=zookeeper", m.quoll, m.top+"/zk")
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Contains(t, r.Err, "move back with `quoll migrate out`")
}

func TestMigrateRefusesWhileZooKeeperRuns(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the port")
	}
	m := newMachines(t, 3)[0]
	l, err := net.Listen("tcp", m.election)
	require.NoError(t, err)
	defer l.Close()
	m.refuses("ZooKeeper is running", "in", m.zooKeeper, m.quoll)
}

// mockZooKeeper answers one connection as server id, whose members are these. Without conf in its
// whitelist, it serves them only as a znode.
func mockZooKeeper(conn net.Conn, id int64, members string, conf bool) {
	defer conn.Close()
	var head [4]byte
	for first := true; ; first = false {
		if _, err := io.ReadFull(conn, head[:]); err != nil {
			return
		} else if string(head[:]) == "conf" {
			if conf {
				fmt.Fprintf(conn, "tickTime=1\nserverId=%d\nmembership: \n%s", id, members)
			}
			return
		}
		request := make([]byte, binary.BigEndian.Uint32(head[:]))
		if _, err := io.ReadFull(conn, request); err != nil {
			return
		}
		reply := append(request[:4:4], make([]byte, 8+4)...) // xid, zxid and no error
		switch op := wire.Op(binary.BigEndian.Uint32(request[4:])); {
		case first:
			reply = jute.AppendBuffer(jute.AppendLong(jute.AppendLong(nil, 600_000), id<<56|1), make([]byte, 16))
		case op == wire.OpSync:
			reply = append(reply, request[8:]...)
		case op == wire.OpGetData:
			reply = append(jute.AppendBuffer(reply, []byte(members)), make([]byte, 68)...) // and a stat
		}
		_, _ = conn.Write(jute.AppendBuffer(nil, reply))
	}
}

func TestMigrateComparesVotersWithOtherServers(t *testing.T) {
	const fourth = "server.4=127.0.0.1:1:2:participant\n"
	for _, conf := range []bool{true, false} {
		for _, peer := range []struct {
			id         int64
			more, want string
		}{
			{2, fourth, `server 2 (configuration version "1a") has "server.1 server.2 server.3 server.4"`},
			{2, "", "server 3 at 127.0.0.1:"},
			{3, fourth, "server 2 at 127.0.0.1:"}, // another server has that port
		} {
			machines := newMachines(t, 3)
			m := machines[0]
			l, err := net.Listen("tcp", machines[1].client)
			require.NoError(t, err)
			go func() {
				for conn, failed := l.Accept(); failed == nil; conn, failed = l.Accept() {
					go mockZooKeeper(conn, peer.id, m.lines+peer.more+"version=1a", conf)
				}
			}()
			r := clitest.Invoke(t, "", "migrate", "check", m.zooKeeper, m.quoll)
			require.NoError(t, l.Close())
			require.Contains(t, r.Out, peer.want)
			require.Equal(t, peer.id != 2, strings.Contains(r.Out, "server 2 at "+machines[1].client+" did not report"))
			require.Equal(t, strings.Contains(peer.want, "server.4"), r.Code == cli.ExitFailure, r.Out)
		}
	}
}

func TestMigrateCheckActsAsQuollsUser(t *testing.T) {
	nobody, err := user.Lookup("nobody")
	if err != nil || os.Geteuid() != 0 {
		t.Skip("needs root and the user nobody")
	}
	uid, _ := strconv.Atoi(nobody.Uid)
	m := newMachines(t, 3)[0]
	dir, args := m.top+"/quoll", []string{"check", m.zooKeeper, m.quoll, "--user=nobody"}
	require.NoError(t, os.Chmod(filepath.Dir(m.top), 0o755))
	require.NoError(t, os.Chmod(m.top, 0o755))
	require.Contains(t, must(t, "migrate", "check", m.zooKeeper, m.quoll), "name it with --user")
	m.refuses("the user nobody does not own "+m.top+",", args...)
	require.NoError(t, os.Mkdir(dir, 0o500))
	require.NoError(t, os.Chown(dir, uid, -1))
	m.refuses("the user nobody cannot use "+dir, args...)
	require.NoError(t, os.Chmod(dir, 0o700))
	m.refuses(m.quoll+": permission denied", args...)
	require.NoError(t, os.Chown(m.quoll, uid, -1))
	for above := filepath.Dir(m.top); above != "/"; above = filepath.Dir(above) {
		if info, failed := os.Stat(above); failed != nil || info.Mode()&0o001 == 0 {
			t.Skip("other users cannot enter", above)
		}
	}
	must(t, append([]string{"migrate"}, args...)...)
	m.write("quoll/LOCK", "")
	m.refuses("LOCK: permission denied", args...)
	m.refuses("unknown user", "check", m.zooKeeper, m.quoll, "--user=no such user")
}

// Not even a lock file is left in a directory that no server has used.
func TestRefusedMoveBackLeavesNoLock(t *testing.T) {
	m := newMachines(t, 3)[0]
	m.write("quoll/myid", "1")
	must(t, "migrate", "in", m.zooKeeper, m.top+"/other")
	m.refuses("has no record of it", "out", m.quoll, m.zooKeeper)
}

// A host that was converted into a bare directory must not serve alone while ZooKeeper has a quorum.
func TestMigratedServerKeepsItsVoters(t *testing.T) {
	m := newMachines(t, 3)[0]
	must(t, "migrate", "in", m.zooKeeper, m.top+"/quoll")
	_, err := quoll.Start(t.Context(), quoll.Config{DataDir: m.top + "/quoll", ClientAddress: "127.0.0.1:0"})
	require.ErrorContains(t, err, `but the configuration has "standalone"`)
	_, err = quoll.Start(t.Context(), quoll.Config{DataDir: m.top + "/zk", ClientAddress: "127.0.0.1:0"})
	require.ErrorContains(t, err, "holds the data of a ZooKeeper server")
}

// A standalone server makes the round trip too. A refused way back changes nothing.
func TestMigrateStandalone(t *testing.T) {
	m := newMachines(t, 1)[0]
	shell := &clitest.Shell{T: t, Server: m.client}
	for _, name := range []string{"/first", "/second"} {
		require.Contains(t, must(t, "migrate", "in", m.zooKeeper, m.quoll), "written")
		m.server = clitest.RunServers(t, []quoll.Config{m.config(m.quoll)})[0]
		shell.Must("create -c " + name)
		shell.Must("stat /first")
		m.stop()
		m.refuses("containers", "out", m.quoll, m.zooKeeper, "--extended-types")
		m.write("three.cfg", "dataDir="+m.top+"/zk\nserver.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\n")
		m.refuses(`Quoll's ensemble has "standalone"`, "out", m.quoll, m.top+"/three.cfg")
		m.write("other.cfg", "dataDir="+m.top+"/other\n")
		m.refuses("moved from the ZooKeeper in "+m.top+"/zk,", "out", m.quoll, m.top+"/other.cfg")
		must(t, "migrate", "out", m.quoll, m.zooKeeper, "--extended-types", "--zookeeper-version=3.9")
		m.refuses("moved from the ZooKeeper in "+m.top+"/zk,", "out", m.quoll, m.top+"/other.cfg")
	}
}

func TestMigrateCheckFindsProblems(t *testing.T) {
	m := newMachines(t, 3)[0]
	m.write("bad.cfg", "dataDir="+m.top+"/quoll\n"+m.lines+"tickTime=soon\n")
	m.refuses("FAILED      "+m.top+"/bad.cfg:", "check", m.zooKeeper, m.top+"/bad.cfg")
	m.refuses("missing.conf", "check", m.zooKeeper, m.quoll, "-Djava.security.auth.login.config="+m.top+"/missing.conf")
	m.refuses("but jute.maxbuffer is 32", "check", m.zooKeeper, m.quoll, "-Djute.maxbuffer=32")
	require.ErrorContains(t, missingSettings(&importReport{Expiring: 1}, &config.Config{}), "extendedTypesEnabled")
	m.write("zk.cfg.dynamic.next", m.lines+"version=100000000") // changes nothing
	must(t, "migrate", "check", m.zooKeeper, m.quoll)

	schemes := map[string]int{"sasl": 2, "x509": 1, "custom": 1}
	require.Len(t, strings.Split(unusableSchemes(schemes, &config.Config{}).Error(), "\n"), 3)
	cfg := config.Config{SecureClientAddress: ":2281"}
	cfg.Login.File = "jaas.conf"
	require.EqualError(t, unusableSchemes(schemes, &cfg),
		`clients would lose access to 1 znode with ACL entries of the scheme "custom": Quoll has no such authentication provider, so change those ACLs first`)

	var l checklist
	l.checkPause(2*time.Second, 4*time.Second)
	l.checkPause(time.Hour, 0)
	require.Zero(t, l.failures)
	l.checkPause(2001*time.Millisecond, 4*time.Second)
	require.Equal(t, 1, l.failures)
}

// Data that replaces a conversion, even at the same zxid, is what moves back.
func TestMigrateOutAfterRecovery(t *testing.T) {
	m := newMachines(t, 3)[0]
	must(t, "migrate", "in", m.zooKeeper, m.quoll)
	must(t, "recover", "--yes", m.quoll)
	require.Contains(t, must(t, "migrate", "out", m.quoll, m.zooKeeper, "--extended-types", "--zookeeper-version=3.9"), " and 0 sessions ")
}
