package mutants

// synchronization are the mutants of discovery and learner synchronization.
var synchronization = []Mutant{
	{
		ID:      "M4",
		Title:   "no TRUNC for a last zxid that is within the leader's range but not in its history",
		Rules:   "R8",
		Adapted: "Membership becomes a range test (ZOOKEEPER-1154).",
		Expect:  []string{"I-MATCH", "I-PS", "I-CHAIN", "REFINE"},
		Faults:  []string{"dead-branch", "partition", "power"},
		Profile: "discovery",
		Edits: []Edit{{
			File: "zab/sync.go",
			Old:  `	facts := syncFacts{member: h.Contains(last)}`,
			New:  `	facts := syncFacts{member: last >= h.Base() && last <= h.Last()}`,
		}},
	},
	{
		ID:      "M6a",
		Title:   "a follower promises an epoch before the promise is durable",
		Rules:   "R3",
		Expect:  []string{"I-PROMISE", "I-ZXIDREAL", "I-LEAD2", "REFINE"},
		Profile: "discovery",
		Edits: []Edit{{
			File: "zab/learner.go",
			Old: `	out.afterSync(link, p.addWatermarks(&Message{
		Kind: AckEpoch,`,
			New: `	out.send(link, p.addWatermarks(&Message{
		Kind: AckEpoch,`,
		}},
	},
	{
		ID:      "M6b",
		Title:   "a leader announces its epoch before its own promise is durable",
		Rules:   "R3",
		Expect:  []string{"I-PROMISE", "I-LEAD2"},
		Profile: "discovery",
		Edits: []Edit{{
			File: "zab/leader.go",
			Old:  `	out.afterSync(ln.link, &Message{Kind: LeaderInfo, Epoch: p.epoch, HistoryID: p.announcedIdentity()})`,
			New:  `	out.send(ln.link, &Message{Kind: LeaderInfo, Epoch: p.epoch, HistoryID: p.announcedIdentity()})`,
		}},
	},
	{
		ID:      "M7",
		Title:   "NEWLEADER is acked before the current epoch is durable",
		Rules:   "R2",
		Adapted: "The epoch is recorded at UPTODATE (ZOOKEEPER-1282). With a snapshot it stays where it is, since the same record switches the generation.",
		Expect:  []string{"I-ACKNL", "I-COMMITQ", "I-LC", "REFINE"},
		Faults:  []string{"power", "restarts"},
		Profile: "discovery",
		Edits: []Edit{{
			File: "zab/learner.go",
			Old: `	} else if p.currentEpoch != p.epoch || p.firstSync() {
		p.persistCurrentEpoch(p.epoch, 0, out)
	}
`,
			New: `	}
`,
		}, {
			File: "zab/learner.go",
			Old: `	p.asLearner.upToDate = true
`,
			New: `	p.asLearner.upToDate = true
	if p.currentEpoch != p.epoch {
		p.persistCurrentEpoch(p.epoch, 0, out)
	}
`,
		}},
	},
	{
		ID:      "M8",
		Title:   "the current epoch is durable before its initial history",
		Rules:   "R2 R21",
		Adapted: "Recorded at DIFF, before the txns that come with it (ZOOKEEPER-4643).",
		Expect:  []string{"I-CEHIST", "I-LC", "REFINE"},
		Faults:  []string{"crash-point", "restarts"},
		Profile: "two-voters",
		Edits: []Edit{{
			File: "zab/learner.go",
			Old: `	p.asLearner.end = m.Zxid
`,
			New: `	p.asLearner.end = m.Zxid
	if p.currentEpoch != p.epoch {
		p.persistCurrentEpoch(p.epoch, 0, out)
	}
`,
		}},
	},
	{
		ID:      "M15b",
		Title:   "ACKEPOCH carries the last applied zxid instead of the last accepted",
		Rules:   "R5",
		Expect:  []string{"I-ZXIDREAL", "I-CONN", "I-LC", "REFINE"},
		Profile: "discovery",
		Edits: []Edit{{
			File: "zab/learner.go",
			Old:  `		Kind: AckEpoch, Epoch: p.currentEpoch, Zxid: p.history.Last(), NoCount: noCount,`,
			New:  `		Kind: AckEpoch, Epoch: p.currentEpoch, Zxid: p.delivered, NoCount: noCount,`,
		}},
	},
	{
		ID:      "M26",
		Title:   "a leader accepts promises from more up-to-date servers",
		Rules:   "R24",
		Expect:  []string{"I-LC", "I-TRUNC", "I-DUR", "REFINE", "panic"},
		Faults:  []string{"oracle"},
		Adapted: "It shows only after a wrong election, so it needs the adversarial election.",
		Profile: "broadcast",
		Edits: []Edit{{
			File: "zab/leader.go",
			Old:  `	moreRecent := m.Epoch > p.currentEpoch || (m.Epoch == p.currentEpoch && m.Zxid > p.history.Last())`,
			New:  `	moreRecent := false`,
		}},
	},
	{
		ID:      "M27a",
		Title:   "an epoch that a follower has accepted is proposed again",
		Rules:   "R3",
		Adapted: "ACKEPOCH's do-not-count flag would make this harmless, so it is removed too.",
		Expect:  []string{"I-LEAD2", "I-LEAD1", "I-UNIQ", "REFINE"},
		Faults:  []string{"oracle", "leader"},
		Profile: "lost-disk",
		Edits: []Edit{{
			File: "zab/leader.go",
			Old:  `	p.epoch = l.highest + 1`,
			New:  `	p.epoch = max(p.acceptedEpoch+1, l.highest)`,
		}, {
			File: "zab/learner.go",
			Old:  `Zxid: p.history.Last(), NoCount: noCount,`,
			New:  `Zxid: p.history.Last(),`,
		}},
	},
	{
		Tests:   "./zab",
		ID:      "M27b",
		Title:   "a promise made to another leader is counted",
		Rules:   "R3",
		Adapted: "The other half of M27a: two leaders choose the same epoch, and one voter moves from one to the other.",
		Expect:  []string{"I-LEAD2", "I-LEAD1", "I-UNIQ", "REFINE"},
		Faults:  []string{"oracle", "links"},
		Profile: "lost-disk",
		Edits: []Edit{{
			File: "zab/leader.go",
			Old:  `	if !m.NoCount && p.promiseCounts(ln) {`,
			New:  `	if p.promiseCounts(ln) {`,
		}},
	},
	{
		ID:      "M28",
		Title:   "txns of the new epoch are appended before NEWLEADER",
		Rules:   "R13",
		Adapted: "The leader sends NEWLEADER after everything up to the cut, as ZooKeeper does, and the learner accepts that.",
		Expect:  []string{"REFINE", "I-EPOCH", "I-CEHIST", "I-COMMITQ", "I-CONN"},
		Faults:  []string{"power", "restarts"},
		Profile: "discovery",
		Edits: []Edit{{
			File: "zab/leader_sync.go",
			Old:  `	ln.delimiter = max(plan.start, l.initial)`,
			New:  `	ln.delimiter = cut`,
		}, {
			File: "zab/learner.go",
			Old:  `	case !ls.gotNewLeader && e >= p.epoch:`,
			New:  `	case !ls.gotNewLeader && e > p.epoch:`,
		}},
	},
	{
		ID:      "M35",
		Title:   "the initial history is committed with DIFF, and applied before the epoch is established",
		Rules:   "R13 R16",
		Adapted: "The leader's stream carries commits, as ZooKeeper's does, and the learner obeys them before NEWLEADER. That the tree keeps them on failure is the design: it is committed only.",
		Expect:  []string{"I-CONN", "I-APPLY", "I-COMMITQ", "I-PREFIX", "REFINE"},
		Faults:  []string{"leader", "dead-branch"},
		Profile: "discovery",
		Edits: []Edit{{
			File: "zab/leader_sync.go",
			Old:  `		out.send(ln.link, &Message{Kind: Proposal, Txns: txns})`,
			New:  `		out.send(ln.link, &Message{Kind: Proposal, Txns: txns, Commit: min(txns[len(txns)-1].Zxid, p.asLeader.initial)})`,
		}, {
			File: "zab/learner.go",
			Old: `	case !p.asLearner.gotNewLeader:
		p.violation(link, k, fmt.Sprintf("commits %v before NEWLEADER", z), out)
	case z`,
			New: `	case p.asLearner.install != nil:
		p.asLearner.commitHint = max(p.asLearner.commitHint, z)
	case z`,
		}, {
			File: "zab/learner.go",
			Old: `	case p.phase == Broadcast:
		p.commit(z, out)
	default:`,
			New: `	case p.phase >= Synchronization:
		p.commit(z, out)
	default:`,
		}},
	},
	{
		ID:      "M39",
		Title:   "a received snapshot becomes the history at the end of its stream",
		Rules:   "R10",
		Adapted: "The generation is switched under the old current epoch, by the same record that NEWLEADER would write.",
		Expect:  []string{"I-DUR", "I-ACK", "I-CEHIST", "I-TRUNC", "T3", "REFINE", "panic"},
		Faults:  []string{"snapshot", "restarts", "leader"},
		Profile: "snap-lost-disk",
		Edits: []Edit{{
			File: "zab/learner.go",
			Old: `	p.asLearner.install = &generation{
		snapshot: m.Zxid,
		history:  NewHistory(m.Zxid),
		window:   windowAfter(&p.cfg, m.Zxid, m.Zxid, nil),
		members:  p.decodeMemberships(m.Membership),
	}
`,
			New: `	p.history, p.window = NewHistory(m.Zxid), windowAfter(&p.cfg, m.Zxid, m.Zxid, nil)
	p.snapshot = m.Zxid
	p.persistCurrentEpoch(p.currentEpoch, m.Zxid, out)
`,
		}},
	},
	{
		ID:      "M40",
		Title:   "the leader keeps comparing histories after its epoch is established",
		Rules:   "R24",
		Adapted: "It compares with what it was when discovery ended; servers of the running epoch may come back.",
		Expect:  []string{"L-JOIN", "L-CONV", "L-OPS", "L-LEADER"},
		Faults:  []string{"leader", "dead-branch"},
		Edits: []Edit{{
			File: "zab/leader.go",
			Old: `type leaderState struct {
`,
			New: `type leaderState struct {
	was Epoch // current epoch of this server in discovery
`,
		}, {
			File: "zab/leader.go",
			Old: `	l.initial = p.history.Last()
`,
			New: `	l.was, l.initial = p.currentEpoch, p.history.Last()
`,
		}, {
			File: "zab/leader.go",
			Old: `	if p.phase != Discovery {
		p.trySync(ln, out)`,
			New: `	if p.phase != Discovery {
		l := p.asLeader
		if ln.votes && m.Epoch < p.epoch && (m.Epoch > l.was || m.Epoch == l.was && m.Zxid > l.initial) {
			p.reject(ln, m.Kind, "more recent than the initial history", out)
			return
		}
		p.trySync(ln, out)`,
		}},
	},
	{
		ID:    "M145",
		Title: "a snapshot replaces a learner's history although its fingerprint differs",
		Rules: "R8",
		Tests: "./zab",
		Edits: []Edit{{File: "zab/sync_snapshot.go", Old: `own == m.Sum`, New: `own != 0`}},
	},
	{
		ID:     "M146",
		Title:  "a recovering server's first pass ends before what its lost disk acknowledged",
		Rules:  "R33",
		Expect: []string{"I-ACK"},
		Edits:  []Edit{{File: "zab/catch_up.go", Old: `max(ln.delimiter, ln.clearance.zxid, ln.disk.fence)`, New: `ln.delimiter`}},
	},
	{
		ID:     "M147",
		Title:  "the leader learns of a purge only afterwards",
		Rules:  "R15",
		Expect: []string{"I-CONN"},
		Tests:  "./internal/server/storage",
		Run:    "TestSyncAfterAnAnnouncedPurge",
		Edits: []Edit{{
			File: "internal/server/storage/catch_up.go",
			Old:  `r.Snapshotted(p.Snapshot, l.PlanPurge(p.Keep), out)`,
			New:  `r.Snapshotted(p.Snapshot, 0, out)`,
		}},
	},
}
