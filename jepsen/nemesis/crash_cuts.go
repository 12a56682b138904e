package nemesis

import (
	"fmt"
	"time"
)

// cutStream lets the leader begin to synchronize a laggard, and breaks their link after the round's
// part of the stream. The result is a hit if the stream got that far.
func (a *attack) cutStream(r *round, c cast) result {
	link := a.Network.(splitter)
	leader, follower := c.pivot[0], c.laggards[0]
	part := max(1, a.sweep.census.stream*int64(r.part)/int64(r.of))
	total := link.Carried(leader, follower) + part
	a.connect(c.pivot, c.laggards)
	link.CutAt(leader, follower, total)
	if !a.await(a.roundLimit(), nil, func() bool { return link.Carried(leader, follower) >= total }) {
		return notReached(fmt.Sprintf("the leader sent less than %d bytes", part))
	}
	a.detail = fmt.Sprintf("cut off during its recovery, after %d of about %d bytes", part, a.sweep.census.stream)
	return result{outcome: hit, handedOver: time.Now()}
}

// cutRecovery cuts a lagging follower off when it has received part of what the leader sends it.
func (a *attack) cutRecovery(r *round) result {
	c, ok := a.prepareRecovery(r, r.kind.laggard)
	if !ok {
		return tooFewWrites
	}
	follower := a.addVictim(c.laggards[0])
	res := a.cutStream(r, c)
	if res.outcome == hit {
		a.connect(c.successors(follower))
		a.awaitWrites()
	}
	return res
}

// cutLeader makes a server discard writes after it was elected with them:
//
//	A has logged y, which nobody else has.
//	B elects A, which is cut off while it synchronizes B.
//	B and C elect a successor, while the clients pause.
//	A rejoins. It must forget y, even if it has put y into a snapshot.
//
// The pause leaves A merely ahead of the successor. Once their histories diverge, a leader may send
// a snapshot instead of having A truncate its log.
func (a *attack) cutLeader(r *round) result {
	c, ok := a.prepareRecovery(r, r.kind.laggard)
	if !ok {
		return tooFewWrites
	}
	leader := a.addVictim(c.pivot[0])
	res := a.cutStream(r, c)
	if res.outcome != hit {
		return res
	}
	a.detail += "; then it rejoined an idle successor"

	a.pauseClients(true)
	a.connect(c.successors(c.laggards[0]))
	if a.NoLeader { // such a server may pass its probe without a quorum
		a.sleep(a.ctx, a.Election)
	}
	if !a.awaitServing(c.witnesses[0]) {
		res.outcome, res.unconfirmed = missed, "the others elected no successor"
	}
	a.connect(c.pivot, c.laggards, c.witnesses)
	a.awaitServing(leader)
	a.pauseClients(false)
	a.awaitWrites()
	return res
}

func (a *attack) pauseClients(on bool) {
	if a.Pause != nil {
		a.Pause(on)
	}
}

func (a *attack) awaitServing(server int) bool {
	return a.await(a.roundLimit(), nil, func() bool { return a.target.Mode(a.ctx, server) != "" })
}
