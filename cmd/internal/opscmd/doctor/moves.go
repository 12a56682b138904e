package doctor

import (
	"fmt"
	"slices"

	"quoll/transport/fourletter"
	"quoll/zab"
)

// Moves says, for each voter that may have moved to another host, whether its old host can still
// count. That ends once a quorum of the others is informed: each has stored a watermark above the
// position at which the voter's present process found its disk.
func Moves(servers []Server) (notes []string) {
	for i := range servers {
		s := &servers[i]
		if !diagnosed(s) || !s.serves() || !mayHaveMoved(s, servers) {
			continue
		}
		id := s.Diagnosis.ID
		informed := with(servers, func(o *Server) bool {
			return diagnosed(o) && o.Diagnosis.ID != id && o.Diagnosis.History == s.Diagnosis.History &&
				o.Diagnosis.Watermarks[id] > s.Diagnosis.StartedAt
		})
		if areQuorum(informed, s.Diagnosis) {
			notes = append(notes, fmt.Sprintf("if server %d has moved, that is safe now: a quorum (%s) has stored "+
				"that any earlier copy of its disk is outdated. Keep the old host stopped all the same.", id, names(informed)))
		} else {
			notes = append(notes, fmt.Sprintf("if server %d has moved, its old host could still count as a voter, "+
				"because no quorum of the others is known to have stored its new position. Keep that host stopped, "+
				"and run quoll doctor with all voters once they serve and none runs an earlier release.", id))
		}
	}
	return notes
}

// mayHaveMoved reports whether s is a voter with a copied directory, or one that another server's
// zoo.cfg has at a different address.
func mayHaveMoved(s *Server, servers []Server) bool {
	d := s.Diagnosis
	listedElsewhere := slices.ContainsFunc(servers, func(o Server) bool {
		return diagnosed(&o) && slices.Contains(o.Diagnosis.ListedElsewhere, d.ID)
	})
	return slices.Contains(d.Voters, d.ID) && len(d.Voters) > 1 && (d.Copied || listedElsewhere)
}

func areQuorum(servers []Server, of *fourletter.Diagnosis) bool {
	var ids zab.Set
	for i := range servers {
		ids.Add(zab.MakeServerID(servers[i].Diagnosis.ID))
	}
	ensemble, err := ensembleOf(of)
	return err == nil && ensemble.Quorum(ids)
}
