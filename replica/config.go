package replica

import (
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/membership"
)

// Config configures a Replica. Durations are in ticks of TickMs milliseconds.
type Config struct {
	// The server and its ensemble.

	ID       zab.ServerID
	Ensemble *zab.Ensemble // the configured membership
	Tree     tree.Options
	Rank     uint8 // of this server as a leader (preference.go): 1 is the best, and 0 the worst

	// Boot identifies this process in its request IDs (zab.RequestID). It must differ from that of
	// every other process of the ensemble, past or present, so the shell generates it randomly.
	Boot uint64
	// Servers is the configured list from which Ensemble was built. The authoritative list is in
	// the log; this one becomes the desired membership if the operator has changed it
	// (membership.go). If it is nil, Ensemble never changes.
	Servers *membership.List
	// Standalone means that no other server can ever expire a session, so the lease never runs out.
	Standalone bool
	// GuardBootstrap keeps empty voters from deciding anything as a quorum, except for a first start
	// of all voters, for which they also wait ListenTicks for observers (first_start.go). With
	// BootstrapOnly, an empty voter votes in nothing else.
	GuardBootstrap, BootstrapOnly bool
	// NoSync is zab.Config.NoSync.
	NoSync bool
	// ApplyOnCommit is zab.Config.ApplyOnCommit, and puts the same obligation on the host. Up to
	// half of LeadBytes may then be applied but not durable before clients are turned away.
	ApplyOnCommit bool
	// CommitAtFollower lets a distant follower commit its clients' writes before the leader does
	// (follower_commit.go). Both servers must set it, and the host must call FineClock.
	CommitAtFollower bool

	// Timing.

	TickMs      int64 // length of a tick
	BucketTicks int64 // sessions expire at multiples of this
	InitTicks   int   // timeout for connecting, discovery and synchronization; progress resets it
	SyncTicks   int   // timeout for an unresponsive leader or learner
	PingTicks   int   // interval between the leader's pings
	GraceTicks  int   // minimum lease (session.Lease) for serving clients; 0 means two pings
	MoveMs      int64 // see session.Lease
	KeepTicks   int   // how long client connections stay open without a leader; may be 0
	ReaderTicks int   // time without a leader until read-only mode (read_only.go); 0 disables it
	PreferTicks int   // how long a voter of a better rank must be stable to get the role; 0: 30 s

	FinalizeTicks  int // how long to wait for a better vote once a quorum agrees
	ResendTicks    int // initial interval for resending a vote; doubles up to MaxResendTicks
	MaxResendTicks int

	// SuspectTicks is the shortest silence after which a leader is suspected (detector.go), and
	// scales the limits for a slow disk (disk_lag.go). If it is 0 or at least SyncTicks, only
	// SyncTicks applies.
	SuspectTicks int
	// WatermarkTicks is zab.Config.WatermarkTicks. It needs Servers.
	WatermarkTicks int
	// BootstrapTicks is how long a new ensemble waits for absent servers, which may hold data.
	BootstrapTicks int
	// ListenTicks is how long a sole voter with an empty disk waits before it bootstraps. Its
	// ensemble may have grown, in which case the other members are dialing it.
	ListenTicks int

	ReapTicks   int64 // interval between scans for expired containers and TTL znodes; 0: never
	ReapBatch   int   // maximum number of deletions proposed per scan
	NeverUsedMs int64 // age at which a container that never had a child is deleted; 0: never

	// Limits.

	MaxCounter  uint64 // 0 means zab.MaxCounter; tests lower it to exhaust an epoch (R22)
	WindowBytes int    // transactions kept for lagging learners; 0 means zab.DefaultWindowBytes
	LeadBytes   int    // outstanding bytes at which a leader pauses; 0 means DefaultLeadBytes
	Memory      Memory // the data budget and the limit on watches

	// CatchUpBytes is zab.Config.CatchUpBytes. A learner may then apply before it serves, and the
	// host should heed LogNeeded and SnapshotWanted of Zab after each turn.
	CatchUpBytes int
	// ViewThreshold is the child count from which a list is encoded from a frozen view; 0 means
	// DefaultViewThreshold.
	ViewThreshold int

	// Clients.

	MinSessionMs, MaxSessionMs int32 // bounds for the session timeout that a client requests

	// RequireAuth lists authentication schemes. A client needs an identity from one of them before
	// it may make any other request. If it is nil, authentication is optional.
	RequireAuth []string
	// LoginOptional lets a client continue unauthenticated after SASL authentication fails.
	LoginOptional bool
	// EnsembleNames lists this ensemble's names. A client that expects another name is made to try
	// other servers. If it is nil, any name is accepted.
	EnsembleNames []string
	// LocalSessions keeps a new session local to this server until its client writes (local.go).
	// LocalUpgrades also lets such a session create ephemeral znodes.
	LocalSessions, LocalUpgrades bool
	// Reconfig lets clients change the membership if the ACL of /zookeeper/config grants them write
	// access.
	Reconfig bool
	// KeeperExtensions enables ClickHouse Keeper's extensions of the client protocol (keeper.go).
	KeeperExtensions bool
	// WatchHistory is the number of changes from which persistent watches can resume (replay.go); 0
	// disables that. ReplaySetWatches also resumes the watches of a standard setWatches2.
	WatchHistory     int
	ReplaySetWatches bool

	ConfigText string // contents of /zookeeper/config
	ConfigMs   int64  // when the configuration was read, in Unix milliseconds

	// What startup found.

	// HardState is what the host has stored, or a zero value. The host must call HardStateSaved.
	HardState HardState
	// UneditedVoters and UneditedList mean that the configured voters, or the whole list, are still
	// those first seen on an empty disk. They may be stale, so they are not this server's consent.
	UneditedVoters, UneditedList bool
	// Copy is true if the data directory was copied from another server and has not joined an
	// ensemble since.
	Copy bool
	// Former is the membership in files that this server cannot use but still keeps, or nil.
	Former []byte
	// HadData means that this server has data outside its log, such as a quarantine, or has lost some.
	HadData bool
	// DivergedRepeatedly means that the quarantine holds several trees that a quorum has outvoted
	// (poll.go). The cause has outlasted a sync, so the server stays out: more would only fill the disk.
	DivergedRepeatedly bool
	// NewEnsemble means that the operator has asked to start a new ensemble from this data,
	// regardless of what other servers with the same data do.
	NewEnsemble bool
	// Intact is zab.Config.Intact.
	Intact bool
	// Converted is the zxid of the data if a migration has just converted it, and otherwise 0.
	Converted zab.Zxid
	// HandoverTicks is added to the time that a new leader gives each session, because a server of
	// the system that this one replaces may still respond to its clients for that long.
	HandoverTicks int
}

func (c *Config) setDefaults() {
	if c.ViewThreshold == 0 {
		c.ViewThreshold = DefaultViewThreshold
	}
	if c.LeadBytes == 0 {
		c.LeadBytes = DefaultLeadBytes
	}
	if c.GraceTicks == 0 {
		c.GraceTicks = 2 * c.PingTicks
	}
}
