package mutants

// gapsInLog makes the log take a txn that leaves a gap within an epoch, and read it back.
var gapsInLog = []Edit{{
	File: "log/replay.go",
	Old:  `return f.installing == nil && f.branch.history.Last().Precedes(r.zxid())`,
	New:  `return f.installing == nil && follows(f.branch.history.Last(), r.zxid())`,
}, {
	File: "log/replay.go",
	Old:  `return f.installing != nil && f.installing.history.Last().Precedes(r.zxid())`,
	New:  `return f.installing != nil && follows(f.installing.history.Last(), r.zxid())`,
}, {
	File: "log/replay.go",
	Old:  `return !f.activeBranch().history.Last().Precedes(r.zxid()) },`,
	New:  `return !follows(f.activeBranch().history.Last(), r.zxid()) },`,
}, {
	File: "log/replay.go",
	New: `// follows reports whether next is any later zxid of the epoch, or the first of a later one.
func follows(last, next zab.Zxid) bool {
	return last.Precedes(next) || last.Epoch() == next.Epoch() && last < next
}
`,
}, {
	File: "log/branch.go",
	Old: `		panic(fmt.Sprintf("log: txn %v cannot follow %v", z, b.history.Last()))
`,
	New: `		ends := slices.Clone(b.history.Ends())
		if n := len(ends); n > 0 && ends[n-1].Epoch() == z.Epoch() {
			ends = ends[:n-1]
		}
		b.history, _ = zab.RestoreHistory(b.history.Base(), append(ends, z))
`,
}, {
	File: "log/reader.go",
	Old:  `		if !r.last.Precedes(z) {`,
	New:  `		if !follows(r.last, z) {`,
}}

// storage are the mutants of the log, of snapshots and of recovery.
var storage = []Mutant{
	{
		ID:      "M5",
		Title:   "snapshots beyond the end of the history count",
		Rules:   "R9 R10",
		Adapted: "Snapshots hold committed states only, so no truncation leaves one behind. One that was received and never installed may lie beyond the history, and the same lookup keeps both out.",
		Expect:  []string{"I-RECOVER", "I-SNAP", "I-TREE", "panic"},
		Faults:  []string{"snapshot", "links", "crash-point", "restarts"},
		Tests:   "./log",
		Run:     "CrashPoints",
		Edits: []Edit{{
			File: "log/log.go",
			Old:  `		return z < b.horizon || !b.history.Contains(z)`,
			New:  `		return z < b.horizon`,
		}},
	},
	{
		ID:     "M20b",
		Title:  "an fsync error is ignored",
		Rules:  "R20",
		Expect: []string{"I-RECOVER", "I-DUR", "I-LC", "R20"},
		Faults: []string{"fsync", "power"},
		Edits: []Edit{{
			File: "log/writer.go",
			Old: `		if err := p.segment.file.Sync(); err != nil {
			return l.fail("sync", l.segmentPath(p.segment), err)
		}
		event.Sync`,
			New: `		_ = p.segment.file.Sync()
		event.Sync`,
		}},
	},
	{
		ID:      "M21a",
		Title:   "recovery syncs neither what it found nor the truncation of a torn tail",
		Rules:   "R9 R19",
		Adapted: "A truncation is a record and durable like any. The file is cut only when recovery finds a torn tail.",
		Expect:  []string{"I-RECOVER", "I-DUR", "I-PROMISE", "I-ZXIDREAL"},
		Faults:  []string{"power", "kill", "crash-point"},
		Edits: []Edit{{
			File: "log/recovery.go",
			Old: `	if err := l.current.file.Sync(); err != nil {
		return l.fail("sync", l.segmentPath(l.current), err)
	}
`,
			New: ``,
		}},
	},
	{
		ID:     "M21b",
		Title:  "a snapshot is not synced",
		Rules:  "R10 R17",
		Expect: []string{"I-RECOVER", "I-DUR", "I-SNAP"},
		Faults: []string{"power", "snapshot"},
		Edits: []Edit{{
			File: "log/snapshot.go",
			Old: `	if f.err == nil && f.synced < f.size {
		f.err = f.file.Sync()
	}
	return f.err`,
			New: `	return f.err`,
		}},
	},
	{
		ID:      "M21c",
		Title:   "the directory is not synced after a snapshot is renamed",
		Rules:   "R9 R10",
		Adapted: "Epochs are records and need no file. What is renamed here is a snapshot.",
		Expect:  []string{"I-RECOVER", "I-DUR"},
		Faults:  []string{"power", "snapshot", "restarts"},
		Edits: []Edit{{
			File: "log/snapshots.go",
			Old: `	if err := l.fs.SyncDir(l.opts.SnapDir); err != nil {
		return l.fail("sync", l.opts.SnapDir, err)
	}
`,
			New: ``,
		}},
	},
	{
		ID:     "M21d",
		Title:  "the directory is not synced after a segment is created",
		Rules:  "R4 R19",
		Expect: []string{"I-RECOVER", "I-DUR"},
		Faults: []string{"power", "crash-point"},
		Edits: []Edit{{
			File: "log/segment.go",
			Old: `	err = file.Sync()
	if err == nil {
		err = l.fs.SyncDir(l.opts.Dir)
	}`,
			New: `	err = file.Sync()`,
		}},
	},
	{
		ID:      "M22a",
		Title:   "a torn tail is ignored in a segment other than the last",
		Rules:   "R19",
		Adapted: "Three more checks back this one up: the next segment's header, and the zxid order in the fold and in the reader. All of them are made to accept the hole, as ZooKeeper does.",
		Expect:  []string{"I-RECOVER", "I-CHAIN", "I-MATCH", "I-DUR", "panic"},
		Faults:  []string{"rot", "kill"},
		Edits: append([]Edit{{
			File: "log/recovery_rules.go",
			Old:  `f.corrupt && f.newest && !f.wasDurable },`,
			New:  `f.corrupt && !f.wasDurable },`,
		}, {
			File: "log/recovery_rules.go",
			Old:  `f.corrupt && (!f.newest || f.wasDurable)`,
			New:  `f.corrupt && f.wasDurable`,
		}, {
			File: "log/recovery.go",
			Old:  `	if f.header == headerGood && !r.continues(t.header) {`,
			New: `	if f.header == headerGood && len(r.log.segments) > 0 {
		r.chain = t.header.chain
	} else if f.header == headerGood && !r.continues(t.header) {`,
		}}, gapsInLog...),
	},
	{
		Tests:  "./log",
		Run:    "Verdicts",
		ID:     "M22b",
		Title:  "a bad checksum is treated as the end of the log",
		Rules:  "R19",
		Expect: []string{"I-RECOVER", "I-DUR", "I-LC"},
		Faults: []string{"rot", "kill"},
		Edits: []Edit{{
			File: "log/recovery_rules.go",
			Old:  `f.corrupt && f.newest && !f.wasDurable },`,
			New:  `f.corrupt && f.newest },`,
		}, {
			File: "log/recovery_rules.go",
			Old:  `f.corrupt && (!f.newest || f.wasDurable)`,
			New:  `f.corrupt && !f.newest`,
		}},
	},
	{
		ID:     "M37",
		Title:  "a voter that lost its disk votes at once",
		Rules:  "R5",
		Expect: []string{"I-LC", "I-DUR", "I-LEAD2", "I-PROMISE", "I-ZXIDREAL", "I-RECOVER", "REFINE"},
		Faults: []string{"wipe", "power"},
		Tests:  "./log",
		Edits: []Edit{{
			File: "log/adopt_rules.go",
			Old:  `		return f.mustSync || !f.autocreate`,
			New:  `		return f.mustSync && !f.alone`,
		}},
	},
}
