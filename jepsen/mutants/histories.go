package mutants

// histories breaks the rules that keep two histories apart.
var histories = []Mutant{
	{
		ID: "M148", Title: "a forced epoch is forgotten at a restart", Rules: "R33",
		Edits:  []Edit{{File: "internal/data/startup/list_state_file.go", Old: "if s.Forced.Epoch != 0 {", New: "if false {"}},
		Expect: []string{"I-FORK"}, Faults: []string{"unmount"},
	},
	{
		ID: "M149", Title: "a recovered observer does not supersede its history", Rules: "R33",
		Edits: []Edit{{
			File: "replica/histories.go",
			Old:  "!p.cfg.Ensemble.IsMember(from) && !p.zab.Ensemble().IsMember(from)",
			New:  "!p.cfg.Ensemble.IsVoter(from)",
		}},
		Expect: []string{"I-FORK"}, Faults: []string{"recover"},
	},
	{
		ID: "M150", Title: "a guarded empty voter promises to a survivor", Rules: "R33",
		Edits: []Edit{
			{File: "zab/bootstrap.go", Old: "return identity != 0", New: "return identity == 1"},
			{File: "zab/promises.go", Old: " && !p.guardObjects()"},
		},
		Profile: "guarded-survivor",
	},
	{
		ID: "M151", Title: "guarded empty voters bootstrap with a quorum", Rules: "R33",
		Edits: []Edit{
			{File: "zab/promises.go", Old: "if !p.Guarded() && ", New: "if "},
			{File: "zab/identity.go", Old: " && !p.cfg.GuardBootstrap", New: ""},
		},
		Profile: "guarded-loss",
	},
}
