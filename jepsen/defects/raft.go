package defects

import (
	"fmt"
	"slices"
	"strings"
)

// RaftSource is the example node, relative to the module's root.
const RaftSource = "examples/raft.py"

// Switch turns a copy of the example node into one with a common mistake.
type Switch struct {
	Name, What  string
	Persistence bool // it shows only after a restart, so its runs add kill and power-loss
	edits       []edit
	harmless    bool // the edits leave the node correct
}

// edit replaces text that occurs exactly once.
type edit struct{ old, new string }

// Correct reports whether the node is still correct with the switch.
func (s *Switch) Correct() bool { return len(s.edits) == 0 || s.harmless }

// Apply returns the node's source with the mistake.
func (s *Switch) Apply(source string) (string, error) {
	for _, e := range s.edits {
		if n := strings.Count(source, e.old); n != 1 {
			return "", fmt.Errorf("switch %s: %s has %q %d times, not once", s.Name, RaftSource, e.old, n)
		}
		source = strings.Replace(source, e.old, e.new, 1)
	}
	return source, nil
}

// before inserts lines in front of one.
func before(line, lines string) edit { return edit{line, lines + line} }

// Lines that several switches edit.
const (
	raftPropose  = "        self.waiting[len(self.log)] = origin, request\n"
	raftConflict = `if i == len(self.log) or self.log[i]["term"] != entry["term"]:`
	raftRecover  = "        self.file.truncate(size)\n"
	raftLogCheck = `up_to_date = (body["last_term"], body["last_index"]) >= (self.log[-1]["term"], len(self.log) - 1)`
)

// onForwardTimeout makes a follower act on a forwarded request that has had no result for a second.
func onForwardTimeout(action string) []edit {
	return []edit{
		before("        self.outbox = []\n", "        self.forwarded = {}\n"),
		before(`            self.send(self.leader, {"type": "forward"`,
			"            self.forwarded[client, body['msg_id']] = time.monotonic() + 1, request\n"),
		before(`        self.send(body["client"], body["reply"])`,
			"        self.forwarded.pop((body['client'], body['reply']['in_reply_to']), None)\n"),
		before("        self.apply()\n", `        for key, (due, request) in list(self.forwarded.items()):
            if time.monotonic() > due:
                del self.forwarded[key]
                `+action+"\n"),
	}
}

// Switches returns the mistakes, followed by the correct node under both sets of faults
// and with short timeouts.
func Switches() []Switch {
	correct := []Switch{
		{Name: "correct", What: "nothing"},
		{Name: "correct-restarts", What: "nothing", Persistence: true},
		{Name: "correct-hasty", What: "nothing; elections time out after 150 to 300 ms", harmless: true, edits: []edit{
			{"ELECTION_TIMEOUT = 1.0", "ELECTION_TIMEOUT = 0.15"},
			{"HEARTBEAT = 0.25", "HEARTBEAT = 0.05"},
		}},
	}
	return slices.Concat(requestMistakes(), protocolMistakes(), persistenceMistakes(), correct)
}

func requestMistakes() []Switch {
	return []Switch{
		{Name: "local-reads", What: "the leader reads from its own state", edits: []edit{
			before(raftPropose, `        if request["type"] == "read":
            return self.respond(origin, request, self.execute(request))
`),
		}},
		{Name: "early-reply", What: "the leader acknowledges a write before it commits", edits: []edit{
			{raftPropose, `        if request["type"] == "write":
            self.respond(origin, request, {"type": "write_ok"})
        else:
    ` + raftPropose},
		}},
		{Name: "early-cas", What: "a cas is compared when it is proposed, not when it is applied", edits: []edit{
			before(raftPropose, `        if request["type"] == "cas" and self.data.get(request["key"]) == request["from"]:
            request["matched"] = True
`),
			{`if kind == "cas" and self.data[key]`, `if kind == "cas" and "matched" not in request and self.data[key]`},
		}},
		{Name: "reply-by-index", What: "a deposed leader replies with the result of another entry", edits: []edit{
			{"self.waiting.clear()", "pass"},
			{
				"if self.applied in self.waiting:", // a reply of another type would break Maelstrom's protocol
				`if self.applied in self.waiting and self.waiting[self.applied][1]["type"] == entry["request"]["type"]:`,
			},
		}},
		{
			Name: "retry", What: "a follower forwards a request again, and it is applied twice",
			edits: onForwardTimeout(`self.on_request(request["client"], request)`),
		},
		{
			Name: "definite-timeout", What: "a follower reports a timeout as a definite failure",
			edits: onForwardTimeout(`self.respond(self.id, request, error(UNAVAILABLE, "timed out"))`),
		},
	}
}

func protocolMistakes() []Switch {
	return []Switch{
		{Name: "small-quorum", What: "a majority is rounded down", edits: []edit{
			{"return 2 * count > len(self.peers) + 1", "return count >= (len(self.peers) + 1) // 2"},
		}},
		{Name: "no-log-check", What: "a vote ignores the candidate's log", edits: []edit{
			{raftLogCheck, "up_to_date = True"},
		}},
		{Name: "stale-leader", What: "a follower ignores the term of an append, and echoes it", edits: []edit{
			{`if body["term"] < self.disk.term:`, "if False:"},
			{`{"type": "appended", "term": self.disk.term`, `{"type": "appended", "term": body["term"]`},
			{`{"type": "rejected", "term": self.disk.term`, `{"type": "rejected", "term": body["term"]`},
		}},
		{Name: "optimistic-match", What: "a leader sets a follower's match index to the end of its own log", edits: []edit{
			{`max(self.match[peer], body["last"])`, "len(self.log) - 1"},
		}},
		{Name: "no-term-check", What: "a follower does not compare the previous entry's term", edits: []edit{
			{` or self.log[index - 1]["term"] != body["previous_term"]`, ""},
		}},
		{Name: "no-truncation", What: "a follower keeps entries that conflict with the leader's", edits: []edit{
			{raftConflict, "if i == len(self.log):"},
		}},
		{Name: "eager-truncation", What: "a delayed append truncates entries that match", edits: []edit{
			{raftConflict, "if True:"},
		}},
		{Name: "old-term-commit", What: "an earlier term's entry is committed by counting its copies", edits: []edit{
			{` and self.log[index]["term"] == self.disk.term:`, ":"},
		}},
	}
}

func persistenceMistakes() []Switch {
	return []Switch{
		{Name: "late-fsync", What: "messages are sent before the fsync", Persistence: true, edits: []edit{
			{"self.disk.sync()\n            self.flush()", "self.flush()\n            self.disk.sync()"},
		}},
		{Name: "no-fsync", What: "the journal is never synced", Persistence: true, edits: []edit{
			{"os.fsync(self.file.fileno())", "pass"},
		}},
		{Name: "forgotten-term", What: "a restart forgets the term and the vote", Persistence: true, edits: []edit{
			before(raftRecover, "        self.term, self.vote = 0, None\n"),
		}},
		{Name: "forgotten-vote", What: "a restart forgets the vote", Persistence: true, edits: []edit{
			before(raftRecover, "        self.vote = None\n"),
		}},
	}
}
