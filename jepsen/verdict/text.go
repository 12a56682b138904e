package verdict

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Limits per violation.
const (
	terminalOperations = 12
	shownCrashes       = 3
)

// WriteText writes the report for a terminal: the title, the first violation of each check, the
// other checks, and the verdict on the last line.
func (r *Report) WriteText(w io.Writer) error {
	var b strings.Builder
	line(&b, "%s%s", r.Title, r.caveat("; "))
	var passed, idle []string
	for _, c := range r.Checks {
		switch c.Outcome {
		case Holds:
			passed = append(passed, fmt.Sprintf("%s (%d)", c.Check, c.Evidence))
		case NotExercised:
			idle = append(idle, c.Check)
		case NotApplicable:
		default:
			b.WriteString(r.failure(c))
		}
	}
	if len(passed) > 0 {
		line(&b, "  passed (cases examined): %s", strings.Join(passed, " "))
	}
	if len(idle) > 0 {
		line(&b, "  %s: %s", NotExercised, strings.Join(idle, " "))
	}
	b.WriteString(r.scope())
	line(&b, "  verdict: %s", r.conclusion())
	_, err := io.WriteString(w, b.String())
	return err
}

// scope lists what was tested and what was not, unless a violation makes that moot.
func (r *Report) scope() string {
	if r.Verdict == Invalid {
		return ""
	}
	var b strings.Builder
	for _, what := range r.Tested {
		line(&b, "  tested: %s", what)
	}
	if len(r.Untested) > 0 {
		line(&b, "  not tested: %s", strings.Join(r.Untested, "; "))
	}
	return b.String()
}

// WriteJSON writes the report as one line of JSON.
func (r *Report) WriteJSON(w io.Writer) error { return json.NewEncoder(w).Encode(r) }

func (r *Report) conclusion() string {
	if r.Reason == "" {
		return r.headline()
	}
	return r.headline() + ": " + r.Reason
}

// failure describes a check that is violated or undecided, with its first violation.
func (r *Report) failure(c Check) string {
	first := Violation{Text: c.Why}
	for _, v := range r.Violations {
		if v.Check == c.Check {
			first = v
			break
		}
	}
	var b strings.Builder
	line(&b, "  %s %s: %s", c.Check, c.Outcome, first.Text)
	if c.Means != "" {
		line(&b, "    Expected: %s", c.Means)
	}
	for i, crash := range slices.Backward(latest(first.Crashes)) {
		label := "Before that"
		if i == len(latest(first.Crashes))-1 {
			label = "Preceded by"
		}
		line(&b, "    %s: %s, at %.1f s", label, crash.Text, crash.At)
	}
	if n := len(first.Crashes) - shownCrashes; n > 0 {
		line(&b, "      (%d earlier rounds are in the JSON report)", n)
	}
	shown := excerpt(first.History, terminalOperations)
	if n := len(first.History) - len(shown); n > 0 {
		line(&b, "      (%d earlier operations are in the JSON report)", n)
	}
	for _, o := range shown {
		mark := " "
		if o.Culprit {
			mark = ">"
		}
		line(&b, "    %s %s: %s (%s)", mark, o.Process, o.Text, r.span(o))
	}
	return b.String()
}

func latest(all []Crash) []Crash { return all[max(0, len(all)-shownCrashes):] }

// line appends one line, escaping whatever a terminal would interpret.
func line(b *strings.Builder, format string, args ...any) {
	for _, c := range fmt.Sprintf(format, args...) {
		if unicode.IsPrint(c) {
			b.WriteRune(c)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(c), "'"))
		}
	}
	b.WriteByte('\n')
}
