package mutants

// refinement are the mutants in which the host or the log breaks a promise that Zab relies on. Like
// M1 and M8, each is caught by REFINE alone: quoll sim --checks REFINE.
var refinement = []Mutant{
	{
		ID: "M173", Title: "a sync is taken to cover the records appended after it began", Rules: "R1 R4",
		Edits:  []Edit{{File: "zab/peer.go", Old: "\tif seq > p.durable {", New: "\tseq = p.appended\n\tif seq > p.durable {"}},
		Expect: []string{"REFINE", "I-ZXIDREAL", "I-COMMITQ"},
	},
	{
		ID: "M174", Title: "a restart forgets the promise of an epoch that was not entered", Rules: "R3",
		Edits: []Edit{{
			File: "log/recovery.go",
			Old:  "s.AcceptedEpoch, s.CurrentEpoch = f.accepted, f.current",
			New:  "s.AcceptedEpoch, s.CurrentEpoch = f.current, f.current",
		}},
		Expect: []string{"REFINE", "I-RECOVER"},
		Faults: []string{"crash-point", "restarts", "leader"},
	},
	{
		ID: "M175", Title: "a truncation removes one transaction too many from the log", Rules: "R8 R9",
		Edits: []Edit{{
			File: "zab/learner.go",
			Old:  "\tn := p.persist(Record{Kind: RecordTruncate, Zxid: m.Zxid}, out)",
			New: `	cut := m.Zxid
	if cut.Counter() > 1 {
		cut--
	}
	n := p.persist(Record{Kind: RecordTruncate, Zxid: cut}, out)`,
		}},
		Expect: []string{"REFINE", "I-TRUNC"},
		Faults: []string{"dead-branch", "partition"},
	},
	{
		ID: "M176", Title: "recovery keeps a half-installed snapshot as the history", Rules: "R10",
		Edits: []Edit{{
			File: "log/recovery.go",
			Old:  "\tif err := r.chooseSnapshot(); err != nil {",
			New: `	if l.state.installing != nil {
		l.state.branch, l.state.installing = *l.state.installing, nil
	}
	if err := r.chooseSnapshot(); err != nil {`,
		}},
		Expect: []string{"REFINE", "I-RECOVER"},
		Faults: []string{"snapshot", "crash-point", "restarts"},
	},
}
