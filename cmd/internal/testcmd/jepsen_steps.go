package testcmd

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/jepsen/campaign"
	"quoll/jepsen/check"
	"quoll/jepsen/nemesis"
	"quoll/jepsen/nemesis/crashes"
)

func (j *jepsenCmd) validateSteps() error {
	if j.Steps != nil && (!j.crashPoints() || j.Judge != "") {
		return errors.New("--steps chooses among crash points: add --nemesis crash-points, all-crash-points " +
			"or one of their faults, and leave out --matrix and --judge")
	}
	return nil
}

// listSteps prints the steps of a plan, as --steps matches them.
func listSteps(w io.Writer, plan []crashes.Round) {
	selected := crashes.Steps(slices.DeleteFunc(slices.Clone(plan), func(r crashes.Round) bool { return !r.Selected }))
	fmt.Fprintln(w, "  counted these steps, and will try those marked *; --steps REGEXP chooses among them:")
	for _, step := range crashes.Steps(plan) {
		mark := " "
		if slices.Contains(selected, step) {
			mark = "*"
		}
		fmt.Fprintf(w, "  %s %s\n", mark, cli.Printable(step))
	}
}

// stepsToRepeat returns --steps for the command that repeats a run: the step that failed if there
// is one, and otherwise those of the run.
func stepsToRepeat(res *campaign.Result, journal *crashes.Journal) *regexp.Regexp {
	step := failingStep(res.Faults, journal, firstViolation(res))
	if step == "" {
		return res.Options.Steps
	}
	return regexp.MustCompile("^" + regexp.QuoteMeta(step) + "$")
}

// firstViolation returns the time of a run's first violation, or the zero time if it has none.
func firstViolation(res *campaign.Result) time.Time {
	decided := slices.DeleteFunc(slices.Clone(res.Violations), func(v check.Violation) bool { return v.Undecided })
	if len(decided) == 0 {
		return time.Time{}
	}
	first := decided[0].At.At
	for i := range decided {
		first = min(first, decided[i].At.At)
	}
	return res.Outcome.Began.Add(time.Duration(first) * time.Microsecond)
}

// failingStep returns the step that directly preceded a violation or, in a run without one, the
// first that left a majority stuck. It returns "" if no step is to blame.
func failingStep(faults []nemesis.Fault, journal *crashes.Journal, violation time.Time) string {
	if violation.IsZero() {
		for i := range faults {
			if attempt := journal.Attempt(i); attempt.Stuck && faults[i].Round > 0 {
				return attempt.Step
			}
		}
		return ""
	}
	for i := len(faults) - 1; i >= 0; i-- {
		f := &faults[i]
		foundEarlier := journal.Attempt(i - 1).Violated // although a later read is shown as the evidence
		if f.From.After(violation) || foundEarlier {
			continue
		}
		if f.Round == 0 {
			return "" // another fault came in between, such as the restart before the final read
		}
		if f.HandedOver.IsZero() || f.HandedOver.After(violation) {
			continue // this round had not crashed or cut off anything by then
		}
		return journal.Attempt(i).Step
	}
	return ""
}
