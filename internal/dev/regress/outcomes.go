//go:build linux

package main

import (
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"quoll/internal/dev/regress/crowd"
)

// The outcomes of a run. Less is better.
const (
	notStarted      = "failed-starts"
	serversExited   = "servers-exited"
	restartsLeft    = "restarts-abandoned"
	sessionsExpired = "sessions-expired"
	locksLost       = "locks-lost"
	requestsFailed  = "requests-failed"
	clientsRefused  = "clients-refused"
	writeGap        = "write-gap-s"
	largeGap        = "large-write-gap-s"
	staleness       = "staleness-s"
	recovery        = "recovery-s"
	wrongCaches     = "wrong-caches"
	peakMemory      = "peak-memory-mib"
	serverCPU       = "server-cpu-s"
	writesLost      = "writes-lost"
	twoHolders      = "two-lock-holders"
)

const (
	// recoveryTimeout is how long the servers get to recover. A recovery that takes this long never ended.
	recoveryTimeout = 45 * time.Second
	// containerMiB is the container of which the memory limit is nine tenths.
	containerMiB = crowd.Limit * 10 / 9 >> 20
)

// result is what one run of a scenario on one build has measured.
type result struct {
	Figures      map[string]float64
	Notes        []string      `json:",omitempty"` // the first error of each kind
	Began, Ended time.Time     // losses and stalls count from the first client's connection to the last check
	Stall        time.Duration // the longest that the machine kept a process waiting in that time

	Ready, Stopped time.Time // within that, every measured session should be writing
}

// sound reports whether the ensemble started and recovered. A baseline that did not proves nothing.
func (r result) sound() bool {
	return r.Figures[notStarted] == 0 && r.Figures[recovery] < recoveryTimeout.Seconds()
}

// canCompare reports whether a baseline's run can be compared with the candidate's. One that gave
// up a rolling restart earlier has been through fewer faults, which excuses all but an outage.
func canCompare(candidate, baseline result) bool {
	fewerFaults := baseline.Figures[restartsLeft] > candidate.Figures[restartsLeft]
	return baseline.sound() && (!fewerFaults || !candidate.sound())
}

// margin says that a figure is worse if it is at least factor times as high, and higher by plus.
type margin struct{ factor, plus float64 }

var margins = map[string]margin{
	notStarted:      {1, 1},
	serversExited:   {1, 1},
	restartsLeft:    {1, 1},
	sessionsExpired: {2, 2},
	locksLost:       {2, 2},
	requestsFailed:  {2, 10},
	clientsRefused:  {2, 5},
	writeGap:        {2, 1},
	largeGap:        {2, 1},
	staleness:       {2, 1},
	recovery:        {2, 1},
	wrongCaches:     {1, 1},
	serverCPU:       {3, 2},
	writesLost:      {1, 1},
}

// worse returns the outcomes in which the candidate is clearly worse than the baseline.
func worse(s scenario, candidate, baseline result) (outcomes []string) {
	if !canCompare(candidate, baseline) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(candidate.Figures)) {
		c, b := candidate.Figures[name], baseline.Figures[name]
		m, ok := margins[name]
		switch {
		case ok && c >= m.factor*b && c >= b+m.plus,
			name == recovery && !candidate.sound(),
			name == peakMemory && s.get("memory") == "limited" && c > containerMiB && b <= containerMiB:
			outcomes = append(outcomes, name)
		}
	}
	return outcomes
}

// broken returns the guarantees that a run has broken, which no baseline excuses.
func broken(s scenario, r result) (outcomes []string) {
	for _, name := range []string{writesLost, twoHolders} {
		if r.Figures[name] > 0 && !s.destroysQuorum() {
			outcomes = append(outcomes, name)
		}
	}
	return outcomes
}

//go:embed deliberate.yaml
var deliberateFile string

// difference is an entry of deliberate.yaml.
type difference struct{ Baseline, Outcome, When, Reason, Page string }

func parseDifferences(text string) (all []difference, err error) {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	decoder.KnownFields(true)
	err = decoder.Decode(&all)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("deliberate.yaml: %w", err)
	}
	if !errors.Is(decoder.Decode(new(any)), io.EOF) {
		return nil, errors.New("deliberate.yaml continues after the end of its list; keep all entries in one list")
	}
	outcomes := append(slices.Sorted(maps.Keys(margins)), peakMemory)
	for i, d := range all {
		switch {
		case d.Baseline == "" || d.Reason == "" || d.Page == "":
			return nil, fmt.Errorf("deliberate.yaml: entry %d needs a baseline, a reason and a page", i+1)
		case !slices.Contains(outcomes, d.Outcome):
			return nil, fmt.Errorf("deliberate.yaml: entry %d: %q is not one of %v", i+1, d.Outcome, outcomes)
		}
		_, err = parseScenario(d.When)
		if err != nil {
			return nil, fmt.Errorf("deliberate.yaml: entry %d: when: %w", i+1, err)
		}
	}
	return all, nil
}

func (d difference) covers(baseline, outcome string, s scenario) bool {
	for pair := range strings.SplitSeq(d.When, ",") {
		if name, value, ok := strings.Cut(pair, "="); ok && s.get(name) != value {
			return false
		}
	}
	return d.Baseline == baseline && d.Outcome == outcome
}
