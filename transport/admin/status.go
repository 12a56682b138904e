package admin

import (
	"iter"
	"log/slog"
	"net/netip"
	"time"

	"quoll/transport/fourletter"
	"quoll/transport/metrics"
)

// Source is the server's side of this package. Its methods must be safe for concurrent use, and the
// caller may keep their results. Each result is internally consistent, but two results may reflect
// different moments.
type Source interface {
	// Status is a point-in-time view of a server. Latencies run from a request's arrival to its
	// response, in milliseconds, and cover the time since startup or the last srst.
	Status() Status
	// Connections lists the client connections, oldest first.
	Connections() []Connection
	// Watches lists the data watches, sorted by path, then by session.
	Watches() []Watch
	// Sessions lists all sessions that the server knows, sorted by id.
	Sessions() []Session
	// Reset resets the statistics of all connections or of the server.
	Reset(what ResetScope)
}

// Measurer is a Source whose Status omits values that are expensive to compute. Only the words that
// print them call these methods, so frequent ruok and srvr probes stay cheap.
type Measurer interface {
	// DiskUsage returns the size in bytes of the data and log directories (conf, dirs).
	DiskUsage() (data, log int64)
	// OpenFiles returns the number of open file descriptors and their limit (mntr).
	OpenFiles() (n, limit int64)
}

// Diagnoser is a Source that can explain why it has no quorum (diag).
type Diagnoser interface {
	Diagnosis() fourletter.Diagnosis
}

// watcherLister is a Source that remembers sessions whose watches have all fired.
type watcherLister interface {
	// Watchers lists the sessions that have set a data watch on their current connection.
	Watchers() []uint64
}

// watchStreamer is a Source that can list its data watches without copying them all (wchp, wchc).
// A watch that is set or removed meanwhile may or may not be listed.
type watchStreamer interface {
	// WatchesByPath iterates over the watches, grouped by path.
	WatchesByPath(yield func(Watch) bool)
	// WatchesBySession iterates over the sessions that have set a data watch on their current
	// connection, sorted by ID. paths is valid until yield returns.
	WatchesBySession(yield func(session uint64, paths iter.Seq[string]) bool)
}

// member is a Source with the information that only HTTP commands and probes need.
type member interface {
	// Ready returns nil if the server is serving clients, and the reason otherwise. If fresh is
	// positive, the server must also have heard within that time from a quorum, or from a leader
	// that has.
	Ready(fresh time.Duration) error
	// Members returns the servers of the ensemble, sorted by ID.
	Members() []MemberStatus
	// LastSnapshot returns the latest snapshot written, or a zero time if there is none.
	LastSnapshot() (zxid uint64, at time.Time)
}

// MemberStatus is one server of the ensemble.
type MemberStatus struct {
	ID       int64
	Observer bool
	Leads    bool
	Synced   bool // synchronized with the leader; known only to the server that feeds it

	QuorumAddress, ElectionAddress string // host:port
	ClientAddress                  string // may be empty
}

// Meter has metrics beyond those in Status. mntr prints them last.
type Meter interface {
	Metrics() []metrics.Metric
}

// Leveler is a Source whose log level can be changed.
type Leveler interface {
	// SetLogLevel sets the level and reports whether that is supported.
	SetLogLevel(level slog.Level) bool
}

// ResetScope selects the statistics to reset.
type ResetScope uint8

// The scopes of crst and of srst.
const (
	ResetConnections ResetScope = iota
	ResetServer
)

// Mode is a server's role, as srvr and mntr print it.
type Mode string

// The modes.
const (
	ModeLeader     Mode = "leader"
	ModeFollower   Mode = "follower"
	ModeObserver   Mode = "observer"
	ModeStandalone Mode = "standalone"
	ModeReadOnly   Mode = "read-only"
)

// Status is a server's state at one moment. Latencies count from a request's arrival to its
// response, in milliseconds, since the start or the last srst.
type Status struct {
	Serving bool // clients are served: there is a leader, or the server is standalone
	Mode    Mode // while Serving

	// DiskBehind means that the server has a leader, but is not Serving because of its disk.
	DiskBehind bool
	// LeaseRefuses means that it has a leader, but is not Serving because its lease is overdue.
	LeaseRefuses bool
	// LoopStuck means that it is not Serving because its event loop has stopped making progress.
	LoopStuck bool

	Latency     Latency
	Received    int64 // packets from clients
	Sent        int64 // packets to clients
	Outstanding int64 // requests awaiting a response
	Connections int   // client connections
	Zxid        uint64
	NodeCount   int
	WatchCount  int
	Ephemerals  int
	DataSize    int64 // bytes of paths and data in the tree
	Sessions    int

	LocalSessions int           // sessions known only to this server
	Uptime        time.Duration // since the server began to serve

	OpenFiles, MaxFiles int64 // file descriptors in use and allowed
	Responses           Sizes // of responses to clients
	AuthFailed          int64
	SlowFsyncs          int64 // that took longer than fsync.warningthresholdms
	Dropped             int64 // connections refused over maxClientCnxns or maxCnxns

	// Quorum describes an ensemble member. It is nil for a standalone server.
	Quorum *Quorum
	// Leader is nil unless the server is the leader.
	Leader *LeaderStatus

	// Sizes in bytes of the data and log directories.
	DataDirSize, LogDirSize int64

	Config  ConfigStatus
	Digests []Digest // what hash prints: digests of the tree, oldest first

	Counters  []Counter // more lines of mntr
	Summaries []Summary
}

// Latency is in milliseconds.
type Latency struct {
	Min, Max int64
	Avg      float64
}

// Sizes holds byte counts, or -1 if none has been recorded.
type Sizes struct {
	Last, Min, Max int64
}

// Quorum describes a member's role in its ensemble.
type Quorum struct {
	// Peer is the state of the protocol: "leading - broadcast", "following - synchronization -
	// diff", "looking".
	Peer string
	Size int // voters
	// Epoch and Counter are the parts of Zxid.
	Epoch, Counter uint64
	// SyncedObservers are observers that this server feeds.
	SyncedObservers int
}

// LeaderStatus is the leader's view of its learners and proposals.
type LeaderStatus struct {
	Learners                 int // connected followers and observers
	SyncedFollowers          int
	SyncedNonVotingFollowers int
	SyncedObservers          int
	PendingSyncs             int           // uncommitted proposals that learners' syncs wait for
	Uptime                   time.Duration // as a leader
	Proposals                Sizes

	// PendingChange says, in one line, what a membership change through zoo.cfg is waiting for. It
	// is empty if no change is waiting.
	PendingChange string
}

// ConfigStatus is what conf prints.
type ConfigStatus struct {
	ClientPort, SecureClientPort         int // -1 if disabled
	DataDir, DataLogDir                  string
	TickTime                             time.Duration
	MaxClientCnxns                       int // 0: no limit
	MinSessionTimeout, MaxSessionTimeout time.Duration
	ServerID                             int

	// The rest is printed for a member of an ensemble.
	InitLimit, SyncLimit     int
	ElectionPort, QuorumPort int
	Observer                 bool
	Membership               string // the data of /zookeeper/config
}

// Digest is the digest of the tree at a zxid.
type Digest struct {
	Zxid   uint64
	Digest uint64
}

// Counter is a metric that ZooKeeper does not have. Name excludes the zk_ prefix.
type Counter struct {
	Name  string
	Value int64
	Help  string // for Prometheus
}

// Summary is a distribution of measurements, as mntr prints it.
type Summary struct {
	Name       string
	Min, Max   int64
	Count, Sum int64
	Quantiles  bool // P50 to P999 are set
	P50, P95   int64
	P99, P999  int64
}

// Connection describes one client connection. Session is 0 until the handshake completes, and the
// fields after it are meaningful only from then on.
type Connection struct {
	Remote      netip.AddrPort
	Secure      bool // uses TLS
	Reading     bool // waits for bytes from the client
	Outstanding int64
	Received    int64
	Sent        int64

	Established time.Time

	Session       uint64
	LastOperation string // "PING", "CREA": four letters, NA before the first
	Timeout       time.Duration
	LastCxid      int64 // xid of the last request; negative (ping and its like) is not printed
	LastZxid      uint64
	LastResponse  time.Time // zero before the first
	LastLatency   int64     // ms
	Latency       Latency
}

// Watch is one data watch.
type Watch struct {
	Path    string
	Session uint64
}

// Session is one session of the ensemble.
type Session struct {
	ID         uint64
	Timeout    time.Duration
	Expires    time.Time // known to the leader and to a standalone server only; zero elsewhere
	Ephemerals []string  // sorted
}
