package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/fourletter"
	"quoll/transport/peers"
)

// connected is ensemble with replies to diag. Server 1 leads, and the last ones are observers.
func connected(voters, observers int) []Server {
	all := ensemble(voters + observers)
	for i := range all {
		s := &all[i]
		set(s, "quorum_size", voters)
		s.Diagnosis = &fourletter.Diagnosis{ID: uint64(i + 1), History: "a", Zxid: 1, MayVote: true}
		if i >= voters {
			s.Mode = "observer"
		}
		for j := range all {
			if j < voters {
				s.Diagnosis.Voters = append(s.Diagnosis.Voters, uint64(j+1))
			}
			up := fourletter.Channel{State: fourletter.ChannelUp, RoundTripMs: 0.2}
			p := fourletter.Peer{ID: uint64(j + 1), Observer: j >= voters, Leads: j == 0, Election: up, Quorum: up}
			if i == 0 {
				p.LagMs = new(0.3)
			}
			if j != i {
				s.Diagnosis.Peers = append(s.Diagnosis.Peers, p)
			}
		}
	}
	return all
}

func view(s []Server, from, to int) *fourletter.Peer { return peerOf(&s[from-1], uint64(to)) }

func failing(state fourletter.ChannelState, cause string, ms int64) fourletter.Channel {
	return fourletter.Channel{State: state, FailedMs: ms, Cause: cause, Failing: true}
}

// cut breaks the election channels between all the given servers.
func cut(s []Server, cause string, ids ...int) {
	for _, a := range ids {
		for _, b := range ids {
			if a != b {
				view(s, a, b).Election = failing(fourletter.ChannelDown, cause, peers.LastingFailureMs)
			}
		}
	}
}

func blockPeerPort(s []Server, to int, from ...int) {
	for _, id := range from {
		view(s, id, to).Quorum = failing(fourletter.ChannelBlocked, "timeout", peers.LastingFailureMs)
	}
}

func stopServing(s []Server, ids ...int) {
	for _, id := range ids {
		s[id-1] = Server{Name: s[id-1].Name, State: Idle, Diagnosis: s[id-1].Diagnosis}
	}
}

func onlyFinding(t *testing.T, s []Server) Finding {
	t.Helper()
	all := Examine(s, s)
	require.Len(t, all, 1, found(all))
	return all[0]
}

func TestLatentFaults(t *testing.T) {
	for _, c := range []struct {
		name   string
		voters int
		fault  func(s []Server)
		want   Problem
		fact   string
	}{
		{
			"all election ports", 3, func(s []Server) { cut(s, "timeout", 1, 2, 3) }, ElectionWouldFail,
			"the next election would fail: server 1 cannot connect to the election port of server 2: timeout",
		},
		{"between the followers", 3, func(s []Server) { cut(s, "timeout", 2, 3) }, ElectionWouldFail, "server 2 cannot connect"},
		{"to the leader", 3, func(s []Server) { cut(s, "timeout", 1, 3) }, PeerUnreachable, "of server 3"},
		{"one pair of five", 5, func(s []Server) { cut(s, "timeout", 2, 3) }, PeerUnreachable, "of server 3"},
		{"an observer", 3, func(s []Server) { cut(s, "timeout", 2, 4) }, PeerUnreachable, "of server 4"},
		{"one direction", 3, func(s []Server) {
			cut(s, "DNS", 2, 3)
			view(s, 2, 3).Election.Failing = false
		}, ElectionWouldFail, "server 3 cannot connect to the election port of server 2: DNS"},
		{"one peer port", 3, func(s []Server) { blockPeerPort(s, 3, 1, 2) }, PeerUnreachable, "to the peer port of server 3: timeout"},
		{"both peer ports", 3, func(s []Server) {
			blockPeerPort(s, 3, 2)
			blockPeerPort(s, 2, 3)
		}, ElectionWouldFail, "peer port"},
		{"weights", 5, func(s []Server) {
			cut(s, "timeout", 2, 3)
			for i, weight := range []int{1, 1, 1, 0, 0} {
				s[0].Diagnosis.Weights = append(s[0].Diagnosis.Weights, fourletter.Weight{ID: uint64(i + 1), Group: 1, Weight: weight})
			}
		}, ElectionWouldFail, "server 2 cannot connect"},
	} {
		s := connected(c.voters, 1)
		c.fault(s)
		f := onlyFinding(t, s)
		require.Equal(t, c.want, f.Problem, c.name)
		require.Contains(t, f.Fact, c.fact, c.name)
		require.Empty(t, Examine(connected(c.voters, 1), s), "%s: it is in one sample only", c.name)
	}
}

func TestNoFalseAlarms(t *testing.T) {
	for name, change := range map[string]func(s []Server){
		"healthy":   func([]Server) {},
		"observers": func(s []Server) { cut(s, "timeout", 4, 5) },
		"just restarted": func(s []Server) {
			cut(s, "connection refused", 2, 3)
			view(s, 3, 2).Election.FailedMs = peers.LastingFailureMs - 1
		},
		"a peer that does not know the server yet": func(s []Server) {
			cut(s, "connection refused", 2, 3)
			s[2].Diagnosis.Peers = nil
		},
		"one failed probe": func(s []Server) {
			view(s, 2, 3).Quorum = failing(fourletter.ChannelBlocked, "timeout", peers.LastingFailureMs-1)
		},
		"no diagnosis": func(s []Server) { s[0].Diagnosis = nil },
	} {
		s := connected(3, 2)
		change(s)
		require.Empty(t, found(Examine(s, s)), name)
	}
}

func TestStoppedServerIsOneFinding(t *testing.T) {
	s := connected(3, 0)
	cut(s, "connection refused", 1, 3)
	cut(s, "connection refused", 2, 3)
	view(s, 1, 3).Quorum.State = fourletter.ChannelDown
	lost(&s[2], Unreachable, "connection refused")
	require.Equal(t, ServerUnreachable, onlyFinding(t, s).Problem)
}

func TestRefusalsAreNamed(t *testing.T) {
	for cause, remedy := range map[string]string{
		"expired certificate": "^renew", "wrong cluster": "quoll.clusterName", "authentication": "JAAS",
		"two copies": "old host",
	} {
		s := connected(3, 0)
		cut(s, cause, 1, 3)
		cut(s, cause, 2, 3)
		stopServing(s, 3)
		alone := onlyFinding(t, s)
		cut(s, cause, 1, 2)
		stopServing(s, 1, 2)
		for i, f := range []Finding{alone, onlyFinding(t, s), onlyFinding(t, s[:1])} {
			require.Equal(t, i == 0, f.Problem == NotServing)
			require.Contains(t, f.Fact, cause)
			require.Regexp(t, remedy, f.Remedy)
			require.NotRegexp(t, "firewall|ports", f.Remedy)
		}
	}
}

func TestFollowerWithoutALeaseIsNotSentToTheFirewall(t *testing.T) {
	s := connected(3, 0)
	view(s, 3, 1).Election.RoundTripMs = 900
	stopServing(s, 3)
	f := onlyFinding(t, s)
	require.Contains(t, f.Meaning, "900 ms")
	require.Contains(t, f.Remedy, "tickTime")
}

func TestOverdueLeaseIsNotAMissingLeader(t *testing.T) {
	s := connected(3, 0)
	view(s, 3, 1).Election.RoundTripMs = 200
	stopServing(s, 3)
	require.Equal(t, NoQuorum, onlyFinding(t, s[2:]).Problem)
	s[2].LeaseRefuses = true
	for _, f := range []Finding{onlyFinding(t, s), onlyFinding(t, s[2:])} {
		require.Equal(t, NotServing, f.Problem)
		require.Contains(t, f.Fact, "its lease")
		require.Contains(t, f.Meaning, "200 ms")
		require.Contains(t, f.Remedy, "raise tickTime")
	}
}

func TestObserverIsToldAboutItsOwnConnections(t *testing.T) {
	s := connected(3, 1)
	blockPeerPort(s, 2, 4)
	f := onlyFinding(t, s)
	require.Equal(t, PeerUnreachable, f.Problem)
	require.Contains(t, f.Meaning, "an observer stops serving")
	require.Contains(t, f.Remedy, "from the observers")

	blockPeerPort(s, 2, 3)
	f = onlyFinding(t, s)
	require.Contains(t, f.Meaning, "fewer failures")
	require.Contains(t, f.Remedy, "between all voters")

	s = connected(3, 1)
	blockPeerPort(s, 1, 4)
	stopServing(s, 4)
	require.Contains(t, onlyFinding(t, s).Remedy, "from the observers")
}

func TestOutageNamesThePeerPort(t *testing.T) {
	s := connected(2, 0)
	blockPeerPort(s, 1, 2)
	blockPeerPort(s, 2, 1)
	stopServing(s, 1, 2)
	require.Contains(t, onlyFinding(t, s).Fact, "no quorum: server 1 cannot connect to the peer port of server 2: timeout")
}

func TestDistanceIsNotOverload(t *testing.T) {
	observer := func(roundTrip, lag float64, latencyMs int) []Server {
		s := connected(3, 1)
		view(s, 1, 4).Election.RoundTripMs, view(s, 1, 4).LagMs = roundTrip, &lag
		view(s, 4, 1).Election.RoundTripMs = roundTrip
		set(&s[3], "p99_updatelatency", latencyMs, "p99_queue_write_stage_us", 990*latencyMs)
		return s
	}
	s := observer(200, 200, 390)
	require.Empty(t, found(Examine(s, s)))
	require.Len(t, Distances(s), 1)
	require.Contains(t, Distances(s)[0], "the round trip to the leader is 200 ms")

	s = observer(0.2, 0.3, 230)
	require.Contains(t, onlyFinding(t, s).Remedy, "faster CPUs")
	require.Empty(t, Distances(s))

	f := onlyFinding(t, observer(200, 800, 900))
	require.Contains(t, f.Meaning, "backlog. Distance explains 200 ms")
	require.NotContains(t, f.Remedy, "CPU")

	s = observer(200, 200, 410)
	set(&s[3], "p99_queue_write_stage_us", 210_000, "p99_apply_write_stage_us", 190_000)
	require.Contains(t, onlyFinding(t, s).Meaning, "applying writes")
}

func TestOnlyTheNearestQuorumCounts(t *testing.T) {
	s := connected(3, 0)
	set(&s[0], "p99_updatelatency", 160, "p99_quorum_write_stage_us", 155_000)
	view(s, 1, 3).Election.RoundTripMs = 150
	require.Contains(t, onlyFinding(t, s).Meaning, "waiting for a quorum")
	view(s, 1, 2).Election.RoundTripMs = 140
	require.Empty(t, found(Examine(s, s)))
	require.Contains(t, Distances(s)[0], "to a quorum is 140 ms")
}
