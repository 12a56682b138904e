package explore

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// summary combines the searches that found no unexpected violation.
type summary struct {
	names  map[Verdict][]string // of the profiles, except those in missed
	missed []string             // the profiles that did not reach their hard situation

	findings, remedies []string // on bounds that no run has used
}

func (s *summary) add(p *Profile, r *result) {
	for _, u := range r.unused {
		if !slices.Contains(s.findings, u.finding) {
			s.findings = append(s.findings, u.finding)
		}
		s.remedies = append(s.remedies, fmt.Sprintf("%s has %s despite %s: %s", p.Name, u.finding, u.bound, u.remedy))
	}

	if len(r.Missed) > 0 {
		s.missed = append(s.missed, p.Name)
	} else {
		s.names[r.Verdict] = append(s.names[r.Verdict], p.Name)
	}
}

// conclude prints the combined verdict, and returns it.
func (s *summary) conclude(out io.Writer) Verdict {
	verdict := Complete
	if list := strings.Join(s.names[Incomplete], ", "); list != "" {
		verdict = Incomplete
		fmt.Fprintf(out, "incomplete: %s; raise --for or --memory, or lower the bounds\n", list)
	}
	if list := strings.Join(s.names[Inconclusive], ", "); list != "" {
		verdict = Inconclusive
		fmt.Fprintf(out, "inconclusive: no run of %s commits a write; check the script, the bounds and your rule\n", list)
	}
	if list := strings.Join(s.missed, ", "); list != "" {
		verdict = Inconclusive
		fmt.Fprintf(out, "inconclusive: no run of %s reaches its hard situation; check your rule\n", list)
	}
	if verdict == Complete {
		caveat := ""
		if len(s.findings) > 0 {
			caveat = ", but " + strings.Join(s.findings, " and ")
		}
		fmt.Fprintf(out, "complete: no unexpected violation within the bounds%s\n", caveat)
	}
	for _, remedy := range s.remedies {
		fmt.Fprintf(out, "  %s\n", remedy)
	}
	return verdict
}
