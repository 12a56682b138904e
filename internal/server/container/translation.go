package container

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// setting is a line of zoo.cfg, and the variable or file that asks for it.
type setting struct{ variable, key, value string }

func (s setting) String() string { return s.key + "=" + s.value }

// settings has at most one setting for each key.
type settings []setting

// get returns the zero setting if the key is not set.
func (all settings) get(key string) setting {
	if i := slices.IndexFunc(all, func(s setting) bool { return s.key == key }); i >= 0 {
		return all[i]
	}
	return setting{}
}

func (all settings) has(key string) bool { return all.get(key).key != "" }

// put adds s, or replaces the setting of its key.
func (all *settings) put(s setting) {
	all.remove(func(old setting) bool { return old.key == s.key })
	*all = append(*all, s)
}

func (all *settings) remove(match func(setting) bool) { *all = slices.DeleteFunc(*all, match) }

func isServer(s setting) bool { return strings.HasPrefix(s.key, "server.") }

func isMembership(s setting) bool {
	return isServer(s) || s.key == "dynamicConfigFile" ||
		strings.HasPrefix(s.key, "group.") || strings.HasPrefix(s.key, "weight.")
}

// idKey stands for the myid file among the settings.
const idKey = "myid"

// translation collects what the foreign variables ask for.
type translation struct {
	host *Host
	env  environment

	bitnami, confluent bool     // a variable of that image is set
	settings           settings // asked for
	defaults           settings // of that image, where they differ from the official one's
	properties         settings // among the flags
	badList            setting  // an entry that made a server list unusable
	listedPort         bool     // Bitnami's server lines name the client port
	flags              []string // for quoll serve
	logins             logins
	demands            []demand

	warnings []string
	errs     []error
}

func (t *translation) warn(format string, args ...any) {
	t.warnings = append(t.warnings, fmt.Sprintf(format, args...))
}

func (t *translation) refuse(format string, args ...any) {
	t.errs = append(t.errs, fmt.Errorf(format, args...))
}

// set adds a setting unless its value is empty. It refuses one that contradicts another variable.
func (t *translation) set(variable, key, value string) {
	switch old := t.settings.get(key); {
	case value == "": // the variable is unset or empty
	case strings.ContainsAny(value, "\r\n") || strings.HasSuffix(strings.ReplaceAll(value, `\\`, ""), `\`):
		t.refuse("%s has a line break or ends with a backslash, so it cannot be written as %s in zoo.cfg", variable, key)
	case old.key != "" && old.value != value:
		t.refuse("%s and %s set %s to different values: remove one of them", old.variable, variable, key)
	default:
		t.settings.put(setting{variable, key, value})
	}
}

// copyAll sets the key of each variable in a table to that variable's value.
func (t *translation) copyAll(table [][2]string) {
	for _, row := range table {
		t.set(row[0], row[1], t.env.get(row[0]))
	}
}

// serverAddress matches the part of a server line that all three images share.
const serverAddress = `(\[[^\]\s]+\]|[^\s:;,=\[\]"']+):\d+:\d+(:observer|:participant)?`

var (
	plainServer  = regexp.MustCompile(`^` + serverAddress + `$`)
	namesServers = regexp.MustCompile(`:\d+:\d+`)
)

// ensembleDefaults adds the limits that both foreign images give an ensemble.
func (t *translation) ensembleDefaults() {
	t.defaults.put(setting{key: "initLimit", value: "10"})
	t.defaults.put(setting{key: "syncLimit", value: "5"})
}

// logLevel translates a level of Log4j or Logback.
func (t *translation) logLevel(variable string) {
	levels := map[string]string{"trace": "debug", "debug": "debug", "info": "info", "warn": "warn", "error": "error"}
	value := t.env.get(variable)
	if level, known := levels[strings.ToLower(value)]; known {
		t.flags = append(t.flags, "--log-level="+level)
	} else if value != "" {
		t.warn("%s is ignored: the log levels are DEBUG, INFO, WARN and ERROR", variable)
	}
}

// leftOver handles the variables that look like settings, but that Quoll does not translate. Most
// have no effect in any of the three images either.
func (t *translation) leftOver() {
	for _, name := range slices.Concat(t.env.unread("ZOO_"), t.env.unread("ZOOKEEPER_")) {
		if d, ok := guessDemand(name, t.env.get(name)); ok {
			t.demands = append(t.demands, d)
		}
		t.warn("%s is ignored: to set a zoo.cfg key, add KEY=VALUE to ZOO_CFG_EXTRA", name)
	}
}
