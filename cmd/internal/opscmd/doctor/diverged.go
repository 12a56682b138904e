package doctor

import (
	"maps"
	"slices"
	"strings"

	"quoll/transport/fourletter"
)

// diverged finds a leader whose comparison of tree digests has failed.
func diverged(s *Server) []Finding {
	ids := slices.Sorted(maps.Keys(maps.Collect(s.Numbers.Labelled("diverged"))))
	if len(ids) == 0 {
		return nil
	}
	return []Finding{{
		Problem: Diverged, Fact: "the tree of server " + strings.Join(ids, " and ") + " differs from the others'",
		Meaning: "Clients read different data at the same zxid. Faulty memory or a bug can cause this.",
		Remedy: "a server that a quorum outvotes syncs again by itself. If this lasts, back up every server and compare " +
			"the backups: see \"A server's tree differs\" in docs/operate/TROUBLESHOOTING.md.",
	}}
}

// replacedTree finds a server that has synced again because its tree differed.
func replacedTree(s *Server) []Finding {
	if s.Numbers["quarantined_trees"] == 0 || inConflict(s) {
		return nil
	}
	return []Finding{{
		Problem: Diverged, Fact: "has replaced a tree that differed from the quorum's",
		Meaning: "Its clients may have read wrong data until then. If its tree differs again, it stays out of service.",
		Remedy:  fourletter.DivergedAdvice + ".",
	}}
}
