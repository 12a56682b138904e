package ops

import (
	"fmt"
	"slices"

	"quoll/transport/fourletter"
	"quoll/transport/metrics"
	"quoll/zab"
)

// peerMetrics reports the connections to the other members.
func (s *Service) peerMetrics(r *Role) []metrics.Metric {
	if s.links == nil {
		return nil
	}
	up := metrics.NewLabelled("quoll_peer_up",
		"0 if the election or quorum channel to a member is down or blocked, otherwise 1.", "server,channel")
	roundTrip := metrics.NewLabelled("quoll_peer_round_trip_seconds",
		"The shortest recent round trip to a member.", "server,channel")
	errorAge := metrics.NewLabelled("quoll_peer_error_age_seconds",
		"Time since the last error on a channel, with its cause.", "server,channel,cause")
	lag := metrics.NewLabelled("quoll_learner_lag_seconds",
		"On the leader: how far a follower or observer is behind, including one round trip.", "server")
	overflow := metrics.NewLabelled("quoll_learner_overflow_bytes_total",
		"On the leader: bytes of transactions that a follower or observer was too far behind to get from memory.", "server")
	overflow.Kind = metrics.CounterKind
	roundTrip.Decimal = true
	errorAge.Decimal = true
	lag.Decimal = true

	add := func(labels string, c *fourletter.Channel) {
		up.Set(labels, oneIf(!c.Failed()))
		if c.RoundTripMs > 0 {
			roundTrip.Set(labels, c.RoundTripMs/1000)
		}
		if c.Cause != "" {
			errorAge.Set(labels+"_"+c.Cause, float64(c.ErrorAgeMs)/1000)
		}
	}

	all := s.peers(r)
	for i := range all {
		p := &all[i]
		add(fmt.Sprint(p.ID, "_election"), &p.Election)
		add(fmt.Sprint(p.ID, "_quorum"), &p.Quorum)
		if p.LagMs != nil {
			lag.Set(fmt.Sprint(p.ID), *p.LagMs/1000)
			overflow.Set(fmt.Sprint(p.ID), float64(s.links.Status(zab.MakeServerID(p.ID)).OverflowBytes))
		}
	}

	lost := metrics.NewGauge("quoll_redundancy_lost",
		"1 if the voters that this voter reaches on both ports would not survive one more failure.",
		int64(oneIf(redundancyLost(s.ensembleOf(r), s.cfg.MyID, r, all))))
	return []metrics.Metric{up, roundTrip, errorAge, lag, overflow, lost}
}

func oneIf(ok bool) float64 {
	if ok {
		return 1
	}
	return 0
}

// redundancyLost reports whether a single failure that the whole ensemble would survive leaves no
// quorum among the voters that self can rely on.
func redundancyLost(e *zab.Ensemble, self zab.ServerID, r *Role, peers []fourletter.Peer) bool {
	var voters, usable zab.Set
	for _, id := range e.Voters() {
		voters.Add(id)
	}
	usable.Add(self)
	for i := range peers {
		p := &peers[i]
		id := zab.MakeServerID(p.ID)
		if !p.Election.Failed() && !p.Quorum.Failed() && (p.LagMs == nil || r.synced(id)) {
			usable.Add(id)
		}
	}
	return e.IsVoter(self) && slices.ContainsFunc(e.Voters(), func(id zab.ServerID) bool {
		all, left := voters, usable
		all.Remove(id)
		left.Remove(id)
		return e.Quorum(all) && !e.Quorum(left)
	})
}
