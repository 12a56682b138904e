package election_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/election"
	"quoll/zab"
)

// guest is connected, but is no member.
const guest = 9

// looksAmongThree returns server 1 of three voters, in its first round.
func looksAmongThree(t *testing.T) (*election.Election, *election.Out) {
	ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1, 2, 3}})
	require.NoError(t, err)
	e, out := election.New(shipped.config(1, ensemble)), new(election.Out)
	e.SetIdentity(identity(ensemble, 1, true, false))
	for _, id := range []zab.ServerID{2, 3, guest} {
		e.Connected(id, out)
	}
	e.Start(election.Vote{Leader: 1, Epoch: 4}, out)
	return e, out
}

// says returns a notification from the common history, with a vote at the given position.
func says(state election.State, leader zab.ServerID, epoch zab.Epoch, counter uint64) election.Notification {
	vote := election.Vote{Leader: leader, Epoch: epoch, Zxid: zab.MakeZxid(epoch, counter)}
	return election.Notification{State: state, Vote: vote, Round: 1, HistoryID: commonIdentity}
}

// suspectsThree returns server 1, which has served under server 3 in epoch 5 and now suspects it.
func suspectsThree(t *testing.T) (*election.Election, *election.Out) {
	e, out := looksAmongThree(t)
	claim := says(election.Leading, 3, 5, 0)
	claim.Serves = true
	e.Receive(3, claim, out)
	e.Confirm(election.Following, 5, out)
	e.Suspect(true, out)
	out.Reset()
	return e, out
}

func wiped(n election.Notification) election.Notification {
	n.MaybeWiped = true
	return n
}

func foreign(n election.Notification) election.Notification {
	n.HistoryID++
	return n
}

// R37. The leader's watermark is 5:10.
func TestOneNotificationEndsARole(t *testing.T) {
	abstains := election.Notification{State: election.Looking, Round: 2, HistoryID: commonIdentity}
	standsBack := abstains
	standsBack.StandsBack = true
	for _, c := range []struct {
		name     string
		from     zab.ServerID
		n        election.Notification
		obsolete bool
	}{
		{"the leader has restarted", 3, says(election.Looking, 3, 5, 10), true},
		{"the leader stands back", 3, standsBack, true},
		{"the leader follows another", 3, says(election.Following, 2, 5, 0), true},
		{"the leader has a later epoch", 3, says(election.Leading, 3, 6, 0), true},
		{"a voter has a later epoch", 2, says(election.Leading, 2, 6, 0), true},

		{"the leader still leads", 3, says(election.Leading, 3, 5, 0), false},
		{"a voter is looking", 2, says(election.Looking, 2, 5, 10), false},
		{"a copy knows that it is outdated", 3, wiped(says(election.Looking, 2, 5, 10)), false},
		{"a copy is below the watermark", 3, says(election.Looking, 3, 5, 9), false},
		{"a copy follows a former leader", 3, says(election.Following, 2, 4, 0), false},
		{"a copy has no vote", 3, abstains, false},
		{"the leader's ID has another history", 3, foreign(says(election.Looking, 3, 6, 0)), false},
		{"a wiped voter has a later epoch", 2, wiped(says(election.Looking, 2, 6, 0)), false},
		{"another history has a later epoch", 2, foreign(says(election.Leading, 2, 6, 0)), false},
		{"a guest has a later epoch", guest, says(election.Leading, guest, 6, 0), false},
	} {
		e, out := suspectsThree(t)
		e.Receive(c.from, c.n, out)
		require.Equal(t, c.obsolete, e.Obsolete(5, zab.MakeZxid(5, 10)), c.name)
	}
}

// R37.
func TestCandidateMayDecideLaterThanItsSupporters(t *testing.T) {
	e, out := looksAmongThree(t)
	n := says(election.Looking, 3, 4, 1)
	e.Receive(2, n, out)
	e.Receive(3, n, out)
	require.Equal(t, election.Following, e.State())
	require.False(t, e.Obsolete(0, 0))

	n.State = election.Leading
	e.Receive(3, n, out)
	require.False(t, e.Obsolete(0, 0))

	n.Round++
	e.Receive(3, n, out)
	require.True(t, e.Obsolete(0, 0), "it has been elected again")
}

// R38.
func TestWhosePreVoteCounts(t *testing.T) {
	empty := election.Notification{State: election.Looking, Vote: election.Vote{Leader: 2}, Round: 1, Unestablished: true}
	for _, c := range []struct {
		name   string
		n      election.Notification
		counts bool
	}{
		{"voter", says(election.Looking, 2, 5, 1), true},
		{"new voter", empty, true},
		{"wiped disk", wiped(empty), false},
		{"outdated disk", wiped(says(election.Looking, 2, 5, 1)), false},
		{"another history", foreign(says(election.Looking, 2, 5, 1)), false},
	} {
		e, out := suspectsThree(t)
		e.Receive(2, c.n, out)
		require.Equal(t, c.counts, e.Abandoned(), c.name)
	}
}

// R38. Two servers that suspect would reply to each other for ever.
func TestPreVoteAgainstAFormerLeaderGetsAReply(t *testing.T) {
	preVote := says(election.Following, 2, 4, 0)
	preVote.Suspects = true
	for suspects, replies := range map[bool]int{false: 1, true: 0} {
		e, out := suspectsThree(t)
		e.Suspect(suspects, out)
		out.Reset()
		e.Receive(2, preVote, out)
		require.Len(t, out.Send, replies)
	}
}

// R40.
func TestVoterDoesNotJoinALeaderThatSuspects(t *testing.T) {
	for suspects, decided := range map[bool]zab.ServerID{false: 3, true: 0} {
		e, out := looksAmongThree(t)
		claim := says(election.Leading, 3, 5, 0)
		claim.Serves, claim.Suspects = true, suspects
		e.Receive(3, claim, out)
		require.Equal(t, decided, out.Decided)
	}
}
