package explore

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"quoll/zab/zabtest"
)

// Counterexample is a run that violates an invariant.
type Counterexample struct {
	Broken *zabtest.Broken
	Steps  []zabtest.Step
	Setup  int // the number of Steps that come from the profile's script

	// First is the earliest violation in the run, which may be the cause of Broken.
	First     *zabtest.Broken
	FirstStep int // counted from the end of the setup
}

// Script returns a .trace file that replays the run.
func (c *Counterexample) Script() string {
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
	{"starts", "restarts%s"},
}

// Explain describes the run in sentences.
func (c *Counterexample) Explain(w io.Writer) {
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

// Diagram draws the run with a lane for each server and time running downwards.
func (c *Counterexample) Diagram(w io.Writer) {
	const gap = 4
	lanes := 1
	for _, s := range c.Steps {
		for _, event := range s.Events {
			from, to := lanesOf(event)
			lanes = max(lanes, from+1, to+1)
		}
	}
	blank := []rune("│" + strings.Repeat("   │", lanes-1))
	header := slices.Clone(blank)
	for i := range lanes {
		header[i*gap] = 'A' + rune(i)
	}
	fmt.Fprintf(w, "      %s\n", string(header))
	for i, s := range c.Steps[c.Setup:] {
		number, events := fmt.Sprint(i+1), s.Events
		if len(events) == 0 {
			events = []string{s.Command}
		}
		for _, event := range events {
			row := slices.Clone(blank)
			from, to := lanesOf(event)
			for x := min(from, to) * gap; x < max(from, to)*gap; x++ {
				row[x] = '─'
			}
			if from >= 0 {
				row[from*gap], row[to*gap] = '○', []rune("◀●▶")[1+cmp.Compare(to, from)]
			}
			if from != to && s.Delay > i {
				event += " (sent during the setup)"
			} else if from != to && s.Delay > 1 {
				event += fmt.Sprintf(" (sent at %d)", i+1-s.Delay)
			}
			fmt.Fprintf(w, "%4s  %s  %s\n", number, string(row), event)
			number = ""
		}
	}
}

// lanesOf returns the servers of an event such as "A→B Ping" or "A starts", or -1 if it has none.
func lanesOf(event string) (from, to int) {
	subject, _, _ := strings.Cut(event, " ")
	letters := strings.Replace(subject, "→", "", 1)
	if letters == "" || strings.ContainsFunc(letters, func(r rune) bool { return r < 'A' || r > 'Z' }) {
		return -1, -1
	}
	return int(letters[0] - 'A'), int(letters[len(letters)-1] - 'A')
}

// Start describes the starting state.
func (p *Profile) Start() string {
	if len(p.script) > 8 {
		return fmt.Sprintf("%s; %d more commands", p.script[0].text, len(p.script)-1)
	}
	return strings.Join(p.followedBy(nil), "; ")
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
				unset = append(unset, "membership changes")
			} else {
				set = append(set, s.key+"="+*v)
			}
		case *bool:
			if *v && v != &p.Quick && v != &p.Unsafe {
				set = append(set, s.key)
			}
		}
	}
	bounds = cmp.Or(strings.Join(set, " "), "only what is in flight")
	if p.isElection() {
		return bounds, "Zab, rounds after the number of elections, lost disks, membership changes"
	}
	if slices.Contains(p.followedBy(nil), "fsync instant") {
		unset = append(unset, "slow fsyncs")
	}
	if !p.Early {
		unset = append(unset, "early links")
	}
	if p.Outcomes {
		unset = append(unset, "internal invariants")
	}
	return bounds, strings.Join(append(unset, "periodic pings", "batched turns", "the election", "sessions"), ", ")
}

// Goal describes the progress that Result.Progress refers to.
func (p *Profile) Goal() string {
	if p.isElection() {
		return "agrees on a leader"
	}
	return "commits a write"
}
