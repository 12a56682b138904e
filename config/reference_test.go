package config

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/secure"
)

var update = flag.Bool("update", false, "rewrite docs/reference/CONFIGURATION.md")

const (
	referencePage = "../docs/reference/CONFIGURATION.md"
	// generatedMark separates the hand-written introduction of the page from the generated tables.
	generatedMark = "<!-- Generated from config/keys*.go and config/ignored.go by: go test ./config -run Reference -update -->\n"
)

// The tables in docs/reference/CONFIGURATION.md match the code.
func TestReference(t *testing.T) {
	page, err := os.ReadFile(referencePage)
	require.NoError(t, err)
	intro, tables, found := strings.Cut(string(page), generatedMark)
	require.True(t, found, "the page lacks the line %s", generatedMark)
	want := keyTables() + ignoredTable()
	if *update {
		require.NoError(t, os.WriteFile(referencePage, []byte(intro+generatedMark+want), 0o644))
		return
	}
	require.Equal(t, want, tables, "run: go test ./config -run Reference -update")
}

func keyTables() string {
	var b strings.Builder
	for _, group := range keyGroups {
		fmt.Fprintf(&b, "\n## %s\n\n", group.title)
		if group.intro != "" {
			fmt.Fprintf(&b, "%s\n\n", group.intro)
		}
		b.WriteString("| Key | Type | Default | As a property | Description |\n|---|---|---|---|---|\n")
		for _, k := range group.keys {
			property := "`-Dzookeeper.`"
			switch {
			case k.direct:
				property = "no"
			case k.unprefixed():
				property = "`-D`"
			}
			kind := string(k.kind)
			if k.instead != "" {
				kind += " †"
			}
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", k.name, kind, k.def, property, k.doc)
		}
	}
	return b.String()
}

func ignoredTable() string {
	var reasons []string
	names := map[string][]string{}
	for _, k := range ignoredKeys {
		if names[k.text] == nil {
			reasons = append(reasons, k.text)
		}
		name := "`" + k.name + "`"
		if k.inert != "" {
			name += " (" + k.inert + ")"
		}
		names[k.text] = append(names[k.text], name)
	}
	var b strings.Builder
	b.WriteString("\n## Ignored keys\n\nThese ZooKeeper keys have no effect. Setting one logs the warning below, unless its value is the one in\n" +
		"parentheses. `*` matches any key that is not listed above.\n\n| Keys | Warning |\n|---|---|\n")
	for _, reason := range reasons {
		fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(names[reason], ", "), reason)
	}
	return b.String()
}

func allKeys() (all []keyRule) {
	for _, group := range keyGroups {
		all = append(all, group.keys...)
	}
	return all
}

func TestEveryKeyIsDocumented(t *testing.T) {
	seen := map[string]bool{}
	for _, k := range allKeys() {
		require.False(t, seen[k.name], "%s is listed twice", k.name)
		seen[k.name] = true
		require.NotEmpty(t, k.kind, "%s has no type", k.name)
		require.NotEmpty(t, k.def, "%s has no default", k.name)
		require.True(t, strings.HasSuffix(k.doc, "."), "%s needs a description that ends in a period", k.name)
	}
	for _, k := range ignoredKeys {
		require.False(t, seen[k.name], "%s is both used and ignored", k.name)
		require.Contains(t, k.text, "ignored", k.name)
	}
}

// readLines reads a configuration that has the admin server and the metrics port enabled, so that
// their keys take effect.
func readLines(lines string, defines ...string) (Config, []Warning, error) {
	const base = "dataDir=/data\nclientPort=2181\nadmin.enableServer=true\nmetricsProvider.className=" + prometheusClass + "\n"
	noFile := func(string) ([]byte, error) { return nil, fs.ErrNotExist }
	cfg, warnings, err := read("zoo.cfg", []byte(base+lines), defines, noFile)
	cfg.SetDefaults()
	return cfg, warnings, err
}

// Setting a number or a switch to its documented default changes nothing.
func TestDocumentedDefaults(t *testing.T) {
	want, _, err := readLines("")
	require.NoError(t, err)
	checked := 0
	for _, k := range keyRules {
		// Strings are left out because the package that uses them supplies their default.
		if !strings.HasPrefix(k.def, "`") || k.kind == kindText || k.kind == kindPath {
			continue
		}
		got, warnings, err := readLines(k.name + "=" + strings.Trim(k.def, "`"))
		require.NoError(t, err, k.name)
		require.Empty(t, warnings, k.name)
		require.Equal(t, want, got, k.name)
		checked++
	}
	require.Greater(t, checked, 40)
}

// Each key is recognized in zoo.cfg, and as a property exactly if the reference says so.
func TestDocumentedKeysAreRecognized(t *testing.T) {
	unknown := func(w Warning) bool {
		return strings.Contains(w.Text, "unknown") || strings.Contains(w.Text, "as in ZooKeeper;")
	}
	for _, k := range allKeys() {
		name := k.name
		if prefix, numbered := strings.CutSuffix(name, ".N"); numbered {
			name = prefix + ".1"
		}
		_, warnings, _ := readLines(name + "=true")
		require.False(t, slices.ContainsFunc(warnings, unknown), "%s: %v", name, warnings)
		if !k.unprefixed() {
			name = "zookeeper." + name
		}
		_, warnings, _ = readLines("", name+"=true")
		require.Equal(t, k.direct, slices.ContainsFunc(warnings, unknown), "-D%s: %v", name, warnings)
	}
}

// Package secure parses the ssl.* keys. The documented ones reach every field of its settings.
func TestEveryTLSKeyIsDocumented(t *testing.T) {
	settings := secure.Settings{Prefix: "ssl."}
	for _, k := range allKeys() {
		if key, ok := strings.CutPrefix(k.name, settings.Prefix); ok {
			value := "PEM"
			if k.kind == kindBoolean {
				value = "true"
			}
			_, err := settings.Set(key, value)
			require.NoError(t, err, k.name)
		}
	}
	settings.TrustStore.KeyLocation = "a trust store has no private key"
	var requireSet func(v reflect.Value, name string)
	requireSet = func(v reflect.Value, name string) {
		require.False(t, v.IsZero(), "no documented key sets %s", name)
		if v.Kind() == reflect.Struct {
			for i := range v.NumField() {
				requireSet(v.Field(i), name+"."+v.Type().Field(i).Name)
			}
		}
	}
	requireSet(reflect.ValueOf(settings), "Settings")
}
