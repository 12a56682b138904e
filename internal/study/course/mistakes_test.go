package course

// mistake is an edit of the textbook's solution, with the verdict that it must get.
type mistake struct {
	name, stage, rule, message string
	edits                      []string // pairs of old and new text
}

// mistakes are wrong solutions, including one for each warning in the handouts. Each passes
// the stages before its own.
var mistakes = []mistake{
	{"commits alone", "broadcast", "no lost write", "before any other server has heard of it", []string{
		" && l.hasQuorum(accepted)", " && accepted(l.followers[from])",
	}},
	{"waits for all", "broadcast", "progress", "it has not delivered x", []string{
		"l.hasQuorum(accepted)", "accepted(l.followers[0]) && accepted(l.followers[1]) && accepted(l.followers[2])",
	}},
	{"commits on any one follower's Ack", "broadcast", "no lost write", "only 2 of 5 servers can have", []string{
		"l.hasQuorum(accepted)", "accepted(l.followers[from]) && from != s.host.ID()",
	}},
	{"commits only to itself", "broadcast", "progress", "its follower C has not delivered x", []string{
		"s.sendTo(subscribed, Commit{l.committed})", "s.host.Send(s.leader, Commit{l.committed})",
	}},
	{"delivers again", "broadcast", "agreement", "delivers x a second time", []string{
		"\tfor s.delivered < ", "\tfor s.delivered = 0; s.delivered < ", "[s.delivered].Zxid) {", "[s.delivered].Zxid); {",
	}},
	{"delivers the newest", "broadcast", "primary order", "delivers y after nothing", []string{
		"s.host.Deliver(s.history[s.delivered])", "s.host.Deliver(s.history[len(s.history)-1])",
	}},
	{"panics", "broadcast", "handlers return", "A panics at broadcast.go:", []string{
		"previous := last(l.history)", "previous := l.history[len(l.history)-1].Zxid",
	}},
	{"delivers forever", "broadcast", "agreement", "a second time", []string{"\t\ts.delivered++\n", ""}},
	{"writes to itself forever", "broadcast", "handlers return", "endless loop", []string{
		"s.deliverUpTo(m.Zxid)\n}", "s.host.Send(s.host.ID(), m)\n}",
	}},
	{"spins", "broadcast", "handlers return", "does not return", []string{
		"s.deliverUpTo(m.Zxid)\n}", "for s.delivered == 0 {\n}\n}",
	}},
	{"recurses", "broadcast", "handlers return", "onCommit is part of an endless recursion", []string{
		"s.deliverUpTo(m.Zxid)\n}", "s.onCommit(m)\n}",
	}},
	{"exits", "broadcast", "handlers return", "ends the process (exit status 0)", []string{
		"s.deliverUpTo(m.Zxid)\n}", "os.Exit(0)\n}", "import \"zab/node\"\n\n// onWrite", "import \"zab/node\"\nimport \"os\"\n// onWrite",
	}},
	{"keeps a closure", "broadcast", "handlers return", "the field later holds a func", []string{
		"\thost node.Host\n", "\thost node.Host\nlater []func()\n",
	}},
	{"does not count its own Ack", "broadcast", "progress", "", []string{
		"m Ack) {\n", "m Ack) {\nif from == s.host.ID() {\nreturn\n}\n",
	}},
	{"does not propose to itself", "broadcast", "progress", "", []string{
		"s.sendTo(subscribed, Propose{txn})",
		"for id := range node.ID(node.Servers) {\nif id != s.host.ID() {\ns.host.Send(id, Propose{txn})\n}\n}",
	}},
	{"delivers a proposal", "broadcast", "no lost write", "only 2 of 5", []string{
		"Ack{m.Txn.Zxid})\n", "Ack{m.Txn.Zxid})\nif s.lead == nil {\ns.deliverUpTo(m.Txn.Zxid)\n}\n",
	}},
	{"commits again at the last Ack", "broadcast", "agreement", "", []string{
		"l.committed.Less(m.Zxid) && ", "",
		"s.deliverUpTo(m.Zxid)\n}", "s.host.Deliver(s.history[m.Zxid.Counter-1])\n}",
	}},
	{"has 2 for node.Quorum", "broadcast", "no lost write", "only 2 of 5", []string{
		"n >= node.Quorum", "n >= 2",
	}},
	{"has 3 for node.Servers", "broadcast", "progress", "", []string{
		"[node.Servers]follower", "[3]follower",
	}},

	{"keeps its own history", "discovery", "no lost write", "with the history [], but x was already delivered", []string{
		"l.recency, l.history = m.Current, m.History", "l.history = s.history",
	}},
	{"reuses the epoch", "discovery", "progress", "has not called Discovered", []string{"f.acceptedEpoch+1", "f.acceptedEpoch"}},
	{"counts repeated promises", "discovery", "one leader per epoch", "has had a leader before", []string{"!m.Repeated", "true"}},
	{"forgets its promise", "discovery", "one leader per epoch", "has had a leader before", []string{"\ts.acceptedEpoch = m.Epoch\n", ""}},
	{"takes two servers for a quorum", "discovery", "no lost write", "but x was already delivered", []string{
		"l.hasQuorum(joined)", "from != s.host.ID()",
		"!l.hasQuorum(func(f follower) bool { return f.promised })", "from == s.host.ID() || m.Repeated || !l.followers[s.host.ID()].promised",
	}},
	{"always resigns", "discovery", "progress", "in no run", []string{
		"s.host.Discovered(l.epoch, l.history)", "s.host.Resign()",
	}},
	{"does not follow itself", "discovery", "progress", "", []string{
		"&leadership{}\n\ts.onFollow()", "&leadership{}",
	}},
	{"picks the epoch from its own promise", "discovery", "progress", "", []string{
		"for _, f := range l.followers {", "for _, f := range l.followers[s.leader : s.leader+1] {",
	}},
	{"discovers with any one follower's promise", "discovery", "no lost write", "", []string{
		"!l.hasQuorum(func(f follower) bool { return f.promised })",
		"from == s.host.ID() || m.Repeated || !l.followers[s.host.ID()].promised",
	}},
	{"offers the epoch only to the last follower", "discovery", "progress", "", []string{
		"s.sendTo(joined, NewEpoch{l.epoch})",
		"s.host.Send(s.leader, NewEpoch{l.epoch})\ns.host.Send(from, NewEpoch{l.epoch})",
	}},
	{"compares only its own history and the last", "discovery", "no lost write", "", []string{
		"\tif m.Current > l.recency", "l.recency, l.history = s.currentEpoch, s.history\nif m.Current > l.recency",
	}},
	{"compares only epochs", "discovery", "no lost write", "", []string{
		"m.Current > l.recency || (m.Current == l.recency && last(l.history).Less(last(m.History)))",
		"m.Current > l.recency",
	}},
	{"changes the epoch for a late follower", "discovery", "one leader per epoch", "", []string{
		"\tcase l.epoch != 0:\n", "\tcase l.epoch != 0:\nl.epoch = max(l.epoch, m.Accepted+1)\n",
	}},

	{"is ready before it delivers", "synchronization", "no lost write", "without having delivered x", []string{
		"s.deliverUpTo(m.Zxid)\n\tif s.lead != nil {\n", "if s.lead == nil {\ns.deliverUpTo(m.Zxid)\n} else {\n",
	}},
	{"does not truncate", "synchronization", "agreement", "", []string{
		"s.history, s.currentEpoch = m.History, m.Epoch",
		"s.history, s.currentEpoch = append(s.history, m.History[min(len(s.history), len(m.History)):]...), m.Epoch",
	}},
	{"compares only zxids", "synchronization", "no lost write", "", []string{
		"m.Current > l.recency || (m.Current == l.recency && ", "(",
	}},
	{"ranks histories by counters alone", "synchronization", "no lost write", "", []string{
		"last(l.history).Less(last(m.History))", "last(l.history).Counter < last(m.History).Counter",
	}},
	{"ranks by counters alone, the last on a tie", "synchronization", "no lost write", "", []string{
		"last(l.history).Less(last(m.History))", "last(l.history).Counter <= last(m.History).Counter",
	}},
	{"counts AckLeaders instead of servers", "synchronization", "no lost write", "x was already delivered", []string{
		"\tphase     phase\n", "\tphase phase\nacks int\n",
		".synchronized = true\n", ".synchronized = true\nl.acks++\n",
		"case l.hasQuorum(synchronized):", "case l.acks >= node.Quorum:",
	}},
	{"establishes alone", "synchronization", "no lost write", "", []string{"case l.hasQuorum(synchronized):", "default:"}},
	{"establishes with any one follower", "synchronization", "no lost write", "but x was already delivered", []string{
		"case l.hasQuorum(synchronized):", "case from != s.host.ID():",
	}},
	{"follows an older leader", "synchronization", "one leader per epoch", "", []string{
		"if m.Epoch < s.acceptedEpoch {", "if false {",
	}},
	{"ignores a late follower's log", "synchronization", "progress", "has not delivered x", []string{
		"\t\ts.onAck(from, Ack{m.Last})\n", "",
	}},
	{"takes an Ack for one transaction", "synchronization", "progress", "", []string{
		"l.committed.Less(m.Zxid) && ", "l.committed.Less(m.Zxid) && m.Zxid.Counter <= l.committed.Counter+1 && ",
	}},
	{"takes a Commit for one transaction", "synchronization", "progress", "", []string{
		"s.deliverUpTo(m.Zxid)\n}",
		"if s.delivered < len(s.history) && s.history[s.delivered].Zxid == m.Zxid {\ns.deliverUpTo(m.Zxid)\n}\n}",
	}},
	{"proposes to followers that have not subscribed", "synchronization", "no lost write", "", []string{
		"s.sendTo(subscribed, Propose", "s.sendTo(func(follower) bool { return true }, Propose",
	}},
	{"commits to followers that have not subscribed", "synchronization", "agreement", "", []string{
		"s.sendTo(subscribed, Commit", "s.sendTo(func(follower) bool { return true }, Commit",
	}},
	{"counts Acks instead of servers", "synchronization", "no lost write", "", []string{
		"\tphase     phase\n", "\tphase phase\nacks [4]int\n",
		"\taccepted := func", "l.acks[m.Zxid.Counter]++\naccepted := func",
		"l.hasQuorum(accepted)", "accepted(l.followers[from]) && l.acks[m.Zxid.Counter] >= node.Quorum",
	}},
	{"picks the epoch with any one follower", "synchronization", "progress", "", []string{
		"l.hasQuorum(joined)", "from != s.host.ID()",
	}},
	{"adopts the longest history", "synchronization", "no lost write", "", []string{
		"m.Current > l.recency || (m.Current == l.recency && last(l.history).Less(last(m.History)))",
		"len(m.History) > len(l.history)",
	}},
	{"ignores a late CEpoch", "synchronization", "progress", "", []string{
		"\t\ts.host.Send(from, NewEpoch{l.epoch})\n", "",
	}},
	{"ignores a late AckEpoch", "synchronization", "progress", "", []string{
		"\t\ts.synchronize(from)\n", "",
	}},
	{"calls Discovered again", "synchronization", "order of announcements", "", []string{
		"\t\ts.synchronize(from)\n", "s.host.Discovered(l.epoch, l.history)\ns.synchronize(from)\n",
	}},
	{"ignores an epoch that it has promised", "synchronization", "progress", "", []string{
		"m.Epoch < s.acceptedEpoch", "m.Epoch <= s.acceptedEpoch",
	}},
	{"does not synchronize a repeated promise", "synchronization", "progress", "", []string{
		"if f.answered {", "if f.promised {",
	}},
	{"synchronizes only the last follower", "synchronization", "progress", "", []string{
		"if f.answered {", "if f.answered && (node.ID(id) == from || node.ID(id) == s.leader) {",
	}},
	{"synchronizes before the promise", "synchronization", "no lost write", "", []string{
		"if f.answered {", "if f.joined {",
	}},
	{"keeps its current epoch", "synchronization", "no lost write", "", []string{
		"s.history, s.currentEpoch = m.History, m.Epoch", "s.history = m.History",
	}},
	{"delivers the history again", "synchronization", "agreement", "", []string{
		"m.History, m.Epoch\n", "m.History, m.Epoch\ns.delivered = 0\n",
	}},
	{"delivers the history on NewLeader", "synchronization", "no lost write", "", []string{
		"AckLeader{last(s.history)})\n",
		"AckLeader{last(s.history)})\nif s.lead == nil {\ns.deliverUpTo(last(s.history))\n}\n",
	}},
	{"begins every epoch at 1:1", "synchronization", "progress", "", []string{
		"Epoch: l.epoch, Counter: 1", "Epoch: 1, Counter: 1",
	}},
	{"sends a late follower only what is committed", "synchronization", "agreement", "", []string{
		"\ts.host.Send(id, NewLeader{Epoch: l.epoch, History: l.history})",
		"h := l.history\nif l.phase == broadcast {\nh = h[:s.delivered]\n}\ns.host.Send(id, NewLeader{l.epoch, h})",
	}},
	{"subscribes a follower at its AckLeader", "synchronization", "progress", "", []string{
		"\tl.followers[id].subscribed = true\n", "",
		".synchronized = true\n", ".synchronized = true\nl.followers[from].subscribed = true\n",
	}},
	{"lets a late follower deliver its whole history", "synchronization", "no lost write", "only 2 of 5", []string{
		"s.host.Send(from, CommitLeader{l.committed})", "s.host.Send(from, CommitLeader{m.Last})",
	}},
	{"delivers everything on CommitLeader", "synchronization", "no lost write", "only 2 of 5", []string{
		"s.deliverUpTo(m.Zxid)\n\tif s.lead", "s.deliverUpTo(last(s.history))\nif s.lead",
	}},
	{"commits on a late AckLeader alone", "synchronization", "no lost write", "only 2 of 5", []string{
		"s.onAck(from, Ack{m.Last})",
		"if l.committed.Less(m.Last) {\nl.committed = m.Last\ns.sendTo(subscribed, Commit{m.Last})\n}",
	}},
	{"takes AckLeader for an Ack of later proposals", "synchronization", "no lost write", "", []string{
		"Ack{m.Last}", "Ack{last(l.history)}",
	}},
	{"sends a late follower no CommitLeader", "synchronization", "progress", "", []string{
		"\t\ts.host.Send(from, CommitLeader{l.committed})\n", "",
	}},
	{"sends CommitLeader only to the last follower", "synchronization", "progress", "has not delivered x", []string{
		"s.sendTo(synchronized, CommitLeader{l.committed})",
		"s.host.Send(s.leader, CommitLeader{l.committed})\ns.host.Send(from, CommitLeader{l.committed})",
	}},

	{"never syncs", "crashes", "no lost write", "", []string{"\ts.host.Sync()\n", ""}},
	{"acknowledges before it syncs", "crashes", "no lost write", "", []string{
		"\ts.save(\"history\", s.history)\n\ts.host.Send(s.leader, Ack{m.Txn.Zxid})\n",
		"\ts.host.Send(s.leader, Ack{m.Txn.Zxid})\n\ts.save(\"history\", s.history)\n",
	}},
	{"acknowledges a history before it saves it", "crashes", "no lost write", "", []string{
		"\ts.host.Send(s.leader, AckLeader{last(s.history)})\n", "",
		"m.History, m.Epoch\n", "m.History, m.Epoch\ns.host.Send(s.leader, AckLeader{last(s.history)})\n",
	}},
	{"does not save a shorter history", "crashes", "no lost write", "", savesIf("len(m.History) >= len(s.history)")},
	{"does not save a history of the same length", "crashes", "no lost write", "", savesIf("len(m.History) != len(s.history)")},
	{"loses its promise", "crashes", "no lost write", "", []string{"\ts.save(\"acceptedEpoch\", s.acceptedEpoch)\n", ""}},
	{"loses its current epoch", "crashes", "no lost write", "", []string{"\ts.host.Read(\"currentEpoch\", &s.currentEpoch)\n", ""}},
	{"syncs history and epoch together", "crashes", "no lost write", "", []string{
		"s.save(\"history\", s.history)\n\ts.save(\"currentEpoch\"", "s.host.Write(\"history\", s.history)\n\ts.save(\"currentEpoch\"",
	}},
	{"promises before it saves", "crashes", "no lost write", "", []string{
		"\ts.save(\"acceptedEpoch\", s.acceptedEpoch)\n", "",
		"Repeated: repeated})\n", "Repeated: repeated})\ns.save(\"acceptedEpoch\", s.acceptedEpoch)\n",
	}},
	{"saves the epoch before the history", "crashes", "no lost write", "", []string{
		"m.History, m.Epoch\n", "m.History, m.Epoch\ns.save(\"currentEpoch\", s.currentEpoch)\n",
	}},
	{"acknowledges an epoch before it saves it", "crashes", "no lost write", "", []string{
		"\ts.save(\"currentEpoch\", s.currentEpoch)\n", "",
		"AckLeader{last(s.history)})\n", "AckLeader{last(s.history)})\ns.save(\"currentEpoch\", s.currentEpoch)\n",
	}},
	{"empties its log before it replaces it", "crashes", "no lost write", "", []string{
		"m.History, m.Epoch\n", "m.History, m.Epoch\ns.save(\"history\", s.history[:0])\n",
	}},
	{"loses its history", "crashes", "no lost write", "", []string{
		"\ts.host.Read(\"history\", &s.history)\n", "",
	}},
	{"resumes delivery where it stopped", "crashes", "agreement", "", []string{
		"s.delivered++\n", "s.delivered++\ns.save(\"delivered\", s.delivered)\n",
		"onRestart() {\n", "onRestart() {\ns.host.Read(\"delivered\", &s.delivered)\n",
	}},
	{"delivers its log at a restart", "crashes", "no lost write", "", []string{
		"&s.history)\n", "&s.history)\ns.deliverUpTo(last(s.history))\n",
	}},
}

// savesIf makes onNewLeader save the history only under a condition.
func savesIf(condition string) []string {
	const adopt, save = "\ts.history, s.currentEpoch = m.History, m.Epoch\n", "\ts.save(\"history\", s.history)\n"
	return []string{adopt + save, "changed := " + condition + "\n" + adopt + "if changed {\n" + save + "}\n"}
}
