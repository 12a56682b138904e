package campaign

import (
	"cmp"
	"slices"
	"time"

	"quoll/jepsen/check"
	"quoll/jepsen/report"
	"quoll/jepsen/verdict"
)

// provenBy is how many operations of a violation the JSON report also describes in prose.
const provenBy = 8

// Report checks the record and returns the parts of a report that the history alone determines.
func (r *Record) Report(search time.Duration) *report.Run {
	out := r.describe(r.Judge(search))
	out.Figures.Asked = len(r.History.Ops)
	return out
}

func (r *Record) describe(verdicts []Verdict, violations []check.Violation) *report.Run {
	h := r.History
	out := &report.Run{Target: r.Target, Workload: r.Workload, Seed: r.Seed, Caveat: r.Caveat}
	out.Verdict, out.Reason = r.conclude(verdicts)
	out.Nodes, out.Tested = r.details().Nodes, []string{r.successes()}
	for _, v := range verdicts {
		if r.Target != maelstromName || r.Workload != kvWorkload || v.Check == linearName || v.Check == serveName {
			out.Verdicts = append(out.Verdicts, report.Verdict(v))
		}
	}
	for _, v := range violations {
		if v.Undecided {
			continue
		}
		x := report.Violation{Check: v.Check, Means: r.means(v.Check), At: float64(v.At.At) / 1e6, Text: v.Text}
		x.Crashes = r.crashesBefore(&v)
		if r.Workload == kvWorkload {
			x.History = r.kvSubHistory(v)
			out.Violations = append(out.Violations, x)
			continue
		}
		x.History = check.SubHistory(h, v)
		for _, i := range v.Ops[max(0, len(v.Ops)-provenBy):] {
			if h.Ops[i].Return == v.At {
				x.Wrong = check.Describe(h, i)
			} else {
				x.Ops = append(x.Ops, check.Describe(h, i))
			}
		}
		out.Violations = append(out.Violations, x)
	}
	return out
}

// Report converts the result to a report. command is the command line that repeats the run.
func (r *Result) Report(command string) (*report.Run, error) {
	record := r.Record
	if record == nil { // a Result that the caller has assembled
		o := &r.Options
		record = &Record{Target: o.Target.Name, Workload: o.Workload, Seed: o.Seed, Clients: o.Clients, History: r.Outcome.History}
	}
	out, began := record.describe(r.Verdicts, r.Violations), r.Outcome.Began
	if out.Verdict == verdict.Valid { // it may have tried only a part of the steps
		out.Reason = r.stepSummary()
	}
	out.Version = r.Version
	out.Servers = r.Options.Servers
	out.Network = r.NetworkIs
	out.Command = command
	out.Began = began.Format(time.RFC3339)
	out.Length = cmp.Or(r.length, r.Options.For).Seconds()
	out.Skipped = r.Skipped
	out.Never = r.NeverDone()
	out.Notes = r.Notes()
	out.Kinds = r.Kinds
	for _, f := range r.Faults {
		out.Faults = append(out.Faults, report.Fault{
			Kind: f.Kind, Servers: f.Servers, Detail: f.Detail, Err: f.Err, Unconfirmed: f.Unconfirmed, Failed: f.Failed,
			From: report.Since(began, f.From), To: report.Since(began, f.To),
		})
	}
	for _, l := range r.Logs {
		out.Logs = append(out.Logs, report.Line{At: report.Since(began, l.At), Server: l.Server, Text: l.Text})
	}
	r.figures(out)
	tested, untested := r.coverage(record)
	crashed, spared := r.stepCoverage()
	tested, untested = append(tested, crashed...), append(untested, spared...)
	mixed, unmixed := r.upgradeCoverage()
	out.Tested, out.Untested = slices.Concat(out.Tested, tested, mixed), append(untested, unmixed...)
	out.Messages, out.ErrorReplies = r.messages, record.errorReplies(int64(out.Length*1e6))
	return out, nil
}

func (r *Result) figures(out *report.Run) {
	f := r.Figures
	ms := func(us int64) float64 { return float64(us) / 1e3 }
	out.Figures = report.Figures{
		Asked: f.Asked, OK: f.OK, PerSec: f.PerSec, P50: ms(f.P50), P99: ms(f.P99), Max: ms(f.Max), Errors: f.Errors, Opened: f.Opened, Expired: f.Expired, Late: f.Late, Unsent: f.Unsent,
		Gap: ms(f.Gap), GapAt: float64(f.GapAt) / 1e6, WriteGap: ms(f.WriteGap), WriteAt: float64(f.WriteAt) / 1e6,
	}
	for _, s := range f.Seconds {
		out.Seconds = append(out.Seconds, report.Second{OK: s.OK, Failed: s.Failed, Unknown: s.Unknown, P50: ms(s.P50), P99: ms(s.P99)})
	}
}
