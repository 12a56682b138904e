package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/study/film"
	"quoll/internal/study/switches"
	"quoll/jepsen/sim"
)

func lessons(t *testing.T) map[string]string {
	t.Helper()
	paths, err := filepath.Glob("../lessons/*.lesson")
	require.NoError(t, err)
	texts := map[string]string{}
	for _, path := range paths {
		text, unreadable := os.ReadFile(path)
		require.NoError(t, unreadable)
		texts[strings.TrimSuffix(filepath.Base(path), ".lesson")] = string(text)
	}
	return texts
}

var disabling = regexp.MustCompile(`(?m)^setup: disable .*`)

// Every claim of a lesson holds on the production code. The harm that a broken rule does must not
// happen here, where all rules are on; the Chromium tests see it happen.
func TestLessons(t *testing.T) {
	for name, text := range lessons(t) {
		t.Run(name, func(t *testing.T) {
			res, err := open(request{Text: disabling.ReplaceAllString(text, "")})
			require.NoError(t, err)
			require.Empty(t, res.Film.Violations)
			texts, spared := []prose{res.Lesson.Title, res.Lesson.Summary, res.Lesson.RuleOn}, false
			for i, s := range res.Lesson.Steps {
				require.NotEmpty(t, s.Checks, "step %d", i+1)
				if !disabling.MatchString(text) {
					require.Empty(t, s.Failed, "step %d; the facts are:\n%s", i+1, strings.Join(s.Facts, "\n"))
				}
				spared = spared || slices.ContainsFunc(s.Failed, func(c string) bool { return strings.Contains(c, " got ") })
				texts = append(texts, s.Say, s.Ask, s.Then)
				for _, c := range s.Choices {
					texts = append(texts, c.Text)
				}
			}
			require.Equal(t, disabling.MatchString(text), spared, "whether the rule changes what a client gets")
			require.Equal(t, spared, len(res.Lesson.RuleOn) > 0, "whether the run with the rule on is explained")
			for _, p := range texts {
				require.Equal(t, p["en"] == "", p["ko"] == "", "not translated: %s", p["en"])
			}
		})
	}
}

func TestEveryLessonIsListed(t *testing.T) {
	index, err := os.ReadFile("../lessons/index.txt")
	require.NoError(t, err)
	texts := lessons(t)
	for name := range texts {
		require.Contains(t, string(index), "\n"+name+"\n")
	}
	for _, rule := range switches.Names {
		require.Contains(t, texts["break-"+rule], "setup: disable "+rule+"\n")
	}
}

const begin = "title: T\n---\nsay: S\nsetup: ensemble\n"

// check and expect agree on every row of the table of claims, on its opposite, and on mistakes.
func TestClaims(t *testing.T) {
	const (
		wrote    = "ensemble\nstart all\nleader C\nclient c1 at C\nc1 get /x\nc1 create /x 1\nrun 5ms\n"
		truncate = wrote + "isolate C\nc1 set /x 2 &\nrun 2ms\ncrash C\nrun 1s\nheal\nstart C\nrun 300ms\n"
		loses    = "ensemble election=2 commit=1\nstart all\nleader C\nclient c1 at C\nisolate C\nc1 create /x 1\nrun 2s\n"
	)
	// outcome returns what a lesson and a scenario make of a claim: true, false or mistyped.
	outcome := func(script, claim string) (check, expect string) {
		steps := strings.ReplaceAll("\n"+strings.TrimSpace(script), "\n", "\r\ndo: ")
		res, err := open(request{Text: "\ufefftitle: T\r\n---\r\nsay: S" + steps + "\r\ncheck: " + claim})
		require.NoError(t, err)
		check, expect = "mistyped", "mistyped"
		if failed := res.Lesson.Steps[0].Failed; failed == nil || failed[0] == claim {
			check = strconv.FormatBool(failed == nil)
		}
		if script == loses {
			script += "expect violated\n"
		}
		if _, err = sim.Play(script+"expect "+claim, nil); err == nil || errors.Is(err, sim.ErrUnexpected) {
			expect = strconv.FormatBool(err == nil)
		}
		return check, expect
	}
	var tested []string
	for _, c := range []struct{ script, claims, want, opposite string }{
		{wrote, "C is leading; A is following C; A accepted 1; A current 1; A phase broadcast", "true", "false"},
		{wrote, "A has 1:3; A has 1:3 appended; A has 1:3 durable; C has 1:3 durable; C has 1:3 committed", "true", "false"},
		{wrote, "A shows /x; C shows /x; A shows /x=1; c1 got create /x: ok; c1 got get /x: NoNode", "true", "false"},
		{wrote, "A is leading; A is down; A current 2; A accepted 2; A has 1:4; A shows /x=2", "false", "true"},
		{wrote, "C sent A Trunc; A truncates 1:2; violated; violated I-ACK; lost write", "false", "true"},
		{truncate, "A current 2; B sent C Trunc; C truncates 1:3; B established 2", "true", "false"},
		{wrote + "crash A\n", "A is down", "true", "false"},
		{loses, "violated; violated I-LC; lost write", "true", "false"},
		{wrote, "violated I-TYPO; C is lead; A shws /x; Z has 1:1; c1 got create /x: OK; lost writes", "mistyped", "mistyped"},
		{"ensemble checks=-I-ACK\nstart all\n", "violated I-ACK", "mistyped", "mistyped"},
	} {
		for claim := range strings.SplitSeq(c.claims, "; ") {
			tested = append(tested, claim)
			for text, want := range map[string]string{claim: c.want, "not " + claim: c.opposite} {
				check, expect := outcome(c.script, text)
				require.Equal(t, []string{want, want}, []string{check, expect}, text)
			}
		}
	}
	manual, err := os.ReadFile("../../docs/study/SCENARIOS.md")
	require.NoError(t, err)
	_, table, found := strings.Cut(string(manual), "| claim | holds if |\n|---|---|\n")
	require.True(t, found)
	table, _, _ = strings.Cut(table, "\n\n")
	for row := range strings.Lines(table) {
		require.Subset(t, tested, strings.Split(strings.Trim(strings.Split(row, "|")[1], " `"), "`, `"))
	}
}

var mistakes = map[string]string{
	"":                                   "empty",
	"title: T":                           "at least one step",
	"title: T\nsay: S":                   `line 2: unknown key "say"`,
	"Title: T":                           "at least one step",
	"titel: T\n---":                      `line 1: unknown key "titel"`,
	"---\nsay: S":                        "needs a title",
	"ko: T\ntitle: T":                    "line 1: a translation must follow",
	begin + "say: again":                 "line 5: a second say",
	begin + "continued":                  `line 5: expected "key: text"`,
	begin + "answer: yes":                `line 5: unknown key "answer"`,
	begin + "ask: Q\nwrong: no":          "step 1: a question needs",
	begin + "---\nthen: T":               "step 2 has no say",
	begin + "do: start A\nsetup: run 1s": "line 6: setup must come before do",
	begin + "\n# comment\ndo: fly A":     `line 7: "fly A"`,
	begin + "do: disable fsync":          "only the lab can turn a rule off",
	begin + "do: disable gravity":        "unknown rule",
	begin + "do: drop A B Proposal":      "no such Proposal is in flight",
	`{"voters": 0}`:                      "invalid plan",
}

func TestMistakes(t *testing.T) {
	for text, message := range mistakes {
		input, err := json.Marshal(request{Text: text})
		require.NoError(t, err)
		var res response
		require.NoError(t, json.Unmarshal(handle(input), &res))
		require.Contains(t, res.Error, message, text)
		require.Nil(t, res.Film)
	}
}

// The statements of a lesson keep their line numbers, whatever surrounds them.
func FuzzParseLesson(f *testing.F) {
	for text := range mistakes {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if l, err := parseLesson(text); err == nil {
			require.Equal(t, strings.Count(text, "\n")+1, strings.Count(l.script, "\n"))
			require.Equal(t, l.statements, l.Steps[len(l.Steps)-1].end)
		}
	})
}

// A student who always picks the first answer, or the last, does no better than by guessing.
func TestTheRightAnswerMoves(t *testing.T) {
	var first, last, chance float64
	for _, text := range lessons(t) {
		l, err := parseLesson(text)
		require.NoError(t, err)
		for _, s := range l.Steps {
			if n := len(s.Choices); n > 0 {
				chance += 1 / float64(n)
				if s.Choices[0].Right {
					first++
				} else if s.Choices[n-1].Right {
					last++
				}
			}
		}
	}
	require.InEpsilon(t, chance, first, 0.2)
	require.InEpsilon(t, chance, last, 0.2)
}

// The page has a sentence for each kind of event, and a claim can name each of them.
func TestClaimsCanNameEveryEvent(t *testing.T) {
	page, err := os.ReadFile("../page/strings.js")
	require.NoError(t, err)
	f := &film.Film{Servers: []film.Server{{Name: "A"}}}
	for _, m := range regexp.MustCompile(`'did\.(\w+)':`).FindAllStringSubmatch(string(page), -1) {
		notAFact := slices.Contains([]string{"statement", "receive", "lose", "trace", "deviates"}, m[1])
		require.Equal(t, notAFact, f.Misspelled("A "+m[1]), m[1])
	}
}

func TestATraceAndATranscript(t *testing.T) {
	res, err := open(request{Text: "ensemble\r\nestablish A B\r\n----\r\nA leads epoch 1, with it: B\r\n"})
	require.NoError(t, err)
	require.True(t, res.Film.Trace)
	res, err = open(request{Text: "ensemble\nstart A\nexpect A is down", Transcript: true})
	require.ErrorContains(t, err, "does not hold")
	require.Contains(t, res.Transcript, "start A\n")
}
