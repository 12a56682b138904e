package app

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
)

var update = flag.Bool("update", false, "regenerate docs/reference/CLI.md")

const regenerate = "go test ./cmd/internal/app -run TestReference -update"

// docs/reference/CLI.md describes the commands as they are.
func TestReference(t *testing.T) {
	const page = "../../../docs/reference/CLI.md"
	want := reference()
	if *update {
		require.NoError(t, os.WriteFile(page, []byte(want), 0o644))
	}
	got, err := os.ReadFile(page)
	require.NoError(t, err)
	require.True(t, want == string(got), "docs/reference/CLI.md is out of date. Run: %s", regenerate)
}

const referenceIntro = `# Command-line reference

<!-- Generated from the code. To update: ` + regenerate + ` -->

Results go to standard output; progress, warnings and errors go to standard error. The exit code is 0 on success, 1 if the
command failed or was refused, and 2 for an invalid command line; ´jepsen´ and ´check´ exit with their
[verdict](../harness/HARNESS.md#results). As in ZooKeeper's shell, the client flags may precede the
command, and ´-server´, ´-timeout´ and ´-client-configuration´ also work with one dash. Arguments after ´--´ are never flags.
[Empty values are refused](../develop/SHELL.md#arguments), and so is a final slash in the path of a write.
´quoll help´ lists the commands with a line about each.
`

// flagSets are listed once instead of under every command that has them. A set precedes its subsets.
var flagSets = []struct {
	title string
	flags any
}{
	{"Client flags", &cli.Target{}},
	{"TLS flags", &cli.TLSFlags{}},
}

// commonFlags mean the same in many commands. Each is described once, as the given command has it.
var commonFlags = []struct{ command, flag string }{
	{"status", "define"},
	{"status", "auth"},
	{"status", "output"},
	{"status", "json"},
	{"status", "config"},
	{"backup", "log-dir"},
	{"backup", "metrics-file"},
}

// siblings maps a command to an earlier one, under which the flags that they share are described.
var siblings = map[string]string{
	"elect": "lock", "doctor": "status", "top": "status", "4lw": "health", "migrate": "export",
}

// flagRow is a flag's long name and its row in a table.
type flagRow struct{ name, text string }

// reference renders docs/reference/CLI.md.
func reference() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(referenceIntro, "´", "`"))
	commands := model().Leaves(true)
	var contents, sections strings.Builder
	for i, command := range commands {
		if i == 0 || command.Group.Title != commands[i-1].Group.Title {
			title := strings.TrimSuffix(command.Group.Title, ":")
			fmt.Fprintf(&contents, "\n- **%s:** ", title)
			fmt.Fprintf(&sections, "\n## %s\n", title)
		} else {
			contents.WriteString(", ")
		}
		contents.WriteString(linkTo(command.Name))
		describe(&sections, command, commands)
	}
	b.WriteString(contents.String() + "\n" + sections.String())
	for _, set := range flagSets {
		fmt.Fprintf(&b, "\n## %s\n", set.title)
		rows, subsets := withoutSets(flagRows(kong.Must(set.flags).Model.Node), set.title)
		if len(subsets) > 0 {
			fmt.Fprintf(&b, "\nThey include %s.\n", list(subsets))
		}
		writeRows(&b, rows)
	}
	b.WriteString("\n## Common flags\n")
	writeRows(&b, commonRows(commands))
	b.WriteString("\n## Environment variables\n\n| Variable | Effect |\n|---|---|\n")
	for _, v := range environment {
		fmt.Fprintf(&b, "| `%s` | %s |\n", v.name, v.help)
	}
	return b.String()
}

func describe(b *strings.Builder, command *kong.Node, all []*kong.Node) {
	fmt.Fprintf(b, "\n### %s\n\n`quoll %s`\n\n%s", command.Name, synopsis(command), command.Help)
	if len(command.Aliases) > 0 {
		fmt.Fprintf(b, " Also: `%s`.", strings.Join(command.Aliases, "`, `"))
	}
	rows, sets := withoutSets(flagRows(command), "")
	if len(sets) > 0 {
		fmt.Fprintf(b, " Takes %s.", list(sets))
	}
	rows, names := without(rows, commonRows(all))
	if len(names) > 0 {
		fmt.Fprintf(b, " [Common flags](#common-flags): %s.", strings.Join(names, ", "))
	}
	if sibling, ok := siblings[command.Name]; ok {
		rows, names = without(rows, flagRows(named(all, sibling)))
		fmt.Fprintf(b, " For %s, see %s.", list(names), linkTo(sibling))
	}
	b.WriteString("\n")
	if command.Detail != "" {
		fmt.Fprintf(b, "\n%s\n", strings.TrimSpace(command.Detail))
	}
	var arguments []flagRow
	for _, argument := range command.Positional {
		arguments = append(arguments, row("<"+argument.Name+">", argument))
	}
	writeRows(b, append(arguments, rows...))
	fmt.Fprintf(b, "\n```sh\n%s\n```\n", strings.Join(examples(command), "\n"))
}

// withoutSets removes the flag sets that rows contain in full, other than the one with the given
// title, and returns a link to each.
func withoutSets(rows []flagRow, except string) (rest []flagRow, links []string) {
	for _, set := range flagSets {
		members := flagRows(kong.Must(set.flags).Model.Node)
		own, _ := without(rows, members)
		if set.title != except && len(own)+len(members) == len(rows) {
			rows = own
			links = append(links, "the "+linkTo(strings.Replace(set.title, "Client", "client", 1)))
		}
	}
	return rows, links
}

// without removes the rows that others has too, word for word, and returns the names of their flags.
func without(rows, others []flagRow) (rest []flagRow, names []string) {
	for _, r := range rows {
		if slices.Contains(others, r) {
			names = append(names, "`--"+r.name+"`")
		} else {
			rest = append(rest, r)
		}
	}
	return rest, names
}

// list joins items as "a, b and c".
func list(items []string) string {
	last := len(items) - 1
	if last < 1 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

func commonRows(all []*kong.Node) (rows []flagRow) {
	for _, common := range commonFlags {
		own := flagRows(named(all, common.command))
		rows = append(rows, own[slices.IndexFunc(own, func(r flagRow) bool { return r.name == common.flag })])
	}
	return rows
}

func named(all []*kong.Node, name string) *kong.Node {
	return all[slices.IndexFunc(all, func(command *kong.Node) bool { return command.Name == name })]
}

func linkTo(heading string) string {
	return fmt.Sprintf("[%s](#%s)", heading, strings.ReplaceAll(strings.ToLower(heading), " ", "-"))
}

// synopsis is the usage line without the aliases that kong puts after the name.
func synopsis(command *kong.Node) string {
	return command.Name + strings.TrimPrefix(command.Summary(), command.Path())
}

func flagRows(command *kong.Node) (rows []flagRow) {
	for _, f := range command.Flags {
		if f.Hidden || f.Name == "help" {
			continue
		}
		name := "--" + f.Name
		for _, alias := range f.Aliases {
			name += ", " + "--"[:min(len(alias), 2)] + alias
		}
		if f.Short != 0 {
			name = fmt.Sprintf("-%c, %s", f.Short, name)
		}
		if !f.IsBool() {
			name += " " + placeholder(f)
		}
		rows = append(rows, row(name, f.Value))
	}
	return rows
}

// placeholder names a flag's value. Kong would show the default instead, which is in the description here.
func placeholder(f *kong.Flag) string {
	switch {
	case f.PlaceHolder != "":
		return f.FormatPlaceHolder()
	case f.Target.Type().Name() == "Duration":
		return "DURATION"
	case f.Tag.Type == "path":
		return "PATH"
	case f.Target.Kind() == reflect.String || f.Target.Type().PkgPath() != "":
		return "VALUE"
	default:
		return "N"
	}
}

func row(name string, value *kong.Value) flagRow {
	help := cell(value.Help)
	if value.Default != "" && !strings.Contains(help, "Default: ") {
		help += " Default: `" + value.Default + "`."
	}
	return flagRow{value.Name, fmt.Sprintf("| `%s` | %s |\n", strings.ReplaceAll(name, "|", `\|`), help)}
}

func writeRows(b *strings.Builder, rows []flagRow) {
	if len(rows) > 0 {
		b.WriteString("\n| Argument | Description |\n|---|---|\n")
	}
	for _, r := range rows {
		b.WriteString(r.text)
	}
}

var cell = strings.NewReplacer("|", `\|`, "*", `\*`, "<", `\<`).Replace
