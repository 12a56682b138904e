// Package crashes names the faults that the group all-crash-points adds to crash-points, for the
// nemesis, the campaign and the command line.
package crashes

import (
	"slices"
	"time"
)

// The faults, and the group that has them.
const (
	Deposed   = "crash-deposed"
	Behind    = "crash-behind"
	Start     = "crash-start"
	CutLeader = "cut-leader"

	All = "all-crash-points"
)

// TimeLimit is the default limit of a run with any of them.
const TimeLimit = 45 * time.Minute

// Faults returns the names of the faults, in the order in which their rounds are played.
func Faults() []string { return []string{Deposed, Start, Behind, CutLeader} }

// AnyIn reports whether a list of faults has one of them, or their group.
func AnyIn(faults []string) bool {
	return slices.Contains(faults, All) ||
		slices.ContainsFunc(Faults(), func(name string) bool { return slices.Contains(faults, name) })
}
