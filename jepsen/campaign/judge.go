package campaign

import (
	"slices"
	"strings"
	"time"

	"quoll/jepsen/check"
	"quoll/jepsen/history"
	"quoll/jepsen/verdict"
	"quoll/transport/wire"
)

// protocolName is the check for replies that the protocol does not allow.
const protocolName = "PROTOCOL"

// CheckNames returns the names of all checks of a run.
func CheckNames() []string { return append(check.Names(), protocolName, sameName, serveName) }

// excluded returns why a check does not apply to the run, or "" if it does.
func (r *Record) excluded(name string) string {
	switch {
	case r.Workload == kvWorkload && name != linearName && name != serveName:
		return "it needs ZooKeeper's protocol"
	case slices.Contains(r.Checks, name):
		return ""
	case len(r.Checks) > 0:
		return "not claimed by the target, or not selected for this run"
	case name == "C-HOLD" && r.Target != "quoll":
		return "ZooKeeper does not guarantee it: a partitioned server keeps its clients until syncLimit has passed"
	default:
		return ""
	}
}

// means returns the guarantee that a check verifies in this run.
func (r *Record) means(name string) string {
	if name == linearName && (r.Strict || r.Workload == kvWorkload) {
		return "Reads and writes are linearizable: they take effect one at a time, " +
			"in an order consistent with real time."
	}
	return means[name]
}

// violations runs the checks that apply, and counts the cases that each one examines.
func (r *Record) violations(search time.Duration) (all []check.Violation, evidence map[string]int) {
	if r.Workload == kvWorkload {
		evidence = r.runEvidence()
		all, evidence[linearName] = r.checkKV(search)
		all = append(all, r.Unserved...)
	} else {
		all, evidence = r.znodeViolations(search)
	}
	return slices.DeleteFunc(all, func(v check.Violation) bool { return r.excluded(v.Check) != "" }), evidence
}

// writesOnly reports whether the checks must not rely on sync, which in ZooKeeper is no barrier.
func (r *Record) writesOnly() bool {
	return r.Target == "zookeeper" && r.excluded("C-SYNC") != "" && !r.Strict
}

// CheckedHistory returns the history without the syncs that the checks must not rely on.
func (r *Record) CheckedHistory() *history.History {
	h := r.History
	if r.writesOnly() {
		h = new(*h)
		h.Ops = slices.Clone(h.Ops)
		for i := range h.Ops {
			if op := &h.Ops[i].Op; op.Kind == wire.OpSync {
				op.Kind = wire.OpPing
			}
		}
	}
	return h
}

func (r *Record) znodeViolations(search time.Duration) (all []check.Violation, evidence map[string]int) {
	limits := check.DefaultLimits
	limits.Moves = false
	limits.Search = search
	limits.Strict = r.Strict
	limits.Checks = r.Checks
	limits.Examined = r.runEvidence()
	own := r.Target == "quoll"
	limits.Writes = own // ZooKeeper's leader waits for the reports of servers
	limits.SyncByReads = !own
	limits.Holds = r.excluded("C-HOLD") == ""
	if own {
		limits.Answered = 666 // a partitioned server still responds for a third of the timeout
	}
	all = check.AllWithin(r.CheckedHistory(), limits)
	for _, f := range r.Faults {
		all = append(all, check.Violation{Check: protocolName, Text: f.Text, At: f.At})
	}
	differences, compared := same(r.History, r.Clients)
	limits.Examined[sameName] = compared
	return slices.Concat(all, differences, r.Unserved), limits.Examined // SERVE last: what clients saw says more
}

// Judge runs the checks on the record. search is the time limit for C-LINW.
func (r *Record) Judge(search time.Duration) (verdicts []Verdict, violations []check.Violation) {
	violations, evidence := r.violations(search)
	byClients := check.ByClients(r.History)
	for _, name := range CheckNames() {
		v := Verdict{Check: name, Means: r.means(name), Outcome: Holds, Evidence: evidence[name]}
		switch why := r.excluded(name); {
		case why != "":
			v.Outcome = NotApplicable
			v.Why = why
			v.Evidence = 0
		case v.Evidence == 0:
			v.Outcome = NotExercised
		case name == serveName:
			v.Why = strings.Join(r.Excused, "; ")
		case name == linearName && r.writesOnly():
			v.Why = "checked for writes only, because ZooKeeper's sync is not a barrier"
		case name == "C-SYNC" && r.Target == "quoll":
			v.Why = "checked against the zxid in each sync's reply, which Quoll guarantees"
		case slices.Contains(byClients, name):
			v.Why = "checked against client observations only, without the committed sequence"
		}
		for _, x := range violations {
			switch {
			case x.Check != name || v.Outcome == Violated:
			case x.Undecided:
				v.Outcome, v.Why = Undecided, x.Text
			default:
				v.Outcome = Violated
				v.Why = x.Text
				v.Evidence = max(1, v.Evidence)
			}
		}
		verdicts = append(verdicts, v)
	}
	return verdicts, violations
}

// conclude returns the verdict on the run, and the reason unless it is valid.
func (r *Record) conclude(verdicts []Verdict) (verdict.Verdict, string) {
	var all verdict.Report
	for _, v := range verdicts {
		all.Checks = append(all.Checks, verdict.Check(v))
	}
	all.Decide(slices.Concat(r.Doubts, r.shortfall())...)
	return all.Verdict, all.Reason
}

// checkRecord checks what the run has recorded.
func (b *execution) checkRecord() {
	r := b.record(b.res.Outcome)
	r.Unserved, r.Excused = b.serveViolations(), b.excused()
	r.Doubts, r.Crashes = b.doubts, b.crashRounds()
	r.Caveat = b.flushCaveat()
	if kv, ok := b.clients.(*kvRun); ok {
		r.Store = &kv.details
		r.Store.Nodes = b.nodeNames()
	}
	b.res.Record = r
	b.res.Verdicts, b.res.Violations = r.Judge(b.Search)
	b.res.Verdict, b.res.Reason = r.conclude(b.res.Verdicts)
}
