package shell

import (
	"slices"

	"quoll/jepsen/shrink"
)

// Clone returns a deep copy of p.
func (p *Plan) Clone() Plan {
	c := *p
	c.Acts = slices.Clone(p.Acts)
	c.Lasting = slices.Clone(p.Lasting)
	return c
}

// Shrink returns a smaller plan that still fails. It calls found with each improvement, and stops
// when over returns true.
func Shrink(plan Plan, fails func(Plan) bool, over func() bool, found func(Plan)) Plan {
	s := shrink.Search[Plan]{Best: plan.Clone(), Clone: func(p Plan) Plan { return p.Clone() }, Fails: fails, Over: over, Found: found}
	for smaller := true; smaller && !over(); {
		smaller = s.Fewer(func(p *Plan) int { return len(p.Acts) }, func(p *Plan, from, to int) { p.Acts = slices.Delete(p.Acts, from, to) })
		for i := range numbers {
			smaller = s.Lower(&numbers[i]) || smaller
		}
		for _, simplify := range simplifications {
			smaller = s.Try(simplify) || smaller
		}
	}
	return s.Best
}

// numbers are the parameters of a plan for which lower is simpler.
var numbers = []shrink.Number[Plan]{
	{Least: 1, At: func(p *Plan) int64 { return int64(p.Clients) }, Set: func(p *Plan, n int64) { p.Clients = int(n) }},
	{Least: 100, At: func(p *Plan) int64 { return int64(p.ForMs) }, Set: func(p *Plan, n int64) { p.ForMs = int(n) }},
	{Least: 0, At: func(p *Plan) int64 { return int64(p.Observers) }, Set: func(p *Plan, n int64) { p.Observers = int(n) }},
	{Least: 1, At: func(p *Plan) int64 { return int64(p.Voters) }, Set: func(p *Plan, n int64) { p.Voters = int(n) }},
	{Least: 1, At: func(p *Plan) int64 { return int64(p.Pipeline) }, Set: func(p *Plan, n int64) { p.Pipeline = int(n) }},
	{Least: 1, At: func(p *Plan) int64 { return int64(p.Processors) }, Set: func(p *Plan, n int64) { p.Processors = int(n) }},
}

// simplifications remove one feature of a plan at a time.
var simplifications = []func(p *Plan) bool{
	func(p *Plan) bool {
		changed := len(p.Lasting) > 0
		p.Lasting = nil
		return changed
	},
	func(p *Plan) bool { return shrink.Zero(&p.Absent) },
	func(p *Plan) bool { return shrink.Zero(&p.Varied) },
	func(p *Plan) bool { return shrink.Zero(&p.Relays) },
	func(p *Plan) bool { return shrink.Zero(&p.TLS) },
	func(p *Plan) bool { return shrink.Zero(&p.Manners.Slow) },
	func(p *Plan) bool { return shrink.Zero(&p.Manners.HangUp) },
	func(p *Plan) bool { return shrink.Zero(&p.Manners.Linger) },
	func(p *Plan) bool { return shrink.Zero(&p.LagUs) },
	func(p *Plan) bool { return shrink.Zero(&p.DistanceUs) },
	func(p *Plan) bool { return shrink.Zero(&p.Mixed) },
	func(p *Plan) bool { return shrink.Zero(&p.SyncUs) },
	func(p *Plan) bool { return shrink.Zero(&p.SnapCount) },
	func(p *Plan) bool { return shrink.Zero(&p.QueueBytes) },
}
