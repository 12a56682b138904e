package sim

import (
	"slices"
	"strings"
	"time"

	"quoll/jepsen/shrink"
)

// Shrink returns a smaller plan that fails the same check; want is the Check of a Violation that
// plan produces. It searches for as long as budget allows and calls report with each smaller plan
// that it finds. A plan that does not violate want is returned unchanged, and so is one that hangs,
// because each attempt would leak a goroutine.
//
// Shrink first removes acts and then reduces everything else. Any change shifts all later random
// choices, so the result is not a global minimum, but each of its remaining acts is necessary.
func Shrink(plan Plan, want string, budget time.Duration, report func(Plan)) Plan {
	end := time.Now().Add(budget)
	s := shrinker{
		best: plan.Clone(), want: want, report: report,
		over: func() bool { return !time.Now().Before(end) },
		play: func(p Plan) *Result { return new(watchdog).run(p, func(p Plan) *Result { return Run(p, nil) }) },
	}
	s.shrink()
	return s.best
}

// Clone returns a deep copy of p.
func (p *Plan) Clone() Plan {
	c := *p
	c.Acts = slices.Clone(p.Acts)
	c.DriftUs = slices.Clone(p.DriftUs)
	c.Weights = slices.Clone(p.Weights)
	c.Ranks = slices.Clone(p.Ranks)
	return c
}

// shrinker holds the smallest plan so far.
type shrinker struct {
	best       Plan
	want       string
	textPrefix string // what the text begins with: of panics, each is a failure of its own
	play       func(Plan) *Result
	over       func() bool
	report     func(Plan)
}

func (s *shrinker) shrink() {
	if s.want == Hang {
		return
	}
	first := s.play(s.best.Clone())
	if !s.broken(first) {
		return
	}
	if s.want == panicked || first.Violation.inModel() {
		s.textPrefix, _, _ = strings.Cut(first.Violation.Text, "\n")
	}
	search := shrink.Search[Plan]{
		Best: s.best, Over: s.over, Clone: func(p Plan) Plan { return p.Clone() },
		Fails: func(p Plan) bool { return p.check() == nil && s.broken(s.play(p)) },
		Found: func(p Plan) {
			s.best = p
			if s.report != nil {
				s.report(p.Clone())
			}
		},
	}
	search.Try(func(p *Plan) bool { // what comes after the end
		n := len(p.Acts)
		p.Acts = slices.DeleteFunc(p.Acts, func(a Act) bool { return a.AtUs > first.Violation.At })
		return len(p.Acts) < n
	})
	for smaller := true; smaller && !s.over(); {
		smaller = search.Fewer(func(p *Plan) int { return len(p.Acts) }, func(p *Plan, from, to int) { p.Acts = slices.Delete(p.Acts, from, to) })
		for i := range numbers {
			smaller = search.Lower(&numbers[i]) || smaller
		}
		for _, simplify := range simplifications {
			smaller = search.Try(simplify) || smaller
		}
	}
}

func (s *shrinker) broken(r *Result) bool {
	return r.Violation != nil && r.Violation.Check == s.want && strings.HasPrefix(r.Violation.Text, s.textPrefix)
}

// numbers are the numeric parameters that shrinking reduces.
var numbers = []shrink.Number[Plan]{
	{Least: 1, At: func(p *Plan) int64 { return int64(p.Clients) }, Set: func(p *Plan, n int64) { p.Clients = int(n) }},
	{Least: 1, At: func(p *Plan) int64 { return int64(p.Operations) }, Set: func(p *Plan, n int64) { p.Operations = int(n) }},
	{Least: 0, At: func(p *Plan) int64 { return p.FaultUs }, Set: func(p *Plan, n int64) { p.FaultUs = n }},
	{Least: 0, At: func(p *Plan) int64 { return int64(p.Observers) }, Set: func(p *Plan, n int64) { p.Observers = int(n) }},
	{Least: 1, At: func(p *Plan) int64 { return int64(p.Voters) }, Set: func(p *Plan, n int64) { p.Voters = int(n) }},
}

// simplifications remove one feature of a plan at a time.
var simplifications = []func(p *Plan) bool{
	func(p *Plan) bool { return shrink.Zero(&p.OracleUs) },
	func(p *Plan) bool { return shrink.Zero(&p.BrokenMinority) },
	func(p *Plan) bool { return shrink.Zero(&p.Hiccups) },
	func(p *Plan) bool { return shrink.Zero(&p.VoteLoss) },
	func(p *Plan) bool { return shrink.Zero(&p.VoteTwice) },
	func(p *Plan) bool { return shrink.Zero(&p.HalfOpen) },
	func(p *Plan) bool { return shrink.Zero(&p.PartialTurns) },
	func(p *Plan) bool { return shrink.Zero(&p.SnapPieces) },
	func(p *Plan) bool { return shrink.Zero(&p.BusyUs) },
	func(p *Plan) bool { return shrink.Zero(&p.WindowBytes) },
	func(p *Plan) bool { return shrink.Zero(&p.MaxCounter) },
	func(p *Plan) bool { return shrink.Zero(&p.Auth) },
	func(p *Plan) bool { return shrink.Zero(&p.JavaRetryUs) },
	func(p *Plan) bool { return shrink.Zero(&p.KeeperExtensions) },
	func(p *Plan) bool { return shrink.Zero(&p.ScaleDown) },
	func(p *Plan) bool {
		changed := len(p.Ranks) > 0
		p.Ranks, p.PreferTicks = nil, 0
		return changed
	},
	func(p *Plan) bool {
		changed := len(p.Weights) > 0
		p.Weights = nil
		return changed
	},
	func(p *Plan) bool {
		p.Weights = nil // there are none without groups
		return shrink.Zero(&p.Groups)
	},
	func(p *Plan) bool {
		changed := false
		for i := range p.DriftUs {
			changed = shrink.Zero(&p.DriftUs[i]) || changed
		}
		return changed
	},
	func(p *Plan) bool {
		changed := p.Pipeline > 1
		p.Pipeline = 1
		return changed
	},
}
