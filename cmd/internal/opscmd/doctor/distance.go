package doctor

import (
	"cmp"
	"fmt"
	"slices"

	"quoll/transport/fourletter"
	"quoll/zab"
)

// distance is the part of a write's latency that the layout of the ensemble dictates, in ms. It is
// measured on the election channels, which carry no data and so show neither load nor disks.
type distance struct {
	toLeader float64 // round trip; 0 on the leader
	toQuorum float64 // round trip from the leader to its nearest quorum
	backlog  float64 // the leader's figure for this server's lag, less the round trip
}

func (d distance) total() float64 { return d.toLeader + d.toQuorum }

// distanceOf returns what the members know about the distances of a write through s.
func distanceOf(s *Server, members []Server) (d distance) {
	for _, p := range peersOf(s) {
		if p.Leads {
			d.toLeader = max(p.Election.RoundTripMs, 0)
		}
	}
	leaders := with(members, func(m *Server) bool { return m.Mode == "leader" && len(peersOf(m)) > 0 })
	if len(leaders) == 0 {
		return d
	}
	d.toQuorum = quorumRoundTrip(leaders[0].Diagnosis)
	if !diagnosed(s) {
		return d
	}
	if p := peerOf(&leaders[0], s.Diagnosis.ID); p != nil && p.LagMs != nil {
		d.toLeader = max(d.toLeader, p.Election.RoundTripMs) // s may have no measurement yet
		d.backlog = *p.LagMs - d.toLeader
	}
	return d
}

// quorumRoundTrip returns the round trip from a leader to the farthest voter of its nearest quorum.
func quorumRoundTrip(leader *fourletter.Diagnosis) (ms float64) {
	ensemble, err := ensembleOf(leader)
	if err != nil {
		return 0
	}
	peers := slices.Clone(leader.Peers)
	slices.SortFunc(peers, func(a, b fourletter.Peer) int { return cmp.Compare(a.Election.RoundTripMs, b.Election.RoundTripMs) })
	var reached zab.Set
	reached.Add(zab.MakeServerID(leader.ID))
	for i := range peers {
		p := &peers[i]
		if !ensemble.Quorum(reached) && !p.Observer && p.Election.RoundTripMs > 0 && p.Quorum.State != fourletter.ChannelDown {
			reached.Add(zab.MakeServerID(p.ID))
			ms = p.Election.RoundTripMs
		}
	}
	return ms
}

// within returns the part of a write's stage on s that is distance.
func (d distance) within(stage string, s *Server) float64 {
	switch {
	case stage == "queue" && s.Mode == "observer": // it learns of a write only once that is committed
		return d.total()
	case stage == "queue":
		return d.toLeader
	case stage == "quorum" && s.Mode != "observer":
		return d.toQuorum
	default:
		return 0
	}
}

// Distances explains the write latency of the servers that are slow only because they are far away.
// That is a property of the layout, and so not a finding.
func Distances(servers []Server) (notes []string) {
	members := with(servers, (*Server).serves)
	for i := range members {
		s := &members[i]
		d := distanceOf(s, members)
		if latency, fact := writeLatency(s); latency >= longWait && d.explains(latency) {
			notes = append(notes, fmt.Sprintf("%s: %s, mostly because of distance: %s. "+
				"Faster disks or CPUs would not help; moving the leader (quoll.preferredLeaders) or the clients might.",
				s.Name, fact, d))
		}
	}
	return notes
}

// explains reports whether most of a latency is distance.
func (d distance) explains(latency float64) bool { return latency < 2*d.total() }

func (d distance) String() string {
	text := fmt.Sprintf("the round trip from the leader to a quorum is %.0f ms", d.toQuorum)
	if d.toLeader > 0 {
		text = fmt.Sprintf("the round trip to the leader is %.0f ms, and from there to a quorum %.0f ms", d.toLeader, d.toQuorum)
	}
	return text
}
