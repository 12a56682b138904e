package startup

// LogState is the condition of the log, regardless of marker files.
type LogState uint8

// The conditions of a log.
const (
	Own        LogState = iota // intact, and last written by this server
	Empty                      // there is no data and no sign that there ever was
	Inherited                  // intact, and written by another server that was the only voter
	Foreign                    // intact, and written by another member of an ensemble
	Missing                    // snapshots or the directories file show that there was a log
	Mismatched                 // an older copy, or not the log that belongs to the snapshots
	Corrupt                    // records or snapshots that were durable cannot be read
	Unusable                   // misplaced files, a newer format, ZooKeeper's files, a seal, a stale import or an interrupted repair
	Installing                 // restore, import or recover was interrupted after its commit point
	numLogStates
)

// Facts is everything that the decision depends on.
type Facts struct {
	Log LogState
	// Peers is true if the configuration, the readable data or the stored ListState name another voter.
	Peers bool
	// Standalone is true if the configuration has no server lines.
	Standalone bool
	// Autocreate is db.autocreate: an empty directory may be that of a new server.
	Autocreate bool

	NewEnsemble, Initialize, Silent bool // the marker files
}

// Action is what a server does when it starts.
type Action uint8

// The actions.
const (
	Refuse        Action = iota // do not start
	Resume                      // continue with the data, and vote unless the log itself says otherwise
	Bootstrap                   // start empty; the vote counts only where no promise can have been lost
	Rejoin                      // keep the files, and vote only after a leader has synced this server
	Quarantine                  // move the files to the quarantine directory, then Rejoin
	NewHistory                  // do what quoll recover does, then decide again
	FinishInstall               // complete an interrupted Install, then decide again
)

// Decision is an Action with the reason for it. The reason for a refusal says what to do.
type Decision struct {
	Action Action
	Why    string
}

// row is one line of the table: the decision for a server with peers, and that for a sole voter.
type row struct {
	when        func(Facts) bool
	peers, sole Decision
}

func always(when func(Facts) bool, a Action, why string) row {
	return row{when, Decision{a, why}, Decision{a, why}}
}

func logIs(state LogState) func(Facts) bool { return func(f Facts) bool { return f.Log == state } }

func lostLog(f Facts) bool { return f.Log == Missing || f.Log == Mismatched }

const (
	adviseRecover = "if the log is lost for good, `quoll recover zoo.cfg` continues from what is left, and loses the writes that were only in the log"
	adviseFsck    = "run `quoll fsck zoo.cfg` to see what can be saved; a repair loses the writes that cannot be read"
)

// table decides every start. The first matching row wins.
var table = []row{
	always(logIs(Installing), FinishInstall, "a restore, import or recovery was interrupted"),
	always(logIs(Unusable), Refuse, ""),

	always(func(f Facts) bool { return f.NewEnsemble && (f.Log == Corrupt || (lostLog(f) && !f.Initialize)) }, Refuse,
		"the newensemble file needs intact data; `quoll recover zoo.cfg` shows what can be read and what would be lost"),
	always(func(f Facts) bool { return f.NewEnsemble }, NewHistory, "the newensemble file exists"),

	always(func(f Facts) bool { return f.Standalone && f.Peers }, Refuse,
		"the data belongs to an ensemble, but the configuration names no servers: restore the ensemble's server.N lines; "+
			"or, to split this server off and lose the writes that only the others have, run `quoll recover zoo.cfg`"),
	always(func(f Facts) bool { return f.Silent && f.Initialize }, Refuse,
		"the files silent and initialize contradict each other: remove initialize, which can lose acknowledged writes if another server has newer data"),

	{logIs(Corrupt), Decision{Quarantine, "the log is corrupt"}, Decision{Refuse, adviseFsck}},
	always(func(f Facts) bool { return f.Initialize }, Resume, "the initialize file exists"),
	always(func(f Facts) bool { return f.Silent && (f.Log == Empty || f.Log == Missing) }, Rejoin, "the silent file exists"),
	{func(f Facts) bool { return f.Silent }, Decision{Rejoin, "the silent file exists"}, Decision{Resume, "no other server votes"}},

	always(logIs(Own), Resume, "the log is this server's own"),
	always(func(f Facts) bool { return f.Log == Empty && f.Autocreate }, Bootstrap, "the directory is empty"),
	always(logIs(Empty), Rejoin, "the directory is empty and db.autocreate is false"),
	always(logIs(Inherited), Resume, "the log was written by a sole voter"),
	{logIs(Foreign), Decision{Rejoin, "the log belongs to another server"}, Decision{Resume, "no other server votes"}},
	{lostLog, Decision{Rejoin, "the log is missing or does not match the data directory"}, Decision{Refuse, adviseRecover}},
}

// Decide returns what a server does with what Inspect has found.
func Decide(f Facts) Decision {
	for _, r := range table {
		switch {
		case !r.when(f):
		case f.Peers:
			return r.peers
		default:
			return r.sole
		}
	}
	panic("startup: no row matches")
}
