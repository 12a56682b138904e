package verdict

import (
	"encoding/xml"
	"io"
)

type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Failure *junitMessage `xml:"failure"`
	Error   *junitMessage `xml:"error"`
	Skipped *junitMessage `xml:"skipped"`
}

type junitMessage struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// WriteJUnit writes one test suite per report, with a test case for each check and one for the
// verdict. Violations are failures; undecided checks and inconclusive verdicts are errors.
func WriteJUnit(w io.Writer, reports ...*Report) error {
	var all struct {
		XMLName xml.Name     `xml:"testsuites"`
		Suites  []junitSuite `xml:"testsuite"`
	}
	for _, r := range reports {
		all.Suites = append(all.Suites, r.suite())
	}
	text, err := xml.MarshalIndent(all, "", "  ")
	if err == nil {
		_, err = io.WriteString(w, xml.Header+string(text)+"\n")
	}
	return err
}

func (r *Report) suite() junitSuite {
	s := junitSuite{Name: r.Title, Tests: len(r.Checks) + 1}
	for _, c := range r.Checks {
		one := junitCase{Name: c.Check, Class: r.Title}
		switch c.Outcome {
		case Holds:
		case Violated:
			one.Failure = &junitMessage{c.Why, r.failure(c)}
			s.Failures++
		case NotExercised, NotApplicable:
			one.Skipped = &junitMessage{c.Outcome, c.Why}
			s.Skipped++
		default:
			one.Error = &junitMessage{c.Outcome, c.Why}
			s.Errors++
		}
		s.Cases = append(s.Cases, one)
	}
	if caveat := r.caveat(""); caveat != "" {
		s.Cases = append(s.Cases, junitCase{Name: "caveat", Class: r.Title, Skipped: &junitMessage{Message: caveat}})
		s.Tests++
		s.Skipped++
	}
	last := junitCase{Name: "verdict", Class: r.Title}
	switch r.Verdict {
	case Valid:
	case Invalid:
		last.Failure = &junitMessage{Message: r.conclusion()}
		s.Failures++
	default:
		last.Error = &junitMessage{Message: r.conclusion()}
		s.Errors++
	}
	s.Cases = append(s.Cases, last)
	return s
}
