package election

import (
	"fmt"
	"slices"

	"quoll/zab"
)

// Config is what an Election is made of. All waits are counted in calls of Tick.
type Config struct {
	ID       zab.ServerID
	Ensemble *zab.Ensemble // until SetIdentity names another
	// AcceptNonMembers: notifications of servers outside the ensemble count, too. They may be members of an ensemble that is
	// about to be founded, and this server may be no member itself.
	AcceptNonMembers bool

	// FinalizeTicks is how long a quorum waits for a better vote of a connected voter that has
	// not agreed to it; 0: 2.
	FinalizeTicks int
	// ResendTicks is the first interval between re-sends while nothing new is received; 0: 20. It doubles each
	// time, up to MaxResendTicks; 0: 10 times ResendTicks.
	ResendTicks, MaxResendTicks int
}

// Send is a notification for another server. A newer one for the same server may replace one that
// has not left yet.
type Send struct {
	To zab.ServerID
	N  Notification
}

// Out is what an input asks for. Inputs append to it; the caller resets it.
type Out struct {
	Send []Send

	// Decided is the server to follow, or this server if it must lead; 0: no decision. If the decision fails, call
	// Start, which looks again in a new round.
	Decided zab.ServerID

	// Deserted says that the last decision, which was not confirmed yet, has become impossible: the chosen leader
	// has a better vote, or so many voters have, or are gone, that no quorum is left. The caller leaves the role and calls
	// Start, which saves a time-out (ZOOKEEPER-3109).
	Deserted bool
}

// Reset empties o and keeps its memory.
func (o *Out) Reset() { *o = Out{Send: o.Send[:0]} }

// Election is one server's part in all elections of its process. One goroutine owns it.
type Election struct {
	cfg Config

	state        State // Looking from Start to a decision; zero before the first Start
	own          Vote  // the vote for itself; zero: it does not vote
	vote         Vote  // best of this round, while looking; afterwards that of the leadership
	round        uint64
	highestRound uint64 // highest round this server took part in; round is lower only after joining a leader

	supporters zab.Set // servers with the same vote in this round; of a leader, its followers
	confirmed  bool    // Confirm was called; lost support does not matter any more

	identity Identity

	holdsData zab.Set // servers whose last notification named a history
	connected zab.Set
	*contacts // a pointer, so that Election stays comparable

	finalizing bool // a quorum has the same vote; it waits finalTicks more for a better one
	finalTicks int

	failed      zab.ServerID // leader of the last decision, if that failed; not joined again
	failedTicks int          // for this many ticks

	sinceSent int // ticks since the notification was sent to all
	resend    int // ticks until it is sent again: doubled each time, reset by any news
}

// contacts is what an Election knows about the connected servers.
type contacts struct {
	peers []zab.ServerID // sorted
	// heard is the latest notification of each. It is dropped when the connection changes and at Start.
	heard map[zab.ServerID]Notification
}

// maxRound is far beyond what adding one at a time can reach. A higher one is a fault of the sender.
const maxRound = 1 << 62

// New returns an Election that is not looking yet.
func New(cfg Config) *Election {
	if !cfg.Ensemble.IsMember(cfg.ID) {
		panic(fmt.Sprintf("election: server %d is not in the ensemble", cfg.ID))
	}
	if cfg.FinalizeTicks == 0 {
		cfg.FinalizeTicks = 2
	}
	if cfg.ResendTicks == 0 {
		cfg.ResendTicks = 20
	}
	if cfg.MaxResendTicks == 0 {
		cfg.MaxResendTicks = 10 * cfg.ResendTicks
	}
	return &Election{cfg: cfg, contacts: &contacts{heard: make(map[zab.ServerID]Notification)}}
}

// Identity says to which ensemble a server belongs.
type Identity struct {
	Ensemble    *zab.Ensemble // the membership that this server knows
	Name        uint64        // of the ensemble; 0: this server belongs to none yet, and may found one or join any
	HistoryName uint64        // the name in its history, which other servers compare with theirs
	// Supports: this server votes for others even if it must not vote for itself. They may know it as a voter and need
	// its vote.
	Supports bool
	// MaybeWiped: it may have lost its disk, and with it its promises.
	MaybeWiped bool
	// Configured, if not nil, is the server list in the configuration. This server follows a leader
	// that serves with a quorum of it, even if that leader has another history.
	Configured *zab.Ensemble
}

// SetIdentity sets the standing of this server. Call it before Start.
func (e *Election) SetIdentity(s Identity) { e.cfg.Ensemble, e.identity = s.Ensemble, s }

// Start looks for a leader in a new round. own names this server, its last durable zxid and its current epoch. A server
// that must not vote, because it has lost its disk, passes Vote{}.
func (e *Election) Start(own Vote, out *Out) {
	if own != (Vote{}) && own.Leader != e.cfg.ID {
		panic(fmt.Sprintf("election: server %d starts with a vote for %d", e.cfg.ID, own.Leader))
	}
	if !e.cfg.AcceptNonMembers && !e.cfg.Ensemble.Electable(e.cfg.ID) {
		own = Vote{}
	}
	if e.state > Looking && !e.confirmed {
		// The same leader may fail again at once, and this server would join it again and again.
		e.failed, e.failedTicks = e.vote.Leader, e.cfg.FinalizeTicks
	}
	e.state, e.own, e.confirmed = Looking, own, false
	// Earlier notifications belong to the last election. A claim to lead must be made in this one.
	clear(e.heard)
	e.resend = e.cfg.ResendTicks
	e.enterRound(e.highestRound+1, own, out)
	e.evaluate(out)
	e.check()
}

// enterRound enters a round with a vote and sends it to all.
func (e *Election) enterRound(round uint64, vote Vote, out *Out) {
	e.highestRound, e.round = round, round
	e.setVote(vote, out)
}

func (e *Election) setVote(vote Vote, out *Out) {
	e.vote = vote
	e.finalizing = false
	e.broadcast(out)
}

// Connected says that there is a new connection to id. It may replace an old one without a Disconnected in
// between.
func (e *Election) Connected(id zab.ServerID, out *Out) {
	if !e.cfg.AcceptNonMembers && !e.cfg.Ensemble.IsMember(id) || id == e.cfg.ID {
		return
	}
	if i, found := slices.BinarySearch(e.peers, id); !found {
		e.peers = slices.Insert(e.peers, i, id)
	}
	e.connected.Add(id)
	delete(e.heard, id)
	if e.state != 0 {
		out.Send = append(out.Send, Send{id, e.notification()})
	}
	e.check()
}

// Disconnected says that the connection is gone; nothing that it delivered comes later. The next Tick reacts to it.
func (e *Election) Disconnected(id zab.ServerID) {
	e.connected.Remove(id)
	e.peers = slices.DeleteFunc(e.peers, func(other zab.ServerID) bool { return other == id })
	delete(e.heard, id)
	if e.state == Looking && e.vote.Leader == id {
		e.sinceSent = e.resend // the next Tick gives the vote up
	}
}

// Receive handles a notification. It is dropped if there is no connection to the sender, because then it is a late one
// of an old connection.
func (e *Election) Receive(from zab.ServerID, n Notification, out *Out) {
	ens := e.cfg.Ensemble
	if e.state == 0 || !e.connected.Has(from) {
		return
	}
	if n.State == 0 || n.State >= numStates || n.Round > maxRound {
		return
	}
	if !e.cfg.AcceptNonMembers && n.Vote != (Vote{}) && !ens.Electable(n.Vote.Leader) {
		return // no member of this ensemble has such a vote
	}
	if !e.cfg.AcceptNonMembers && n.State == Looking && !ens.Electable(from) {
		n.Vote = Vote{}
	}
	news := n != e.heard[from]
	if news {
		e.resend = e.cfg.ResendTicks
	}
	e.heard[from] = n
	if n.Ensemble != 0 {
		e.holdsData.Add(from)
	} else {
		e.holdsData.Remove(from)
	}
	switch {
	case e.state != Looking:
		e.answer(from, n, out)
	case n.State == Looking && e.otherEnsemble(n):
		e.compareOther(from, n, news, out)
	case n.State == Looking:
		e.compare(from, n, news, out)
	}
	if e.state == Looking {
		e.evaluate(out)
	}
	e.check()
}

// answer handles a notification while this server has a leader. It names the leader to a server that looks for one, and
// checks whether the decision is still possible.
func (e *Election) answer(from zab.ServerID, n Notification, out *Out) {
	if n.State == Looking {
		out.Send = append(out.Send, Send{from, e.notification()})
	}
	if n.State == Leading && from == e.vote.Leader && from == n.Vote.Leader && n.Vote.Epoch > e.vote.Epoch {
		// The leader serves already, while this server may still copy its snapshot. Its vote must equal the leader's, or
		// other servers could not join because of the two. A lower epoch is from an old notification.
		e.announce(n.Vote.Epoch, e.state, out)
	}
	if e.lostSupport(from, n) {
		out.Deserted = true
	}
}

// compare handles the notification of another server that looks for a leader. Both must get to the same round and the
// same vote.
func (e *Election) compare(from zab.ServerID, n Notification, news bool, out *Out) {
	if from == e.vote.Leader && e.isNoCandidate(n) {
		e.sinceSent = e.resend // the next Tick gives the vote up
	}
	if !e.votes() || n.Vote == (Vote{}) {
		return // a server without a vote joins later and does not change the round of the voters
	}
	switch {
	case n.Vote.Leader == e.cfg.ID && e.own == (Vote{}) && n.Round > e.round:
		e.enterRound(n.Round, Vote{}, out) // this server cannot lead; the sender gives its vote up only after an answer in its own round
	case n.Vote.Leader == e.cfg.ID && e.own == (Vote{}):
		if news {
			out.Send = append(out.Send, Send{from, e.notification()})
		}
	case n.Vote.Leader == e.cfg.ID && n.Vote != e.own && n.Round >= e.round:
		// The sender has the vote of this server from before its restart. Only a new round replaces it.
		e.enterRound(n.Round+1, e.own, out)
	case n.Round > e.round:
		// Only this server's own vote is kept. Others must repeat theirs in the new round, or a server that died in the
		// old one could win.
		e.enterRound(n.Round, best(n.Vote, e.own), out)
	case n.Round == e.round && Better(n.Vote, e.vote):
		e.setVote(n.Vote, out)
	case e.vote == (Vote{}): // this server only supports others, so it takes over their round
		e.round = n.Round
		e.setVote(n.Vote, out)
	case n.Round < e.round || Better(e.vote, n.Vote):
		// The sender cannot know the vote of this server, or it would have the same.
		out.Send = append(out.Send, Send{from, e.notification()})
	}
}

// compareOther handles the notification of a server that belongs to no ensemble or to another one. Its vote does not
// change the vote of this server. It may be a member that was away when the ensemble was founded, so this server enters its
// round and sends it its vote, once.
func (e *Election) compareOther(from zab.ServerID, n Notification, news bool, out *Out) {
	switch {
	case !n.Founding || !e.votes():
	case n.Vote.Leader == e.cfg.ID && e.own != (Vote{}) && n.Vote != e.own && n.Round >= e.round:
		e.enterRound(n.Round+1, e.own, out) // as in compare
	case n.Round > e.round:
		e.enterRound(n.Round, e.own, out)
	case news && (n.Round < e.round || n.Vote != e.vote):
		out.Send = append(out.Send, Send{from, e.notification()})
	}
}

// Tick says that a tick has passed. It has an effect only while looking.
func (e *Election) Tick(out *Out) {
	if e.state != Looking {
		return
	}
	e.finalTicks--
	e.failedTicks--
	if e.sinceSent++; e.sinceSent >= e.resend {
		e.repeat(out)
	}
	e.evaluate(out)
	e.check()
}

// repeat sends the vote again, because notifications may be lost. A vote for a server that is gone, or does not want to
// lead, is given up. That needs a new round, because in the old one it stays the best vote. If that server is alive after
// all, other servers will name it again.
func (e *Election) repeat(out *Out) {
	e.resend = min(2*e.resend, e.cfg.MaxResendTicks)
	leader := e.vote.Leader
	gone := !e.connected.Has(leader) || e.isNoCandidate(e.heard[leader])
	if e.vote != e.own && gone {
		e.enterRound(e.highestRound+1, e.own, out)
		return
	}
	e.broadcast(out)
}

// evaluate makes a decision if it is possible. It uses the newest notifications of all servers, so their order does not
// matter and none is lost while it waits.
func (e *Election) evaluate(out *Out) {
	if leader := e.established(); leader != 0 {
		claim := e.heard[leader]
		e.decide(claim.Vote, claim.Round, out)
		return
	}
	if claim := e.heard[e.vote.Leader]; e.cfg.AcceptNonMembers && e.votes() && e.claimsToLead(claim) {
		e.decide(claim.Vote, claim.Round, out) // it knows the membership, which this server may not
		return
	}
	if !e.elected() || e.startsHistory() && e.historyKnown() {
		e.finalizing = false
		return
	}
	if !e.finalizing {
		e.finalizing, e.finalTicks = true, e.cfg.FinalizeTicks
	}
	if e.finalTicks <= 0 || e.unanimous() {
		e.decide(e.vote, e.round, out)
	}
}

// startsHistory reports whether the vote is for a server without a history, which would start a new one.
func (e *Election) startsHistory() bool {
	return e.cfg.AcceptNonMembers && e.vote.Epoch == 0 && e.vote.Zxid == 0
}

func (e *Election) decide(vote Vote, round uint64, out *Out) {
	e.vote, e.round = vote, round
	e.highestRound = max(e.highestRound, round)
	switch {
	case vote.Leader == e.cfg.ID:
		e.state = Leading
	case e.votes():
		e.state = Following
	default:
		e.state = Observing // a server without a vote, too, until Confirm
	}
	out.Decided = vote.Leader
	e.broadcast(out)
}

// Confirm says that the decision was successful: this server serves in state, in the established epoch. From now on its
// vote names that epoch, so that all servers of the leadership have equal votes, whatever each knew when it decided
// (ZOOKEEPER-1732). The vote is sent to all, because a server that could not join by the unequal votes would wait for
// the next re-send.
func (e *Election) Confirm(state State, epoch zab.Epoch, out *Out) {
	if e.state == Looking || state == Looking {
		panic(fmt.Sprintf("election: server %d confirms while looking", e.cfg.ID))
	}
	e.confirmed = true
	e.announce(epoch, state, out)
	e.check()
}

// announce sends the state and the epoch of the leadership to all, if they have changed.
func (e *Election) announce(epoch zab.Epoch, state State, out *Out) {
	before := e.notification()
	e.vote.Epoch, e.state = epoch, state
	if e.notification() != before {
		e.broadcast(out)
	}
}

// Vote returns the vote that this server sends to others: zero while it looks and does not vote.
func (e *Election) Vote() Vote { return e.notification().Vote }

// Round returns the round of that vote.
func (e *Election) Round() uint64 { return e.round }

// State returns what this server is doing.
func (e *Election) State() State { return e.state }

func (e *Election) notification() Notification {
	n := Notification{State: e.state, Vote: e.vote, Round: e.round, Ensemble: e.identity.HistoryName}
	if e.cfg.AcceptNonMembers {
		n.Founding, n.MaybeWiped, n.Serves = e.identity.Name == 0, e.identity.MaybeWiped, e.confirmed && e.state == Leading
	}
	return n
}

func (e *Election) broadcast(out *Out) {
	e.sinceSent = 0
	n := e.notification()
	for _, id := range e.peers {
		n.AsksVote = e.state == Looking && e.identity.Name != 0 && e.cfg.Ensemble.IsVoter(id) && e.heard[id].hasNoVote()
		out.Send = append(out.Send, Send{id, n})
	}
}

// votes reports whether this server has a vote.
func (e *Election) votes() bool { return e.own != (Vote{}) || e.identity.Supports }

// check panics when an invariant is broken.
func (e *Election) check() {
	ens := e.cfg.Ensemble
	switch {
	case e.round > e.highestRound:
		panic(fmt.Sprintf("election: round %d is past %d", e.round, e.highestRound))
	case e.state == Looking && Better(e.own, e.vote):
		panic(fmt.Sprintf("election: %v was given up for %v", e.own, e.vote))
	case !e.cfg.AcceptNonMembers && e.vote != (Vote{}) && !ens.Electable(e.vote.Leader):
		panic(fmt.Sprintf("election: the vote is for %v, which cannot lead", e.vote))
	case e.state == Leading && e.vote.Leader != e.cfg.ID:
		panic(fmt.Sprintf("election: server %d leads by a vote for %v", e.cfg.ID, e.vote))
	}
}
