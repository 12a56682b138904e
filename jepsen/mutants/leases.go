package mutants

// leases are bugs in the lease under which a server serves its clients.
var leases = []Mutant{
	{
		ID: "M161", Title: "a server without a lease responds until it closes the connection", Rules: "R25",
		Edits:  []Edit{{File: "session/lease.go", Old: "int64(timeoutMs)/3", New: "int64(timeoutMs)*2/3"}},
		Expect: []string{"C-HOLD", "C-EPHLIFE"}, Faults: []string{"leases"},
		Tests: "./jepsen/sim", Run: "DiesWhileWithholding",
	},
	{
		ID: "M162", Title: "an express grant overtakes the close of a session", Rules: "R25",
		Edits:  []Edit{{File: "replica/express.go", Old: "fence <= applied && "}},
		Expect: []string{"C-HOLD"}, Faults: []string{"leases"},
		Tests: "./jepsen/sim", Run: "ExpressGrant",
	},
	{
		ID: "M163", Title: "the leader forgets an express grant", Rules: "R25",
		Edits:  []Edit{{File: "session/expiry.go", Old: "s.leaseEnd = max(s.leaseEnd, until)\n\treturn", New: "return"}},
		Expect: []string{"C-HOLD", "C-EPHLIFE"}, Faults: []string{"leases"},
		Tests: "./jepsen/sim", Run: "ExpressRenewalProtects",
	},
	{
		ID: "M164", Title: "an express grant needs no quorum", Rules: "R25 R28",
		Edits:  []Edit{{File: "replica/express.go", Old: " && h.echoed >= round"}},
		Expect: []string{"C-HOLD", "C-EPHLIFE"}, Faults: []string{"leases"},
		Tests: "./jepsen/sim", Run: "ExpressRenewalNeedsAQuorum",
	},
	{
		ID: "M165", Title: "a session that has moved twice expires while its server's reports are stuck", Rules: "R25",
		Edits:  []Edit{{File: "session/expiry.go", Old: "append(s.former, former)", New: "append(s.former[:0], former)"}},
		Expect: []string{"C-HOLD", "C-EPHLIFE"}, Faults: []string{"leases"},
		Tests: "./jepsen/sim", Run: "ExpressRenewalProtects",
	},
	{
		ID: "M166", Title: "responses to writes and watch events bypass the lease", Rules: "R25",
		Edits: []Edit{{File: "internal/server/clients/writers.go", Old: " && !c.withholds(c.m.lease.Load())"}},
		Tests: "./internal/server/clients", Run: "Withheld",
	},
	{
		ID: "M177", Title: "one report of an inherited session ends the wait for earlier leases", Rules: "R25",
		Edits:  []Edit{{File: "session/expiry.go", Old: "if !e.silentAt(former,", New: "if former != 0 && !e.silentAt(former,"}},
		Expect: []string{"C-HOLD", "C-EPHLIFE"}, Faults: []string{"half-open"},
		Tests: "./jepsen/sim", Run: "HalfOpenConnection",
	},
	{
		ID: "M179", Title: "a starved server renews its lease by its ticks", Rules: "R25",
		Edits: []Edit{{File: "internal/server/clients/liveness.go", Old: " && !now.After(r.deadline)"}},
		Tests: "./internal/server/clients", Run: "StarvedFollower",
	},
	{
		ID: "M180", Title: "a paused follower closes idle connections by its ticks", Rules: "R25",
		Edits:  []Edit{{File: "replica/lease.go", Old: " || p.TimedOutInPause(c)"}},
		Expect: []string{"C-HOLD"}, Faults: []string{"freeze"},
		Tests: "./internal/server/clients", Run: "PausedFollower",
	},
	{
		ID: "M200", Title: "interim reports run ahead of a leader that loses ticks", Rules: "R25",
		Edits: []Edit{{
			File: "session/interim.go", Old: "min(max(c.covered+ticks, c.reported), now)", New: "max(c.covered+ticks, c.reported)",
		}},
		Expect: []string{"C-HOLD", "C-EPHLIFE"}, Faults: []string{"lag"},
		Tests: "./jepsen/sim", Run: "LaggingServerKeepsLiveClients",
	},
	{
		ID: "M135", Title: "an idle connection stays open while it waits for a response", Rules: "R25",
		Edits:  []Edit{{File: "replica/lease.go", Old: "return (c.Open() && p.now", New: "return (c.Open() && c.Idle() && p.now"}},
		Expect: []string{"C-HOLD"}, Faults: []string{"lag"},
		Tests: "./jepsen/sim", Run: "LaggingServerLetsFrozenClientsExpire",
	},
	{
		ID: "M201", Title: "interim reports overtake the response to a handshake", Rules: "R25",
		Edits:  []Edit{{File: "session/interim.go", Old: " && at.received > s.handshake"}},
		Expect: []string{"C-HOLD"}, Faults: []string{"lag"},
		Tests: "./jepsen/sim", Run: "LaggingServerOpensNoExpiredSession",
	},
	{
		ID: "M202", Title: "an interim report counts from its own arrival, not from that of its sessions", Rules: "R25",
		Edits: []Edit{{File: "session/interim.go", Old: "c.listedAt != 0", New: "false"}},
		Tests: "./session", Run: "InterimReportsCover",
	},
}
