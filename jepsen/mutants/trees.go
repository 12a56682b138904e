package mutants

// trees are the mutants of the state machine: preparing and applying txns.
var trees = []Mutant{
	{
		ID:      "M10",
		Title:   "closeSession forgets ephemerals that are being created",
		Rules:   "R26",
		Adapted: "It lists those in the tree but not those in the overlay (ZOOKEEPER-1208). The tree's own assertion is removed too, so that the simulator has to catch it.",
		Expect:  []string{"I-EPH", "C-EPHLIFE", "C-READ", "I-TREE", "panic", "I-SNAP", "I-RECOVER"},
		Faults:  []string{"clients"},
		Edits: []Edit{{
			File: "tree/prep.go",
			Old: `	for _, i := range s.created {
		if p.owns(id, i) {
			add(p.nodes[i].path)
		}
	}
`,
			New: ``,
		}, {
			File: "tree/apply.go",
			Old: `	if s.ephemerals != 0 {
		r.panicInconsistent(nil, "session has ephemerals that the txn does not list")
	}
`,
			New: ``,
		}},
	},
	{
		ID:      "M14",
		Title:   "after a restart, sequence numbers are derived from the number of children",
		Rules:   "R17 R18",
		Adapted: "Applied when a snapshot is loaded. The digest would reveal the wrong counter at once, so it is changed to ignore it.",
		Expect:  []string{"I-SEQ", "I-STAT", "C-READ", "C-SEQ", "C-LINW", "panic", "I-TREE"},
		Faults:  []string{"snapshot", "kill"},
		Edits: []Edit{{
			File: "tree/snapshot.go",
			Old: `	if x.err == nil && !x.atEnd() {
		x.fail("unexpected bytes after the digest")
	}
`,
			New: `	if x.err == nil && !x.atEnd() {
		x.fail("unexpected bytes after the digest")
	}
	t := x.tree
	for id := uint32(1); id < t.extras.Len(); id++ {
		t.extras.Edit(id).creates = 0
	}
	for id := uint32(1); id < t.nodes.Len(); id++ {
		if n := t.nodes.At(id); n.czxid != 0 {
			t.editExtra(n.parent).creates++
		}
	}
`,
		}, {
			File: "tree/digest.go",
			Old:  `	return slab.Fold(slab.Fold(path^seedChildren, uint64(k.pzxid)), uint64(uint32(k.creates)))`,
			New:  `	return slab.Fold(path^seedChildren, uint64(k.pzxid))`,
		}},
	},
	{
		ID:      "M30",
		Title:   "a failed multi keeps the operations before the failure",
		Rules:   "R18",
		Adapted: "The zxid cannot be raised inside a multi, because one goroutine applies a txn in one step.",
		Expect:  []string{"C-MULTI", "C-DUR", "C-READ", "C-LINW", "I-TREE"},
		Edits: []Edit{{
			File: "tree/prep_multi.go",
			Old: `			p.rollback()
			return appendFailedMulti(b[:start], len(p.ops), i, code), wire.OK
`,
			New: `			jute.AppendInt(b[:start], int32(logged+len(p.ops)-i))
			for b = b[:len(b)-4]; i < len(p.ops); i++ {
				b = jute.AppendInt(b, int32(wire.OpError))
				b = jute.AppendInt(b, int32(code))
				code = wire.RuntimeInconsistency
			}
			return b, wire.OK
`,
		}},
	},
	{
		ID:      "M31",
		Title:   "deletions by closeSession do not update pzxid",
		Rules:   "R17 R18",
		Adapted: "Snapshots are exact and nothing is replayed over its own result, so the replay bug cannot occur. Instead, every server leaves the stat of ZOOKEEPER-3249 stale.",
		Expect:  []string{"I-STAT", "C-READ", "C-WATCH2", "C-WATCH3", "I-TREE"},
		Edits: []Edit{{
			File: "tree/apply.go",
			Old: `	t := f.tree
	t.editExtra(f.parent).pzxid = r.Zxid
`,
			New: `	t := f.tree
	if r.Op != wire.OpCloseSession {
		t.editExtra(f.parent).pzxid = r.Zxid
	}
`,
		}},
	},
	{
		ID:     "M184",
		Title:  "readers at one zxid share a view across a compaction",
		Rules:  "R17",
		Expect: []string{"C-READ", "panic"},
		Faults: []string{"memory"},
		Edits: []Edit{{
			File: "tree/view.go",
			Old:  ` && v.retired == t.gen.Retired()`,
			New:  ``,
		}},
	},
	{
		ID:     "M185",
		Title:  "a read that fails after its list was frozen never releases the view",
		Rules:  "R29",
		Expect: []string{"L-MEM"},
		Faults: []string{"memory"},
		Edits: []Edit{{
			File: "replica/read.go",
			Old:  `wire.FailReply(c.Out, start, code), dropGaps(c.gaps, gaps)`,
			New:  `wire.FailReply(c.Out, start, code), c.gaps[:gaps]`,
		}},
	},
	{
		ID:     "M186",
		Title:  "compaction moves a watched path without reindexing it",
		Rules:  "R29",
		Expect: []string{"C-WATCH1", "C-WATCH2", "C-WATCH3", "panic"},
		Faults: []string{"memory"},
		Edits: []Edit{{
			File: "session/watch_compact.go",
			Old:  `w.byPath.Insert(to, hash)`,
			New:  ``,
		}},
	},
}
