package election

import (
	"fmt"

	"quoll/zab"
)

// Vote names a candidate and what that server has on its disk. The zero Vote means that a server has no vote;
// it is worse than any other and is never counted.
type Vote struct {
	Leader zab.ServerID
	Zxid   zab.Zxid  // last durable zxid of Leader (R5)
	Epoch  zab.Epoch // current epoch of Leader; of the leadership, once that is established
}

// Better reports whether v is to be preferred to w: the later epoch, then the longer history, then
// the higher id, which only breaks the tie. It is a strict total order, so any two servers that
// know the same votes prefer the same one. The epoch comes before the zxid: a history of an older
// epoch may be longer by txns that nobody will ever commit.
func Better(v, w Vote) bool {
	switch {
	case v.Epoch != w.Epoch:
		return v.Epoch > w.Epoch
	case v.Zxid != w.Zxid:
		return v.Zxid > w.Zxid
	default:
		return v.Leader != 0 && (w.Leader == 0 || v.Leader > w.Leader)
	}
}

func best(v, w Vote) Vote {
	if Better(v, w) {
		return v
	}
	return w
}

// sameLeadership compares the votes of servers that have a leader. Their zxids may differ, because each names
// what it knew when it joined (ZOOKEEPER-1732, 1805, 1818).
func sameLeadership(v, w Vote) bool { return v.Leader == w.Leader && v.Epoch == w.Epoch }

// String prints v for traces and log lines.
func (v Vote) String() string {
	if v == (Vote{}) {
		return "nobody"
	}
	return fmt.Sprintf("%d (epoch %d, zxid %s)", v.Leader, v.Epoch, v.Zxid)
}

// State is what a server is doing, as far as an election cares.
type State uint8

// The states. The zero State means that there is no notification.
const (
	_         State = iota
	Looking         // has no leader
	Following       // votes and has a leader
	Leading         // is the leader
	Observing       // has a leader, and does not vote
	numStates
)

// String returns the name that operators know.
func (s State) String() string {
	switch s {
	case Looking:
		return "LOOKING"
	case Following:
		return "FOLLOWING"
	case Leading:
		return "LEADING"
	case Observing:
		return "OBSERVING"
	default:
		return fmt.Sprintf("State(%d)", uint8(s))
	}
}

// Notification is the message of an election. It may be lost, and only the newest one of a sender counts. The
// sender is known from the connection.
type Notification struct {
	State State
	Vote  Vote
	Round uint64 // of the vote; that of the leader, once there is one

	// The first release does not send these.
	Ensemble   uint64 // name of the ensemble that the sender belongs to
	Founding   bool   // the sender belongs to no ensemble yet
	MaybeWiped bool   // the sender's disk may have been wiped
	Serves     bool   // the sender leads, and a quorum follows it
	AsksVote   bool   // the receiver has said that it has no vote, and is a voter in the membership of the sender
}

// hasNoVote reports whether the sender said that it has no vote.
func (n Notification) hasNoVote() bool {
	return n.State == Observing || n.State == Looking && n.Vote == (Vote{})
}

// String prints n for traces and log lines.
func (n Notification) String() string {
	return fmt.Sprintf("%s, votes %s in round %d", n.State, n.Vote, n.Round)
}
