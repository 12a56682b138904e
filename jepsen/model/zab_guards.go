package model

import "fmt"

// guard is a condition of a step. Tests waive one at a time and look for what breaks then.
type guard uint8

const (
	promiseHigher guard = iota
	promiseNext
	promiseWhole

	leadVoter
	leadPromised
	leadNew
	leadOnce
	leadQuorum
	leadRecent
	leadHistory

	syncLed
	syncOpen
	syncTxn
	truncateToInitial
	truncateLeast
	installCommitted
	installOnce
	installStaged

	adoptPromised
	adoptNew
	adoptComplete
	adoptExact
	adoptKeeps

	proposeLeader
	proposeEstablished
	proposeNext
	acceptAdopted

	commitInitialQuorum
	commitQuorum
	commitOwn
	commitCanon
	snapshotCommitted

	deliverCommitted
	deliverAdopted
	deliverNext
	deliverDurable
	installLater

	logged
	chained
	numGuards
)

// guards says each of them in words.
var guards = [numGuards]string{
	promiseHigher: "a promised epoch is higher than all earlier promises (R3)",
	promiseNext:   "an epoch follows one that some server has promised",
	promiseWhole:  "a staged snapshot is abandoned before another epoch is promised",

	leadVoter:    "a leader is electable and remembers its promises",
	leadPromised: "a leader has promised the epoch to itself, and none since (R3)",
	leadNew:      "the epoch is later than those the leader has adopted",
	leadOnce:     "no other server ever led the epoch (L1)",
	leadQuorum:   "a quorum of voters has promised the epoch",
	leadRecent: "no server in the promising quorum was more recent than the leader, by current " +
		"epoch and then last zxid (R5)",
	leadHistory: "I[e] is the history that the leader holds durably (R11)",

	syncLed:           "a server synchronizes with the leader of its last promised epoch",
	syncOpen:          "synchronization is over once the epoch is adopted",
	syncTxn:           "synchronization transfers only txns of I[e] (R13)",
	truncateToInitial: "the history left by a truncation is part of I[e] (R8, R9)",
	truncateLeast:     "a truncation removes nothing of I[e] (L5)",
	installCommitted:  "a snapshot contains only committed state (R17)",
	installOnce:       "one snapshot is installed at a time",
	installStaged:     "a snapshot becomes the history only together with the current epoch (R10)",

	adoptPromised: "the adopted epoch is the last one promised",
	adoptNew:      "an epoch is adopted only once, except with a snapshot",
	adoptComplete: "I[e] is in the history before e becomes the current epoch (R2)",
	adoptExact: "the history ends with I[e] when e becomes the current epoch, unless a " +
		"snapshot covers the rest",
	adoptKeeps: "a snapshot within the epoch covers what the server has accepted in it (R10)",

	proposeLeader:      "only the epoch's leader proposes, and it has promised no other epoch since",
	proposeEstablished: "the epoch is established: a quorum that includes its leader has adopted it (L2)",
	proposeNext: "a proposal follows the previous one of its epoch, and the first one " +
		"follows I[e]",
	acceptAdopted: "a proposal is accepted only while its epoch is the current one (R13)",

	commitInitialQuorum: "I[e] is committed when a quorum has adopted e",
	commitQuorum:        "a proposal is committed when a quorum has accepted it (R14)",
	commitOwn:           "a copy counts when it was accepted under its own epoch (example X1)",
	commitCanon:         "everything that a server considers committed is committed",
	snapshotCommitted:   "a server's own snapshot contains only committed state from its history (R17)",

	deliverCommitted: "a delivered txn is committed",
	deliverAdopted:   "a delivered txn was committed no later than the server's adopted epoch (L3)",
	deliverNext:      "txns are delivered in history order, without gaps",
	deliverDurable:   "a delivered txn is locally durable or, with ApplyOnCommit, of the adopted epoch (R16)",
	installLater:     "a snapshot never rolls a tree back",

	logged:  "every logged or delivered txn is one that was proposed (integrity)",
	chained: "in every history, a txn has the predecessor that it was proposed with (L4)",
}

// String describes the guard.
func (g guard) String() string { return guards[g] }

// refusal is a step that Zab does not allow: the server's behavior does not refine the protocol.
type refusal struct {
	Step  string // the step and its arguments, in the model's terms
	Guard string // the condition that should have held
	State string // the server's state
}

func (r *refusal) Error() string {
	return fmt.Sprintf("%s violates the rule that %s; %s", r.Step, r.Guard, r.State)
}

// fails reports whether a guard does not hold and stands.
func (m *Zab) fails(g guard, holds bool) bool { return !holds && !m.disabledGuards[g] }

// refuse returns the error for a step of s whose guard does not hold.
func (m *Zab) refuse(s *server, g guard, format string, args ...any) error {
	staged := ""
	if s.staged != nil {
		staged = fmt.Sprintf(", staged up to %v", s.staged.last().Zxid)
	}
	return &refusal{
		Step:  fmt.Sprintf("server %d: ", s.id) + fmt.Sprintf(format, args...),
		Guard: g.String(),
		State: fmt.Sprintf("accepted epoch %d, current epoch %d, history up to %v%s, delivered "+
			"%v, committed up to %v",
			s.accepted, s.current, s.history.last().Zxid, staged, s.delivered.Zxid, m.canon.last().Zxid),
	}
}
