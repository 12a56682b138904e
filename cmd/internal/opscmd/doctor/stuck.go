package doctor

// This file explains servers whose event loops make no progress. What they report about their data
// is as old as their last turn.

const whenRestartIsSafe = "a restart is safe if the other servers have a quorum, or if its files are intact " +
	"(quoll fsck zoo.cfg exits with 0)."

// stuckLoop describes such a server. othersServe means that another voter serves clients, and so
// has a quorum.
func stuckLoop(s *Server, othersServe bool, meaning string) Finding {
	const check = "check its disks (dmesg), and keep the stacks from its log for a bug report. "
	f := Finding{NotServing, s.Name, "is not serving clients: its event loop is stuck", meaning, ""}
	switch {
	case othersServe:
		f.Remedy = check + "Then restart it, which is safe because the other servers have a quorum."
	case hasCorruptFiles(s):
		f.Remedy = check + "Do not restart it unless the other servers have a quorum: it has corrupt or missing files, " +
			"so its memory may hold the only copy of the data. Start the other servers, or if it is standalone, " +
			"back it up with quoll backup --server."
	default:
		f.Remedy = check + "Its memory may hold the only copy of the data, but " + whenRestartIsSafe
	}
	return f
}

// stuckOutage explains a missing quorum while some servers are stuck. The other explanations would
// overlook their data, and could advise a recovery without it.
func stuckOutage(idle, stuck []Server, v scope) Finding {
	return Finding{
		NoQuorum, names(idle), "no leader, and the event loop of " + names(stuck) + " is stuck",
		v.meaning() + " A stuck server may hold the most recent data.",
		"start any server that is stopped, then follow the advice for each stuck one. Do not run quoll recover meanwhile.",
	}
}
