package imagetest

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// alone returns a service in a network of its own.
func alone(t *testing.T, target string, env ...string) *service {
	im := build(t, target)
	t.Parallel()
	return newService(t, im, newNetwork(t, false, "zookeeper"), "zookeeper", env...)
}

// serving returns a new container once it is healthy.
func serving(s *service) *container {
	c := s.create()
	c.await("entrypoint health")
	return c
}

func must(c *container, script string) string {
	c.t.Helper()
	out, err := c.exec(script)
	require.NoError(c.t, err, out)
	return out
}

// Scripts find the user, the tools and the time zones that they expect.
func TestTools(t *testing.T) {
	c := serving(alone(t, "", "ZOO_4LW_COMMANDS_WHITELIST=ruok", "TZ=Asia/Tokyo"))
	require.Equal(t, "1000\n1000\n1000\nquoll\n", must(c, "id -u zookeeper; id -g zookeeper; id -u; whoami"))
	must(c, "chown -R zookeeper:zookeeper /data")
	require.Contains(t, must(c, "curl -fsS http://localhost:8080/commands/ruok"), "ruok")
	c.await("echo ruok | nc -q 1 localhost 2181 | grep imok")
	out, _ := c.exec("quoll restore /data /tmp/restored --to '2020-01-01 09:00'")
	require.Contains(t, out, "as of 2020-01-01T00:00:00Z")
}

// The line for tools appears once, at any log level, and claims nothing that is false.
func TestPhrases(t *testing.T) {
	s := alone(t, "", "ZOO_ADMINSERVER_ENABLED=false", "ZOO_LOG_LEVEL=ERROR", "ZOO_CFG_EXTRA=audit.enable=true auditlog.file=audit.log")
	c := s.create()
	c.await("entrypoint health")
	c.awaitLog(c.stdout, "for tools that wait for ZooKeeper's log.*binding to port 0.0.0.0/0.0.0.0:2181")
	require.Equal(t, 1, strings.Count(c.log(), "binding to port"))
	require.NotRegexp(t, "AdminServer|audit is disabled", c.log())
}

// Bitnami's variables make servers authenticate to each other, and zkCli.sh to its server.
func TestQuorumAuthentication(t *testing.T) {
	im := build(t, "")
	t.Parallel()
	d := &deployment{hosts: zoos, env: []string{
		"ZOO_SERVER_ID={N}", "ZOO_SERVERS=zoo1:2888:3888,zoo2:2888:3888,zoo3:2888:3888", "ZOO_ENABLE_QUORUM_AUTH=yes",
		"ZOO_QUORUM_LEARNER_USER=peer", "ZOO_QUORUM_LEARNER_PASSWORD=" + password,
		"ZOO_QUORUM_SERVER_USERS=peer", "ZOO_QUORUM_SERVER_PASSWORDS=" + password,
		"ZOO_CFG_EXTRA=db.autocreate=true", // the intruder takes no part in the first start
	}}
	services := d.services(t, im)
	services[0].env = append(services[0].env, "ZOO_CLIENT_USER=app", "ZOO_CLIENT_PASSWORD="+password)
	services[0].env = append(services[0].env, bitnamiLogin...)
	services[2].env = append(services[2].env, "ZOO_QUORUM_LEARNER_PASSWORD=wrong", "ZOO_QUORUM_SERVER_PASSWORDS=wrong")
	first := services[0].create()
	services[1].create()
	intruder := services[2].create()
	first.await("entrypoint health")
	require.Contains(t, first.await("zkCli.sh whoami"), "sasl: app")
	intruder.awaitLog(intruder.log, `(?i)level=(WARN|ERROR).*(authenticat|password)`)
	_, err := intruder.exec("entrypoint health")
	require.Error(t, err)
}

// A script that assigns the server's flags does not switch off what another variable demands.
func TestScriptKeepsProperties(t *testing.T) {
	s := alone(t, "", clientPort, "KAFKA_OPTS=-Djava.security.auth.login.config=/jaas -Dzookeeper.sessionRequireClientSASLAuth=true")
	s.mountFile("/jaas", []byte(jaasFile))
	c := s.create("sh", "-c", "SERVER_JVMFLAGS=-Xmx1g zkServer.sh start-foreground")
	c.await("entrypoint health")
	(&deployment{login: true}).checkProtected(t, c, 0)
}

// Data that an earlier image left in /data stays in use, and the warning's command moves it.
func TestDataStaysUntilMoved(t *testing.T) {
	for name, foreign := range map[string][]string{
		"Bitnami":   {anonymous, "/bitnami/zookeeper"},
		"Confluent": {clientPort, confluentDisks},
	} {
		t.Run(name, func(t *testing.T) {
			s := alone(t, "").mount("/data", "/datalog")
			c := serving(s)
			must(c, "quoll create /kept")
			c.kill()

			s.env = foreign[:1]
			c = serving(s.mount(strings.Fields(foreign[1])...))
			must(c, "quoll get /kept")
			c.kill()
			c.start()
			c.await("entrypoint health")
			move := regexp.MustCompile(`is not used.* sh -c '(.*)'`).FindStringSubmatch(c.log())
			require.NotNil(t, move, c.log())
			c.kill()

			s.run("sh", "-c", move[1])
			delete(s.mounts, "/data")
			delete(s.mounts, "/datalog")
			c = serving(s)
			must(c, "quoll get /kept")
			require.NotContains(t, c.log(), "is not used")
		})
	}
}

// Keeping a new log beside the data never hides that the old one went with an anonymous volume.
func TestLostLogIsNoticed(t *testing.T) {
	s := alone(t, "").mount("/data", "/datalog")
	c := serving(s)
	must(c, "quoll create /kept")
	c.kill()
	delete(s.mounts, "/datalog")
	s.refuses("dataLogDir=/data ", "/datalog")
}

// Servers that ran alone are not joined, until the manual's recipe has given them one history.
func TestServersThatRanAlone(t *testing.T) {
	im := build(t, "")
	t.Parallel()
	services := (&deployment{hosts: zoos, volumes: "/data /datalog"}).services(t, im)
	services[0].mount("/backup:1000")
	for _, s := range services {
		c := serving(s)
		must(c, "quoll create /from-"+s.host)
		c.kill()
		s.mounts["/backup"] = services[0].mounts["/backup"]
		s.env = []string{
			clientPort, "ZOOKEEPER_SERVER_ID=" + strings.TrimPrefix(s.host, "zoo"),
			"ZOOKEEPER_SERVERS=zoo1:2888:3888;zoo2:2888:3888;zoo3:2888:3888",
		}
		s.refuses("has run alone")
	}
	services[1].run("quoll", "backup", "/data", "/backup/tree")
	var containers []*container
	for _, s := range services {
		s.run("sh", "-c", "quoll restore /backup/tree /data --aside && rm /data/myid")
		containers = append(containers, s.create())
	}
	for _, c := range containers {
		require.NotEqual(t, "standalone\n", c.await("entrypoint health"))
		require.Equal(t, "from-zoo2\nzookeeper\n", c.await("quoll ls /"))
		c.kill()
		c.start()
		c.await("entrypoint health")
	}
}

// A standalone server that was restored from a backup counts as having run alone too.
func TestRestoredServerThatRanAlone(t *testing.T) {
	s := alone(t, "").mount("/data", "/datalog")
	c := serving(s)
	must(c, "quoll create /a && quoll backup /data /data/tree")
	c.kill()
	s.run("quoll", "restore", "/data/tree", "/data", "--aside")
	c = serving(s)
	must(c, "quoll create /b")
	c.kill()
	s.env = []string{"ZOO_SERVERS=zookeeper:2888:3888,zoo2:2888:3888,zoo3:2888:3888"}
	s.refuses("has run alone")
}

// The target root takes over a volume, but nothing that a link in it leads to.
func TestRootTarget(t *testing.T) {
	s := alone(t, "root", anonymous).mount("/bitnami:0", "/other:0")
	volume := s.mounts["/bitnami"]
	shell(t, volume, `chmod 700 .; mkdir -p zookeeper/data kafka; touch "$1/file"
		ln -s /other zookeeper/data/directory; ln -s /other/file zookeeper/data/file; ln -s ../../kafka zookeeper/data/near`, s.mounts["/other"])
	c := serving(s)
	must(c, "quoll create /kept")
	require.Equal(t, "1000\n1000\n", must(c, "stat -c %u /bitnami/zookeeper/data /bitnami/zookeeper/data/LOCK"))
	require.Equal(t, "0\n0\n0\n", must(c, "stat -c %u /other /other/file /bitnami/kafka"))
	require.Equal(t, "1000\n", must(c, "gosu 1000:1000 id -u"))
	c.kill()

	shell(t, volume, "rm -r zookeeper/data; ln -s ../kafka zookeeper/data")
	s.refuses("symbolic link")
	shell(t, volume, `[ "$(stat -c %u kafka)" = 0 ]`)
}

// The target root leaves ZooKeeper's volume to its owner until it is asked to convert it.
func TestRootTargetOnZooKeepersVolume(t *testing.T) {
	s := alone(t, "root", anonymous).mount("/bitnami/zookeeper/data:1001")
	data := s.mounts["/bitnami/zookeeper/data"]
	shell(t, repository, `cp -r internal/data/zkdata/testdata/3.9.5-12 "$1/version-2"; chown -R 1001 "$1"`, data)
	s.refuses("set QUOLL_MIGRATE=in")
	shell(t, data, `[ -z "$(find . ! -user 1001)" ]`)
	s.env = append(s.env, "QUOLL_MIGRATE=in")
	log, _ := s.create("migrate", "check").wait() // while ZooKeeper runs; its verdict depends on timing
	require.Contains(t, log, "ZooKeeper's files are intact")
	shell(t, data, `[ -z "$(find . ! -user 1001 ! -name myid)" ]`)
	require.NotEqual(t, "zookeeper\n", must(serving(s), "quoll ls /"))
}

// ZooKeeper's volumes are converted only on request, once, and back.
func TestMoveIn(t *testing.T) {
	for _, c := range []struct{ name, env, user, volumes, data, log string }{
		{"official", "ZOO_MY_ID=1", "1000", "/data /datalog", "/data", "/datalog"},
		{"Bitnami", anonymous, "1001", "/bitnami/zookeeper/data", "/bitnami/zookeeper/data", "/bitnami/zookeeper/data"},
		{"Confluent", clientPort, "1000", confluentDisks, "/var/lib/zookeeper/data", "/var/lib/zookeeper/log"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := alone(t, "", c.env, "QUOLL_MIGRATE=in")
			s.user = c.user + ":0"
			for volume := range strings.FieldsSeq(c.volumes) {
				s.mount(volume + ":" + c.user)
			}
			s.refuses("holds no data to convert")
			data := s.mounts[c.data]
			log := s.mounts[c.log]
			shell(t, repository+"internal/data/zkdata/testdata/3.9.5-12", `mkdir -p "$1/version-2" "$2/version-2"
				cp snapshot.* "$1/version-2"; cp log.* "$2/version-2"; chown -R "$3" "$1" "$2"`, data, log, c.user)

			s.env = s.env[:1]
			s.refuses("set QUOLL_MIGRATE=in")
			require.DirExists(t, data+"/version-2")

			s.env = append(s.env, "QUOLL_MIGRATE=in")
			server := serving(s)
			require.NotEqual(t, "zookeeper\n", must(server, "quoll ls /"))
			must(server, "quoll create /on-quoll")
			require.FileExists(t, log+"/version-2.sealed.1/log.7")
			server.kill()

			server = serving(s)
			must(server, "quoll get /on-quoll")
			require.NotRegexp(t, "Start Quoll now|already moved", server.log())
			server.kill()

			require.Contains(t, s.run("migrate", "out", "--zookeeper-version=3.9", "--extended-types"), "Start ZooKeeper now")
			exported, err := filepath.Glob(data + "/version-2/snapshot.*")
			require.NoError(t, err)
			require.NotEmpty(t, exported)
			s.env = s.env[:1]
			s.refuses("sealed")

			s.env = append(s.env, "QUOLL_MIGRATE=in")
			server = serving(s)
			must(server, "quoll get /on-quoll")
			require.FileExists(t, data+"/derivedpasswords")
			must(server, "entrypoint migrate finish")
			require.NoFileExists(t, data+"/derivedpasswords")
		})
	}
}
