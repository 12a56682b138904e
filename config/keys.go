package config

import "strings"

// keyRule describes a zoo.cfg key: how it is documented, where it may be set and how its value
// reaches the Config. docs/reference/CONFIGURATION.md is generated from these rules.
type keyRule struct {
	name string
	kind valueKind
	def  string // the default, in Markdown; a literal value is in backquotes
	doc  string // the description, in Markdown

	direct bool // ZooKeeper reads the key only from zoo.cfg, never as a system property
	jvm    bool // the system property has no "zookeeper." prefix; implied for quoll.* keys

	// instead says what happens when set fails, for keys whose invalid values ZooKeeper tolerates.
	// If it is empty, an invalid value is an error rather than a warning.
	instead string
	// set applies a value. It is nil for families of keys, such as server.N and ssl.*, which apply
	// recognizes by their prefix.
	set func(z *zooCfg, value string) error
}

// unprefixed reports whether the system property has the same name as the key.
func (r keyRule) unprefixed() bool { return r.jvm || strings.HasPrefix(r.name, "quoll.") }

// valueKind is the type of a key's value, as the reference names it.
type valueKind string

const (
	kindBoolean      valueKind = "boolean"
	kindYesNo        valueKind = "yes or no"
	kindInteger      valueKind = "integer"
	kindBytes        valueKind = "bytes"
	kindSize         valueKind = "size"
	kindKibibytes    valueKind = "KiB"
	kindMilliseconds valueKind = "ms"
	kindTicks        valueKind = "ticks"
	kindHours        valueKind = "hours"
	kindPort         valueKind = "port"
	kindHost         valueKind = "host"
	kindPath         valueKind = "path"
	kindText         valueKind = "string"
	kindList         valueKind = "list"
)

const (
	theDefault = "using the default"
	asFalse    = "treated as false, as in ZooKeeper"
)

// keyRules indexes the keys that have a setter by name.
var keyRules = func() map[string]keyRule {
	rules := map[string]keyRule{}
	for _, group := range keyGroups {
		for _, rule := range group.keys {
			if rule.set != nil {
				rules[rule.name] = rule
			}
		}
	}
	return rules
}()

// keyGroup is a section of the reference.
type keyGroup struct {
	title, intro string
	keys         []keyRule
}

// keyGroups lists every key that has an effect, in the order of the reference.
var keyGroups = []keyGroup{
	storageGroup, connectionGroup, ensembleGroup, znodeGroup,
	tlsGroup, certificateGroup, clientAuthGroup, kerberosGroup, quorumAuthGroup,
	adminGroup, metricsGroup, loggingGroup,
}
