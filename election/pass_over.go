package election

import (
	"slices"

	"quoll/zab"
)

// The best vote wins only if a quorum can reach its candidate, and the winner leads only if its peer
// port and its disk work. This file keeps a candidate that fails in either way from blocking the
// others. It is passed over until a quorum has been looking for a while without electing another.
// Every server keeps its own account, because a candidate that is frozen or keeps crashing does
// not. A server that passes itself over stands back: it only votes for others.

// setback is what a server holds against a candidate since it last served.
type setback struct {
	waited    int // for how long a vote for it has held up the election; see blame
	ticksLeft int // until it is no longer passed over
	times     int // it was passed over
	patience  int // ticks for which ticksLeft may pause; see hasSupporters

	lackedVotes bool // it was passed over only because no quorum voted for it; see lacksOnlyThisVote
}

// rejoin spaces out the attempts to join a leader.
type rejoin struct {
	round   uint64 // in which that leader was elected
	retries int
}

// PassOver keeps this server from voting for a candidate, which may be itself, until a quorum of
// the voters has been looking for the given number of ticks in all. A candidate that was passed over
// before waits StallTicks longer. Call it before Start; Confirm ends its effect.
func (e *Election) PassOver(id zab.ServerID, ticks int) {
	times := e.setbacks[id].times
	if times > 0 {
		ticks += e.cfg.StallTicks
	}
	e.setSetback(id, setback{ticksLeft: ticks, times: times + 1})
}

// PassOverTicks returns for how long to pass over a candidate that has failed: long enough for the
// election to get past all the others that may be broken.
func (e *Election) PassOverTicks() int {
	return e.cfg.StallTicks * max(1, (len(e.cfg.Ensemble.Voters())-1)/2)
}

func (e *Election) setSetback(id zab.ServerID, s setback) {
	if e.setbacks == nil {
		e.setbacks = map[zab.ServerID]setback{}
	}
	e.setbacks[id] = s
}

// candidacy returns this server's vote for itself, or the zero Vote if it is not a candidate.
func (e *Election) candidacy() Vote {
	// Only its vote shows that a server without an identity holds data, which keeps empty servers
	// from bootstrapping.
	dataWithoutIdentity := e.cfg.AcceptNonMembers && e.identity.HistoryID == 0 && e.history.Zxid != 0
	if e.setbacks[e.cfg.ID].ticksLeft > 0 && !dataWithoutIdentity {
		return Vote{}
	}
	return e.history
}

// tickSetbacks begins and ends passing over. Either takes a new round, in which all vote again.
func (e *Election) tickSetbacks(out *Out) {
	changed := false
	if own := e.setbacks[e.cfg.ID]; own.ticksLeft > 0 && own.times == 1 && e.favouriteLost() {
		e.setSetback(e.cfg.ID, setback{times: own.times})
		changed = true
	}

	if e.quorumWith(func(id zab.ServerID) bool { return e.received[id].State == Looking }) {
		for id, s := range e.setbacks {
			switch {
			case s.ticksLeft > 0 && s.lackedVotes && e.lacksOnlyThisVote(id):
				s.ticksLeft, changed = 0, true
			case s.ticksLeft > 0 && s.patience > 0 && e.hasSupporters(id):
				s.patience--
			default:
				changed = changed || s.ticksLeft == 1
				s.ticksLeft = max(s.ticksLeft-1, 0)
			}
			e.setbacks[id] = s
		}
	}

	if candidate := e.vote.Leader; e.heldUp() {
		s := e.setbacks[candidate]
		s.waited += e.blame(candidate)
		e.setSetback(candidate, s)
		if timeout := e.cfg.StallTicks << min(s.times, 16); s.waited > fullBlame*timeout { // the links may be slow
			e.PassOver(candidate, e.PassOverTicks())
			s = e.setbacks[candidate]
			s.patience = 2 * (timeout - e.cfg.StallTicks) // covers a supporter's next timeout, with ticksLeft
			s.lackedVotes = !e.elected()
			e.setSetback(candidate, s)
			changed = true
		}
	}

	if changed {
		e.own = e.candidacy()
		e.enterRound(e.highestRound+1, e.own, out)
	}
}

// hasSupporters reports whether a quorum could form without a candidate, but another voter still votes
// for it. Unless this server waits for that one's timeout, the two may pass the candidate over in
// turn, and never at the same time.
func (e *Election) hasSupporters(candidate zab.ServerID) bool {
	available := func(id zab.ServerID) bool {
		n := e.received[id]
		return id != candidate && n.State == Looking && !n.hasNoVote()
	}
	supports := func(id zab.ServerID) bool { return available(id) && e.received[id].Vote.Leader == candidate }
	return slices.ContainsFunc(e.cfg.Ensemble.Voters(), supports) && e.quorumWith(available)
}

// lacksOnlyThisVote reports whether a candidate would win this round if this server voted for it. Unless
// it then does, two servers that the candidate needs may pass it over in turn, each for lack of the other.
func (e *Election) lacksOnlyThisVote(candidate zab.ServerID) bool {
	supports := func(id zab.ServerID) bool {
		n := e.received[id]
		counts := e.allConnected() || !e.needsAllVoters(n)
		return counts && n.State == Looking && n.Round == e.round && n.Vote.Leader == candidate
	}
	return supports(candidate) && e.quorumWith(supports)
}

// fullBlame is the unit of setback.waited: one tick for which a candidate holds up the election.
const fullBlame = 3

// blame returns how much this tick counts against a candidate. One that votes for a better candidate
// is itself held up, and gets half as long again to pass that one over. With equal timeouts, it would
// lose its supporters whenever it became available.
func (e *Election) blame(candidate zab.ServerID) int {
	if n := e.received[candidate]; n.State == Looking && Better(n.Vote, e.vote) {
		return fullBlame - 1
	}
	return fullBlame
}

// heldUp reports whether a quorum could form without the candidate that this server votes for. It
// leaves out the servers that vote for a better one, because they are held up by that candidate.
func (e *Election) heldUp() bool {
	if e.cfg.StallTicks == 0 || e.vote == (Vote{}) || e.vote.Leader == e.cfg.ID {
		return false
	}
	return e.quorumWith(func(id zab.ServerID) bool {
		n := e.received[id]
		switch {
		case id == e.vote.Leader:
			return false
		case n.State == Leading, n.State == Following: // it has decided for a worse vote and needs this server
			return Better(e.vote, n.Vote) && n.Vote.Leader != e.vote.Leader
		default:
			return n.State == Looking && !n.hasNoVote() && !Better(n.Vote, e.vote)
		}
	})
}

// quorumWith reports whether this server and the voters that meet a condition can elect a leader.
func (e *Election) quorumWith(meets func(zab.ServerID) bool) bool {
	var servers zab.Set
	servers.Add(e.cfg.ID)
	for _, id := range e.cfg.Ensemble.Voters() {
		if meets(id) {
			servers.Add(id)
		}
	}
	return e.cfg.Ensemble.Elects(servers)
}

// maySupport reports whether this server may adopt a vote. The candidate counts only the votes that
// reach it, and discovery rejects a server whose history is more recent than the candidate's.
func (e *Election) maySupport(v Vote) bool {
	if v.Leader == e.cfg.ID {
		return true
	}
	reachable := e.cfg.StallTicks == 0 || e.connected.Has(v.Leader)
	ahead := Better(Vote{Epoch: e.history.Epoch, Zxid: e.history.Zxid}, Vote{Epoch: v.Epoch, Zxid: v.Zxid})
	return reachable && e.setbacks[v.Leader].ticksLeft == 0 && (!ahead || e.own == e.history)
}

// rejoinDelay returns for how many ticks to avoid the leader that this server has just left. It
// doubles while this server keeps failing to join the same one.
func (e *Election) rejoinDelay() int {
	if e.cfg.StallTicks == 0 {
		return e.cfg.FinalizeTicks
	}
	if e.vote.Leader != e.failed || e.round != e.rejoin.round {
		e.rejoin = rejoin{round: e.round}
	}
	ticks := min(e.cfg.FinalizeTicks<<e.rejoin.retries, 3*e.cfg.StallTicks)
	e.rejoin.retries = min(e.rejoin.retries+1, 16)
	if e.suspects { // that leader may not know yet that it has lost its quorum
		return max(ticks, e.cfg.StallTicks)
	}
	return ticks
}
