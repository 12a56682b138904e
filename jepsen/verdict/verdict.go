// Package verdict is the result of checking a history, and its presentation on a terminal and as
// JSON, HTML and JUnit XML. It knows nothing about the system under test.
//
// Invariants: a report is valid only if some check examined evidence and none was left undecided;
// text from a history stays text in every format; a page loads no files.
package verdict

import (
	"fmt"
	"html/template"
	"slices"
	"strings"
)

// Verdict is the result of checking one or more histories.
type Verdict string

// The verdicts.
const (
	Valid        Verdict = "valid"        // the evidence suffices and shows no violation
	Invalid      Verdict = "invalid"      // a guarantee was violated
	Inconclusive Verdict = "inconclusive" // neither was shown
)

// ExitSetup is the exit code for usage and setup errors, which yield no verdict.
const ExitSetup = 2

// ExitCode returns 0 for Valid, 1 for Invalid and 3 otherwise.
func (v Verdict) ExitCode() int {
	switch v {
	case Valid:
		return 0
	case Invalid:
		return 1
	default:
		return 3
	}
}

// Combine returns the verdict on several runs. Invalid outranks Inconclusive, which outranks Valid.
// No runs prove nothing.
func Combine(all ...Verdict) Verdict {
	switch {
	case slices.Contains(all, Invalid):
		return Invalid
	case len(all) == 0 || slices.ContainsFunc(all, func(v Verdict) bool { return v != Valid }):
		return Inconclusive
	default:
		return Valid
	}
}

// Outcomes of a single check.
const (
	Holds         = "holds"
	Violated      = "violated"
	Undecided     = "undecided"      // the check ran out of time or memory
	NotExercised  = "not exercised"  // the history has no evidence for or against it
	NotApplicable = "not applicable" // the system does not claim it, or it was not selected
)

// Check is the result of checking one guarantee.
type Check struct {
	Check    string `json:"check"`
	Means    string `json:"means"` // the guarantee, in one sentence
	Outcome  string `json:"outcome"`
	Why      string `json:"why,omitempty"`
	Evidence int    `json:"evidence"` // the number of operations, events or other cases examined
}

// Operation is one step of the sub-history that proves a violation. Times are in the report's Unit.
type Operation struct {
	Process       string  `json:"process"`
	Text          string  `json:"text"`            // the request and its result
	Whole         string  `json:"whole,omitempty"` // the same with nothing left out, if Text shortens a value
	Start         float64 `json:"start"`
	End           float64 `json:"end"`                     // meaningless if Indeterminate
	Indeterminate bool    `json:"indeterminate,omitempty"` // it may take effect later, or never
	Culprit       bool    `json:"culprit,omitempty"`       // the others rule out its result
}

// Violation is the proof that a guarantee does not hold.
type Violation struct {
	Check   string      `json:"check"`
	Text    string      `json:"text"`              // one sentence, which may introduce the lines of a log
	History []Operation `json:"history,omitempty"` // a minimal sub-history, ordered by Start
	Crashes []Crash     `json:"crashes,omitempty"` // those before the violation, in order

	Context template.HTML `json:"-"` // for the page: when it occurred, with links into the appendix
}

// Crash is a crash, or another turn of a recovery, that a test has placed at a known step.
type Crash struct {
	At   float64 `json:"at_s"` // on the clock of the operations, in seconds
	Text string  `json:"text"` // such as "server 2, after step 3 of 6: rename state.tmp"
}

// Report is the result of checking one history. Fill in the evidence, then call Decide.
type Report struct {
	Title      string      `json:"title"`
	Verdict    Verdict     `json:"verdict"`
	Reason     string      `json:"reason,omitempty"` // why the verdict is not Valid
	Checks     []Check     `json:"checks"`
	Violations []Violation `json:"violations,omitempty"`

	// Unit is "s" if the times of operations are seconds. Otherwise it names what they count, such
	// as "line" or "event".
	Unit string `json:"unit,omitempty"`

	// Tested and Untested say what the test has exercised and what it has not. They bound the meaning
	// of any verdict but Invalid.
	Tested   []string `json:"tested,omitempty"`
	Untested []string `json:"not_tested,omitempty"`

	// Caveat is a gap in the test that its options do not suggest, such as "flushes were not tested".
	// Every format shows it together with any verdict but Invalid.
	Caveat string `json:"caveat,omitempty"`
}

// caveat returns the Caveat after a separator, unless there is none or a violation makes it moot.
func (r *Report) caveat(separator string) string {
	if r.Caveat == "" || r.Verdict == Invalid {
		return ""
	}
	return separator + r.Caveat
}

// headline returns the verdict with its caveat.
func (r *Report) headline() string {
	if r.Verdict == Valid {
		return string(r.Verdict) + r.caveat(", but ")
	}
	return string(r.Verdict) + r.caveat(", and ")
}

// Decide sets the verdict and its reason from the checks. Each doubt is a reason why the absence of
// violations would prove nothing, such as a fault that was never injected. A check that holds
// without evidence becomes NotExercised.
func (r *Report) Decide(doubts ...string) {
	doubts = slices.Clone(doubts)
	var violated []string
	held := false
	for i := range r.Checks {
		switch c := &r.Checks[i]; {
		case c.Outcome == Violated:
			violated = append(violated, c.Check)
		case c.Outcome == Undecided:
			doubts = append(doubts, strings.TrimSuffix(c.Check+" is undecided: "+c.Why, ": "))
		case c.Outcome == Holds && c.Evidence == 0:
			c.Outcome = NotExercised
		case c.Outcome == Holds:
			held = true
		}
	}
	for _, v := range r.Violations {
		if !slices.Contains(violated, v.Check) {
			violated = append(violated, v.Check)
		}
	}
	switch {
	case len(violated) > 0:
		r.Verdict, r.Reason = Invalid, strings.Join(violated, ", ")+" violated"
	case len(doubts) > 0:
		r.Verdict, r.Reason = Inconclusive, strings.Join(doubts, "; ")
	case !held:
		r.Verdict, r.Reason = Inconclusive, "no check was exercised"
	default:
		r.Verdict, r.Reason = Valid, ""
	}
}

// span describes when an operation ran.
func (r *Report) span(o Operation) string {
	at := func(t float64) string {
		if r.Unit == "s" {
			return fmt.Sprintf("%.6f s", t)
		}
		return strings.TrimSpace(fmt.Sprintf("%s %.0f", r.Unit, t))
	}
	if o.Indeterminate {
		return "from " + at(o.Start) + ", indeterminate"
	}
	return at(o.Start) + " to " + at(o.End)
}

// excerpt returns at most limit operations of a sub-history: the culprits and the latest others.
func excerpt(all []Operation, limit int) (shown []Operation) {
	skip := len(all) - limit
	for _, o := range all {
		if skip > 0 && !o.Culprit {
			skip--
			continue
		}
		shown = append(shown, o)
	}
	return shown[max(0, skip):]
}
