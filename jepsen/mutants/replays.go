package mutants

// followTests runs the harness's watch workload with the Go client, which the simulator cannot.
const followTests = "./jepsen/workload/follow"

// replays breaks the resumption of persistent watches.
var replays = []Mutant{
	{
		ID: "M167", Title: "the history of changes still claims those that it has discarded", Rules: "R29",
		Edits:  []Edit{{File: "replica/changelog/history.go", Old: "h.zxids.Rebase(c.last)", New: ""}},
		Expect: []string{"C-WATCH3"},
	},
	{
		ID: "M168", Title: "a replay repeats the transaction after which it starts", Rules: "R29",
		Edits:  []Edit{{File: "replica/changelog/history.go", Old: "if !inclusive {", New: "if false {"}},
		Expect: []string{"C-WATCH2"},
	},
	{
		ID: "M169", Title: "a replay responds instead of pausing", Rules: "R29",
		Edits: []Edit{{
			File: "replica/replay.go",
			Old:  "!c.reserveEvents(2*size) {\n\t\t\treturn false",
			New:  "!c.reserveEvents(2*size) {\n\t\t\treturn true",
		}},
		Expect: []string{"C-WATCH3"},
	},
	{
		ID: "M170", Title: "a watch resumes after the transaction in which it stopped", Rules: "R29",
		Edits: []Edit{
			{File: "transport/wire/replay/cursor.go", Old: "Inclusive: p.Index > 0", New: "Inclusive: false"},
			{File: "transport/wire/replay/cursor.go", Old: "func (c *Cursor) Rewind() { c.repeated, c.repeatedSum = 0, 0 }", New: "func (c *Cursor) Rewind() {}"},
		},
		Expect: []string{"C-WATCH3"},
	},
	{
		ID: "M171", Title: "the Go client delivers the start of an interrupted transaction again", Rules: "R29",
		Edits: []Edit{{File: "internal/conn/resume.go", Old: "w.cursor.Rewind()", New: ""}},
		Tests: followTests,
	},
	{
		ID: "M172", Title: "the Go client takes an interrupted replay for complete", Rules: "R29",
		Edits: []Edit{{File: "internal/conn/resume.go", Old: "if w.live {", New: "if w.tracked {"}},
		Tests: followTests,
	},
}
