package mutants

// firstOwn is the number of the first mutant that is specific to Quoll.
const firstOwn = 101

// own are bugs that Quoll has had, and bugs that a particular check exists to catch.
var own = []Mutant{
	{
		ID:     "M101",
		Title:  "a received tree is dropped with its leader while its install record is being synced",
		Rules:  "R6 R10",
		Expect: []string{"panic"},
		Edits: []Edit{{
			File: "zab/status.go",
			Old:  `	return (p.asLearner != nil && p.asLearner.install != nil) || p.pending.installs()`,
			New:  `	return p.asLearner != nil && p.asLearner.install != nil`,
		}},
	},
	{
		ID:     "M102",
		Title:  "a queued read is served after its session was closed in the same batch",
		Rules:  "R29",
		Expect: []string{"C-WATCH1", "C-WATCH2", "C-WATCH3"},
		Tests:  "./replica",
		Run:    "NoReadAfterTheEndOfTheSession",
		Edits: []Edit{{
			File: "replica/conn.go",
			Old: `	if c.Close {
		return Handled{}`,
			New: `	if c.Close && c.state == awaitingConnect {
		return Handled{}`,
		}, {
			File: "replica/conn.go",
			Old: `	case c.Close:
	case op == wire.OpAuth:`,
			New: `	case op == wire.OpAuth:`,
		}},
	},
	{
		ID:     "M103",
		Title:  "a write does not refresh its session until the server's next report",
		Rules:  "R25",
		Expect: []string{"C-EPHLIFE", "C-SESS", "L-SESS"},
		Tests:  "./replica",
		Run:    "WriteIsASignOfLife",
		Edits: []Edit{{
			File: "replica/requests.go",
			Old:  `	case r.ID.Boot != 0:`,
			New:  `	case r.ID.Boot != 0 && r.Session == 0:`,
		}},
	},
	{
		ID:     "M104",
		Title:  "a vote is not updated when a pending fsync completes",
		Rules:  "R5",
		Expect: []string{"L-LEADER", "I-ZXIDREAL", "panic"},
		Edits: []Edit{{
			File: "replica/replica.go",
			Old:  `	if p.looking && p.selfVote() != p.ownVote {`,
			New:  `	if p.looking && p.selfVote() != p.ownVote && p.diskFull {`,
		}},
	},
	{
		ID:     "M105",
		Title:  "a session is reported expired while its close is only proposed",
		Rules:  "R25",
		Expect: []string{"C-SESS"},
		Tests:  "./replica",
		Run:    "SessionIsNotOverBeforeItsEndIsCommitted",
		Edits: []Edit{{
			File: "replica/leader.go",
			Old:  `; exists && !p.lead.pending.Alive(q.Session) {`,
			New:  `; exists && !p.lead.pending.Alive(q.Session) && q.at == 0 {`,
		}},
	},
	{
		ID:      "M106",
		Title:   "a new ephemeral znode is not checked against the size limit of closeSession",
		Rules:   "R30",
		Adapted: "ZOOKEEPER-4306, which Quoll never had. I-BUDGET exists to catch it.",
		Expect:  []string{"I-BUDGET"},
		Faults:  []string{"floods"},
		Edits: []Edit{{
			File: "tree/prep.go",
			Old:  `		if closeBytes+owner.bytes > p.tree.options.maxTxnBytes() {`,
			New:  `		if closeBytes+owner.bytes < 0 {`,
		}},
	},
	{
		ID:     "M107",
		Title:  "a disconnect drops a client's pending writes but not its closeSession",
		Rules:  "R26 R29",
		Expect: []string{"C-FIFO"},
		Faults: []string{"farewells"},
		Tests:  "./replica",
		Run:    "LastWords",
		Edits: []Edit{{
			File: "replica/requests.go",
			Old: `		if wire.Op(r.Op) == wire.OpCloseSession {
			return
		}
`,
			New: `		if wire.Op(r.Op) == wire.OpCloseSession {
			continue
		}
`,
		}, {
			File: "replica/requests.go",
			Old:  `func (p *Replica) Gone(c session.ConnID) { p.requests.abandonClosed(c) }`,
			New: `func (p *Replica) Gone(c session.ConnID) {
	p.requests.abandonClosed(c)
	p.requests.dropAbandoned()
}`,
		}},
	},
	{
		ID:     "M108",
		Title:  "reads of a throttled client stay queued in front of a later write",
		Rules:  "R29",
		Expect: []string{"panic"},
		Faults: []string{"slow-readers"},
		Tests:  "./replica",
		Run:    "ReadsBehindWrites",
		Edits: []Edit{{
			File: "replica/conn.go",
			Old:  `c.Unread() > c.outLimit() && !c.pipe.Open() {`,
			New:  `c.Unread() > c.outLimit() {`,
		}},
	},
	{
		ID:     "M109",
		Title:  "a partitioned server keeps its clients connected until their sessions expire",
		Rules:  "R25 R27",
		Expect: []string{"C-HOLD"},
		Edits: []Edit{{
			File: "session/lease.go",
			Old:  `	return nowMs-l.SinceMs <= l.GraceMs+int64(timeoutMs)/3`,
			New:  `	return true`,
		}, {
			File: "replica/lease.go",
			Old:  "if p.serving {\n\t\treturn true",
			New:  "if p.now >= 0 {\n\t\treturn true",
		}},
	},
	{
		ID:     "M110",
		Title:  "a server with a copy of another server's disk votes",
		Rules:  "R5",
		Expect: []string{"I-RECOVER"},
		Faults: []string{"directories"},
		Tests:  "./log",
		Edits: []Edit{{
			File: "log/adopt_rules.go",
			Old:  `	if f.mustSync && !f.alone {`,
			New:  `	if false {`,
		}},
	},
	{
		ID:     "M111",
		Title:  "an older log is accepted as matching the snapshots",
		Rules:  "R19",
		Expect: []string{"I-RECOVER"},
		Faults: []string{"directories"},
		Tests:  "./log",
		Run:    "LogDirectoryExchanged",
		Edits: []Edit{{
			File: "log/adopt_rules.go",
			Old:  `	f.otherLog = exchanged || r.fromSnapDir.missed(first)`,
			New:  `	f.otherLog = exchanged && false`,
		}},
	},
	{
		ID:     "M112",
		Title:  "a client with too many unread responses queued after a write is disconnected",
		Rules:  "R29",
		Expect: []string{"I-BUDGET"},
		Faults: []string{"slow-readers"},
		Tests:  "./internal/dev/integration",
		Run:    "ClientsThatReadLate",
		Edits: []Edit{{
			File: "replica/conn.go",
			Old: `c.Unread() > c.outLimit() && !c.pipe.Open() {
			return
`,
			New: `c.Unread() > c.outLimit() && !c.pipe.Open() {
			c.End(refusedReads)
			return
`,
		}},
	},
	{
		ID:      "M113",
		Title:   "a wiped server's promise counts before all others have promised",
		Rules:   "R3 R5",
		Expect:  []string{"REFINE", "I-LC"},
		Faults:  []string{"directories", "power", "kill", "restarts", "oracle", "votes"},
		Tests:   "./internal/study/explore",
		Run:     "TestProfiles/^four-voters$",
		Profile: "four-voters",
		Edits: []Edit{{
			File: "zab/promises.go",
			Old:  `		return p.allVoters(s)`,
			New:  `		return p.Ensemble().Elects(s)`,
		}},
	},
	{
		ID:     "M114",
		Title:  "an unresponsive server is mistaken for idle clients",
		Rules:  "R25",
		Tests:  "./session",
		Expect: []string{"C-EPHLIFE", "C-HOLD"},
		Edits: []Edit{{
			File: "session/expiry.go",
			Old:  `	return at == nil || at.reported >= s.expires || at.releasedInInterim(s) || now >= at.leaseEnd+int64(s.timeout)`,
			New:  `	return at == nil || at.reported >= 0`,
		}},
	},
	{
		ID:     "M115",
		Title:  "a client's last activity is forgotten when its connection closes",
		Rules:  "R25",
		Expect: []string{"C-EPHLIFE"},
		Tests:  "./internal/dev/integration",
		Run:    "SessionOutlivesTheLastAnswer",
		Edits: []Edit{{
			File: "internal/server/clients/table.go",
			Old:  `	if heard {`,
			New:  `	if heard && id == 0 {`,
		}},
	},
	{
		ID:      "M116",
		Title:   "a membership change is decided by the new members alone",
		Rules:   "R3 R12",
		Expect:  []string{"REFINE", "I-LC", "I-DUR"},
		Faults:  []string{"lists", "partition", "kill", "restarts"},
		Profile: "replace",
		Edits: []Edit{{
			File: "zab/quorum.go",
			Old:  `		return e.old.Quorum(s) && e.next.Quorum(s)`,
			New:  `		return e.next.Quorum(s)`,
		}},
	},
	{
		ID:      "M117",
		Title:   "a server with an empty disk counts at once in an established ensemble",
		Rules:   "R3 R5",
		Expect:  []string{"REFINE", "I-LC", "I-DUR"},
		Faults:  []string{"directories", "power", "kill", "restarts", "lists"},
		Profile: "late-promise",
		Edits: []Edit{{
			File: "zab/identity.go",
			Old:  `m.MaybeWiped && !p.nothingPromised() {`,
			New:  `m.MaybeWiped && !p.nothingPromised() && p.epoch == 1 {`,
		}},
	},
	{
		ID:     "M118",
		Title:  "corruption anywhere in the last segment is treated as a torn write",
		Rules:  "R19",
		Expect: []string{"I-RECOVER"},
		Tests:  "./log",
		Run:    "AcknowledgedRecordsAreNeverTruncated",
		Edits: []Edit{{
			File: "log/recovery.go",
			Old:  `		f.wasDurable = ev.synced ||`,
			New:  `		f.wasDurable = ev.synced && f.header != headerGood ||`,
		}},
	},
	{
		ID:     "M119",
		Title:  "a log that has lost its last segments is accepted as complete",
		Rules:  "R19",
		Expect: []string{"I-RECOVER"},
		Tests:  "./log",
		Run:    "LostEnd",
		Edits: []Edit{{
			File: "log/adopt_rules.go",
			Old:  `	f.endLost = r.fromLogDir.missed(first)`,
			New:  `	f.endLost = false`,
		}},
	},
	{
		ID:     "M120",
		Title:  "recovery begins with the oldest snapshot",
		Rules:  "R17",
		Expect: []string{"I-RECOVER"},
		Tests:  "./log",
		Run:    "AgedLogProtectsItsLastBlock",
		Edits: []Edit{{
			File: "log/recovery.go",
			Old:  `	for _, z := range slices.Backward(candidates) {`,
			New:  `	for _, z := range candidates {`,
		}},
	},
	{
		ID:     "M121",
		Title:  "the leader keeps the old timeout of a session that reconnects with a longer one",
		Rules:  "R25",
		Expect: []string{"C-EPHLIFE", "C-HOLD"},
		Tests:  "./session",
		Edits: []Edit{{
			File: "session/expiry.go",
			Old:  `		s.timeout = max(s.timeout, timeout)`,
			New:  `		s.timeout = max(s.timeout, 0)`,
		}},
	},
	{
		ID:     "M122",
		Title:  "a late handshake shortens a session's timeout",
		Rules:  "R25",
		Expect: []string{"C-EPHLIFE", "C-HOLD"},
		Tests:  "./session",
		Edits: []Edit{{
			File: "session/expiry.go",
			Old:  `		s.timeout = max(s.timeout, timeout)`,
			New:  `		s.timeout = timeout`,
		}},
	},
	{
		ID:     "M123",
		Title:  "a leader periodically resigns, claiming that its counter is exhausted",
		Rules:  "R22",
		Expect: []string{"L-LEADER", "L-JOIN"},
		Edits: []Edit{{
			File: "zab/status.go",
			Old:  `	if counter > p.cfg.MaxCounter {`,
			New:  `	if counter > min(p.cfg.MaxCounter, 200) {`,
		}},
	},
	{
		ID:     "M124",
		Title:  "the initial server list later counts as a desired membership",
		Rules:  "R12",
		Expect: []string{"I-WISH"},
		Faults: []string{"reconfig"},
		Edits: []Edit{{
			File: "replica/desired_membership.go",
			Old: `		p.hard.VotersBase = max(m.Since, beforeBootstrap)
		p.awaitsBootstrap = m.Since == 0`,
			New: `		p.hard.VotersBase = m.Since`,
		}, {
			File: "replica/desired_membership.go", Old: "if !o.unedited {", New: "if o != nil {",
		}},
	},
	{
		ID:      "M125",
		Title:   "a membership change is decided by the old members alone",
		Rules:   "R3 R14",
		Expect:  []string{"REFINE", "I-COMMITQ"},
		Faults:  []string{"roles", "lists", "partition"},
		Profile: "growth",
		Edits: []Edit{{
			File: "zab/quorum.go",
			Old:  `return e.old.Quorum(s) && e.next.Quorum(s)`,
			New:  `return e.old.Quorum(s)`,
		}},
	},
	{
		ID:     "M126",
		Title:  "a reconfig takes effect at once, without joint consensus",
		Rules:  "R3 R14",
		Expect: []string{"REFINE", "I-LC", "I-DUR", "I-LEAD1", "L-OPS"},
		Faults: []string{"roles", "reconfig", "partition"},
		Edits: []Edit{{
			File: "replica/reconfig.go",
			Old:  `next.Old, next.Request = now, r.ID`,
			New:  `next.Request = r.ID`,
		}},
	},
	{
		ID:      "M127",
		Title:   "acks are counted by the configuration file, also from a voter demoted to observer",
		Rules:   "R14",
		Expect:  []string{"REFINE", "I-COMMITQ"},
		Faults:  []string{"roles", "partition"},
		Profile: "growth",
		Edits: []Edit{{
			File: "zab/membership.go",
			Old:  `l.acks, l.counting = newTally(m.Ensemble), m.Since`,
			New:  `l.acks, l.counting = newTally(p.cfg.Ensemble), m.Since`,
		}},
	},
	{
		ID:      "M128",
		Title:   "a membership change stays in effect after its txn is truncated",
		Rules:   "R9",
		Expect:  []string{"REFINE", "I-COMMITQ", "L-JOIN"},
		Faults:  []string{"roles", "dead-branch"},
		Tests:   "./jepsen/sim",
		Run:     "TestScenarios/change",
		Profile: "undone-change",
		Edits: []Edit{{
			File: "zab/membership.go",
			Old:  `for n > 1 && (*ms)[n-1].Since > p {`,
			New:  `for n > 1 && p == 0 {`,
		}},
	},
	{
		ID:     "M129",
		Title:  "an observer that has missed its promotion never votes",
		Rules:  "R24",
		Expect: []string{"L-JOIN"},
		Faults: []string{"roles", "restarts"},
		Tests:  "./jepsen/sim",
		Run:    "TestScenarios/2865",
		Edits: []Edit{{
			File: "zab/membership.go",
			Old:  `p.askedToVote = asked }`,
			New:  `p.askedToVote = false }`,
		}},
	},
	{
		ID: "M130", Title: "a desired membership takes effect without a quorum of the old voters", Rules: "R14",
		Edits:  []Edit{{File: "replica/membership.go", Old: "next.HistoryID, next.Old = l.HistoryID, l", New: "next.HistoryID, next.Old = l.HistoryID, next"}},
		Expect: []string{"I-JOINT"},
	},
	{
		ID: "M131", Title: "a session's move is not logged, so a new leader forgets it", Rules: "R27",
		Edits:  []Edit{{File: "replica/resume.go", Old: "p.logMove(t.Conn, v.Session)", New: ""}},
		Expect: []string{"C-FIFO", "L-OPS"}, Faults: []string{"late-writes"},
	},
	{
		ID: "M132", Title: "a server forgets which of its connections has resumed a session", Rules: "R27",
		Edits:  []Edit{{File: "replica/resume.go", Old: "if replicated || ", New: "if replicated && r == nil || "}},
		Expect: []string{"C-FIFO"}, Faults: []string{"late-writes"}, Tests: "./replica",
	},
	{
		ID: "M133", Title: "an idle log proves only its first block durable", Rules: "R19", Tests: "./log", Run: "AgedLog",
		Edits: []Edit{{File: "log/writer.go", Old: "l.markWritten = false"}},
	},
	{
		ID: "M134", Title: "restored data is kept without proof that it is the leader's", Rules: "R32", Tests: "./zab", Run: "Fingerprint",
		Edits: []Edit{{File: "zab/identity.go", Old: "missing && !p.holdsToken()", New: "missing"}},
	},
	{
		ID: "M136", Title: "a leader that gives up a transfer keeps holding requests", Rules: "R24",
		Tests: "./jepsen/sim", Run: "InterruptedTransfer",
		Edits: []Edit{{File: "replica/transfer.go", Old: "in time\")\n\t\t*t = transfer{}", New: "in time\")\n\t\tt.to = 0"}},
	},
	{
		ID: "M143", Title: "a list first seen on an empty disk counts as a voter's consent", Rules: "R12",
		Edits:  []Edit{{File: "replica/desired_membership.go", Old: "if !o.unedited {", New: "if o != nil {"}},
		Expect: []string{"I-WISH"}, Faults: []string{"reconfig", "wipe", "directories"},
		Tests: "./cmd/internal/operator", Run: "ReplacedDisks",
	},
	{
		ID: "M144", Title: "a snapshot is written before the log has its last transaction", Rules: "R16",
		Edits: []Edit{{File: "internal/server/storage/snapshot_writer.go", Old: "await(ctx, view.Zxid())", New: "await(ctx, 0)"}},
		Tests: "./internal/server/storage",
	},
	{
		ID: "M181", Title: "a change of the voters retires the right addresses in other servers' lists", Rules: "R12",
		Edits: []Edit{{File: "transport/retire.go", Old: "c.tracked != nil && c.tracked(id)", New: "false"}},
		Tests: "./cmd/internal/operator", Run: "CarelessAddresses",
	},
	{
		ID: "M182", Title: "the old address of a moved member without a watermark stays in use", Rules: "R14",
		Edits: []Edit{{File: "transport/fallback.go", Old: "e.ports.retireFallback(r.member, race.conn)"}},
		Tests: "./transport",
	},
	{
		ID: "M183", Title: "reading ahead waits for the connection's lock, and deadlocks with an eviction", Rules: "R29",
		Edits: []Edit{{
			File: "internal/server/clients/read_ahead.go",
			Old:  "pause = min(2*pause, longestAheadPause)",
			New:  "c.mu.Lock()\npause = min(2*pause, longestAheadPause)\nc.mu.Unlock()",
		}},
		Tests: "./internal/dev/stress",
	},
}
