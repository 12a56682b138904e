// Package search visits a graph of states breadth first, so that the first path found to any state
// is a shortest one. It knows nothing about protocols: `quoll explore` and the course's grader each
// bring their own graph. It uses only the standard library, because students get a copy of it.
package search

import (
	"context"
	"errors"
	"math"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"time"
)

// Stats describes a search so far.
type Stats struct {
	States      int
	Transitions int
	Depth       int // every run of up to this many steps has been visited
	Elapsed     time.Duration
	Memory      int64 // the most that the process has used
}

// CollisionChance bounds the probability that two states shared a fingerprint, which would have
// hidden one of them.
func (s *Stats) CollisionChance() float64 { return math.Pow(float64(s.States), 2) / (1 << 65) }

// The limits that end a search early. Its context can end it too.
var (
	ErrMemory = errors.New("the memory limit was reached")
	errStates = errors.New("the limit on the number of states was reached")
)

const mostStates = 4e9 // their numbers have 32 bits

// Search is one traversal. A state is a string of bytes, and an event E names a transition among
// those of one state. The zero value is ready to run, once.
type Search[E any] struct {
	Stats
	MaxMemory int64  // bytes that the process may use; 0 means no limit
	MaxStates int    // 0 means 4 billion
	Progress  func() // if set, it is called many times a second

	began    time.Time
	seen     fingerprints
	frontier stateQueue
	parents  column[uint32] // by state, in the order of discovery
	events   column[E]
	current  uint32 // the state being expanded
	stopped  bool
}

// Run calls expand for the initial state and for every state that expand passes to Add. It returns
// nil when no state is left or after Stop, and otherwise the limit that ended it.
func (s *Search[E]) Run(ctx context.Context, initial []byte, expand func(state []byte)) error {
	s.began = time.Now()
	defer s.measure()
	if s.MaxMemory > 0 {
		debug.FreeOSMemory() // that of an earlier search
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(s.MaxMemory / 10 * 9))
	}
	var none E
	s.Add(initial, none)
	s.Transitions = 0
	for levelEnd := 1; int(s.current) < s.States; s.current++ {
		if int(s.current) == levelEnd {
			s.Depth, levelEnd = s.Depth+1, s.States
		}
		if s.current%256 == 0 {
			if err := s.checkLimits(ctx); err != nil {
				return err
			}
		}
		expand(s.frontier.pop())
		if s.stopped {
			break
		}
	}
	return nil
}

// Add records a transition from the state being expanded, and reports whether next is new.
func (s *Search[E]) Add(next []byte, event E) bool {
	s.Transitions++
	if !s.seen.add(next) {
		return false
	}
	s.States++
	s.frontier.push(next)
	s.parents.append(s.current)
	s.events.append(event)
	return true
}

// Stop ends the search when the current expansion returns.
func (s *Search[E]) Stop() { s.stopped = true }

// Path returns a shortest path to the state being expanded.
func (s *Search[E]) Path() (path []E) {
	for state := s.current; state != 0; state = s.parents.at(state) {
		path = append(path, s.events.at(state))
	}
	slices.Reverse(path)
	return path
}

func (s *Search[E]) checkLimits(ctx context.Context) error {
	live := s.measure()
	if s.Progress != nil {
		s.Progress()
	}
	switch limit := s.MaxMemory; {
	case limit > 0 && (live > limit/10*8 || s.Memory > limit/100*97): // the collector needs the rest
		return ErrMemory
	case int64(s.States) > mostStates, s.MaxStates > 0 && s.States > s.MaxStates:
		return errStates
	}
	return context.Cause(ctx)
}

// measure updates Elapsed and Memory, and returns the size of the live heap.
func (s *Search[E]) measure() int64 {
	m := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(m)
	s.Elapsed, s.Memory = time.Since(s.began), max(s.Memory, int64(m[0].Value.Uint64()-m[1].Value.Uint64()))
	return int64(m[2].Value.Uint64())
}
