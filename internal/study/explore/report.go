package explore

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"quoll/internal/study/search"
	"quoll/zab/zabtest"
)

// counterexample is a run that violates an invariant.
type counterexample struct {
	Broken *zabtest.Broken
	Steps  []zabtest.Step
	Setup  int // the number of Steps that come from the profile's script

	// First is the earliest violation in the run, which may be the cause of Broken.
	First     *zabtest.Broken
	FirstStep int // counted from the end of the setup
}

// script returns a .trace file that replays the run.
func (c *counterexample) script() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# %v\n", c.Broken)
	for _, s := range c.Steps {
		fmt.Fprintf(&b, "\n%s\n", strings.Join(append([]string{s.Command, "----"}, s.Events...), "\n"))
	}
	return b.String()
}

// milestones are the events that Explain mentions, by a prefix of their text after the server.
var milestones = [][2]string{
	{"is Leading/Synchronization epoch=", "has a quorum of promises for epoch %s"},
	{"is Leading/Broadcast epoch=", "serves as the leader of epoch %s"},
	{"appends AcceptedEpoch ", "promises epoch %s"},
	{"appends Truncate ", "truncates its log to %s"},
	{"connects to ", "joins %s"},
	{"delivers ", "applies %s"},
	{"decides ", "decides %s"},
	{"loses ", "loses %s"},
	{"is a copy of ", "is a copy of %s"},
	{"starts", "restarts%s"},
}

// explain describes the run in sentences.
func (c *counterexample) explain(w io.Writer) {
	for i, s := range c.Steps[c.Setup:] {
		say := func(format string, args ...any) { fmt.Fprintf(w, "%4d  %s.\n", i+1, fmt.Sprintf(format, args...)) }
		switch words := strings.Fields(s.Command); {
		case len(words) < 2:
		case words[0] == "lead":
			say("%s wins an election", words[1])
		case words[0] == "propose":
			say("%s proposes a write", words[1])
		case words[0] == "barrier":
			say("A client of %s calls sync", words[1])
		case words[0] == "reconfig":
			say("%s begins a membership change", words[1])
		}
		for _, event := range s.Events {
			server, text, _ := strings.Cut(event, " ")
			for _, m := range milestones {
				if rest, ok := strings.CutPrefix(text, m[0]); ok {
					say("%s "+m[1], server, rest)
				}
			}
		}
		if i+1 == c.FirstStep {
			say("This violates %v", c.First)
		}
	}
}

// diagram draws the run with a lane for each server.
func (c *counterexample) diagram(w io.Writer) {
	steps := make([]search.Step, len(c.Steps))
	for i, s := range c.Steps {
		steps[i] = search.Step(s)
	}
	search.Diagram(w, steps, c.Setup)
}

// Start describes the starting state.
func (p *Profile) Start() string {
	if len(p.script) > 8 {
		return fmt.Sprintf("%s; %d more commands", p.script[0].text, len(p.script)-1)
	}
	return strings.Join(p.followedBy(nil), "; ")
}

// voters returns the number of voters that the script declares.
func (p *Profile) voters() string {
	for word := range strings.FieldsSeq(p.script[0].text) {
		if n, ok := strings.CutPrefix(word, "voters="); ok {
			return n
		}
	}
	return "3"
}

// Scope returns the bounds, in the syntax of Set, and what the search omits.
func (p *Profile) Scope() (bounds, omitted string) {
	var set, unset []string
	for _, s := range p.settings() {
		switch v := s.value.(type) {
		case *int:
			if *v == 0 {
				unset = append(unset, strings.ReplaceAll(s.key, "-", " "))
			} else {
				set = append(set, fmt.Sprintf("%s=%d", s.key, *v))
			}
		case *string:
			if *v == "" {
				unset = append(unset, map[string]string{"reconfig": "membership changes", "copy": "copying a disk"}[s.key])
			} else {
				set = append(set, s.key+"="+*v)
			}
		case *bool:
			if *v && v != &p.Quick && v != &p.Long && v != &p.Unsafe {
				set = append(set, s.key)
			}
		}
	}
	bounds = cmp.Or(strings.Join(set, " "), "only what is in flight")
	if p.isElection() {
		return bounds, "Zab, rounds after the number of elections, lost disks, membership changes, observers, weights"
	}
	if slices.Contains(p.followedBy(nil), "fsync instant") {
		unset = append(unset, "slow fsyncs")
	}
	if ensemble := p.script[0].text; !strings.Contains(ensemble, "weights=") && !strings.Contains(ensemble, "groups=") {
		unset = append(unset, "weights")
	}
	if !strings.Contains(p.script[0].text, "observers=") {
		unset = append(unset, "observers")
	}
	if !p.Early {
		unset = append(unset, "early links")
	}
	if !p.Forwarded {
		unset = append(unset, "commit at the follower")
	}
	if p.Outcomes {
		unset = append(unset, "internal invariants")
	}
	unset = append(unset, "elapsed time", "periodic pings", "batched turns", "disk errors", "the election", "sessions")
	return bounds, strings.Join(unset, ", ")
}

// goal describes the progress that Result.Progress refers to.
func (p *Profile) goal() string {
	if p.isElection() {
		return "agrees on a leader"
	}
	return "commits a write"
}
