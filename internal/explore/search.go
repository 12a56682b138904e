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
	"math"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"time"

	"quoll/zab/zabtest"
)

// Verdict is the result of a search.
type Verdict string

// The verdicts.
const (
	Complete   Verdict = "complete"   // no state within the bounds violates an invariant
	Violation  Verdict = "violation"  // see Result.Counterexample
	Incomplete Verdict = "incomplete" // a limit ended the search
)

// space is a graph of states; see zabtest.Space.
type space interface {
	Initial() []byte
	Expand(state []byte, visit func(*zabtest.Transition))
	Commands(path []zabtest.Event) []string
	AfterFaults(path []zabtest.Event) bool
}

// Options limits and observes a search. Its context limits the time.
type Options struct {
	Memory   int64         // bytes that the process may use; 0 means no limit
	Progress func(*Result) // called many times a second
}

// Result describes a search.
type Result struct {
	Verdict     Verdict
	Stopped     error // why it is incomplete
	States      int
	Transitions int
	Replays     int // paths that ran again under the Checker
	Depth       int // every run of up to this many steps has been checked
	Progress    int // length of the first run that commits after its faults; 0 if none does
	Elapsed     time.Duration
	Memory      int64 // the most that the process has used

	Counterexample *Counterexample
}

// CollisionChance bounds the probability that two states shared a fingerprint, which would have
// hidden one of them.
func (r *Result) CollisionChance() float64 { return math.Pow(float64(r.States), 2) / (1 << 65) }

var (
	errMemory = errors.New("the memory limit was reached")
	errStates = errors.New("the limit of 4 billion states was reached")
)

type search struct {
	Result
	profile *Profile
	options Options
	space   space
	began   time.Time

	seen     fingerprints
	frontier stateQueue
	parents  column[uint32] // by state, in the order of discovery
	events   column[zabtest.Event]
	current  uint32 // the state being expanded
	err      error
}

// Search runs a profile. It returns an error only if the profile is invalid.
func Search(ctx context.Context, p *Profile, o Options) (*Result, error) {
	s := &search{profile: p, options: o, began: time.Now()}
	var err error
	if s.space, err = p.start(); errors.As(err, new(*zabtest.Broken)) {
		return &Result{Verdict: Violation, Counterexample: p.counterexample(nil, nil)}, nil
	} else if err != nil {
		return nil, err
	}
	if o.Memory > 0 {
		debug.FreeOSMemory() // that of an earlier search
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(o.Memory / 10 * 9))
	}
	s.add(s.space.Initial(), 0)
	s.run(ctx)
	return new(s.Result), s.err
}

func (s *search) run(ctx context.Context) {
	defer s.measure()
	visit := s.visit
	for levelEnd := 1; int(s.current) < s.States; s.current++ {
		if int(s.current) == levelEnd {
			s.Depth, levelEnd = s.Depth+1, s.States
		}
		if s.current%256 == 0 {
			if s.Stopped = s.checkLimits(ctx); s.Stopped != nil {
				s.Verdict = Incomplete
				return
			}
		}
		if s.space.Expand(s.frontier.pop(), visit); s.Verdict == Violation || s.err != nil {
			return
		}
	}
	s.Verdict = Complete
}

func (s *search) visit(t *zabtest.Transition) {
	if s.Verdict == Violation {
		return
	}
	s.Transitions++
	broken := t.Broken
	if broken == nil && t.Fresh && !s.profile.Outcomes {
		s.Replays++
		if err := s.profile.check(s.space.Commands(s.path(t.Event))); err != nil && !errors.As(err, &broken) {
			s.err = fmt.Errorf("a run does not replay; Peer.Normalize may clear a field that a rule reads: %w", err)
		}
	}
	if broken != nil {
		s.Verdict, s.Depth = Violation, s.Depth+1
		s.Counterexample = s.profile.counterexample(s.space.Commands(s.path(t.Event)), broken)
		return
	}
	if t.Commits && s.Progress == 0 && s.space.AfterFaults(s.path(t.Event)) {
		s.Progress = s.Depth + 1
	}
	s.add(t.Next, t.Event)
}

func (s *search) add(state []byte, ev zabtest.Event) {
	if s.seen.add(state) {
		s.States++
		s.frontier.push(state)
		s.parents.append(s.current)
		s.events.append(ev)
	}
}

// path returns a shortest path to the current state, followed by last.
func (s *search) path(last zabtest.Event) []zabtest.Event {
	path := []zabtest.Event{last}
	for state := s.current; state != 0; state = s.parents.at(state) {
		path = append(path, s.events.at(state))
	}
	slices.Reverse(path)
	return path
}

func (s *search) checkLimits(ctx context.Context) error {
	live := s.measure()
	if s.options.Progress != nil {
		s.options.Progress(&s.Result)
	}
	switch limit := s.options.Memory; {
	case limit > 0 && (live > limit/10*8 || s.Memory > limit/100*97): // the collector needs the rest
		return errMemory
	case int64(s.States) > 4e9:
		return errStates
	}
	return context.Cause(ctx)
}

// measure updates Elapsed and Memory, and returns the size of the live heap.
func (s *search) measure() int64 {
	m := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}, {Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(m)
	s.Elapsed, s.Memory = time.Since(s.began), max(s.Memory, int64(m[0].Value.Uint64()-m[1].Value.Uint64()))
	return int64(m[2].Value.Uint64())
}
