package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quoll/internal/study/film"
	"quoll/jepsen/sim"
)

// lesson is a guided run. docs/study/LAB.md describes its file.
type lesson struct {
	Title   prose   `json:"title"`
	Summary prose   `json:"summary"`
	RuleOn  prose   `json:"ruleOn"` // explains the same run without its disable statements
	Steps   []*step `json:"steps"`

	script     string // the statements of all steps, each on its line of the file
	statements int
}

// prose is a text by language.
type prose map[string]string

// step is one idea: the student reads, predicts, watches frames From to To, and reads on.
type step struct {
	Say     prose    `json:"say"`
	Ask     prose    `json:"ask"`
	Choices []choice `json:"choices"`
	Then    prose    `json:"then"`
	From    int      `json:"from"`
	To      int      `json:"to"`
	Checks  []string `json:"checks"`
	Failed  []string `json:"failed"` // the checks that do not hold; a mistyped one with the reason
	Facts   []string `json:"facts"`  // everything that a check could claim

	begin, end int // statements before the part that is shown, and up to its end
}

type choice struct {
	Text  prose `json:"text"`
	Right bool  `json:"right"`
}

// lessonLine matches a title or the start of a step, so that a typo in one still leaves a lesson.
var lessonLine = regexp.MustCompile(`(?mi)^\s*(title\s*:|---\s*$)`)

func isLesson(text string) bool { return lessonLine.MatchString(text) }

func parseLesson(text string) (*lesson, error) {
	l := &lesson{Title: prose{}, Summary: prose{}, RuleOn: prose{}}
	var last prose // what a translation refers to
	var script strings.Builder
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		key, value, _ := strings.Cut(line, ":")
		key, value = strings.ToLower(strings.TrimSpace(key)), strings.TrimSpace(value)
		var err error
		switch {
		case line == "" || line[0] == '#':
		case line == "---":
			l.Steps, last = append(l.Steps, &step{Say: prose{}, Ask: prose{}, Then: prose{}, begin: l.statements, end: l.statements}), nil
		case value == "":
			err = errors.New(`expected "key: text" or "---"`)
		case key == "ko" && (last == nil || last["ko"] != ""):
			err = errors.New("a translation must follow the text that it translates")
		case key == "ko":
			last["ko"] = value
		default:
			last, err = l.set(key, value)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		if key == "setup" || key == "do" {
			script.WriteString(value)
		}
		script.WriteByte('\n')
	}
	l.script = script.String()
	return l, l.validate()
}

// set stores one line, and returns its text if that can be translated.
func (l *lesson) set(key, value string) (prose, error) {
	texts, s := map[string]prose{"title": l.Title, "summary": l.Summary, "rule-on": l.RuleOn}, (*step)(nil)
	if n := len(l.Steps); n > 0 {
		s = l.Steps[n-1]
		texts = map[string]prose{"say": s.Say, "ask": s.Ask, "then": s.Then}
	}
	switch text := texts[key]; {
	case len(text) > 0:
		return nil, fmt.Errorf("a second %s; start a new step with ---", key)
	case text != nil:
		text["en"] = value
		return text, nil
	case s == nil:
		return nil, fmt.Errorf("unknown key %.40q; before the first --- the keys are title, summary, rule-on and ko", key)
	case key == "right" || key == "wrong":
		text = prose{"en": value}
		s.Choices = append(s.Choices, choice{text, key == "right"})
		return text, nil
	case key == "check":
		s.Checks = append(s.Checks, strings.Join(strings.Fields(value), " "))
	case key == "setup" && s.begin < s.end:
		return nil, errors.New("setup must come before do")
	case key == "setup" || key == "do":
		l.statements++
		s.end = l.statements
		if key == "setup" {
			s.begin = s.end
		}
	default:
		return nil, fmt.Errorf("unknown key %.40q; the keys of a step are say, ask, right, wrong, setup, do, then, check and ko", key)
	}
	return nil, nil
}

func (l *lesson) validate() error {
	if len(l.Title) == 0 || len(l.Steps) == 0 {
		return errors.New("a lesson needs a title and at least one step, which starts with ---")
	}
	for i, s := range l.Steps {
		right := slices.ContainsFunc(s.Choices, func(c choice) bool { return c.Right })
		switch asks := len(s.Ask) > 0; {
		case len(s.Say) == 0:
			return fmt.Errorf("step %d has no say", i+1)
		case asks != right || asks != (len(s.Choices) > 0):
			return fmt.Errorf("step %d: a question needs an ask and a right answer", i+1)
		}
	}
	return nil
}

// locate finds the frames of each step, and evaluates its checks.
func (l *lesson) locate(f *film.Film) {
	after := func(statements int) int {
		if i := slices.IndexFunc(f.Frames, func(fr film.Frame) bool { return fr.Done >= statements }); i >= 0 {
			return i
		}
		return len(f.Frames) - 1 // a violation has ended the run
	}
	for _, s := range l.Steps {
		s.From, s.To = after(s.begin), after(s.end)
		s.Facts = f.Facts(s.From, s.To)
		for _, check := range s.Checks {
			switch err := sim.CheckClaim(f, check, s.From, s.To); {
			case errors.Is(err, sim.ErrUnexpected):
				s.Failed = append(s.Failed, check)
			case err != nil:
				s.Failed = append(s.Failed, fmt.Sprintf("%s (%v)", check, err))
			}
		}
	}
}
