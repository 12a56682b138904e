package ops

import (
	"slices"

	"quoll/transport/fourletter"
	"quoll/transport/metrics"
	"quoll/tree"
)

// This file restricts the metrics that describe znodes. Those must use one of these labels.
const (
	subtreeLabel = "key"  // the name of a top-level znode
	pathLabel    = "path" // the path of a znode
)

// restrict aggregates the samples of the znodes that v may not read. If they were sampled earlier,
// it drops those that have been deleted since, whose ACLs are unknown.
func (v *viewer) restrict(all []metrics.Metric, sampled bool) []metrics.Metric {
	if v.trusted {
		return all
	}
	all = slices.Clone(all) // other viewers may share it
	for i := range all {
		m := &all[i]
		if m.Label != subtreeLabel && m.Label != pathLabel {
			continue
		}
		var shown, rest []metrics.Sample
		for _, s := range m.Samples {
			switch a := v.accessToLabel(m.Label, s.Label); {
			case a < missing:
				rest = append(rest, s)
			case a == readable || !sampled:
				shown = append(shown, s)
			}
		}
		if rest != nil {
			shown = append(shown, aggregate(m, rest))
		}
		m.Samples = shown
	}
	return all
}

func (v *viewer) accessToLabel(label, value string) access {
	switch {
	case label == pathLabel, value == "/":
		return v.access(value)
	case value == metrics.OtherSubtrees:
		return unlisted // it becomes part of the aggregate
	default:
		return v.access("/" + value)
	}
}

// aggregate sums subtrees. Of paths, it keeps the value that an alert would fire on.
func aggregate(m *metrics.Metric, samples []metrics.Sample) metrics.Sample {
	if m.Label == pathLabel {
		worst := metrics.Sample{Label: fourletter.Protected, Value: samples[0].Value}
		for _, s := range samples {
			if m.Name == sequencesLeft {
				worst.Value = min(worst.Value, s.Value)
			} else {
				worst.Value = max(worst.Value, s.Value)
			}
		}
		return worst
	}
	sum := metrics.Sample{Label: metrics.OtherSubtrees}
	if m.Kind == metrics.SummaryKind {
		sum.Spread = new(metrics.Spread)
	}
	for _, s := range samples {
		sum.Value += s.Value
		if sum.Spread != nil {
			sum.Spread.Count += s.Spread.Count
			sum.Spread.Sum += s.Spread.Sum
		}
	}
	return sum
}

// seesQuota reports whether v could find the quota of a path, and read its limits and usage.
func (v *viewer) seesQuota(path string) bool {
	limits, stats := tree.QuotaZnodes(path)
	return v.access(path) >= missing && v.access(limits) == readable && v.access(stats) >= missing
}
