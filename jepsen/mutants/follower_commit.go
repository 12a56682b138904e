package mutants

// followerCommit are bugs in commit at the follower.
var followerCommit = []Mutant{
	{
		ID:      "M155",
		Title:   "a follower commits with the leader although the two are no quorum",
		Rules:   "R14",
		Profile: "healthy-sync+weights",
		Edits: []Edit{{
			File: "zab/follower_commit.go",
			Old:  `return p.Ensemble().Quorum(pair)`,
			New:  `return pair.Len() == 2`,
		}},
	},
	{
		ID:      "M156",
		Title:   "a leader acks to a follower before its own fsync",
		Rules:   "R1 R4",
		Profile: "healthy-reconfig+slow-fsync",
		Edits: []Edit{{
			File: "zab/follower_commit.go",
			Old:  `l, z := p.asLeader, p.lastDurable`,
			New:  `l, z := p.asLeader, p.asLeader.sent`,
		}},
	},
	{
		ID:      "M157",
		Title:   "a follower commits transactions of an earlier epoch because it and the leader both hold them",
		Rules:   "R14",
		Profile: "broadcast",
		Edits: []Edit{{
			File: "zab/follower_commit.go",
			Old:  `	z := min(p.asLearner.leaderAcked, p.lastDurable)`,
			New: `	if p.phase == Synchronization && p.durableCurrent == p.epoch && p.durable == p.appended &&
		p.lastDurable.Epoch() < p.epoch && p.commitsWith(p.leader) {
		p.commit(p.lastDurable, out)
	}
	z := min(p.asLearner.leaderAcked, p.lastDurable)`,
		}},
	},
	{
		ID:      "M158",
		Title:   "during a membership change, a follower commits by the membership that was last committed",
		Rules:   "R14",
		Profile: "healthy-reconfig+slow-fsync",
		Edits: []Edit{
			{File: "zab/follower_commit.go", Old: ` || p.members.last().Since > p.committed`, New: ``},
			{File: "zab/follower_commit.go", Old: `p.Ensemble().Quorum(pair)`, New: `p.members.at(p.committed).Ensemble.Quorum(pair)`},
		},
	},
	{
		ID:    "M159",
		Title: "a revalidation does not wait for what a follower may have committed first",
		Rules: "R27",
		Tests: "./jepsen/sim",
		Run:   "FromAFollowerThatIsAhead",
		Edits: []Edit{{File: "replica/leader.go", Old: `at := p.zab.CommitBound()`, New: `at := p.zab.Committed()`}},
	},
	{
		ID:     "M160",
		Title:  "a leader sends its ack to a follower that has not offered to accept it",
		Rules:  "R32",
		Expect: []string{"I-CONN"},
		Tests:  "./jepsen/sim",
		Run:    "TestFollowerCommitNeedsBothServers",
		Edits:  []Edit{{File: "replica/follower_commit.go", Old: `!m.AcceptsLeaderAck || `, New: ``}},
	},
}
