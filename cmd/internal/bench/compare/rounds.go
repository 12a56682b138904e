package compare

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/table"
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

// running returns the systems of the current stage, in their order, and the ensemble of each.
func (c *comparison) running() (systems []table.System, ensembles map[table.System]*ensemble) {
	ensembles = map[table.System]*ensemble{}
	for _, e := range c.ensembles {
		systems, ensembles[e.system] = append(systems, e.system), e
	}
	return systems, ensembles
}

// addRounds adds the reports from alternate to the result, as one run for each system that has any.
func (c *comparison) addRounds(row string, systems []table.System, reports map[table.System]table.Rounds) {
	for _, system := range systems {
		if all := reports[system]; len(all) > 0 {
			c.addRun(row, system, all...)
		}
	}
}

// alternateTimes measures a time in ms on all ensembles, in alternating rounds, and fills a row with
// the medians. A system that fails gets no figure, and is left out of the remaining rounds.
func (c *comparison) alternateTimes(row string, rounds int, once func(*ensemble) (ms float64, err error)) (err error) {
	times := map[table.System][]float64{}
	order := slices.Clone(c.ensembles)
	for range rounds {
		for _, e := range slices.Clone(order) {
			ms, failed := once(e)
			if failed == nil {
				times[e.system] = append(times[e.system], ms)
				continue
			}
			if c.ctx.Err() != nil {
				c.result.SetTimes(row, times)
				return failed
			}
			failed = fmt.Errorf("row %s: %s: %w", row, e.system, failed)
			if e.system == table.Quoll {
				err = errors.Join(err, failed)
			} else { // another system's failure is a result, not an error
				c.result.Failures = append(c.result.Failures, failed.Error())
			}
			c.progress("%v", failed)
			delete(times, e.system)
			order = slices.DeleteFunc(order, func(other *ensemble) bool { return other == e })
		}
		slices.Reverse(order)
	}
	c.result.SetTimes(row, times)
	return err
}
