// Package checklist evaluates the lists with which users select the checks of the harness and of the
// simulator.
package checklist

import (
	"slices"
	"strings"
)

// Apply evaluates list from left to right. "all" adds every check, and a name with a leading minus
// removes one. A list that starts with a removal starts from base. Names ignore case. It returns the
// selected checks in the order of all, and the names that match none.
func Apply(all, base, list []string) (selected, unknown []string) {
	on := map[string]bool{}
	if len(list) > 0 && strings.HasPrefix(list[0], "-") {
		for _, name := range base {
			on[name] = true
		}
	}

	for _, item := range list {
		name, remove := strings.CutPrefix(item, "-")
		known := false
		for _, check := range all {
			if name == "all" || strings.EqualFold(name, check) {
				on[check], known = !remove, true
			}
		}
		if !known {
			unknown = append(unknown, name)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(check string) bool { return !on[check] }), unknown
}
