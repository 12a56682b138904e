package testcmd

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/campaign"
	"quoll/jepsen/check"
	"quoll/jepsen/driver"
	"quoll/jepsen/history"
	"quoll/jepsen/nemesis"
	"quoll/jepsen/nemesis/crashes"
)

func TestProgressNamesSteps(t *testing.T) {
	var out strings.Builder
	journal := &crashes.Journal{}
	printer := &progressPrinter{out: &out, journal: journal}
	printer.update(driver.Progress{}, []nemesis.Fault{{Kind: "count-load"}})
	require.NotContains(t, out.String(), "steps")

	const kill = "kill of a server under load after fsync log"
	journal.SetPlan([]crashes.Round{{Step: kill, Selected: true}, {Step: "cut-recovery"}, {Step: "cut-recovery"}})
	journal.Record(0, crashes.Attempt{Step: kill})
	for range 2 {
		printer.update(driver.Progress{}, []nemesis.Fault{{Kind: "crash-load", Round: 1, Rounds: 1}})
	}
	require.Contains(t, out.String(), ":\n    cut-recovery\n  * "+kill+"\n")
	require.Equal(t, 1, strings.Count(out.String(), "cut-recovery"))
	require.Contains(t, out.String(), "now: crash-load, round 1 of 1: "+kill+"\n")
}

func TestCommandRepeatsTheFailingStep(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(1000+second, 0) }
	res := &campaign.Result{
		Options: campaign.Options{Steps: regexp.MustCompile("given")},
		Outcome: &driver.Outcome{Began: at(0)},
		Faults: []nemesis.Fault{
			{Kind: "count-start", From: at(0), HandedOver: at(1)},
			{Round: 1, From: at(10), HandedOver: at(11)},
			{Round: 2, From: at(20)},
			{Round: 3, From: at(30), HandedOver: at(35)},
			{Kind: "restart-all", From: at(40)},
		},
	}
	journal := &crashes.Journal{}
	journal.Record(0, crashes.Attempt{Step: "count-start", Stuck: true}) // which --steps cannot select
	for i, step := range []string{"fsync log.*", "absent", "rename (a)"} {
		journal.Record(i+1, crashes.Attempt{Step: step})
	}
	require.Equal(t, "given", stepsToRepeat(res, journal).String())

	const first, last = `^fsync log\.\*$`, `^rename \(a\)$`
	for second, want := range map[int64]string{5: "given", 12: first, 25: first, 32: first, 36: last, 45: "given"} {
		res.Violations = []check.Violation{
			{At: history.Moment{At: 50e6}}, {At: history.Moment{At: second * 1e6}}, {Undecided: true},
		}
		require.Equal(t, want, stepsToRepeat(res, journal).String(), "a violation at %d s", second)
	}

	journal.Record(3, crashes.Attempt{Step: "rename (a)", Violated: true})
	res.Violations = []check.Violation{{At: history.Moment{At: 45e6}}}
	require.Equal(t, last, stepsToRepeat(res, journal).String(), "it was found before the final restart")

	res.Violations = nil
	journal.Record(3, crashes.Attempt{Step: "rename (a)", Stuck: true})
	res.Options.Steps = stepsToRepeat(res, journal)
	require.Contains(t, new(jepsenCmd).again(res), "--steps '"+last+"'")
}
