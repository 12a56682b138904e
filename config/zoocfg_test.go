package config_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/sasl"
	"quoll/secure"
	"quoll/zab"
)

// files are the files of one server below a directory: zoo.cfg, data/myid and whatever else.
// {dir} in them is that directory.
type files map[string]string

// read writes the files, reads zoo.cfg, and takes the directory out of everything that comes back.
func read(t *testing.T, f files, defines ...string) (cfg config.Config, warnings []string, err error) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range f {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "{dir}", dir)), 0o644))
	}
	cfg, notes, err := config.Read(filepath.Join(dir, "zoo.cfg"), defines)
	short := func(s string) string { return strings.ReplaceAll(s, dir+"/", "") }
	for _, w := range notes {
		warnings = append(warnings, short(w.String()))
	}
	if err != nil {
		require.Equal(t, config.Config{}, cfg, "no Config beside an error")
		return cfg, warnings, shortError(short(err.Error()))
	}
	for need := range config.NeedNewEnsemble { // tools accept whatever a server does
		p, err := config.ReadFor(filepath.Join(dir, "zoo.cfg"), defines, need)
		require.NoError(t, err)
		require.Equal(t, cfg, p.Config)
	}
	cfg.DataDir, cfg.DataLogDir = short(cfg.DataDir), short(cfg.DataLogDir)
	return cfg, warnings, nil
}

type shortError string

func (e shortError) Error() string { return string(e) }

// ensembleSh is what the suites write for a server of three.
const ensembleSh = `tickTime=2000
initLimit=10
syncLimit=5
dataDir={dir}/data
clientPort=21811
clientPortAddress=127.0.0.1
maxClientCnxns=0
admin.enableServer=false
4lw.commands.whitelist=*
reconfigEnabled=true

server.1=127.0.0.1:21911:22011
server.2=127.0.0.1:21912:22012
server.3=127.0.0.1:21913:22013
`

func three(observers ...zab.ServerID) []config.ServerSpec {
	specs := []config.ServerSpec{
		{ID: 1, Host: "127.0.0.1", LinkPort: 21911, ElectionPort: 22011},
		{ID: 2, Host: "127.0.0.1", LinkPort: 21912, ElectionPort: 22012},
		{ID: 3, Host: "127.0.0.1", LinkPort: 21913, ElectionPort: 22013},
	}
	for _, id := range observers {
		specs[id-1].Observer = true
	}
	return specs
}

// Files as they are found in the wild: what the suites write, the sample of every ZooKeeper
// release, container images, Kafka, HBase, Kubernetes.
func TestRealConfigs(t *testing.T) {
	for name, c := range map[string]struct {
		files    files
		defines  []string
		want     config.Config
		warnings []string
	}{
		"suite ensemble": {
			files: files{"zoo.cfg": ensembleSh, "data/myid": "2\n"},
			defines: []string{
				"zookeeper.DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=",
				"zookeeper.extendedTypesEnabled=true", "readonlymode.enabled=true",
			},
			want: config.Config{
				DataDir: "data", ClientAddress: "127.0.0.1:21811", TickTime: 2 * time.Second, InitLimit: 10, SyncLimit: 5,
				MaxClientCnxns: -1, FourLetterWords: []string{"*"}, MyID: 2, Servers: three(), ExtendedTypes: true,
				ReadOnlyMode: true, SuperDigest: "super:D/InIHSb7yEEbrWz8b9l71RjZJU=", ReconfigEnabled: true,
			},
		},
		"suite standalone": {
			files: files{"zoo.cfg": strings.Split(ensembleSh, "reconfigEnabled")[0], "data/myid": "1\n"},
			want: config.Config{
				DataDir: "data", ClientAddress: "127.0.0.1:21811", TickTime: 2 * time.Second, InitLimit: 10, SyncLimit: 5,
				MaxClientCnxns: -1, FourLetterWords: []string{"*"}, MyID: 1,
			},
		},
		"go-zookeeper": {
			files: files{
				"zoo.cfg": "admin.enableServer=false\ndataDir={dir}\ntickTime=500\ninitLimit=10\nsyncLimit=5\n" +
					"clientPort=12000\n4lw.commands.whitelist=*\nstandaloneEnabled=false\n" +
					"server.1=127.0.0.1:12001:12002\nserver.2=127.0.0.1:12004:12005\nserver.3=127.0.0.1:12007:12008\n",
				"myid": "3\n",
			},
			defines: []string{"zookeeper.extendedTypesEnabled=true", "zookeeper.emulate353TTLNodes=true"},
			want: config.Config{
				ClientAddress: ":12000", TickTime: 500 * time.Millisecond, InitLimit: 10, SyncLimit: 5,
				FourLetterWords: []string{"*"}, MyID: 3, ExtendedTypes: true,
				Servers: []config.ServerSpec{
					{ID: 1, Host: "127.0.0.1", LinkPort: 12001, ElectionPort: 12002},
					{ID: 2, Host: "127.0.0.1", LinkPort: 12004, ElectionPort: 12005},
					{ID: 3, Host: "127.0.0.1", LinkPort: 12007, ElectionPort: 12008},
				},
			},
			warnings: []string{
				"-Dzookeeper.emulate353TTLNodes: ignored: the TTL encoding of ZooKeeper 3.5.3 is not supported",
			},
		},
		"kazoo": {
			files: files{
				"zoo.cfg": "\ntickTime=2000\ndataDir={dir}/data\nclientPort=20000\nsecureClientPort=20004\nmaxClientCnxns=0\n" +
					"admin.serverPort=20003\nserverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n" +
					"authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n" +
					"ssl.keyStore.location=/keys/keystore.jks\nssl.keyStore.password=apassword\n\n\ninitLimit=4\nsyncLimit=2\n" +
					"server.1=localhost:20002:20001:participant\nserver.2=localhost:20012:20011:participant\n" +
					"server.3=localhost:20022:20021:observer\n\npeerType=observer\n",
				"data/myid": "3",
			},
			defines: []string{
				"file.encoding=UTF-8", "readonlymode.enabled=true", "zookeeper.log.dir=/tmp", "zookeeper.root.logger=INFO,CONSOLE",
				"log4j.configuration=file:/tmp/log4j.properties", "java.awt.headless=true",
				"java.security.auth.login.config=/tmp/jaas.conf",
			},
			want: config.Config{
				AdminAddress: ":20003",
				DataDir:      "data", ClientAddress: ":20000", SecureClientAddress: ":20004", TickTime: 2 * time.Second, InitLimit: 4, SyncLimit: 2,
				ClientTLS:      secure.Settings{KeyStore: secure.Store{Location: "/keys/keystore.jks", Password: "apassword"}},
				MaxClientCnxns: -1, MyID: 3, ReadOnlyMode: true,
				Login: sasl.Settings{File: "/tmp/jaas.conf", AllowInACLs: true},
				Servers: []config.ServerSpec{
					{ID: 1, Host: "localhost", LinkPort: 20002, ElectionPort: 20001},
					{ID: 2, Host: "localhost", LinkPort: 20012, ElectionPort: 20011},
					{ID: 3, Host: "localhost", LinkPort: 20022, ElectionPort: 20021, Observer: true},
				},
			},
			warnings: []string{
				"zoo.cfg: the ensemble cannot tolerate any server failure: that takes three participants",
				"zoo.cfg:8: serverCnxnFactory: ignored: it tunes a ZooKeeper component that Quoll does not have",
			},
		},
		"sample": {
			files: files{"zoo.cfg": "# The number of milliseconds of each tick\ntickTime=2000\n# The number of ticks\ninitLimit=10\n" +
				"syncLimit=5\ndataDir={dir}/data\n# the port at which the clients will connect\nclientPort=2181\n" +
				"#maxClientCnxns=60\n#autopurge.snapRetainCount=3\n#autopurge.purgeInterval=1\n"},
			want: config.Config{DataDir: "data", ClientAddress: ":2181", TickTime: 2 * time.Second, InitLimit: 10, SyncLimit: 5},
		},
		"container image": {
			files: files{
				"zoo.cfg": "dataDir={dir}/data\ndataLogDir={dir}/datalog\ntickTime=2000\ninitLimit=5\nsyncLimit=2\n" +
					"autopurge.snapRetainCount=3\nautopurge.purgeInterval=0\nmaxClientCnxns=60\nstandaloneEnabled=true\n" +
					"admin.enableServer=true\n4lw.commands.whitelist=srvr, mntr, ruok\n" +
					"server.1=zoo1:2888:3888;2181\nserver.2=zoo2:2888:3888;2181\nserver.3=zoo3:2888:3888;2181\n",
				"data/myid": "1\n",
			},
			want: config.Config{
				AdminAddress: ":8080",
				DataDir:      "data", DataLogDir: "datalog", ClientAddress: "0.0.0.0:2181", TickTime: 2 * time.Second,
				InitLimit: 5, SyncLimit: 2, PurgeInterval: -time.Hour, SnapRetainCount: 3, MaxClientCnxns: 60, MyID: 1,
				FourLetterWords: []string{"srvr", "mntr", "ruok"},
				Servers: []config.ServerSpec{
					{ID: 1, Host: "zoo1", LinkPort: 2888, ElectionPort: 3888, ClientAddress: "0.0.0.0:2181"},
					{ID: 2, Host: "zoo2", LinkPort: 2888, ElectionPort: 3888, ClientAddress: "0.0.0.0:2181"},
					{ID: 3, Host: "zoo3", LinkPort: 2888, ElectionPort: 3888, ClientAddress: "0.0.0.0:2181"},
				},
			},
		},
		"container image with one server": {
			files: files{
				"zoo.cfg":   "dataDir={dir}/data\ntickTime=2000\ninitLimit=5\nsyncLimit=2\nserver.7=localhost:2888:3888;2181\n",
				"data/myid": "garbage is of no importance to a server that stands alone",
			},
			want: config.Config{
				DataDir: "data", ClientAddress: "0.0.0.0:2181", TickTime: 2 * time.Second, InitLimit: 5, SyncLimit: 2, MyID: 7,
			},
			warnings: []string{"zoo.cfg:5: server.7: only one server is listed: it runs standalone and this line is ignored"},
		},
		"one server that is an ensemble": {
			files: files{
				"zoo.cfg":   "dataDir={dir}/data\ninitLimit=5\nsyncLimit=2\nstandaloneEnabled=false\nserver.7=localhost:2888:3888;2181\n",
				"data/myid": "7",
			},
			want: config.Config{
				DataDir: "data", ClientAddress: "0.0.0.0:2181", InitLimit: 5, SyncLimit: 2, MyID: 7,
				Servers: []config.ServerSpec{{ID: 7, Host: "localhost", LinkPort: 2888, ElectionPort: 3888, ClientAddress: "0.0.0.0:2181"}},
			},
			warnings: []string{"zoo.cfg: the ensemble cannot tolerate any server failure: that takes three participants"},
		},
		"kafka": {
			files: files{"zoo.cfg": "dataDir={dir}/zookeeper\nclientPort=2181\nmaxClientCnxns=0\nadmin.enableServer=false\n# admin.serverPort=8080\n"},
			want:  config.Config{DataDir: "zookeeper", ClientAddress: ":2181", MaxClientCnxns: -1},
		},
		"kubernetes, a dynamic file": {
			files: files{
				"zoo.cfg": "4lw.commands.whitelist=cons, envi, conf, crst, srvr, stat, mntr, ruok\ndataDir={dir}/data\n" +
					"standaloneEnabled=false\nreconfigEnabled=false\nskipACL=yes\nmetricsProvider.httpPort=7000\ninitLimit=10\nsyncLimit=2\n" +
					"tickTime=2000\nglobalOutstandingLimit=1000\npreAllocSize=65536\nsnapCount=10000\ncommitLogCount=500\n" +
					"snapSizeLimitInKb=4194304\nmaxCnxns=0\nminSessionTimeout=4000\nmaxSessionTimeout=40000\n" +
					"autopurge.purgeInterval=1\nquorumListenOnAllIPs=true\ndynamicConfigFile={dir}/data/zoo.cfg.dynamic\n",
				"data/zoo.cfg.dynamic": "server.1=zk-0.zk.svc:2888:3888:participant;0.0.0.0:2181\nserver.2=zk-1.zk.svc:2888:3888:observer;0.0.0.0:2181\n",
				"data/myid":            "1\n",
			},
			want: config.Config{
				DataDir: "data", ClientAddress: "0.0.0.0:2181", TickTime: 2 * time.Second, InitLimit: 10, SyncLimit: 2, SkipACL: true,
				PreAllocSize: 64 << 20, SnapCount: 10000, SnapSizeLimit: 4 << 30,
				MinSessionTimeout: 4 * time.Second, MaxSessionTimeout: 40 * time.Second, PurgeInterval: time.Hour,
				ListenOnAllIPs: true, MyID: 1,
				Ineffective:     []string{"metricsProvider.httpPort has no effect without metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"},
				FourLetterWords: []string{"cons", "envi", "conf", "crst", "srvr", "stat", "mntr", "ruok"},
				Servers: []config.ServerSpec{
					{ID: 1, Host: "zk-0.zk.svc", LinkPort: 2888, ElectionPort: 3888, ClientAddress: "0.0.0.0:2181"},
					{ID: 2, Host: "zk-1.zk.svc", LinkPort: 2888, ElectionPort: 3888, ClientAddress: "0.0.0.0:2181", Observer: true},
				},
			},
			warnings: []string{
				"zoo.cfg: the ensemble cannot tolerate any server failure: that takes three participants",
				"zoo.cfg:6: metricsProvider.httpPort: has no effect without metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
				"zoo.cfg:13: commitLogCount: ignored: it tunes a ZooKeeper component that Quoll does not have",
			},
		},
		"ClickHouse's manual": {
			files: files{
				"zoo.cfg": "tickTime=2000\ninitLimit=30000\nsyncLimit=10\nmaxClientCnxns=2000\nmaxSessionTimeout=60000000\n" +
					"dataDir={dir}/data\ndataLogDir={dir}/logs\nautopurge.snapRetainCount=10\nautopurge.purgeInterval=1\n" +
					"preAllocSize=131072\nsnapCount=3000000\nleaderServes=yes\nstandaloneEnabled=false\n" +
					"dynamicConfigFile={dir}/zoo.cfg.dynamic\n",
				"zoo.cfg.dynamic": "server.1=a:2888:3888:participant;2181\nserver.2=b:2888:3888:participant;2181\nserver.3=c:2888:3888:participant;2181\n",
				"data/myid":       "3\n",
			},
			want: config.Config{
				DataDir: "data", DataLogDir: "logs", ClientAddress: "0.0.0.0:2181", TickTime: 2 * time.Second, InitLimit: 30000, SyncLimit: 10,
				MaxClientCnxns: 2000, MaxSessionTimeout: 60_000 * time.Second, SnapRetainCount: 10, PurgeInterval: time.Hour,
				PreAllocSize: 128 << 20, SnapCount: 3_000_000, MyID: 3,
				Servers: []config.ServerSpec{
					{ID: 1, Host: "a", LinkPort: 2888, ElectionPort: 3888, ClientAddress: "0.0.0.0:2181"},
					{ID: 2, Host: "b", LinkPort: 2888, ElectionPort: 3888, ClientAddress: "0.0.0.0:2181"},
					{ID: 3, Host: "c", LinkPort: 2888, ElectionPort: 3888, ClientAddress: "0.0.0.0:2181"},
				},
			},
		},
		"Hadoop with Kerberos": {
			files: files{"zoo.cfg": "clientPort=2181\ninitLimit=10\nautopurge.purgeInterval=24\nsyncLimit=5\ntickTime=3000\ndataDir={dir}/data\n" +
				"autopurge.snapRetainCount=30\nserver.1=master:2888:3888\nauthProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n" +
				"jaasLoginRenew=3600000\nkerberos.removeHostFromPrincipal=true\n"},
			want: config.Config{
				DataDir: "data", ClientAddress: ":2181", TickTime: 3 * time.Second, InitLimit: 10, SyncLimit: 5,
				PurgeInterval: 24 * time.Hour, SnapRetainCount: 30, MyID: 1, Login: sasl.Settings{AllowInACLs: true, RemoveHost: true},
				Ineffective: []string{"kerberos.removeHostFromPrincipal has no effect without a JAAS file: set java.security.auth.login.config"},
			},
			warnings: []string{
				"zoo.cfg:8: server.1: only one server is listed: it runs standalone and this line is ignored",
				"zoo.cfg:10: jaasLoginRenew: ignored: it tunes a ZooKeeper component that Quoll does not have",
				"zoo.cfg:11: kerberos.removeHostFromPrincipal: has no effect without a JAAS file: set java.security.auth.login.config",
			},
		},
		"hierarchical, IPv6, several addresses": {
			files: files{
				"zoo.cfg": "dataDir : {dir}/data\nclientPort 2181\ninitLimit=5\nsyncLimit=2\n" +
					"server.1=[2001:db8::1]:2888:3888|[fd00::1]:2889:3889\nserver.2=[2001:db8::2]:2888:3888\n" +
					"server.3=[2001:db8::3]:2888:3888\nserver.4=[2001:db8::4]:2888:3888:OBSERVER;;2281\n" +
					"group.1=1:2\ngroup.2=3\nweight.2=0\n",
				"data/myid": "4",
			},
			want: config.Config{
				DataDir: "data", ClientAddress: ":2181", SecureClientAddress: "0.0.0.0:2281", InitLimit: 5, SyncLimit: 2, MyID: 4,
				Servers: []config.ServerSpec{
					{ID: 1, Host: "2001:db8::1", LinkPort: 2888, ElectionPort: 3888},
					{ID: 2, Host: "2001:db8::2", LinkPort: 2888, ElectionPort: 3888},
					{ID: 3, Host: "2001:db8::3", LinkPort: 2888, ElectionPort: 3888},
					{ID: 4, Host: "2001:db8::4", LinkPort: 2888, ElectionPort: 3888, Observer: true, SecureClientAddress: "0.0.0.0:2281"},
				},
				Groups:  map[int][]zab.ServerID{1: {1, 2}, 2: {3}},
				Weights: map[zab.ServerID]int{2: 0},
			},
			warnings: []string{
				"zoo.cfg:5: server.1: multiple addresses per server are not supported: only [2001:db8::1]:2888 is used",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, warnings, err := read(t, c.files, c.defines...)
			require.NoError(t, err)
			if name == "go-zookeeper" {
				got.DataDir = "" // the directory itself
			}
			require.Equal(t, c.want, got)
			require.Equal(t, c.warnings, warnings)
		})
	}
}

// base is a sound standalone file in two lines; what a test adds starts on line 3.
const base = "dataDir={dir}/data\nclientPort=2181\n"

// Every key that has an effect, with a value that shows.
func TestKeys(t *testing.T) {
	for line, want := range map[string]config.Config{
		"dataLogDir={dir}/log":              {DataLogDir: "log"},
		"tickTime=0x7d0":                    {TickTime: 2 * time.Second},
		"initLimit=7":                       {InitLimit: 7},
		"syncLimit=7":                       {SyncLimit: 7},
		"minSessionTimeout=100":             {MinSessionTimeout: 100 * time.Millisecond},
		"observerMasterPort=2191":           {ObserverMasterPort: 2191},
		"electionPortBindRetry=0":           {BindAttempts: -1},
		"electionPortBindRetry=7":           {BindAttempts: 7},
		"nio.sessionlessCnxnTimeout=1500":   {HandshakeTimeout: 1500 * time.Millisecond},
		"minSessionTimeout=-1":              {},
		"minSessionTimeout=0":               {MinSessionTimeout: -1},
		"maxSessionTimeout=-1":              {},
		"maxCnxns=-1":                       {},
		"fsync.warningthresholdms=0":        {FsyncWarning: time.Millisecond},
		"maxSessionTimeout=90000":           {MaxSessionTimeout: 90 * time.Second},
		"maxClientCnxns=7":                  {MaxClientCnxns: 7},
		"maxClientCnxns=0":                  {MaxClientCnxns: -1},
		"maxCnxns=7":                        {MaxCnxns: 7},
		"clientPortAddress=[::1]":           {ClientAddress: "[::1]:2181"},
		"clientPortAddress=10.0.0.1":        {ClientAddress: "10.0.0.1:2181"},
		"clientPort=2182":                   {ClientAddress: ":2182"},
		"quorumListenOnAllIPs=TRUE":         {ListenOnAllIPs: true},
		"quorumListenOnAllIPs=false":        {},
		"electionAlg=3":                     {},
		"peerType=observer":                 {},
		"autopurge.purgeInterval=24":        {PurgeInterval: 24 * time.Hour},
		"autopurge.purgeInterval=500ms":     {PurgeInterval: 500 * time.Millisecond},
		"autopurge.purgeInterval=5s":        {PurgeInterval: 5 * time.Second},
		"autopurge.purgeInterval=5m":        {PurgeInterval: 5 * time.Minute},
		"autopurge.purgeInterval=5h":        {PurgeInterval: 5 * time.Hour},
		"autopurge.purgeInterval=2 d":       {PurgeInterval: 48 * time.Hour},
		"autopurge.snapRetainCount=9":       {SnapRetainCount: 9},
		"snapCount=5":                       {SnapCount: 5},
		"snapSizeLimitInKb=2":               {SnapSizeLimit: 2048},
		"snapSizeLimitInKb=-1":              {SnapSizeLimit: -1},
		"preAllocSize=1024":                 {PreAllocSize: 1 << 20},
		"forceSync=no":                      {NoSync: true},
		"quoll.commitAtFollower=false":      {NoCommitAtFollower: true},
		"quoll.commitAtFollower=true":       {},
		"forceSync=Yes":                     {},
		"skipACL=yes":                       {SkipACL: true},
		"fsync.warningthresholdms=20":       {FsyncWarning: 20 * time.Millisecond},
		"db.autocreate=false":               {RequireInitialize: true},
		"extendedTypesEnabled=true":         {ExtendedTypes: true},
		"enforceQuota=true":                 {EnforceQuota: true},
		"4lw.commands.whitelist=mntr,,ruok": {FourLetterWords: []string{"mntr", "ruok"}},
		"quoll.trustedMonitors=10.0.3.7, fd00::/8": {TrustedMonitors: []netip.Prefix{
			netip.MustParsePrefix("10.0.3.7/32"), netip.MustParsePrefix("fd00::/8"),
		}},
		"4lw.commands.whitelist=":                   {FourLetterWords: []string{}},
		"quoll.clusterName=blue":                    {ClusterName: "blue"},
		"quoll.request.warningthresholdms=50":       {RequestWarning: 50 * time.Millisecond},
		"quoll.request.warningthresholdms=0":        {RequestWarning: -time.Millisecond},
		"jute.maxbuffer=0x4fffff":                   {MaxBuffer: 0x4fffff},
		"znode.container.maxPerMinute=6":            {ContainerMaxPerMinute: 6},
		"znode.container.checkIntervalMs=50":        {ContainerCheckInterval: 50 * time.Millisecond},
		"znode.container.maxNeverUsedIntervalMs=0":  {},
		"znode.container.maxNeverUsedIntervalMs=70": {ContainerMaxNeverUsed: 70 * time.Millisecond},
		"DigestAuthenticationProvider.superDigest=super\\:D/InIHSb7yEEbrWz8b9l71RjZJU=": {SuperDigest: "super:D/InIHSb7yEEbrWz8b9l71RjZJU="},
		"DigestAuthenticationProvider.digestAlg=sha256":                                 {DigestAlg: "sha256"},
		"DigestAuthenticationProvider.digestAlg=SHA3-256":                               {DigestAlg: "SHA3-256"},
		"DigestAuthenticationProvider.digestAlg=SHA-384":                                {DigestAlg: "SHA-384"},
		"DigestAuthenticationProvider.enabled=false":                                    {DigestDisabled: true},
		"secureClientPort=2281":                                                         {SecureClientAddress: ":2281"},
		"secureClientPort=1\nsecureClientPortAddress=[::1]":                             {SecureClientAddress: "[::1]:1"},
		"client.portUnification=true\nssl.clientAuth=need":                              {MixedClientPort: true, ClientTLS: secure.Settings{ClientAuth: "need"}},
		"sslQuorum=true\nportUnification=TRUE":                                          {LinkTLS: true, MixedLinks: true},
		"sslQuorum=true\nssl.quorum.crl=true\nssl.crl=false":                            {LinkTLS: true, LinkCertificates: secure.Settings{CRL: true}},
		"syncEnabled=true\nsslQuorum=False\ndigest.enabled=true":                        {},
	} {
		got, warnings, err := read(t, files{"zoo.cfg": strings.Replace(base+line, "clientPort=2181\nclientPort=", "\nclientPort=", 1)})
		require.NoError(t, err, line)
		require.Len(t, warnings, len(got.Ineffective), line) // TestKeysThatNeedASecondOne checks those
		want.DataDir, want.Ineffective = "data", got.Ineffective
		if want.ClientAddress == "" {
			want.ClientAddress = ":2181"
		}
		require.Equal(t, want, got, line)
	}
}

// What a line of zoo.cfg and a property of the command line do to each other.
func TestDefines(t *testing.T) {
	for _, c := range []struct {
		line, define string
		want         config.Config
		warnings     []string
	}{
		{"", "zookeeper.snapCount=5", config.Config{SnapCount: 5}, nil},
		{"snapCount=6", "zookeeper.snapCount=6", config.Config{SnapCount: 6}, nil},
		{
			"snapCount=6", "zookeeper.snapCount=5",
			config.Config{SnapCount: 6},
			[]string{"-Dzookeeper.snapCount: is overridden by line 3 of zoo.cfg"},
		},
		{"", "jute.maxbuffer=5000", config.Config{MaxBuffer: 5000}, nil},
		{
			"jute.maxbuffer=6000", "jute.maxbuffer=5000",
			config.Config{MaxBuffer: 5000},
			[]string{"zoo.cfg:3: jute.maxbuffer: is overridden by -Djute.maxbuffer on the command line"},
		},
		{"", "quoll.keeperExtensions=true", config.Config{KeeperExtensions: true}, nil},
		{
			"", "zookeeper.jute.maxbuffer=5000",
			config.Config{},
			[]string{"-Dzookeeper.jute.maxbuffer: ignored, as in ZooKeeper; the property is jute.maxbuffer"},
		},
		{
			"", "zookeeper.tickTime=5",
			config.Config{},
			[]string{"-Dzookeeper.tickTime: ignored, as in ZooKeeper; set tickTime in zoo.cfg"},
		},
		{
			"", "zookeeper.server.1=a:1:2",
			config.Config{},
			[]string{"-Dzookeeper.server.1: ignored, as in ZooKeeper; set server.1 in zoo.cfg"},
		},
		{
			"", "snapCount=5",
			config.Config{},
			[]string{"-DsnapCount: unknown property, ignored"},
		},
		{
			"zookeeper.snapCount=5", "user.dir=/",
			config.Config{},
			[]string{"zoo.cfg:3: zookeeper.snapCount: ignored, as in ZooKeeper; keys in zoo.cfg take no prefix, so use snapCount"},
		},
		{"", "com.sun.management.jmxremote", config.Config{}, nil},
		{"", "zookeeper.nonsense", config.Config{}, []string{"-Dzookeeper.nonsense: unknown key, ignored"}},
	} {
		got, warnings, err := read(t, files{"zoo.cfg": base + c.line}, c.define)
		require.NoError(t, err, c.define)
		require.Equal(t, c.warnings, warnings, c.define)
		c.want.DataDir, c.want.ClientAddress = "data", ":2181"
		require.Equal(t, c.want, got, c.define)
	}
	got, _, err := read(t, files{"zoo.cfg": base}, "zookeeper.snapCount=5", "zookeeper.snapCount=6")
	require.NoError(t, err)
	require.Equal(t, 6, got.SnapCount, "the last one counts")
}

func TestWarnings(t *testing.T) {
	for line, want := range map[string]string{
		"ticktime=2000":                                       "zoo.cfg:3: ticktime: unknown key, ignored; did you mean tickTime?",
		"nonsense=1":                                          "zoo.cfg:3: nonsense: unknown key, ignored",
		"clientPort=2181\nsnapCount=0":                        "zoo.cfg:4: snapCount: 0 is too small; using 2",
		"autopurge.snapRetainCount=1":                         "zoo.cfg:3: autopurge.snapRetainCount: 1 is too small; using 3",
		"maxCnxns=1\nmaxCnxns=2":                              "zoo.cfg:4: maxCnxns: is set twice; this line overrides line 3",
		"4lw.commands.whitelist=rouk":                         `zoo.cfg:3: 4lw.commands.whitelist: "rouk" is not a four-letter word`,
		"sslQuorumReloadCertFiles=false":                      "zoo.cfg:3: sslQuorumReloadCertFiles: ignored: certificates are always reloaded when they change",
		"secureClientPort=1\nssl.sslProvider=OPENSSL":         "zoo.cfg:4: ssl.sslProvider: Go's TLS is used: ignored",
		"secureClientPort=1\nssl.keystore.type=JKS":           "zoo.cfg:4: ssl.keystore.type: unknown key, ignored",
		"secureClientPort=2281\nssl.protocol=TLSv1.1,TLSv1.2": "zoo.cfg:4: ssl.protocol: TLSv1.1 is insecure and not supported: ignored",
		"requireClientAuthScheme=sasl": "zoo.cfg:3: requireClientAuthScheme: ignored, as in ZooKeeper: " +
			"set enforce.auth.enabled=true and enforce.auth.schemes",
		"kerberos.canonicalizeHostNames=true": "zoo.cfg:3: kerberos.canonicalizeHostNames: ignored: use the host names of the servers' principals " +
			"in the server.N lines",
		"ssl.keyStore.location=/k.jks": "zoo.cfg:3: ssl.keyStore.location: has no effect without secureClientPort or client.portUnification=true",
		"leaderServes=no":              "zoo.cfg:3: leaderServes: ignored: the leader always serves clients",
		"globalOutstandingLimit=5": "zoo.cfg:3: globalOutstandingLimit: ignored: Quoll applies backpressure by bytes, " +
			"per connection and per server",
		"digest.enabled=false": "zoo.cfg:3: digest.enabled: ignored: this feature is always enabled",
	} {
		_, warnings, err := read(t, files{"zoo.cfg": base + line})
		require.NoError(t, err, line)
		require.Equal(t, []string{want}, warnings, line)
	}
}

func TestEnsembleWarnings(t *testing.T) {
	server := "dataDir={dir}/data\nclientPort=2181\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
	limits := "initLimit=5\nsyncLimit=2\n"
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"limits": {server, []string{
			"zoo.cfg: initLimit: is not set: 10 ticks are used", "zoo.cfg: syncLimit: is not set: 5 ticks are used",
		}},
		"role": {server + limits + "peerType=observer\n", []string{
			"zoo.cfg:8: peerType: differs from the role in server.1, which takes precedence",
		}},
		"even":       {server + limits + "server.4=d:1:2\n", []string{"zoo.cfg: 4 participants tolerate no more failures than 3"}},
		"no warning": {server + limits + "server.4=d:1:2:observer\npeerType=participant\n", nil},
	} {
		_, warnings, err := read(t, files{"zoo.cfg": c.text, "data/myid": "1"})
		require.NoError(t, err, name)
		require.Equal(t, c.want, warnings, name)
	}
}

// Every port number is one, wherever a port is written, and all of them are read as written.
func TestEveryPort(t *testing.T) {
	const servers, ports = 254, 65535
	written := 0
	port := func() int { // from 1 again when all were written
		written++
		return (written-1)%ports + 1
	}
	for written < ports {
		text := strings.Builder{}
		clientPort := port()
		fmt.Fprintf(&text, "dataDir={dir}/data\ninitLimit=5\nsyncLimit=2\nclientPort=%d\n", clientPort)
		var want []config.ServerSpec
		for id := range zab.ServerID(servers) {
			s := config.ServerSpec{ID: id + 1, Host: "h" + strconv.Itoa(int(id)), LinkPort: port(), ElectionPort: port()}
			fmt.Fprintf(&text, "server.%d=%s:%d:%d\n", s.ID, s.Host, s.LinkPort, s.ElectionPort)
			want = append(want, s)
		}
		cfg, _, err := read(t, files{"zoo.cfg": text.String(), "data/myid": "1\n"})
		require.NoError(t, err)
		require.Equal(t, fmt.Sprintf(":%d", clientPort), cfg.ClientAddress)
		require.Equal(t, want, cfg.Servers)
	}
}
