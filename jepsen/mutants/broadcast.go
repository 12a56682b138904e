package mutants

// broadcast are the mutants of acks, commits and the leader's outgoing stream.
var broadcast = []Mutant{
	{
		ID:      "M1",
		Title:   "a follower acks a proposal before its fsync",
		Rules:   "R1 R4",
		Adapted: "The ack goes into Send instead of AfterSync, once NEWLEADER's ack is out, so that the order on the link stays right.",
		Expect:  []string{"I-ACK", "I-DUR", "C-DUR"},
		Profile: "discovery",
		Edits: []Edit{{
			File: "zab/learner.go",
			Old: `	if ls.gotNewLeader && !ls.catchingUp && p.role == Following {
		out.ack(link, p.history.Last())
	}`,
			New: `	if ls.gotNewLeader && !ls.catchingUp && p.role == Following {
		if p.durable >= ls.newLeaderRecord {
			out.send(link, &Message{Kind: Ack, Zxid: p.history.Last()})
		} else {
			out.ack(link, p.history.Last())
		}
	}`,
		}},
	},
	{
		ID:      "M2",
		Title:   "the leader counts itself before its own fsync",
		Rules:   "R4 R14",
		Expect:  []string{"I-COMMITQ", "I-ACK", "I-DUR", "I-APPLY", "REFINE"},
		Profile: "discovery",
		Edits: []Edit{{
			File: "zab/leader_broadcast.go",
			Old: `	p.outstanding.n++
`,
			New: `	p.asLeader.acks.raise(p.cfg.ID, uint64(z))
	p.outstanding.n++
`,
		}},
	},
	{
		ID:      "M3a",
		Title:   "half of the voters are enough to commit",
		Rules:   "R14",
		Adapted: "Only where acks are tallied. Ensemble.Quorum is unchanged, because the checks use it too.",
		Expect:  []string{"I-COMMITQ", "I-LC", "I-DUR", "REFINE"},
		Profile: "observer",
		Edits: []Edit{{
			File: "zab/tally.go",
			Old:  `		if t.ensemble.Quorum(s) {`,
			New:  `		if t.ensemble.Quorum(s) || 2*s.Len() >= len(t.reached) {`,
		}},
	},
	{
		ID:      "M3b",
		Title:   "observers count when an epoch is established",
		Rules:   "R14",
		Expect:  []string{"I-COMMITQ", "I-PROPEST", "I-LC", "REFINE"},
		Faults:  []string{"partition"},
		Profile: "observer",
		Edits: []Edit{{
			File: "zab/leader_sync.go",
			Old: `	if ln.counts {
		l.newAcks.Add(ln.server)
		l.acks.raise`,
			New: `	l.newAcks.Add(ln.server)
	if ln.counts {
		l.acks.raise`,
		}, {
			File: "zab/leader_sync.go",
			Old:  `	if !p.Ensemble().Quorum(l.newAcks) {`,
			New:  `	if !p.Ensemble().Quorum(l.newAcks) && 2*l.newAcks.Len() <= len(p.Ensemble().Voters()) {`,
		}},
	},
	{
		ID:      "M3c",
		Title:   "a learner counts as synced once its stream has been sent",
		Rules:   "R14",
		Expect:  []string{"I-COMMITQ", "I-PROPEST", "I-LC", "REFINE"},
		Profile: "bootstrap",
		Edits: []Edit{{
			File: "zab/leader_sync.go",
			Old: `	ln.stage, ln.sync = subscribed, plan.label
`,
			New: `	ln.stage, ln.sync = subscribed, plan.label
	if ln.votes {
		l.newAcks.Add(ln.server)
		l.acks.raise(ln.server, uint64(ln.delimiter))
	}
`,
		}},
	},
	{
		ID:      "M19",
		Title:   "a gap between proposals is accepted",
		Rules:   "R8 R32",
		Adapted: "Links never lose a message in mid-stream, so the leader also creates the gap, where its stream switches from the log to memory (ZOOKEEPER-2418). The history, the log and its reader then accept it.",
		Expect:  []string{"I-CHAIN", "I-MATCH", "I-CONN", "REFINE", "panic"},
		Faults:  []string{"restarts", "power"},
		Profile: "snap",
		Edits: append([]Edit{{
			File: "zab/leader_sync.go",
			Old: `		from = base
	}`,
			New: `		if from = base; base+1 < to {
			from = base + 1
		}
	}`,
		}, {
			File: "zab/history.go",
			Old:  `	if !last.Precedes(z) {`,
			New:  `	if !last.Precedes(z) && (z.Epoch() != last.Epoch() || z <= last) {`,
		}}, gapsInLog...),
	},
	{
		ID:      "M20a",
		Title:   "a proposal is applied before it is committed",
		Rules:   "R16",
		Adapted: "The server's own assertion of R16 is removed too, so that the simulator has to catch it.",
		Expect:  []string{"I-APPLY", "I-PREFIX", "T7", "C-DUR", "REFINE"},
		Profile: "discovery",
		Edits: []Edit{{
			File: "zab/peer.go",
			Old:  `		to = p.committed`,
			New:  `		to = p.history.Last()`,
		}, {
			File: "zab/peer.go",
			Old: `	case p.delivered > p.committed:
		p.panicInvariant("delivered past what is committed")
`,
			New: ``,
		}},
	},
	{
		ID:      "M29",
		Title:   "a counter that overflows carries into the epoch",
		Rules:   "R22",
		Adapted: "Counters are 40 bits wide and are limited by configuration, so the carry is made at that limit. The leader's own check, and the checks of epochs on both sides of a link, let it pass, as comparisons of whole zxids would.",
		Expect:  []string{"I-UNIQ", "I-PROPEST", "REFINE"},
		Faults:  []string{"counter"},
		Profile: "observer",
		Edits: []Edit{{
			File: "zab/status.go",
			Old: `	counter := uint64(1)
	if last := p.history.Last(); last.Epoch() == p.epoch {
		counter = last.Counter() + 1
	}
	if counter > p.cfg.MaxCounter {
		return 0
	}
	return MakeZxid(p.epoch, counter)`,
			New: `	next := MakeZxid(p.epoch, 1)
	if last := p.history.Last(); last.Epoch() >= p.epoch {
		if next = last + 1; last.Counter() >= p.cfg.MaxCounter {
			next = MakeZxid(last.Epoch()+1, 1)
		}
	}
	return next`,
		}, {
			File: "zab/leader.go",
			Old: `	case p.history.Last() > l.initial && p.phase == Broadcast && p.history.Last().Epoch() != p.epoch:
		p.panicInvariant("proposed a transaction outside its own epoch")
`,
			New: ``,
		}, {
			File: "zab/leader_sync.go",
			Old:  `	case m.Zxid.Epoch() != p.epoch || m.Zxid > l.sent:`,
			New:  `	case m.Zxid.Epoch() < p.epoch || m.Zxid > l.sent:`,
		}, {
			File: "zab/learner.go",
			Old:  `	case ls.gotNewLeader && e != p.epoch:`,
			New:  `	case ls.gotNewLeader && e < p.epoch:`,
		}},
	},
}
