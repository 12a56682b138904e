package container

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
	"quoll/zab/membership"
)

// scene is a container of the image, whose own volumes are anonymous unless they are mounted.
type scene struct {
	env     string // separated by " | "
	mounted string // separated by spaces; a leading ! means that the user cannot write there
	files   map[string]string
	private string // a directory that the user cannot list
}

type privateDisk struct {
	vfs.FS
	dir string
}

func (d privateDisk) List(dir string) ([]string, error) {
	if d.dir != "" && within(dir, d.dir) {
		return nil, fs.ErrPermission
	}
	return d.FS.List(dir)
}

func (s scene) decide(t testing.TB) (*Plan, error) {
	disk := vfs.NewMem()
	write := func(name, text string) {
		require.NoError(t, disk.MkdirAll(path.Dir(name)))
		require.NoError(t, log.ReplaceFile(disk, path.Dir(name), path.Base(name), []byte(text)))
	}
	table := "1 0 0:1 / / rw - overlay overlay rw\n"
	for _, point := range []string{"/data", "/datalog"} {
		table += fmt.Sprintf("2 1 8:1 /var/lib/docker/volumes/%s/_data %s rw - ext4 /dev/sda1 rw\n", strings.Repeat("a", 64), point)
	}
	for point := range strings.FieldsSeq(s.mounted) {
		table += fmt.Sprintf("3 1 8:1 /var/lib/docker/volumes/named/_data %s rw - ext4 /dev/sda1 rw\n", strings.TrimPrefix(point, "!"))
	}
	write("/proc/self/mountinfo", table)
	for name, text := range s.files {
		write(name, text)
	}
	return Decide(Host{
		Environ: append([]string{"ZOO_CONF_DIR=/conf", "ZOO_DATA_DIR=/data", "ZOO_DATA_LOG_DIR=/datalog"}, strings.Split(s.env, " | ")...),
		Disk:    privateDisk{disk, s.private},
		Writable: func(dir string) bool {
			return !slices.ContainsFunc(strings.Fields(s.mounted), func(point string) bool { return within("!"+dir, point) })
		},
	})
}

// outcome is what a scene must lead to.
type outcome struct {
	scene
	has, lacks string // lines of zoo.cfg, or their beginnings, separated by " | "; myid counts as one
	warning    string // the only one
	refusal    string
}

func check(t *testing.T, outcomes map[string]outcome) {
	for name, c := range outcomes {
		t.Run(name, func(t *testing.T) {
			p, err := c.decide(t)
			if c.refusal != "" {
				require.ErrorContains(t, err, c.refusal)
				return
			}
			require.NoError(t, err)
			text := "\n" + string(p.text) + "myid=" + p.me.id + "\n" + strings.Join(p.Flags, "\n") + "\n"
			for line := range strings.SplitSeq(c.has, " | ") {
				require.Contains(t, text, "\n"+line+"\n")
			}
			for line := range strings.SplitSeq(c.lacks, " | ") {
				require.True(t, line == "" || !strings.Contains(text, "\n"+line), "%s in %s", line, text)
			}
			if c.warning == "" {
				require.Empty(t, p.Warnings)
			} else {
				require.Len(t, p.Warnings, 1)
				require.Contains(t, p.Warnings[0], c.warning)
			}
		})
	}
}

const (
	anonymous      = "ALLOW_ANONYMOUS_LOGIN=yes"
	confluentPort  = "ZOOKEEPER_CLIENT_PORT=2181"
	confluentThree = "ZOOKEEPER_SERVERS=a:1:2;b:1:2;c:1:2"
)

func TestSettings(t *testing.T) {
	check(t, map[string]outcome{
		"nothing": {has: "dataDir=/data | dataLogDir=/datalog | clientPort=2181 | initLimit=5 | myid=1", lacks: "# | 4lw"},
		"links": {
			scene: scene{env: "ZOO_PORT=tcp://h:1 | ZOO_SERVICE_HOST=h | ZOO_PORT_2181_TCP_PORT=2181 | ZOO_NAME=/a/zoo | " +
				"ZOO_ENV_ZOO_ENABLE_AUTH=yes | ZOOKEEPER_CLIENT_PORT=tcp://h:1 | ZOOKEEPER_SERVICE_PORT_CLIENT=1"},
			has: "clientPort=2181", lacks: "#",
		},
		"Bitnami's": {
			scene: scene{env: "ZOO_PORT_NUMBER=2182 | ZOO_SNAPCOUNT=7 | ZOO_RECONFIG_ENABLED=Yes | ZOO_ENABLE_ADMIN_SERVER=no | " +
				"ZOO_ENABLE_PROMETHEUS_METRICS=1 | ZOO_PROMETHEUS_METRICS_PORT_NUMBER=9141 | ZOO_LOG_LEVEL=WARN"},
			has: "clientPort=2182 | snapCount=7 | reconfigEnabled=true | admin.enableServer=false | " +
				"metricsProvider.httpPort=9141 | 4lw.commands.whitelist=srvr, mntr | --log-level=warn",
		},
		"Bitnami's override": {
			scene: scene{env: "ZOO_SNAPCOUNT=7 | ZOO_CFG_snapCount=8 | ZOO_CFG_audit_enable=true"},
			has:   "snapCount=8 | audit.enable=true",
		},
		"Bitnami's file": {
			scene: scene{env: "ZOO_SNAPCOUNT=7", files: map[string]string{bitnamiConfig: "\ufeffsnapCount = 9\r\nx=a\\\\b\r\n"}},
			has:   `snapCount=9 | x=a\\b`,
		},
		"a value in a file": {
			scene: scene{env: "ZOO_SERVER_ID_FILE=/run/id", files: map[string]string{"/run/id": "3\r\n"}}, has: "myid=3",
		},
		"an empty file":  {scene: scene{env: "ZOO_ENABLE_AUTH_FILE=/run/x", files: map[string]string{"/run/x": "\n"}}, refusal: "is empty"},
		"a missing file": {scene: scene{env: "ZOO_SERVER_PASSWORDS_FILE=/run/x"}, refusal: "cannot be read"},
		"Confluent's": {
			scene: scene{env: "ZOOKEEPER_CLIENT_PORT=2182 | ZOOKEEPER_AUTOPURGE_SNAP_RETAIN_COUNT=4 | ZOOKEEPER_SKIP_ACL=yes | " +
				"ZOOKEEPER_X509_AUTHENTICATION_PROVIDER_SUPER_USER=CN=a | ZOOKEEPER_ADMIN_COMMAND_URL=/c | ZOOKEEPER_SSL_QUORUM=true"},
			has: "clientPort=2182 | autopurge.snapRetainCount=4 | skipACL=yes | X509AuthenticationProvider.superUser=CN=a | " +
				"admin.commandURL=/c | sslQuorum=true",
		},
		"TLS only":      {scene: scene{env: "ZOOKEEPER_SECURE_CLIENT_PORT=2281"}, has: "secureClientPort=2281", lacks: "clientPort"},
		"Bitnami's TLS": {scene: scene{env: "ZOO_TLS_CLIENT_ENABLE=yes"}, has: "secureClientPort=3181 | clientPort=2181 | ssl.clientAuth=need"},
		"TLS that is off": {
			scene: scene{env: "ZOO_TLS_CLIENT_AUTH=need"}, has: "clientPort=2181", lacks: "ssl", warning: "ZOO_TLS_CLIENT_AUTH is ignored",
		},
		"a property beats a default": {
			scene: scene{env: confluentPort + " | KAFKA_OPTS=-Xmx1g -Dzookeeper.admin.enableServer=false"},
			has:   "-Dzookeeper.admin.enableServer=false", lacks: "admin.enableServer | -X",
		},
		"an official property too": {
			scene: scene{env: anonymous + " | JVMFLAGS=-Dzookeeper.4lw.commands.whitelist=*"}, has: "clientPort=2181", lacks: "4lw",
		},
		"Kafka's own options": {scene: scene{env: "KAFKA_OPTS=-Da=b"}, has: "clientPort=2181", lacks: "-D"},
		"the options of every JVM": {
			scene: scene{env: "JAVA_TOOL_OPTIONS=-Da=1 | JDK_JAVA_OPTIONS=-Db=2 | _JAVA_OPTIONS=-Dc=3"}, has: "-Da=1 | -Db=2 | -Dc=3",
		},
		"properties among heap options": {scene: scene{env: confluentPort + " | KAFKA_HEAP_OPTS=-Xmx1g -Da=1"}, has: "-Da=1"},
		"official variables win": {
			scene: scene{env: "ZOO_TICK_TIME=1000 | ZOOKEEPER_TICK_TIME=3000"}, has: "tickTime=1000", warning: "ZOO_TICK_TIME overrides",
		},
		"no plaintext port beside official TLS": {
			scene: scene{env: confluentPort + " | ZOO_SERVERS=server.1=a:1:2 | ZOO_CFG_EXTRA=secureClientPort=2281"},
			has:   "secureClientPort=2281", lacks: "clientPort", warning: "ZOO_CFG_EXTRA overrides",
		},
		"a mounted file wins": {
			scene: scene{env: confluentThree, files: map[string]string{"/conf/zoo.cfg": "dataDir=/data\n"}},
			has:   "dataDir=/data", lacks: "server.", warning: "is used unchanged",
		},
		"a generated file is renewed": {
			scene: scene{env: confluentPort, files: map[string]string{"/conf/zoo.cfg": string(renewable([]byte("clientPort=1\n")))}},
			has:   "clientPort=2181",
		},
		"unless it was edited": {
			scene: scene{env: anonymous, files: map[string]string{"/conf/zoo.cfg": string(renewable([]byte("clientPort=1\n"))) + "a=b\n"}},
			has:   "clientPort=1 | a=b",
		},
		"unknown":       {scene: scene{env: "ZOOKEEPER_COLOR=blue"}, has: "clientPort=2181", warning: "ZOOKEEPER_COLOR is ignored"},
		"contradiction": {scene: scene{env: "ZOO_SERVER_ID=1 | ZOOKEEPER_SERVER_ID=2"}, refusal: "different values"},
		"line break":    {scene: scene{env: "ZOO_SNAPCOUNT=1\nskipACL=yes"}, refusal: "line break"},
		"typo":          {scene: scene{env: "ZOO_ENABLE_AUTH=on"}, refusal: "must be yes or no"},
		"passwords":     {scene: scene{env: "ZOO_ENABLE_AUTH=yes | ZOO_SERVER_USERS=a,b | ZOO_SERVER_PASSWORDS=x"}, refusal: "for each user"},
		"FIPS":          {scene: scene{env: "ZOO_FIPS_MODE=yes"}, refusal: "GODEBUG=fips140=on"},
	})
}

func TestMembership(t *testing.T) {
	ran := func(id string, alone bool) map[string]string {
		return map[string]string{"/data/myid": id, "/data/directories": fmt.Sprintf(`{"log":"/datalog","alone":%t}`, alone)}
	}
	// Restored data whose server was killed before it had noted its first membership.
	killedEarly := func(voters ...zab.ServerID) map[string]string {
		ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: voters})
		require.NoError(t, err)
		notes := startup.ListState{
			Voters:        ensemble.VotersDigest(),
			BootstrapList: &membership.List{Alone: 1},
		}
		files := ran("1", false)
		files["/data/serverlist"] = notes.Text()
		return files
	}
	// What v0.5.0 wrote, whatever Confluent's variables said.
	generated := map[string]string{"/conf/zoo.cfg": "dataDir=/data\ndataLogDir=/datalog\ntickTime=2000\ninitLimit=5\n" +
		"syncLimit=2\nmaxClientCnxns=60\nadmin.enableServer=true\nclientPort=2181\n\n\n"}
	check(t, map[string]outcome{
		"a file generated without the list": {scene: scene{env: confluentThree, files: generated}, refusal: "remove that file"},
		"for a list of one": {
			scene: scene{env: "ZOOKEEPER_SERVERS=a:1:2", files: generated}, has: "clientPort=2181", warning: "is used unchanged",
		},
		"Bitnami's": {
			scene: scene{env: "ZOO_SERVER_ID=2 | ZOO_SERVERS=a:1:2, [::1]:3:4;c:1:2:observer"},
			has:   "myid=2 | server.1=a:1:2;2181 | server.2=[::1]:3:4;2181 | server.3=c:1:2:observer;2181 | initLimit=10",
		},
		"with IDs": {
			scene: scene{env: "ZOO_SERVER_ID=7 | ZOO_PORT_NUMBER=9 | ZOO_SERVERS=a:1:2::7 b:1:2:observer::5 c:1:2::9"},
			has:   "server.7=a:1:2;9 | server.5=b:1:2:observer;9",
		},
		"one server":   {scene: scene{env: "ZOO_SERVER_ID=4 | ZOO_SERVERS=a:1:2"}, has: "myid=4", lacks: "server. | a:"},
		"official IDs": {scene: scene{env: "ZOO_SERVER_ID=2 | ZOO_SERVERS=server.1=a:1:2 server.2=b:1:2"}, has: "myid=2 | server.2=b:1:2"},
		"Confluent's": {
			scene: scene{env: "ZOOKEEPER_SERVER_ID=3 | " + confluentThree + "; | ZOOKEEPER_GROUPS=1:2;3 | ZOOKEEPER_WEIGHTS=1;1;2"},
			has:   "myid=3 | server.3=c:1:2 | group.1=1:2 | weight.3=2 | syncLimit=5", lacks: "server.4",
		},
		"connect string": {scene: scene{env: "ZOOKEEPER_SERVERS=a:2181,b:2181"}, has: "myid=1", lacks: "server.", warning: "is ignored"},
		"official list wins": {
			scene: scene{env: confluentThree + " | ZOO_SERVERS=server.1=x:1:2"},
			has:   "server.1=x:1:2", lacks: "server.2", warning: "ZOO_SERVERS overrides",
		},
		"even over a malformed one": {
			scene: scene{env: "ZOOKEEPER_SERVERS=a:1:2,b:1:2 | ZOO_SERVERS=server.1=x:1:2"}, has: "server.1=x:1:2", warning: "is malformed",
		},
		"commas":        {scene: scene{env: "ZOOKEEPER_SERVER_ID=1 | ZOOKEEPER_SERVERS=a:1:2,b:1:2"}, refusal: "would run standalone"},
		"no ports":      {scene: scene{env: anonymous + " | ZOO_SERVERS=a,b,c"}, refusal: "would run standalone"},
		"some IDs":      {scene: scene{env: "ZOO_SERVERS=a:1:2::1 b:1:2"}, refusal: "would run standalone"},
		"repeated ID":   {scene: scene{env: "ZOO_SERVERS=a:1:2::1 b:1:2::1"}, refusal: "would run standalone"},
		"no ID":         {scene: scene{env: confluentThree}, refusal: "needs ZOOKEEPER_SERVER_ID"},
		"unlisted ID":   {scene: scene{env: confluentThree + " | ZOOKEEPER_SERVER_ID=4"}, refusal: "has no server 4"},
		"member":        {scene: scene{env: confluentThree + " | ZOOKEEPER_SERVER_ID=2", files: ran("2", false)}, has: "myid=2"},
		"other member":  {scene: scene{env: confluentThree + " | ZOOKEEPER_SERVER_ID=3", files: ran("2", false)}, refusal: "contradicts"},
		"ran alone":     {scene: scene{env: confluentThree + " | ZOOKEEPER_SERVER_ID=1", files: ran("1", true)}, refusal: "has run alone"},
		"stays alone":   {scene: scene{env: "ZOO_SERVER_ID=2", files: ran("1", true)}, has: "myid=1", warning: "has no effect"},
		"another alone": {scene: scene{env: "ZOO_SERVER_ID=2", files: ran("3", true)}, refusal: "contradicts"},
		"killed early, alone": {
			scene: scene{env: confluentThree + " | ZOOKEEPER_SERVER_ID=1", files: killedEarly(1)}, refusal: "has run alone",
		},
		"killed early, as a member": {
			scene: scene{env: confluentThree + " | ZOOKEEPER_SERVER_ID=1", files: killedEarly(1, 2, 3)}, has: "myid=1",
		},
		"gains an observer": {
			scene: scene{env: "ZOO_SERVERS=a:1:2,b:1:2:observer", files: ran("1", true)}, has: "server.2=b:1:2:observer;2181",
		},
	})
}

func TestPlaces(t *testing.T) {
	const (
		inData      = "dataDir=/data | dataLogDir=/datalog"
		inBitnami   = "dataDir=/bitnami/zookeeper/data | dataLogDir=/bitnami/zookeeper/data"
		inConfluent = "dataDir=/var/lib/zookeeper/data | dataLogDir=/var/lib/zookeeper/log"
	)
	files := func(names ...string) map[string]string {
		all := map[string]string{}
		for _, name := range names {
			all[name] = ""
		}
		return all
	}
	quoll := files("/data/directories", "/datalog/log.0000000001")
	check(t, map[string]outcome{
		"no volume":       {scene: scene{env: anonymous}, has: inData},
		"both volumes":    {scene: scene{env: confluentPort, mounted: "/data /datalog"}, has: inData},
		"only /data":      {scene: scene{mounted: "/data"}, has: "dataDir=/data | dataLogDir=/data"},
		"a log is kept":   {scene: scene{mounted: "/data", files: quoll}, has: inData},
		"and not dropped": {scene: scene{mounted: "/data /datalog", files: files("/data/log.0000000001")}, has: "dataLogDir=/data"},
		"Bitnami's":       {scene: scene{env: anonymous, mounted: "/bitnami"}, has: inBitnami},
		"its log":         {scene: scene{env: anonymous + " | ZOO_DATA_LOG_DIR=/l", mounted: "/bitnami"}, has: "dataLogDir=/l"},
		"certificates":    {scene: scene{env: anonymous, mounted: "/bitnami/zookeeper/certs"}, has: inData},
		"Confluent's":     {scene: scene{env: confluentPort, mounted: "/var/lib/zookeeper"}, has: inConfluent},
		"only its data":   {scene: scene{env: confluentPort, mounted: "/var/lib/zookeeper/data"}, has: "dataLogDir=/var/lib/zookeeper/data"},
		"only its log":    {scene: scene{env: confluentPort, mounted: "/var/lib/zookeeper/log"}, has: "dataDir=/var/lib/zookeeper/log"},
		"both images": {
			scene: scene{env: confluentPort, mounted: "/bitnami /var/lib/zookeeper"}, has: inConfluent, warning: "/bitnami is not used",
		},
		"a volume without variables": {scene: scene{mounted: "/var/lib/zookeeper"}, has: inConfluent},
		"beside the official ones":   {scene: scene{mounted: "/var/lib/zookeeper /data /datalog"}, has: inData, warning: "is not used"},
		"that is not writable":       {scene: scene{mounted: "!/var/lib/zookeeper"}, has: inData, warning: "is not used"},
		"the wanted one is not":      {scene: scene{env: anonymous, mounted: "!/bitnami"}, has: inBitnami},
		"a named directory":          {scene: scene{env: "ZOO_CFG_dataDir=/x"}, has: "dataDir=/x | dataLogDir=/x"},
		"a guessed variable":         {scene: scene{env: "ZOOKEEPER_DATA_DIR=/x", mounted: "/x"}, has: "dataDir=/x"},
		"without its volume":         {scene: scene{env: "ZOOKEEPER_DATA_DIR=/x"}, has: inData, warning: "ZOOKEEPER_DATA_DIR is ignored"},
		"data stays":                 {scene: scene{env: anonymous, mounted: "/bitnami", files: quoll}, has: inData, warning: "To move it"},
		"even from a named one":      {scene: scene{env: "ZOO_CFG_dataDir=/x", files: quoll}, has: inData, warning: "To move it"},
		"two places": {
			scene:   scene{env: anonymous, mounted: "/bitnami", files: files("/data/snapshot.1", "/bitnami/zookeeper/data/version-2/log.1")},
			refusal: `ZOO_CFG_EXTRA, such as "dataDir=/data dataLogDir=/datalog"`,
		},
		"as advised": {
			scene: scene{
				env: anonymous + " | ZOO_CFG_EXTRA=dataDir=/data dataLogDir=/datalog", mounted: "/bitnami",
				files: files("/data/snapshot.1", "/bitnami/zookeeper/data/version-2/log.1"),
			},
			has: inData, warning: "the data in /bitnami/zookeeper/data is not used",
		},
		"one of them named": {
			scene: scene{env: "ZOO_DATA_DIR=/x", mounted: "/bitnami", files: files("/x/snapshot.1", "/bitnami/zookeeper/data/log.1")},
			has:   "dataDir=/x", warning: "the data in /bitnami/zookeeper/data is not used",
		},
		"Bitnami's ZooKeeper with /datalog": {
			scene: scene{
				env: anonymous, mounted: "/bitnami /datalog",
				files: files("/bitnami/zookeeper/data/version-2/snapshot.0", "/datalog/version-2/log.1"),
			},
			has: "dataDir=/bitnami/zookeeper/data | dataLogDir=/datalog",
		},
	})
}

func TestMustConvert(t *testing.T) {
	const record = `{"files":"version-2.sealed.1","serves":%t}`
	for name, c := range map[string]struct {
		value, file, text string
		convert           bool
		refusal           string
	}{
		"unasked":     {"", "/data/version-2/log.1", "", false, ""},
		"asked":       {"in", "/data/version-2/log.1", "", true, ""},
		"interrupted": {"in", "/data/migration", fmt.Sprintf(record, false), true, ""},
		"done":        {"in", "/data/migration", fmt.Sprintf(record, true), false, ""},
		"new member":  {"in", "/data/snapshot.1", "", false, ""},
		"empty":       {"in", "/data/myid", "1", false, "no data to convert"},
		"other word":  {"no", "/data/version-2/log.1", "", false, "not understood"},
	} {
		p, err := scene{env: "QUOLL_MIGRATE=" + c.value, files: map[string]string{c.file: c.text}}.decide(t)
		require.NoError(t, err, name)
		convert, err := p.MustConvert()
		require.Equal(t, c.convert, convert, name)
		if c.refusal == "" {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, c.refusal, name)
		}
	}
}

// A list that names several servers makes an ensemble of all of them or is refused, and no table of
// mounts is fatal.
func FuzzServerLists(f *testing.F) {
	for _, seed := range []string{"a:1:2,b:1:2", "a:1:2;b:1:2;", "a:1:2::1 [::1]:1:2::2", "a:1:2\nb:1:2", "a:1:2;;b:1:2"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, list string) {
		parseMounts(list).of("/data")
		if officialList.MatchString(strings.TrimSpace(list)) || linkValue.MatchString(strings.TrimSpace(list)) || strings.Contains(list, "|") {
			return
		}
		for _, variable := range []string{"ZOO_SERVERS", "ZOOKEEPER_SERVERS"} {
			p, err := scene{env: "ZOOKEEPER_SERVER_ID=1 | " + variable + "=" + list}.decide(t)
			if n := len(slices.DeleteFunc(bitnamiList(list), func(s string) bool { return !namesServers.MatchString(s) })); err == nil && n > 1 {
				require.Equal(t, n, strings.Count(string(p.text), "\nserver."))
			}
		}
	})
}

// ZooKeeper runs standalone with one server line in this variable, in any image.
func TestOneServerLine(t *testing.T) {
	outcomes := map[string]outcome{}
	with := func(list string) scene { return scene{env: "ZOOKEEPER_SERVER_ID=1 | ZOOKEEPER_SERVERS=" + list} }
	for _, list := range []string{
		"server.1=a:1:2", "server.2=[::1]:1:2;", "server.1=a:1:2:participant;0.0.0.0:2181", "a:1:2;2181",
	} {
		outcomes[list] = outcome{scene: with(list), has: "clientPort=2181", lacks: "server.", warning: "one server"}
	}
	for _, rest := range []string{" server.2=b:1:2", ";server.2=b:1:2", ",server.2=b:1:2", ";b:1:2", ";b:1", " b"} {
		outcomes[rest] = outcome{scene: with("server.1=a:1:2" + rest), refusal: "would run standalone"}
	}
	check(t, outcomes)
}

// Bitnami's image overwrites ZOO_DATA_DIR, so its data is not where the variable says.
func TestUnusedDataOnTheSameVolume(t *testing.T) {
	const root = "/bitnami/zookeeper"
	with := func(env string, names ...string) scene {
		s := scene{env: "ZOO_DATA_DIR=" + env, mounted: root, files: map[string]string{}}
		for _, name := range names {
			s.files[root+name] = ""
		}
		return s
	}
	const zooKeeper, unused = "/data/version-2/log.1", "the data in " + root + "/data is not used"
	check(t, map[string]outcome{
		"no data":           {scene: with(root), has: "dataDir=" + root},
		"a new server":      {scene: with(root, zooKeeper), refusal: root + "/data holds ZooKeeper's data"},
		"one that has run":  {scene: with(root, zooKeeper, "/log.1"), has: "dataDir=" + root, warning: unused},
		"another directory": {scene: with(root+"/new", zooKeeper), has: "dataDir=" + root + "/new", warning: unused},
		"as advised":        {scene: with(root+"/data", zooKeeper), has: "dataDir=" + root + "/data"},
		"its own log":       {scene: with(root+" | ZOO_DATA_LOG_DIR="+root+"/data", "/data/log.1"), has: "myid=1"},
		"unreadable": {
			scene: scene{env: "ZOO_DATA_DIR=" + root, mounted: root, private: root + "/data"}, has: "myid=1", warning: unused,
		},
	})
}

func TestIgnoredConfigs(t *testing.T) {
	const (
		one      = "server.1=a:1:2\n#server.2=b:1:2\n"
		two      = one + "server.2 = b:1:2\n"
		kafka    = "/etc/kafka/zookeeper.properties"
		template = "/etc/confluent/docker/zookeeper.properties.template"
		sample   = "/opt/bitnami/zookeeper/conf/zoo_sample.cfg"
		old      = "/bitnami/zookeeper/conf/zoo.cfg"
	)
	type files = map[string]string
	outcomes := map[string]outcome{
		"a loop over the variable": {
			scene: scene{files: files{template: "{% for s in all %}\nserver.{{ loop.index }}={{ s }}\n{% endfor %}\n"}},
			has:   "myid=1", warning: "is ignored",
		},
		"a dynamic file": {scene: scene{files: files{kafka: "dynamicConfigFile=/d/f", "/d/f": two}}, refusal: kafka},
		"already an ensemble": {
			scene: scene{env: confluentThree + " | ZOOKEEPER_SERVER_ID=1", files: files{kafka: two}},
			has:   "server.3=c:1:2", warning: "is ignored",
		},
		"in use":                {scene: scene{env: "ZOO_CONF_DIR=" + path.Dir(old), files: files{old: two}}, has: "myid=1"},
		"unused by Bitnami too": {scene: scene{files: files{bitnamiConfig: "a=b", sample: two}}, has: "a=b"},
	}
	for _, name := range []string{kafka, template, sample, old, "/opt/bitnami/zookeeper/conf.default/zoo.cfg"} {
		outcomes["one in "+name] = outcome{files: files{name: one}, has: "myid=1", warning: name}
		outcomes["two in "+name] = outcome{files: files{name: two}, refusal: name + " lists several"}
	}
	check(t, outcomes)
}
