package doctor

// fewElections is the hourly count that is tolerated although no voter has restarted.
const fewElections = 3

// startedWithinHour reports whether the server's elections of the last hour are all that it has
// had, including the one at its start. mntr has no start time. The hourly count omits transfers.
func startedWithinHour(s *Server) bool {
	var total float64
	for cause, n := range s.Numbers.Labelled("elections_total") {
		if cause != "asked" {
			total += n
		}
	}
	return s.Numbers["elections_last_hour"] >= total
}

// leadersLost returns the server's elections of the last hour, without those in which it only
// looked for the existing leader: at its start, and when it began to vote.
func leadersLost(s *Server) float64 {
	n := s.Numbers["elections_last_hour"]
	if startedWithinHour(s) {
		n -= s.Numbers["start_elections_total"] + s.Numbers["may_vote_elections_total"]
	}
	return n
}

// restartedVoters returns how many voters may have restarted in the last hour. That includes those
// that were not examined.
func restartedVoters(members []Server) int {
	longRunning := with(members, func(s *Server) bool { return s.Mode != "observer" && !startedWithinHour(s) })
	return voters(members) - len(longRunning)
}

// elections finds an ensemble that repeatedly loses its leader.
func elections(members []Server) []Finding {
	// A rolling restart can stop the leader once for each voter.
	tolerated := float64(max(fewElections, restartedVoters(members)))
	var worst *Server
	for i := range members {
		s := &members[i]
		if n := leadersLost(s); n > tolerated && (worst == nil || n > leadersLost(worst)) {
			worst = s
		}
	}
	if worst == nil {
		return nil
	}
	cause, most := "", 0.0
	for label, n := range worst.Numbers.Labelled("elections_total") {
		if label != "start" && (n > most || (n == most && label < cause)) {
			cause, most = label, n
		}
	}
	remedy := "search the logs for \"role\": the field left gives the cause of each role change."
	if advice, ok := advices[cause]; ok {
		remedy = advice
	}
	return []Finding{{
		ManyElections, worst.Name, plural(worst.Numbers["elections_last_hour"], "election") + " in the last hour",
		"No client can write during an election.", remedy,
	}}
}

// advices maps the most frequent cause of elections, by its name in mntr, to a remedy.
var advices = map[string]string{
	"leader_silent": "the usual cause was a leader timeout. " +
		"Check the network and look for a stalled machine (swapping, an overloaded host). " +
		"A higher syncLimit in zoo.cfg tolerates longer pauses.",
	"abandoned": "the usual cause was that a quorum lost contact with the leader. " +
		"Check the network and look for a stalled machine (swapping, an overloaded host). " +
		"quoll.fastFailover=false in zoo.cfg tolerates longer pauses.",
	"quorum_lost": "the usual cause was that the leader lost its followers. " +
		"Check the network and look for stalled machines (swapping, an overloaded host). " +
		"A higher syncLimit in zoo.cfg tolerates longer pauses.",
	"leader_gone": "the usual cause was that the leader exited or its connection broke. " +
		"Check its log and journalctl -u quoll.",
	"disk_hangs": "the usual cause was a slow disk. " +
		"Give the log a dedicated disk with dataLogDir in zoo.cfg.",
	"disk_full": "a disk was full. Free some space, or check autopurge.snapRetainCount in zoo.cfg." + keepDataFiles,
}
