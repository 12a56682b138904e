package startup

import (
	"slices"
	"strconv"
	"strings"

	"quoll/internal/properties"
	"quoll/zab/membership"
)

// VotersOf lists the voters, groups and weights among the settings of a zoo.cfg, in a form that is
// the same on all hosts of an ensemble. It leaves out addresses, because each host may name itself
// 0.0.0.0. It is empty for a standalone server.
func VotersOf(keys map[string]string) string {
	var parts, weights []string
	grouped := false
	for key, value := range keys {
		kind, number, _ := strings.Cut(key, ".")
		if n, err := strconv.ParseUint(number, 10, 64); err == nil {
			key = kind + "." + strconv.FormatUint(n, 10)
		}
		switch {
		case kind == "server" && !membership.IsObserver(value):
			parts = append(parts, key)
		case kind == "group":
			members := strings.FieldsFunc(value, func(r rune) bool { return r == ':' || r == ' ' })
			slices.Sort(members)
			parts, grouped = append(parts, key+"="+strings.Join(members, ":")), true
		case kind == "weight" && strings.TrimSpace(value) != "1":
			weights = append(weights, key+"="+strings.TrimSpace(value))
		}
	}
	if grouped { // weights count only within groups
		parts = append(parts, weights...)
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// VotersIn is VotersOf for a text with such settings, like that of /zookeeper/config.
func VotersIn(text []byte) string {
	lines, _ := properties.Parse(text) // a malformed line names no voter
	keys := map[string]string{}
	for _, line := range lines {
		keys[line.Key] = line.Value
	}
	return VotersOf(keys)
}

// SeveralVoters reports whether a result of VotersOf names more than one server.
func SeveralVoters(voters string) bool { return strings.Count(voters, "server.") > 1 }

// SameVoters compares results of VotersOf. A sole voter equals a standalone server.
func SameVoters(a, b string) bool {
	return a == b || ((a == "" || b == "") && !SeveralVoters(a) && !SeveralVoters(b))
}
