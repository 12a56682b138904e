package sim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"quoll/zab/zabtest"
)

// Play plays a scenario: a script with one statement per line, in the language of
// docs/study/SCENARIOS.md. It returns the script with each statement's outcome on indented lines below
// it; outcomes that the script already has are replaced. The error is a *Violation or an invalid
// statement, wrapped with its line number; the transcript then ends at that line.
//
// A scenario is a World without random faults: the only ones are those in the script.
func Play(text string, tracer Tracer) (transcript string, err error) {
	sc, err := readScript(text)
	if err != nil {
		return "", err
	}
	var plays [][]string
	first := sc.from
	for n := sc.from; n <= sc.to && err == nil; n++ {
		var outcome []string
		outcome, err = sc.play(newScenario(tracer), n)
		if err != nil && sc.from < sc.to {
			err = fmt.Errorf("n=%d: %w", n, err)
		}
		if err != nil {
			sc.lines = sc.lines[:len(outcome)]
			plays, first = nil, n // only this one is of interest
		}
		plays = append(plays, outcome)
	}
	return interleave(sc.lines, plays, first), err
}

// script is a scenario's text without its outcomes.
type script struct {
	lines    []string
	numbers  []int // of the lines in the file
	from, to int   // the range of its each statement; 0 without one
}

// maxRepeats is the limit of an each statement.
const maxRepeats = 10_000

func readScript(text string) (*script, error) {
	sc := &script{}
	number := 0
	empty := true
	for line := range strings.Lines(text) {
		number++
		if strings.ContainsFunc(line, func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\r\n", r) }) {
			return nil, lineError(number, strings.TrimSpace(line), errors.New("a scenario must not contain control characters"))
		}
		code := uncommented(line)
		words := strings.Fields(code)
		if strings.HasPrefix(line, "  ") {
			if isStatement(words) {
				return nil, lineError(number, code, errors.New("remove the indentation, which marks the outcome of a statement"))
			}
			continue
		}
		sc.lines = append(sc.lines, strings.TrimSpace(line))
		sc.numbers = append(sc.numbers, number)
		empty = empty && code == ""
		if len(words) == 0 || words[0] != "each" {
			continue
		}
		again := sc.from != 0
		_, _ = fmt.Sscanf(code, "each n=%d..%d", &sc.from, &sc.to) // compared below
		if again || strings.Join(words, " ") != fmt.Sprintf("each n=%d..%d", sc.from, sc.to) || sc.from < 1 || sc.to < sc.from || sc.to > maxRepeats {
			return nil, lineError(number, code, fmt.Errorf("expected one ascending range within 1..%d\nusage: each n=1..30", maxRepeats))
		}
	}
	if empty {
		return nil, errors.New("the scenario is empty: it must start with an ensemble statement")
	}
	return sc, nil
}

// readOnce reads a script that is to be played exactly once.
func readOnce(text string) (*script, error) {
	sc, err := readScript(text)
	if err == nil && sc.from > 0 {
		err = errors.New("each cannot be combined with a sweep or with seeds: use param")
	}
	if err == nil && sc.expectsViolation() {
		err = errors.New("a scenario that expects a violation cannot be combined with a sweep or with seeds")
	}
	return sc, err
}

// isStatement reports whether the words of an indented line are a statement and not an outcome.
func isStatement(words []string) bool {
	if len(words) == 0 {
		return false
	}
	if _, known := statements[words[0]]; known || words[0] == "param" || words[0] == "each" || words[0] == "expect" {
		return true
	}
	if len(words) < 2 || !identifier.MatchString(words[0]) {
		return false
	}
	_, known := clientSyntax[words[1]]
	return known || words[1] == "multi"
}

func lineError(number int, line string, err error) error {
	return fmt.Errorf("line %d: %q: %w", number, short(line), err)
}

// play executes all lines with n as the value of $n, and returns the outcome of each.
func (sc *script) play(p *scenario, n int) (outcomes []string, err error) {
	outcomes = make([]string, len(sc.lines))
	at := 0
	defer func() {
		if x := recover(); x != nil { // an assertion in the code under test, as a rule
			trace := stack()
			text := zabtest.InNotation(fmt.Sprint(x)) + "\n" + trace
			err = &Violation{Check: panicked, Text: text, Explanation: explainPanic(trace)}
		}
		if err != nil {
			outcomes = outcomes[:at+1]
			err = lineError(sc.numbers[at], uncommented(sc.lines[at]), err)
		}
	}()
	p.prepare(sc)
	if n > 0 {
		p.params["n"] = strconv.Itoa(n)
	}
	for at = 0; at < len(sc.lines); at++ {
		if words := strings.Fields(sc.lines[at]); len(words) > 0 && words[0] == "each" {
			continue
		}
		err = p.perform(sc.lines[at])
		if err == nil && sc.endsAt(at) {
			err = p.conclude()
		}
		outcomes[at] = strings.Join(p.output, "\n")
		if err != nil {
			return outcomes, err
		}
	}
	return outcomes, nil
}

// endsAt reports whether a line is the last one that is played.
func (sc *script) endsAt(at int) bool {
	played := func(line string) bool {
		words := strings.Fields(uncommented(line))
		return len(words) > 0 && words[0] != "each"
	}
	return played(sc.lines[at]) && !slices.ContainsFunc(sc.lines[at+1:], played)
}

// interleave writes the outcomes below their lines. Where they are not alike for all n it says which
// is that of which, for n from lo on.
func interleave(lines []string, plays [][]string, lo int) string {
	var b strings.Builder
	show := func(prefix, outcome string) {
		if outcome != "" {
			margin := "\n  " + strings.Repeat(" ", len(prefix))
			b.WriteString("  " + prefix + strings.ReplaceAll(outcome, "\n", margin) + "\n")
		}
	}
	for i, line := range lines {
		b.WriteString(line + "\n")
		same := func(play []string) bool { return play[i] == plays[0][i] }
		if !slices.ContainsFunc(plays, func(play []string) bool { return !same(play) }) {
			show("", plays[0][i])
			continue
		}
		for from, to := 0, 0; from < len(plays); from = to {
			for to = from; to < len(plays) && plays[to][i] == plays[from][i]; {
				to++
			}
			what := fmt.Sprintf("n=%d", lo+from)
			if to > from+1 {
				what += fmt.Sprintf("..%d", lo+to-1)
			}
			if plays[from][i] == "" {
				show(what+": ", "nothing")
			} else {
				show(what+": ", plays[from][i])
			}
		}
	}
	return b.String()
}
