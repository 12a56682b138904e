package config

import (
	"regexp"
	"slices"
	"strings"
)

var keyNumber = regexp.MustCompile(`\.\d+$`)

// IsKnownKey reports whether name is one of the documented zoo.cfg keys that have an effect.
func IsKnownKey(name string) bool {
	family := keyNumber.ReplaceAllString(name, ".N")
	for _, prefix := range []string{linkTLS, metricsTLS} {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			family = "ssl." + rest
		}
	}
	return slices.ContainsFunc(keyGroups, func(g keyGroup) bool {
		return slices.ContainsFunc(g.keys, func(r keyRule) bool { return r.name == name || r.name == family })
	})
}
