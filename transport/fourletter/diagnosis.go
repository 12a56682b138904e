package fourletter

import "encoding/json"

// Diagnosis is the reply to diag, as JSON: what a server holds, and what keeps it out of a quorum.
type Diagnosis struct {
	ID      uint64   `json:"id"`
	History string   `json:"history"` // empty if the server has no data
	Epoch   uint32   `json:"epoch"`
	Zxid    uint64   `json:"zxid,string"` // the last one on its disk, committed or not
	Voters  []uint64 `json:"voters"`
	MayVote bool     `json:"may_vote"`

	Parent string `json:"parent,omitempty"` // the history that this one was recovered from
	Forced uint32 `json:"forced,omitempty"` // the last epoch that began without a quorum of the disks

	Condition   Condition `json:"condition,omitempty"`
	Why         string    `json:"why,omitempty"`         // the condition in words
	Unreachable []uint64  `json:"unreachable,omitempty"` // voters that it is not connected to
	Foreign     []uint64  `json:"foreign,omitempty"`     // connected servers with another history

	FirstStart FirstStart `json:"first_start,omitempty"` // only without data

	// Watermarks holds, by server ID, the stored position below which that server's disk is outdated.
	Watermarks map[uint64]uint64 `json:"watermarks,omitempty"`
	StartedAt  uint64            `json:"started_at,omitempty"` // the position of its own disk when it started
	Copied     bool              `json:"copied,omitempty"`     // that disk came from another host or path
	// ListedElsewhere are the members whose address in the membership has replaced that in its zoo.cfg.
	ListedElsewhere []uint64 `json:"listed_elsewhere,omitempty"`

	Peers   []Peer   `json:"peers,omitempty"`   // the other members
	Weights []Weight `json:"weights,omitempty"` // only with hierarchical quorums

	// CorruptFiles are the paths of corrupt, unreadable or missing files that await repair.
	CorruptFiles []string `json:"corrupt_files,omitempty"`

	AuditStall *AuditStall `json:"audit_stall,omitempty"` // only while writes wait for the audit log

	Release     string     `json:"release,omitempty"`     // as quoll version prints it
	HeldBack    []HeldBack `json:"held_back,omitempty"`   // on a follower, at most itself
	Settings    []Setting  `json:"settings,omitempty"`    // only if mntr or conf is in the whitelist
	Ineffective []string   `json:"ineffective,omitempty"` // keys that need a second one; only with conf

	// Loopback is true if the peer ports are bound to a loopback address while another member's
	// address is not one.
	Loopback bool `json:"loopback,omitempty"`

	// ServerList compares the configured server list with the membership: "matches", "other addresses"
	// if nothing else differs, or "differs".
	ServerList string `json:"server_list,omitempty"`

	// Quarantined names the subdirectories of the quarantine that were created since the process
	// started, oldest first.
	Quarantined []string `json:"quarantined,omitempty"`
}

// HeldBack is a voter that outranks the leader, but does not get the leadership.
type HeldBack struct {
	ID     uint64 `json:"id"`
	Why    string `json:"why"`
	Until  string `json:"until,omitempty"`   // the event that the transfer waits for, if any
	WaitMs int64  `json:"wait_ms,omitempty"` // the least time until the transfer, if that is known
}

// Setting is one that should be the same on all servers. None is a secret.
type Setting struct {
	Key   string `json:"key"`
	Hash  uint32 `json:"hash"`            // of the value
	Value string `json:"value,omitempty"` // only if conf is in the whitelist, and not for every key
}

// FirstStart is the condition on which a server without data helps to bootstrap a new ensemble.
type FirstStart string

// The conditions for a first start.
const (
	StartsWithQuorum    FirstStart = "quorum"     // db.autocreate=true, or a sole voter
	StartsWithAllVoters FirstStart = "all_voters" // the default
	StartDisabled       FirstStart = "disabled"   // db.autocreate=false alone
	StartRuledOut       FirstStart = "ruled_out"  // a quarantine or another file shows that it had data
)

// Condition is what distinguishes a server from an ordinary voter.
type Condition string

// The conditions. The first five are conflicts, which only the operator can resolve.
const (
	LostWrites Condition = "lost_writes"
	Displaced  Condition = "displaced"
	Superseded Condition = "superseded"
	Unlisted   Condition = "unlisted"
	Diverged   Condition = "diverged"
	Misplaced  Condition = "misplaced" // its files are missing or belong to another server
	Unsynced   Condition = "unsynced"  // its disk is empty or corrupt, or its first sync is incomplete
	Outdated   Condition = "outdated"  // its disk is below its watermark
	DiskFull   Condition = "disk_full"
	Observer   Condition = "observer"
	Seeded     Condition = "seeded" // its data was restored, imported or recovered, and has not served yet
)

// OutdatedAdvice says what a server with an outdated disk waits for, and what the operator can do.
const OutdatedAdvice = "such a server rejoins by itself once a quorum of the other voters serves, or all voters run. " +
	"If it is the old host of a server that has moved, stop it for good. Only if the missing voters are lost, " +
	"stop the rest, list only them in zoo.cfg and run `quoll recover zoo.cfg` on each, which can lose acknowledged writes"

// WithoutAllVotersAdvice says how to start a new ensemble while some voters are missing.
const WithoutAllVotersAdvice = "to do without the missing ones, restart the others with db.autocreate=true, " +
	"and remove it once they serve"

// DivergedAdvice says what to do about a server whose tree a quorum has outvoted.
const DivergedAdvice = "check this host's memory and disk, or replace the host. Then move quarantine/*-diverged-* " +
	"out of both dataDir and dataLogDir"

// Remedy says how to resolve a conflict. It is empty for other conditions.
func (c Condition) Remedy() string { return remedies[c] }

const giveUp = "stop this server, run `quoll rejoin zoo.cfg` and start it, which loses the writes that only it has"

var remedies = map[Condition]string{
	LostWrites: "before any restart, back up both sides: run `quoll backup zoo.cfg FILE` on every server. " +
		"Then choose a side, which loses the writes that only the other side has. To keep this server's, " +
		"stop all servers, run `quoll restore --aside FILE zoo.cfg` on each with this server's backup, and start them. " +
		"To keep the other, leave it running, stop this server, run `quoll rejoin zoo.cfg` here and start it",
	Displaced: "if servers started without their data, mount their disks or correct dataDir, and restart them. " +
		"Otherwise choose a history. To keep this server's, stop all the others, run `quoll rejoin zoo.cfg` on each " +
		"and start them, which loses their writes. To keep theirs, " + giveUp,
	Superseded: "choose a history. To keep the recovered one, " + giveUp + ". If the recovery was a mistake, " +
		"do that on the recovered servers instead, with the full server list in zoo.cfg",
	Unlisted: "put those voters back into zoo.cfg and restart, or give them the new list too if they are to move to it. " +
		"To split off from them, stop the servers of the new list and run `quoll recover zoo.cfg` on each, " +
		"which can lose acknowledged writes",
	Diverged: DivergedAdvice + ". Only then restart the server, which syncs again",
}

// ReadDiag parses a reply to diag. It returns nil for anything else.
func ReadDiag(response string) *Diagnosis {
	d := new(Diagnosis)
	if json.Unmarshal([]byte(response), d) != nil || len(d.Voters) == 0 {
		return nil
	}
	return d
}
