package mutants

// watermarks breaks the rules for copied and rolled-back disks.
var watermarks = []Mutant{
	watermarkMutant("M188", "an outdated disk is synced before its fence is stored", "R36",
		Edit{File: "zab/rejoin.go", Old: " && p.fenced(ln)"}),
	watermarkMutant("M189", "no transaction takes a synced disk to its unique position", "R36",
		Edit{
			File: "zab/publish.go",
			Old:  "(getsWatermark && ln.disk.unique > p.Position())",
			New:  "(getsWatermark && false)",
		}),
	{
		ID: "M190", Title: "records are acknowledged before the table is stored", Rules: "R36",
		Edits:  []Edit{{File: "log/writer.go", Old: "return l.AwaitWatermarks()", New: "return nil"}},
		Expect: watermarkChecks, Faults: watermarkFaults, Tests: "./log", Run: "Watermarks",
	},
	watermarkMutant("M191", "a leader does not store its own table", "R36",
		Edit{
			File: "zab/outdated.go",
			Old:  "p.watermarks, out.Watermarks = w, &w",
			New:  "if p.watermarks = w; p.asLeader == nil {\n\t\tout.Watermarks = &w\n\t}",
		}),
	watermarkMutant("M192", "a promise carries no table", "R35",
		Edit{File: "zab/outdated.go", Old: "m.Watermarks = p.watermarks"}),
	watermarkMutant("M193", "a sync carries no table", "R36",
		Edit{File: "zab/publish.go", Old: "p.sendWatermarks(ln, out)"}),
	watermarkMutant("M194", "earlier promises are not judged again", "R35",
		Edit{File: "zab/outdated.go", Old: " || (other.stage == promised && p.phase == Discovery)"},
		Edit{File: "zab/outdated.go", Old: "promises.Remove(at.Server)"}),
	watermarkMutant("M195", "the promise of an outdated disk counts once its link has closed", "R35",
		Edit{
			File: "zab/outdated.go",
			Old:  "if at.Position < p.watermarkOf(at.Server) {",
			New: "if at.Position < p.watermarkOf(at.Server) && " +
				"p.learnersThat(func(*learner) bool { return true }).Has(at.Server) {",
		}),
	watermarkMutant("M196a", "an uncommitted ack is published", "R35",
		Edit{File: "zab/publish.go", Old: "min(ln.acked, p.committed)", New: "ln.acked"}),
	watermarkMutant("M196b", "an ack that was not synced is published", "R35",
		Edit{File: "zab/publish.go", Old: "case !ln.disk.noSync:", New: "case true:"}),
	watermarkMutant("M197", "a new epoch keeps watermarks beyond its start", "R35",
		Edit{File: "zab/watermarks.go", Old: "min(w.Table[i].Position, limit)", New: "max(w.Table[i].Position, 0*limit)"}),
	watermarkMutant("M198", "the table of another history is used", "R35",
		Edit{File: "zab/watermarks.go", Old: "return Watermarks{HistoryID: history}", New: "w.HistoryID = history"}),
	{
		ID: "M199", Title: "nobody tells a disk that it is outdated", Rules: "R35",
		Edits: []Edit{{File: "replica/outdated.go", Old: "p.zab.HearWatermark(in.HistoryID, in.Position, &out.Actions)"}},
		Tests: "./internal/dev/integration", Run: "OldHost",
	},
}

var (
	watermarkChecks = []string{"I-WATERMARK", "I-FENCE", "I-LC", "I-DUR", "I-LEAD1", "I-LEAD2", "T6"}
	watermarkFaults = []string{"copies", "partition", "kill"}
)

func watermarkMutant(id, title, rules string, edits ...Edit) Mutant {
	return Mutant{
		ID: id, Title: title, Rules: rules, Edits: edits,
		Expect: watermarkChecks, Faults: watermarkFaults, Tests: "./zab", Run: "TestTraces|Watermark",
	}
}
