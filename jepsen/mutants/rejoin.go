package mutants

// rejoin are bugs that need a lost disk at one particular moment.
var rejoin = []Mutant{
	{
		ID:      "M137",
		Title:   "a partly synced server leads under the membership that it has received so far",
		Rules:   "R33",
		Profile: "grown",
		Edits: []Edit{{
			File: "zab/rejoin.go",
			Old:  `if p.currentEpoch > origin.Epoch() {`,
			New:  `if origin == 0 {`,
		}},
	},
	{
		ID:      "M138",
		Title:   "a recovery ends at NEWLEADER, before the rest of the stream",
		Rules:   "R33",
		Profile: "replaced",
		Edits: []Edit{{
			File: "zab/learner.go",
			Old:  `ls.catchingUp = true, p.firstSync()`,
			New:  `ls.catchingUp = true, false`,
		}},
	},
	{
		ID:      "M139",
		Title:   "a recovering server that arrives during discovery is synced without a clearance",
		Rules:   "R33",
		Profile: "late-promise",
		Edits: []Edit{{
			File: "zab/leader.go",
			Old: `		if ln.stage == promised {
			p.trySync(ln, out)`,
			New: `		if ln.stage == promised {
			p.startSync(ln, out)`,
		}},
	},
	{
		ID:      "M140",
		Title:   "promises count although they were never in force together",
		Rules:   "R34",
		Profile: "five-voters",
		Edits: []Edit{{
			File: "zab/promises.go",
			Old:  `	if ln.late {`,
			New:  `	if ln.late && p.asLeader.needsAll {`,
		}},
	},
	{
		ID:      "M141",
		Title:   "a former standalone server counts empty servers after it has synced others",
		Rules:   "R33",
		Profile: "standalone",
		Edits: []Edit{{
			File: "zab/identity.go",
			Old:  ` && p.currentEpoch <= p.aloneEpoch`,
			New:  ``,
		}},
	},
	{
		ID:      "M142",
		Title:   "a partly synced server counts as if it had recovered",
		Rules:   "R33",
		Profile: "grown",
		Edits: []Edit{{
			File: "zab/peer.go",
			Old:  `		recovery:        recoveryOf(&cfg, &s),`,
			New:  `		recovery:        recoveryOf(&cfg, &s) * recovery(1-min(len(s.Tail), 1)),`,
		}},
	},
}
