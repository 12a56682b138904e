package compare

import (
	"cmp"
	"slices"

	"quoll/cmd/internal/measure"
	"quoll/cmd/internal/table"
)

// rounds returns how often the short rows with close results are measured. A shared host's speed
// drifts within seconds, by more than the systems differ.
func (c *comparison) rounds() int {
	if c.Quick {
		return 1
	}
	return 5
}

// medianBy returns the element with the median key; the higher of two.
func medianBy[T any](all []T, key func(T) float64) T {
	return slices.SortedFunc(slices.Values(all), func(a, b T) int { return cmp.Compare(key(a), key(b)) })[len(all)/2]
}

// alternate measures the systems in turn, round after round, and keeps the run with each one's median
// rate. After an error it returns what it has.
func alternate(rounds int, systems []table.System, once func(table.System) (*measure.Report, error)) (typical map[table.System]*measure.Report, err error) {
	all := map[table.System][]*measure.Report{}
	for n := range rounds * len(systems) {
		system := systems[n%len(systems)]
		var report *measure.Report
		if report, err = once(system); err != nil {
			break
		}
		all[system] = append(all[system], report)
	}
	typical = map[table.System]*measure.Report{}
	for system, reports := range all {
		typical[system] = medianBy(reports, func(r *measure.Report) float64 { return r.Total.Rate })
	}
	return typical, err
}
