package compare

import (
	"cmp"
	"slices"

	"quoll/cmd/internal/measure"
	"quoll/cmd/internal/table"
)

// medianBy returns the element with the median key; the higher of two.
func medianBy[T any](all []T, key func(T) float64) T {
	return slices.SortedFunc(slices.Values(all), func(a, b T) int { return cmp.Compare(key(a), key(b)) })[len(all)/2]
}

// alternate measures the systems in turn, because a shared host's speed drifts within seconds by
// more than they differ. Each round reverses the order, so that no system always runs in the wake
// of another. After an error it returns what it has.
func alternate(rounds int, systems []table.System, once func(table.System) (*measure.Report, error)) (map[table.System]table.Rounds, error) {
	all := map[table.System]table.Rounds{}
	order := slices.Clone(systems)
	for range rounds {
		for _, system := range order {
			report, err := once(system)
			if err != nil {
				return all, err
			}
			all[system] = append(all[system], report)
		}
		slices.Reverse(order)
	}
	return all, nil
}
