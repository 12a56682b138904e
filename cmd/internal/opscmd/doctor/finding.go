package doctor

import (
	"cmp"
	"slices"
)

// Problem classifies a Finding. Lower values are more severe.
type Problem uint8

// The kinds of problem.
const (
	HistoryConflict Problem = iota
	DuplicateID
	NoQuorum
	SplitEnsemble
	ServerUnreachable
	Unresponsive
	NotServing
	ElectionWouldFail
	CertificateExpired
	CorruptFiles
	DiskSpace
	AuditStalled
	BudgetFull
	SmallMemory
	Diverged
	FailingDisk
	SlowDisk
	ManyElections
	Lag
	FollowerMissing
	PeerUnreachable
	ReconfigPending
	SlowWrites
	FileDescriptors
	SnapshotsFail
	OldSnapshot
	ClientsRefused
	FailoverCapacity
	LargeRequests
	CertificateExpiring
	CertificateBroken
	ClockSkew
	ZxidsRunOut
	SequencesRunOut
	ManyChildren
	ManyWatches
	LoginsFail
	HandshakesFail
	GuessablePasswords
	VersionsDiffer
	SettingsDiffer
)

// Code returns the name of a kind of problem in JSON output. Scripts rely on it.
func (p Problem) Code() string { return codes[p] }

var codes = map[Problem]string{
	FailoverCapacity: "FailoverCapacity", ElectionWouldFail: "ElectionWouldFail", PeerUnreachable: "PeerUnreachable",
	NoQuorum: "NoQuorum", SplitEnsemble: "SplitEnsemble", ServerUnreachable: "Unreachable", Unresponsive: "Unresponsive",
	NotServing: "NotServing", CertificateExpired: "CertificateExpired", DiskSpace: "DiskSpace", BudgetFull: "BudgetFull",
	SmallMemory: "SmallMemory", SlowDisk: "SlowDisk", ManyElections: "ManyElections", Lag: "Lag",
	FollowerMissing: "FollowerMissing", ReconfigPending: "ReconfigPending", SlowWrites: "SlowWrites", Diverged: "Diverged",
	CorruptFiles: "CorruptFiles", FailingDisk: "FailingDisk",
	FileDescriptors: "FileDescriptors", SnapshotsFail: "SnapshotsFail", OldSnapshot: "OldSnapshot",
	ClientsRefused: "ClientsRefused", LargeRequests: "LargeRequests", CertificateExpiring: "CertificateExpiring",
	CertificateBroken: "CertificateBroken", ClockSkew: "ClockSkew", ZxidsRunOut: "ZxidsRunOut",
	ManyChildren: "ManyChildren", ManyWatches: "ManyWatches", LoginsFail: "LoginsFail",
	HandshakesFail: "HandshakesFail", GuessablePasswords: "GuessablePasswords", VersionsDiffer: "VersionsDiffer",
	SettingsDiffer: "SettingsDiffer", HistoryConflict: "HistoryConflict",
	SequencesRunOut: "SequencesRunOut", DuplicateID: "DuplicateID", AuditStalled: "AuditStalled",
}

// Finding is one problem.
type Finding struct {
	Problem Problem
	Server  string // one name, or several separated by commas
	Fact    string // what was observed
	Meaning string // why it matters
	Remedy  string // the command or setting that fixes it
}

// causes lists, for a problem, the problems on any server that explain it.
var causes = map[Problem][]Problem{
	ManyElections:   {SlowDisk, DiskSpace},
	Lag:             {SlowDisk, DiskSpace},
	FollowerMissing: {SlowDisk, DiskSpace}, // the leader drops a follower whose disk stalls
	SlowWrites:      {SlowDisk, DiskSpace, Lag},

	ElectionWouldFail: {SplitEnsemble, DuplicateID},
	PeerUnreachable:   {SplitEnsemble, DuplicateID},
}

// Settled reports whether another sample is pointless: no server changed state or may be about to
// serve.
func Settled(before, now []Server) bool {
	for i := range now {
		if now[i].State == Idle || before[i].State != now[i].State {
			return false
		}
	}
	return true
}

// Examine returns the findings, most severe first. It takes two samples of the same servers, at
// least a second apart, and ignores what appears in only one, since healthy ensembles have
// transients.
func Examine(before, now []Server) []Finding {
	earlier := examineSample(before)
	all := slices.DeleteFunc(examineSample(now), func(f Finding) bool { return !lasts(f, before, earlier) })
	if len(split(now)) == 0 {
		all = slices.Concat(all, lagging(before, now), differentCounts(now))
	} else { // the zxids and settings of two sides cannot be compared
		all = slices.DeleteFunc(all, func(f Finding) bool { return f.Problem == SettingsDiffer })
	}
	found := map[Problem]bool{}
	for i := range all {
		found[all[i].Problem] = true
	}
	all = slices.DeleteFunc(all, func(f Finding) bool {
		return slices.ContainsFunc(causes[f.Problem], func(cause Problem) bool { return found[cause] })
	})
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(a.Problem, b.Problem) })
	return all
}

// lasts reports whether a finding was there before.
func lasts(f Finding, before []Server, earlier []Finding) bool {
	switch f.Problem {
	case NoQuorum: // the set of servers may have changed
		return !slices.ContainsFunc(before, func(s Server) bool { return s.serves() })
	case ServerUnreachable, Unresponsive, NotServing, HistoryConflict: // a server that is not serving may move between these
		return slices.ContainsFunc(before, func(s Server) bool { return s.Name == f.Server && !s.serves() })
	case ElectionWouldFail, PeerUnreachable: // more broken links may have been noticed since
		return slices.ContainsFunc(earlier, func(e Finding) bool { return e.Problem == ElectionWouldFail || e.Problem == PeerUnreachable })
	case DuplicateID, SplitEnsemble, ManyElections, ManyChildren, BudgetFull, SequencesRunOut: // these are about all servers
		return slices.ContainsFunc(earlier, func(e Finding) bool { return e.Problem == f.Problem })
	default:
		return slices.ContainsFunc(earlier, func(e Finding) bool { return e.Problem == f.Problem && e.Server == f.Server })
	}
}

// examineSample returns the findings of one sample.
func examineSample(servers []Server) (all []Finding) {
	all = slices.Concat(conflicts(servers), copies(servers), unavailable(servers), missingFollowers(servers), network(servers))
	members := slices.DeleteFunc(slices.Clone(servers), func(s Server) bool { return !s.serves() })
	for _, examine := range []func([]Server) []Finding{separateEnsembles, elections, clocks, versions, settings, children, sequences, budget, failoverCapacity} {
		all = append(all, examine(members)...)
	}
	for i := range members {
		s := &members[i]
		pending := func(s *Server) []Finding { return pendingChange(s, members) }
		writes := func(s *Server) []Finding { return slowWrites(s, distanceOf(s, members)) }
		for _, examine := range []func(*Server) []Finding{diverged, replacedTree, pending, disk, badBlocks, diskSpace, auditLog, memoryLimit, snapshots, certificates, files, writes, clients, watches, zxids, passwords} {
			for _, f := range examine(s) {
				f.Server = s.Name
				all = append(all, f)
			}
		}
	}
	return all
}
