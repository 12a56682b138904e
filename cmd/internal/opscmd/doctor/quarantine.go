package doctor

import (
	"fmt"
	"slices"
	"strings"
)

// Quarantined names the servers that have quarantined data since they started. That is no finding:
// they hold the ensemble's data now, and only the operator knows whether they should.
func Quarantined(servers []Server) (notes []string) {
	for _, s := range with(servers, func(s *Server) bool { return s.serves() && diagnosed(s) }) {
		events := s.Diagnosis.Quarantined
		if len(events) == 0 {
			continue
		}
		note := s.Name + ": has quarantined data since it started, in quarantine/" + events[len(events)-1]
		if len(events) > 1 {
			note += fmt.Sprintf(" and %d more", len(events)-1)
		}
		if slices.ContainsFunc(events, func(name string) bool { return strings.Contains(name, "-abandoned-") }) {
			note += ". It differed from the leader's, so it may hold znodes that the ensemble lacks"
		}
		note += `. Before you delete it, see "Get data back from quarantine" in docs/operate/BACKUP.md.`
		notes = append(notes, note)
	}
	return notes
}
