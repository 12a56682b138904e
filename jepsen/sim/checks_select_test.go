package sim

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func allBut(names ...string) []string {
	return slices.DeleteFunc(Checks(), func(name string) bool { return slices.Contains(names, name) })
}

func TestSelectChecks(t *testing.T) {
	few := []string{"I-ACK", "REFINE"}
	for _, c := range []struct {
		base []string
		list string
		want []string
	}{
		{nil, "", nil},
		{few, "", few},
		{few, "all", nil},
		{nil, "-REFINE", allBut("REFINE")},
		{nil, "-refine -I-ACK", allBut(few...)},
		{nil, "-REFINE REFINE", nil},
		{nil, "-all I-LC", []string{"I-LC"}},
		{few, "all -I-LC", allBut("I-LC")},
		{few, "-REFINE", []string{"I-ACK"}},
		{few, "I-LC panic", []string{"I-LC", "panic"}},
	} {
		got, err := SelectChecks(c.base, strings.Fields(c.list))
		require.NoError(t, err, c.list)
		require.ElementsMatch(t, c.want, got, c.list)
	}

	for list, want := range map[string]string{
		"-I-NACK": `unknown check "I-NACK"`, "-": "unknown check", "-all": "selects no check",
		"I-LC -I-LC": "selects no check", "-panic": "cannot be turned off", "-hang": "cannot be turned off",
	} {
		_, err := SelectChecks(nil, strings.Fields(list))
		require.ErrorContains(t, err, want, list)
	}
}

func TestSetChecks(t *testing.T) {
	for _, c := range [][3]string{
		{"# ensemble\nensemble # three\nstart A", "-T1", "# ensemble\nensemble checks=-T1 # three\nstart A"},
		{"ensemble checks=-T2 voters=5", "-T1 -T3", "ensemble checks=-T2,-T1,-T3 voters=5"},
		{"ensemble checks=-T2 voters=5", "all", "ensemble checks=all voters=5"},
	} {
		got, err := SetChecks(c[0], strings.Fields(c[1]))
		require.NoError(t, err)
		require.Equal(t, c[2], got)
	}
	_, err := SetChecks("start A", []string{"-T1"})
	require.ErrorContains(t, err, "declares no ensemble")

	var file strings.Builder
	plan := Draw(1, Limits{Checks: []string{"T1", "T2"}})
	require.NoError(t, WritePlan(&file, &plan))
	script, err := ReadScenario([]byte(file.String()))
	require.NoError(t, err)
	got, err := SetChecks(script, []string{"-T1"})
	require.NoError(t, err)
	require.Equal(t, strings.Replace(script, `"T1",`, "", 1), got)
}

// The model is not even run, so that a protocol which it cannot follow can be simulated.
func TestWithoutRefineTheModelIsNotUsed(t *testing.T) {
	limits := Limits{Voters: [2]int{3, 3}, FaultUs: 500_000}
	checked := Run(Draw(1, limits), nil)
	limits.Checks = allBut("REFINE")
	w := newWorld(Draw(1, limits), nil)
	breakModel(t, w)
	w.run()
	require.Nil(t, w.violation)
	require.Equal(t, checked.Hash, w.hash)

	script := strings.Replace(wrote, "ensemble", "ensemble checks=-REFINE", 1) + "converge"
	require.NoError(t, playAltered(t, script, func(w *World) { breakModel(t, w) }))
}

func TestScenarioTurnsOffACheck(t *testing.T) {
	const loses = " election=2 commit=1\nstart all\nleader C\nclient c1 at C\nclient c2 at A\n" +
		"isolate C\nc1 create /x 1\nrun 2s\nc2 sync\nc2 get /x\n"
	first := func(checks string) string {
		f, err := Film("ensemble checks="+checks+loses, false)
		require.NoError(t, err)
		if len(f.Violations) == 0 {
			return ""
		}
		require.NotContains(t, f.Unchecked, f.Violations[0].Check)
		return f.Violations[0].Check
	}
	require.Equal(t, "I-LC", first("all"))
	require.NotContains(t, []string{"", "I-LC"}, first("-I-LC"))
	require.Equal(t, "C-LINW", first("C-LINW,I-ACK"))
	require.Empty(t, first("I-ACK"))

	transcript, err := Play("ensemble checks=-T1\nconverge", nil)
	require.NoError(t, err)
	require.Contains(t, transcript, "and the selected checks hold")
	_, err = Play("ensemble checks=-T1\nexpect not violated T1", nil)
	require.ErrorContains(t, err, "T1 is turned off")
	_, err = Play("ensemble checks=-T0", nil)
	require.ErrorContains(t, err, `unknown check "T0"`)
}

// A list changes one line of a script at most, so that errors still name the lines of the file.
func FuzzSetChecks(f *testing.F) {
	f.Add("# a comment\nensemble checks=T1 # another\nstart A", "-T1")
	f.Add(`plan {"voters": 3}`, "all")
	f.Fuzz(func(t *testing.T, script, item string) {
		list := []string{item}
		if _, err := SelectChecks(nil, list); err != nil {
			return
		}
		if changed, err := SetChecks(script, list); err == nil {
			require.Equal(t, strings.Count(script, "\n"), strings.Count(changed, "\n"))
		}
	})
}
