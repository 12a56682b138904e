package campaign

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quoll/jepsen/check"
	"quoll/jepsen/driver"
	"quoll/jepsen/history"
)

// protocolName is the check for answers that the protocol does not allow.
const protocolName = "PROTOCOL"

// Record holds all the evidence from a run. A saved record can be checked again later, for example
// by improved checks.
type Record struct {
	Target   string
	Workload string
	Seed     uint64
	Clients  int // workload clients; the clients of the final survey follow them
	Strict   bool
	History  *history.History
	Faults   []driver.Fault    // PROTOCOL
	Unserved []check.Violation // SERVE
	Excused  []string          // why SERVE holds nevertheless
}

// Write writes a record as compressed JSON.
func (r *Record) Write(w io.Writer) error {
	z := gzip.NewWriter(w)
	return errors.Join(json.NewEncoder(z).Encode(r), z.Close())
}

// ReadRecord reads a record written by Write.
func ReadRecord(r io.Reader) (*Record, error) {
	z, err := gzip.NewReader(r)
	if err != nil {
		return nil, fmt.Errorf("campaign: invalid run record: %w", err)
	}
	rec := &Record{}
	if err = errors.Join(json.NewDecoder(z).Decode(rec), z.Close()); err == nil && rec.History == nil {
		err = errors.New("it contains no history")
	}
	if err != nil {
		return nil, fmt.Errorf("campaign: invalid run record: %w", err)
	}
	return rec, nil
}

// Judge runs every check on the record. search is the time limit for C-LINW.
func (r *Record) Judge(search time.Duration) (verdicts []Verdict, violations []check.Violation) {
	limits := check.DefaultLimits
	limits.Moves, limits.Search, limits.Strict = false, search, r.Strict
	own := r.Target == "quoll"
	limits.Writes = own // ZooKeeper's leader waits for the reports of servers
	limits.Holds = own
	if own {
		limits.Answered = 666 // a server that is cut off answers for a third of the timeout
	}
	violations = check.AllWithin(r.History, limits)
	for _, f := range r.Faults {
		violations = append(violations, check.Violation{Check: protocolName, Text: f.Text, At: f.At})
	}
	violations = append(violations, same(r.History, r.Clients)...)
	violations = append(violations, r.Unserved...) // last: what clients saw says more, and a report begins with it
	applicable := append(check.Applicable(r.History), protocolName, sameName, serveName)
	byClients := check.ByClients(r.History)
	for _, name := range append(check.Names(), protocolName, sameName, serveName) {
		v := Verdict{Check: name, Means: means[name], Outcome: Holds}
		if !slices.Contains(applicable, name) {
			v.Outcome, v.Why = NotApplicable, "the history has no evidence for it"
		}
		if name == "C-HOLD" && !own {
			v.Outcome, v.Why = NotApplicable, "ZooKeeper does not guarantee it: a partitioned "+
				"server keeps its clients until syncLimit has passed"
		}
		if slices.Contains(byClients, name) {
			v.Why = "checked against client observations only, without the committed sequence"
		}
		for _, x := range violations {
			switch {
			case x.Check != name || v.Outcome == Violated:
			case x.Undecided:
				v.Outcome, v.Why = Undecided, x.Text
			default:
				v.Outcome, v.Why = Violated, x.Text
			}
		}
		if name == serveName && v.Outcome == Holds {
			v.Why = strings.Join(r.Excused, "; ")
		}
		verdicts = append(verdicts, v)
	}
	return verdicts, violations
}

// judge looks at what the run has recorded.
func (b *execution) judge() {
	r := &Record{
		Target: b.Target.Name, Workload: b.Workload, Seed: b.Seed, Clients: b.Clients, Strict: b.Strict, History: b.res.Outcome.History,
		Faults: b.res.Outcome.Faults, Unserved: b.serveViolations(), Excused: b.excused(),
	}
	b.res.Record = r
	b.res.Verdicts, b.res.Violations = r.Judge(b.Search)
}
