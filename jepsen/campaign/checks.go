package campaign

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quoll/jepsen/internal/checklist"
)

// holdName is the check that Quoll passes and ZooKeeper does not.
const holdName = "C-HOLD"

// defaultChecks returns the checks for a target that does not list its guarantees.
func defaultChecks() []string {
	return slices.DeleteFunc(CheckNames(), func(name string) bool { return name == holdName })
}

// Means returns the guarantee that a check verifies, in one sentence.
func Means(name string) string { return means[name] }

// Select changes the checks that apply to a recorded run. list is like Options.Checks.
func (r *Record) Select(list []string) (err error) {
	if len(list) > 0 {
		r.Checks, err = selectChecks(slices.DeleteFunc(CheckNames(), func(c string) bool { return r.excluded(c) != "" }), list)
	}
	return err
}

// selectChecks evaluates a list of check names from left to right. "all" adds every check, and a
// name with a leading minus removes one. A list that starts with a removal starts from base.
func selectChecks(base, list []string) ([]string, error) {
	if len(list) == 0 {
		return base, nil
	}
	all := CheckNames()
	selected, unknown := checklist.Apply(all, base, list)
	if len(unknown) > 0 {
		return nil, fmt.Errorf("unknown check %q; valid checks are all, %s", unknown[0], strings.Join(all, ", "))
	}
	if len(selected) == 0 {
		return nil, errors.New("the list selects no check")
	}
	return selected, nil
}
