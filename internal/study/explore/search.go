// Package explore searches every interleaving of the production protocol within bounds.
//
// A Profile is a script that leads to a starting state, together with the bounds. Search visits the
// states that follow breadth first, so the first violation has a shortest trace. The states of Zab
// come from zabtest.Space, and those of the election from this package.
package explore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"quoll/internal/study/search"
	"quoll/zab/zabtest"
)

// Verdict is the result of a search.
type Verdict string

// The verdicts.
const (
	Complete   Verdict = "complete"   // no state within the bounds violates an invariant
	Violation  Verdict = "violation"  // see Result.Counterexample
	Incomplete Verdict = "incomplete" // a limit ended the search
	// Inconclusive means that the bounds allow writes but no run commits one. Such a search shows
	// nothing about lost writes. It is also the verdict if Result.Missed is not empty.
	Inconclusive Verdict = "inconclusive"
)

// space is a graph of states; see zabtest.Space.
type space interface {
	Initial() []byte
	Expand(state []byte, visit func(*zabtest.Transition))
	Commands(path []zabtest.Event) []string
	AfterFaults(path []zabtest.Event) bool
	Used() zabtest.Bounds
}

// options limits and observes a search. Its context limits the time.
type options struct {
	Memory   int64         // bytes that the process may use; 0 means no limit
	Progress func(*result) // called many times a second
}

// result describes a search.
type result struct {
	search.Stats
	Verdict  Verdict
	Stopped  error // why it is incomplete
	Replays  int   // paths that ran again under the Checker
	Progress int   // length of the first run that commits after its faults; 0 if none does
	// Missed describes the situations that a complete search should have reached, but did not.
	Missed []string
	// unused has the bounds that no run has reached. Only a search that has visited every state knows them.
	unused []unusedBound

	Counterexample *counterexample
}

// explorer checks the transitions of one search.
type explorer struct {
	result
	profile *Profile
	space   space
	search  search.Search[zabtest.Event]
	own     []string    // the names of the invariants
	wrote   bool        // some run has committed one of its writes
	awaited []situation // that no state has been in yet
	err     error
}

// runSearch runs a profile. It returns an error only if the profile is invalid.
func runSearch(ctx context.Context, p *Profile, o options) (*result, error) {
	sp, err := p.start()
	if errors.As(err, new(*zabtest.Broken)) {
		return &result{Verdict: Violation, Counterexample: p.counterexample(nil, nil)}, nil
	} else if err != nil {
		return nil, err
	}
	x := &explorer{profile: p, space: sp, own: p.ownInvariants(), awaited: slices.Clone(p.situations)}
	if broken := x.checkOwn(sp.Initial()); broken != nil {
		c := p.counterexample(nil, nil)
		c.Broken = broken
		return &result{Verdict: Violation, Counterexample: c}, nil
	}
	x.search.MaxMemory = o.Memory
	if o.Progress != nil {
		x.search.Progress = func() {
			x.Stats = x.search.Stats
			o.Progress(&x.result)
		}
	}
	visit := x.visit
	x.Stopped = x.search.Run(ctx, sp.Initial(), func(state []byte) { sp.Expand(state, visit) })
	x.Stats = x.search.Stats
	if x.Counterexample == nil && x.Stopped == nil {
		x.unused = p.unusedBounds(sp.Used())
	}

	switch {
	case x.Counterexample != nil:
		x.Verdict, x.Depth = Violation, x.Depth+1
	case x.Stopped != nil:
		x.Verdict = Incomplete
	case len(x.awaited) > 0:
		x.Verdict = Inconclusive
		for _, s := range x.awaited {
			x.Missed = append(x.Missed, s.text)
		}
	case p.Writes > 0 && !x.wrote:
		x.Verdict = Inconclusive
	default:
		x.Verdict = Complete
	}
	return new(x.result), x.err
}

func (x *explorer) visit(t *zabtest.Transition) {
	if x.Counterexample != nil {
		return
	}
	broken := t.Broken
	if broken == nil && t.Fresh && !x.profile.Outcomes {
		x.Replays++
		err := x.profile.check(x.space.Commands(x.path(t)))
		if err != nil && !errors.As(err, &broken) {
			x.err = fmt.Errorf("a run does not replay; Peer.Normalize may clear a field that a rule reads: %w", err)
			x.search.Stop()
		}
	}
	if broken == nil {
		if added := x.search.Add(t.Next, t.Event); added {
			broken = x.checkOwn(t.Next)
			x.noteSituations(t.Next)
		}
	}
	if broken != nil {
		x.Counterexample = x.profile.counterexample(x.space.Commands(x.path(t)), broken)
		x.search.Stop()
		return
	}
	x.wrote = x.wrote || t.Wrote
	if t.Commits && x.Progress == 0 && x.space.AfterFaults(x.path(t)) {
		x.Progress = x.search.Depth + 1
	}
}

func (x *explorer) noteSituations(state []byte) {
	if len(x.awaited) > 0 {
		servers := x.space.(*zabtest.Space).Servers(state)
		x.awaited = slices.DeleteFunc(x.awaited, func(s situation) bool { return s.occursIn(servers) })
	}
}

// path returns a shortest path that ends with t.
func (x *explorer) path(t *zabtest.Transition) []zabtest.Event {
	return append(x.search.Path(), t.Event)
}

// ownInvariants returns the names of the user's invariants that apply to the profile.
func (p *Profile) ownInvariants() []string {
	if p.isElection() {
		return nil
	}
	return slices.Sorted(maps.Keys(invariants))
}

func (x *explorer) checkOwn(state []byte) *zabtest.Broken {
	if len(x.own) == 0 {
		return nil
	}
	return checkOwn(x.space.(*zabtest.Space).Servers(state))
}

// checkOwn returns the first of the user's invariants that the servers violate. A panic counts as a
// violation, so that the user gets the run that causes it.
func checkOwn(servers []zabtest.ServerState) (broken *zabtest.Broken) {
	var name string
	defer func() {
		if r := recover(); r != nil {
			broken = &zabtest.Broken{Name: name, Text: fmt.Sprint("the invariant panics: ", r)}
		}
	}()
	for _, name = range slices.Sorted(maps.Keys(invariants)) {
		if err := invariants[name](servers); err != nil {
			return &zabtest.Broken{Name: name, Text: err.Error()}
		}
	}
	return nil
}
