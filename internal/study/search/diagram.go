package search

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Step is one step of a run.
type Step struct {
	Command string
	Events  []string // each begins with a server, as in "A starts", or with two, as in "A→B Ping"
	Delay   int      // the number of steps since the message that it delivers was sent
}

// rows returns the lines that a diagram shows for the step.
func (s Step) rows() []string {
	if len(s.Events) == 0 {
		return []string{s.Command}
	}
	return s.Events
}

// Diagram draws a run with a lane for each server and time running downwards. It omits the first
// setup steps.
func Diagram(w io.Writer, steps []Step, setup int) {
	const gap = 4
	lanes := 1
	for _, s := range steps {
		for _, event := range s.rows() {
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
	for i, s := range steps[setup:] {
		number := fmt.Sprint(i + 1)
		for _, event := range s.rows() {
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
