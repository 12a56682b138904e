package doctor

const whenRestartIsSafe = "a restart is safe if the other servers have a quorum, or if this one's files are intact."

// stuckLoop explains a server whose event loop makes no progress. othersServe means that another voter
// serves clients, and so has a quorum.
func stuckLoop(s *Server, othersServe bool, meaning string) Finding {
	const check = "check its disks (dmesg), and keep the stacks from its log for a bug report. "
	f := Finding{NotServing, s.Name, "is not serving clients: its event loop is stuck", meaning, ""}
	switch {
	case othersServe:
		f.Remedy = check + "Then restart it, which is safe because the other servers have a quorum."
	case hasCorruptFiles(s):
		f.Remedy = check + "Do not restart it unless the other servers have a quorum: it has corrupt or missing files, " +
			"so its memory may hold the only copy of the data. Try quoll backup --server first."
	default:
		f.Remedy = check + "Its memory may hold the only copy of the data, but " + whenRestartIsSafe
	}
	return f
}
