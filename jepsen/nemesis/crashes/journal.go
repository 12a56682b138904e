package crashes

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Round is an entry of the plan of a run.
type Round struct {
	Fault string
	// Step is what --steps matches, such as "kill of a starting server after fsync log.*". For a
	// round that crashes no server, it is the name of the fault.
	Step     string
	Crashes  bool // after a step that was counted
	Selected bool
}

// Attempt is one attempt at a round.
type Attempt struct {
	Step  string // as in Round; the name of a counting round; "" for any other fault
	Hit   bool   // the round was played to its end, as it was meant to be
	Stuck bool   // the victim restarted, but its majority committed no writes

	Violated bool // the check that followed it found a violation
}

// Journal records the plan of one run and the attempts at its rounds. The nemesis writes it, and
// the campaign and the command line read it. It travels in the run's context, so that it is no
// part of their API. The zero value is ready, and safe for concurrent use.
type Journal struct {
	mu       sync.Mutex
	pattern  *regexp.Regexp
	plan     []Round
	untested []string
	attempts map[int]Attempt // by the index of the fault
}

type journalKey struct{}

// WithJournal returns a context that carries a journal.
func WithJournal(ctx context.Context, j *Journal) context.Context {
	return context.WithValue(ctx, journalKey{}, j)
}

// JournalOf returns the journal of a context, or else a new one.
func JournalOf(ctx context.Context) *Journal {
	if j, ok := ctx.Value(journalKey{}).(*Journal); ok {
		return j
	}
	return &Journal{}
}

// Select limits the run to the steps that match a pattern. Nil selects all.
func (j *Journal) Select(pattern *regexp.Regexp) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.pattern = pattern
}

// Selects reports whether the run is to try a step. A name selects its own step, although its
// wildcards mean something else in a pattern.
func (j *Journal) Selects(step string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.pattern == nil || j.pattern.MatchString(step) || j.pattern.String() == step
}

// SetPlan records the plan, which the caller must not change afterwards.
func (j *Journal) SetPlan(plan []Round) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.plan = plan
}

// Plan returns the rounds. There are none until the steps have been counted.
func (j *Journal) Plan() []Round {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.plan
}

// NoteUntested records something that the rounds will not test. It ignores "" and repeats.
func (j *Journal) NoteUntested(what string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if what != "" && !slices.Contains(j.untested, what) {
		j.untested = append(j.untested, what)
	}
}

// Untested returns what NoteUntested has recorded.
func (j *Journal) Untested() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.untested)
}

// Record sets the attempt that the fault at an index stands for.
func (j *Journal) Record(fault int, a Attempt) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.attempts == nil {
		j.attempts = map[int]Attempt{}
	}
	j.attempts[fault] = a
}

// Attempt returns what Record has set for a fault, or else the zero value.
func (j *Journal) Attempt(fault int) Attempt {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.attempts[fault]
}

// Steps names each step of a plan once, in alphabetical order.
func Steps(plan []Round) (all []string) {
	for _, r := range plan {
		all = append(all, r.Step)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// NoMatchError reports that the pattern of Select matches no step of the plan.
type NoMatchError struct{ Steps []string }

// Error implements error.
func (e *NoMatchError) Error() string {
	list := "\n  " + strings.Join(e.Steps, "\n  ")
	if strings.Contains(list, "\n  kill ") && !strings.Contains(list, "\n  power loss ") {
		list += "\nthe steps of a power loss need root and loop devices"
	}
	return "--steps matches none of the steps that were counted; choose among these:" + list
}
