package doctor

import (
	"slices"

	"quoll/transport/fourletter"
)

// This file advises on servers without data, which are either new or have lost their disks.

// mayBeNew reports whether none of these diagnosed servers has data or shows that it had any.
func mayBeNew(idle []Server) bool {
	return !slices.ContainsFunc(idle, func(s Server) bool {
		return s.Diagnosis.Zxid != 0 || s.Diagnosis.FirstStart == fourletter.StartRuledOut
	})
}

// emptyRemedy says what to do in either case. The missing disks come first, because a bootstrap in
// their absence starts a second history.
func emptyRemedy(idle []Server) string {
	voters := with(idle, func(s *Server) bool { return s.Diagnosis.Condition != fourletter.Observer })
	starting := func(how fourletter.FirstStart) []Server {
		return with(voters, func(s *Server) bool { return s.Diagnosis.FirstStart == how })
	}
	disabled := starting(fourletter.StartDisabled)
	remedy := "If the ensemble has served before, mount the disks or correct dataDir, and restart. If it is new, "
	switch {
	case len(disabled) > 0:
		remedy += "set quoll.bootstrapWhenAllEmpty=true on " + names(disabled) + " (with Helm: bootstrap=whenAllEmpty) " +
			"and restart; it then starts once all voters are running."
	case len(starting(fourletter.StartsWithAllVoters)) == 0:
		remedy += "it starts once a majority of the voters is running, with the same server.N lines."
	case len(missingVoters(idle)) > 0:
		remedy += "it waits because a first start needs all voters, not only a majority; " +
			fourletter.WithoutAllVotersAdvice + "."
	default:
		remedy += "all voters need the same server.N lines, and no observer may hold data " +
			"(search the logs for \"no quorum\")."
	}
	return remedy + " Only if data is lost for good, use quoll restore."
}
