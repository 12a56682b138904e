package config

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"quoll/log/vfs"
	"quoll/sasl"
	"quoll/secure"
	"quoll/transport"
	"quoll/zab"
)

// Defaults of Config. They are ZooKeeper's.
const (
	DefaultClientAddress          = ":2181"
	DefaultTickTime               = 3 * time.Second
	DefaultInitLimit              = 10
	DefaultSyncLimit              = 5
	DefaultMaxClientCnxns         = 60
	DefaultHandshakeTimeout       = 10 * time.Second
	DefaultMaxBuffer              = 0xfffff
	DefaultBindAttempts           = 3
	DefaultSnapSizeLimit          = 4 << 30
	DefaultPreAllocSize           = 64 << 20
	DefaultSnapRetainCount        = 3
	DefaultFsyncWarning           = time.Second
	DefaultRequestWarning         = time.Second
	DefaultContainerCheckInterval = time.Minute
	DefaultContainerMaxPerMinute  = 10_000
	DefaultAdminSnapshotInterval  = 5 * time.Minute
	DefaultDigestAlg              = "SHA1"
	DefaultClusterName            = "quoll"
)

// Config is everything a server is told. Each field names its key in zoo.cfg and what its zero
// value means; a Config with a DataDir and nothing else is a standalone server on port 2181.
// Limits for which ZooKeeper writes 0 as "none" are negative here when there is to be none.
type Config struct {
	// DataDir is the directory of snapshots and of the file myid (dataDir). Required.
	DataDir string
	// DataLogDir is the directory of the write-ahead log (dataLogDir). Empty: DataDir. A disk of
	// its own keeps snapshots from delaying writes.
	DataLogDir string
	// RequireInitialize refuses an empty disk unless DataDir holds a file named initialize, so
	// that a lost disk is not taken for a new server (db.autocreate=false).
	RequireInitialize bool
	// SnapCount is the number of txns between snapshots (snapCount). Each server draws the real
	// number from [SnapCount/2, SnapCount], so that they do not all write at once; otherwise at
	// least 2. 0: a snapshot is due when replaying what came after the last one would keep a start
	// waiting for about a second.
	SnapCount int
	// SnapSizeLimit is the number of log bytes between snapshots (snapSizeLimitInKb), drawn as
	// SnapCount is. 0: DefaultSnapSizeLimit; negative: no limit.
	SnapSizeLimit int64
	// PreAllocSize is the size of the files of the log, which are filled with zeros before they are used
	// (preAllocSize, in KB). They are never larger than 16 MB. 0: DefaultPreAllocSize.
	PreAllocSize int64
	// PurgeInterval says whether old snapshots and logs are removed (autopurge.purgeInterval).
	// Negative: never. Otherwise they are removed behind every new snapshot, which bounds the disk
	// better than a timer does, and the length of the interval is of no importance.
	PurgeInterval time.Duration
	// SnapRetainCount is the number of snapshots that a removal leaves, with the log behind the
	// oldest of them (autopurge.snapRetainCount). 0: DefaultSnapRetainCount, which is the least.
	SnapRetainCount int
	// NoSync acknowledges writes before they are on disk (forceSync=no). A power failure may then
	// lose acknowledged writes, and an ensemble may diverge.
	NoSync bool
	// FsyncWarning is the duration of an fsync from which on it is logged
	// (fsync.warningthresholdms). 0: DefaultFsyncWarning.
	FsyncWarning time.Duration
	// RequestWarning is the duration of a client's request from which on it is logged, with the time of each stage
	// (quoll.request.warningthresholdms, a key of Quoll alone). 0: DefaultRequestWarning; negative: none is logged.
	RequestWarning time.Duration

	// ClientAddress is the host:port for clients (clientPortAddress and clientPort). An empty host
	// is every address; port 0 is any free one. Empty: DefaultClientAddress, or see SecureClientAddress.
	ClientAddress string
	// SecureClientAddress is the host:port for clients with TLS (secureClientPortAddress and secureClientPort). Empty:
	// there is none. With it, an empty ClientAddress is no port, not the default.
	SecureClientAddress string
	// MixedClientPort takes clients with TLS on ClientAddress, too (client.portUnification).
	MixedClientPort bool
	// ClientTLS names the certificates for clients, and says whom to trust (ssl.*).
	ClientTLS secure.Settings
	// TickTime is ZooKeeper's unit of time (tickTime): InitLimit, SyncLimit and the defaults of session
	// timeouts count it. 0: DefaultTickTime; otherwise at least MinTickTime.
	TickTime time.Duration
	// MinSessionTimeout and MaxSessionTimeout clamp what a client asks for. 0: 2 and 20 ticks. A negative
	// MinSessionTimeout is no lower limit.
	MinSessionTimeout, MaxSessionTimeout time.Duration
	// HandshakeTimeout is the time in which a connection must get its session
	// (nio.sessionlessCnxnTimeout). 0: DefaultHandshakeTimeout.
	HandshakeTimeout time.Duration
	// MaxClientCnxns is the number of connections from one IP address (maxClientCnxns).
	// 0: DefaultMaxClientCnxns; negative: no limit.
	MaxClientCnxns int
	// MaxCnxns is the number of client connections of the server (maxCnxns). 0: no limit.
	MaxCnxns int
	// MaxBuffer is the largest request in bytes (jute.maxbuffer). 0: DefaultMaxBuffer.
	MaxBuffer int
	// ReadOnlyMode lets clients that allow it read from this server while it has no leader (readonlymode.enabled), and
	// adds isro to FourLetterWords, by which they find a server that has one.
	ReadOnlyMode bool
	// LocalSessions keeps the sessions of clients that only read and watch from the other servers (localSessionsEnabled). Without
	// LocalSessionsUpgrading such a client cannot create ephemerals (localSessionsUpgradingEnabled).
	LocalSessions, LocalSessionsUpgrading bool
	// FourLetterWords are the words that the client port answers (4lw.commands.whitelist); "*" is
	// all of them. Nil: srvr, and isro with ReadOnlyMode.
	FourLetterWords []string

	// MetricsAddress is the host:port on which Prometheus reads the server's metrics (metricsProvider.httpHost and
	// httpPort, with the className of ZooKeeper's provider for Prometheus). Empty: there is none.
	MetricsAddress string
	// SecureMetricsAddress is the same with TLS (metricsProvider.httpsPort).
	SecureMetricsAddress string
	// MetricsTLS has the certificates for it (metricsProvider.ssl.*).
	MetricsTLS secure.Settings
	// NoProcessMetrics leaves out the numbers of the process and its memory (metricsProvider.exportJvmInfo=false).
	NoProcessMetrics bool

	// AdminAddress is the host:port on which the server answers probes and ZooKeeper's commands over HTTP
	// (admin.serverAddress and admin.serverPort). Empty: nowhere.
	AdminAddress string
	// AdminTLS takes no connections without TLS there (admin.forceHttps). The certificates are those of LinkCertificates.
	AdminTLS bool
	// MixedAdminPort takes both kinds (admin.portUnification).
	MixedAdminPort bool
	// AdminClientAuth takes no connections with TLS from who has no certificate (admin.needClientAuth).
	AdminClientAuth bool
	// NoAdminSnapshot takes away the command that gives operators a snapshot (admin.snapshot.enabled=false).
	NoAdminSnapshot bool
	// NoAdminRestore takes away the command that makes the tree what operators send (admin.restore.enabled=false).
	NoAdminRestore bool
	// AdminSnapshotInterval is the shortest time between two snapshots, and between two restores
	// (admin.rateLimiterIntervalInMS). 0: DefaultAdminSnapshotInterval; negative: none.
	AdminSnapshotInterval time.Duration

	// MyID is the number of this server (the file myid); zab.ServerZero is 0. The zero value: 1, for a
	// server that stands alone.
	MyID zab.ServerID
	// Servers are the ensemble (server.N), this server included. Empty: standalone.
	Servers []ServerSpec
	// Groups and Weights ask for hierarchical quorums (group.N, weight.N); a voter that Weights
	// does not name weighs 1. Nil: a quorum is a majority of the voters.
	Groups  map[int][]zab.ServerID
	Weights map[zab.ServerID]int
	// ReconfigEnabled lets clients change who is in the ensemble (reconfigEnabled), if the access control list of
	// /zookeeper/config allows them to write it. That of the leader counts.
	ReconfigEnabled bool
	// InitLimit is the number of ticks in which a learner must connect to the leader and have
	// its history, counted from the last progress (initLimit). 0: DefaultInitLimit.
	InitLimit int
	// SyncLimit is the number of ticks of silence after which a leader and a learner give each
	// other up (syncLimit). 0: DefaultSyncLimit.
	SyncLimit int
	// ListenOnAllIPs binds the two ports of this server's line on every address, not only on the
	// host that the line names (quorumListenOnAllIPs).
	ListenOnAllIPs bool
	// ObserverMasterPort is where the voters take observers, so that these get everything from a follower and cost the leader
	// little (observerMasterPort). It must be the same on all servers. 0: observers connect to the leader.
	ObserverMasterPort int
	// BindAttempts is how often a start tries to take a port or a data directory that is in use, once a second
	// (electionPortBindRetry, where 0 is for ever). 0: DefaultBindAttempts, but for ever while the name of this
	// server is not known yet; negative: for ever.
	BindAttempts int
	// LinkTLS connects to the other servers with TLS, and takes no other connections from them (sslQuorum).
	LinkTLS bool
	// MixedLinks takes connections from other servers both with and without TLS (portUnification). To switch an ensemble
	// that runs, restart its servers one by one, first with this alone, then with LinkTLS, too, then with LinkTLS alone.
	MixedLinks bool
	// LinkCertificates are for the connections between servers what ClientTLS is for clients (ssl.quorum.*).
	LinkCertificates secure.Settings
	// LinkLogin makes the servers log in to each other (quorum.auth.*), with names and passwords or the keytabs that Login.File has.
	LinkLogin sasl.ServerSettings
	// ClusterName keeps servers of different ensembles from talking to each other
	// (quoll.clusterName, a key of Quoll alone). Empty: DefaultClusterName.
	ClusterName string

	// ExtendedTypes allows znodes with a time to live (extendedTypesEnabled). All servers of an
	// ensemble must agree.
	ExtendedTypes bool
	// ContainerCheckInterval is the time between searches for containers and znodes with a time
	// to live that may go (znode.container.checkIntervalMs). 0: DefaultContainerCheckInterval;
	// negative: never.
	ContainerCheckInterval time.Duration
	// ContainerMaxPerMinute bounds their removals in a minute (znode.container.maxPerMinute).
	// 0: DefaultContainerMaxPerMinute.
	ContainerMaxPerMinute int
	// ContainerMaxNeverUsed is the age at which a container that never had a child goes
	// (znode.container.maxNeverUsedIntervalMs). 0: never.
	ContainerMaxNeverUsed time.Duration

	// EnforceQuota refuses writes that would exceed a hard limit of a quota (enforceQuota). That of the leader counts.
	EnforceQuota bool

	// SkipACL lets every request pass every access control list (skipACL).
	SkipACL bool
	// SuperDigest is the user:base64(digest) whose holder passes every access control list
	// (DigestAuthenticationProvider.superDigest). Empty: there is no super user.
	SuperDigest string
	// DigestAlg is the hash of the digest scheme, as Java names it: SHA1, SHA-256, SHA3-256 and so on
	// (DigestAuthenticationProvider.digestAlg). Empty: DefaultDigestAlg. All servers must agree.
	DigestAlg string
	// DigestDisabled takes the digest scheme away (DigestAuthenticationProvider.enabled=false).
	DigestDisabled bool

	// Login says who may log in with a name and a password, by SASL (java.security.auth.login.config and others).
	Login sasl.Settings
	// RequireAuth are schemes of identities. A client that has none of them may do nothing but authenticate (enforce.auth.enabled
	// with enforce.auth.schemes; sessionRequireClientSASLAuth is the scheme sasl). Nil: it need not.
	RequireAuth []string

	// SuperSubject is the subject of the certificate whose holder passes every access control list, as Java writes it, such as
	// CN=admin,O=example (X509AuthenticationProvider.superUser). Empty: there is none.
	SuperSubject string
	// EnsembleNames are the names of this ensemble. Clients that say, with the scheme ensemble, that they want another one are sent away
	// (ensembleAuthName). Nil: any name is right.
	EnsembleNames []string

	// Audit writes a line for each change that clients of this server ask for (audit.enable).
	Audit bool
	// AuditFile is the file for these lines (auditlog.file, below log.dir). Empty: standard output.
	AuditFile string

	// FS is the disk. Nil: the operating system's. Paths above are paths in it.
	FS vfs.FS
	// Network opens and accepts all connections. Nil: TCP.
	Network transport.Network
	// Logger receives what operators should know. Nil: nothing is logged.
	Logger *slog.Logger
	// SetLogLevel changes what Logger reports, for the command set_log_level of the admin server. Set of a slog.LevelVar
	// is such a function. Nil: the command answers that it cannot.
	SetLogLevel func(slog.Level)
	// SaveServers is called with each list of servers that a client has asked for, when that is committed: see DynamicList.Save.
	// Nil: the list is in the log only, which is all that a server needs.
	SaveServers func(DynamicList) error
	// RememberServers is called with each committed list, whoever has asked for it: see DynamicList.Remember. Nil: a member of an
	// ensemble does not start without Servers.
	RememberServers func(DynamicList) error
	// Written says whether Servers are such a list.
	Written Written
}

// MinTickTime is the shortest TickTime: the server counts time in units of 10 ms.
const MinTickTime = 10 * time.Millisecond

// LogValue returns the settings for the log, without secrets.
func (c Config) LogValue() slog.Value {
	c.FS, c.Network, c.Logger, c.SetLogLevel, c.SaveServers, c.RememberServers = nil, nil, nil, nil, nil, nil
	if c.SuperDigest != "" {
		c.SuperDigest = "set"
	}
	return slog.StringValue(fmt.Sprintf("%+v", c))
}

// SetDefaults fills in every zero field that stands for a default, FS and Network included. A server does that when it starts.
func (c *Config) SetDefaults() {
	fill(&c.DataLogDir, c.DataDir)
	fill(&c.SnapSizeLimit, DefaultSnapSizeLimit)
	fill(&c.PreAllocSize, DefaultPreAllocSize)
	fill(&c.SnapRetainCount, DefaultSnapRetainCount)
	fill(&c.FsyncWarning, DefaultFsyncWarning)
	fill(&c.RequestWarning, DefaultRequestWarning)
	if c.SecureClientAddress == "" {
		fill(&c.ClientAddress, DefaultClientAddress)
	}
	fill(&c.TickTime, DefaultTickTime)
	fill(&c.MinSessionTimeout, 2*c.TickTime)
	fill(&c.MaxSessionTimeout, 20*c.TickTime)
	fill(&c.HandshakeTimeout, DefaultHandshakeTimeout)
	fill(&c.MaxClientCnxns, DefaultMaxClientCnxns)
	fill(&c.MaxBuffer, DefaultMaxBuffer)
	fill(&c.MyID, 1)
	fill(&c.LinkCertificates.Prefix, linkTLS)
	fill(&c.MetricsTLS.Prefix, metricsTLS)
	fill(&c.AdminSnapshotInterval, DefaultAdminSnapshotInterval)
	fill(&c.InitLimit, DefaultInitLimit)
	fill(&c.SyncLimit, DefaultSyncLimit)
	fill(&c.ClusterName, DefaultClusterName)
	fill(&c.ContainerCheckInterval, DefaultContainerCheckInterval)
	fill(&c.ContainerMaxPerMinute, DefaultContainerMaxPerMinute)
	fill(&c.DigestAlg, DefaultDigestAlg)
	if c.FourLetterWords == nil {
		c.FourLetterWords = []string{"srvr"}
	}
	if c.ReadOnlyMode && !slices.Contains(c.FourLetterWords, "isro") {
		c.FourLetterWords = append(slices.Clip(c.FourLetterWords), "isro")
	}
	if c.FS == nil {
		c.FS = vfs.OS()
	}
	if c.Network == nil {
		c.Network = transport.TCP{}
	}
}

// fill sets an unset field.
func fill[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}
