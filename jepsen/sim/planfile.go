package sim

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"quoll/jepsen/workload"
	"quoll/zab"
)

// Plans in files: indented JSON, for people to change.

// WritePlan writes a plan.
func WritePlan(w io.Writer, p *Plan) error {
	b, err := json.MarshalIndent(p, "", "  ")
	if err == nil {
		_, err = w.Write(append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write the plan of seed %d: %w", p.Seed, err)
	}
	return nil
}

// ReadPlan reads and validates a plan.
func ReadPlan(r io.Reader) (Plan, error) {
	var file struct {
		Plan
		EarlierLease uint64 `json:"earlier_lease"` // in plans that v0.11.0 or earlier stored; it has no effect
	}
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	if err := d.Decode(&file); err != nil {
		return Plan{}, fmt.Errorf("read a plan: %w", err)
	}
	if err := file.check(); err != nil {
		return Plan{}, fmt.Errorf("invalid plan: %w", err)
	}
	return file.Plan, nil
}

// The most that a plan may ask for, so that a slip in a file does not fill the memory.
const (
	maxServers = 26 // each has a letter
	maxClients = 1000
	maxFaultUs = 3_600_000_000
)

// check returns all errors in a plan.
func (p *Plan) check() error {
	var faults []error
	want := func(ok bool, format string, args ...any) {
		if !ok {
			faults = append(faults, fmt.Errorf(format, args...))
		}
	}
	servers := p.servers()
	counted := p.Voters >= 1 && p.Observers >= 0 && p.Spares >= 0 && p.Voters <= maxServers && p.Observers <= maxServers && servers <= maxServers
	want(counted, "voters %d, observers %d: must be 1 to %d servers, with at least one voter",
		p.Voters, p.Observers, maxServers)
	if counted {
		_, err := zab.NewEnsemble(p.ensemble())
		want(err == nil, "the ensemble: %w", err)
	}
	want(p.Clients >= 1 && p.Clients <= maxClients, "clients %d: must be 1 to %d",
		p.Clients, maxClients)
	want(slices.Contains(workload.Names(), p.Workload), "workload %q: must be one of %v",
		p.Workload, workload.Names())
	want(p.FaultUs >= 0 && p.FaultUs <= maxFaultUs, "fault_us %d: must be 0 to %d",
		p.FaultUs, int64(maxFaultUs))
	want(p.TickUs >= 1000, "tick_us %d: must be at least 1000", p.TickUs)
	want(len(p.DriftUs) >= servers, "drift_us has %d entries for %d servers", len(p.DriftUs), servers)
	for _, us := range p.DriftUs {
		want(us > -p.TickUs, "drift_us %d: a tick of %d µs would never end", us, p.TickUs)
	}
	for _, rank := range p.Ranks {
		want(rank >= 0 && rank <= math.MaxUint8, "ranks %d: must be 0 to %d", rank, math.MaxUint8)
	}
	want(p.ScaleDown <= maxScaleDown, "scale_down %d: must be 0 to %d", p.ScaleDown, maxScaleDown)
	want(p.PreferTicks >= 0, "prefer_ticks %d: must not be negative", p.PreferTicks)
	want(p.JavaRetryUs == 0 || (p.JavaRetryUs >= 1000 && p.JavaRetryUs <= maxFaultUs),
		"java_retry_us %d: must be 0, or 1000 to %d", p.JavaRetryUs, int64(maxFaultUs))
	want(p.Disaster == "" || disasters[p.Disaster] != nil, "disaster: unknown disaster %q", p.Disaster)
	for _, name := range p.Checks {
		want(checkNames[name], "checks: unknown check %q", name)
	}
	for i := range p.Acts {
		a := &p.Acts[i]
		want(acts[a.Do] != nil, "acts[%d]: unknown act %q", i, a.Do)
		want(a.AtUs >= 0 && a.ForUs >= 0, "acts[%d]: at_us %d, for_us %d: must not be negative",
			i, a.AtUs, a.ForUs)
	}
	return errors.Join(faults...)
}
