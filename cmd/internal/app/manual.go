package app

import (
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"quoll/cmd/internal/cli"
)

// manualCmd prints the manual page, in the language of man(7), from the same description as --help.
type manualCmd struct{}

// Run performs the command.
func (manualCmd) Run(c *cli.Console, parsed *kong.Context) error {
	m := &manual{}
	m.line(`.TH QUOLL 1 "" "quoll %s" "User Commands"`, cli.Release())
	m.line(".SH NAME")
	m.line(`quoll \- %s`, roff(strings.TrimSuffix(parsed.Model.Help, ".")))
	m.line(".SH SYNOPSIS")
	m.line(".B quoll\n.I command\n[flags] [arguments]")
	m.line(".SH COMMANDS")
	for _, command := range parsed.Model.Leaves(true) {
		m.command(command)
	}
	m.line(".SH FILES")
	m.entry("/etc/quoll/zoo.cfg", "The configuration that the service reads, as for Apache ZooKeeper.")
	m.entry("/var/lib/quoll", "Its data, unless zoo.cfg says otherwise.")
	m.entry("/etc/default/quoll", "OPTIONS= there are further flags of quoll serve for the service, such as -Djute.maxbuffer=4194304.")
	m.line(".SH EXIT STATUS")
	m.entry("0", "Success.")
	m.entry("1", "Something failed or was refused.")
	m.entry("2", "The command line makes no sense.")
	return c.Printf("%s", m.text.String())
}

// manual is a page that grows.
type manual struct{ text strings.Builder }

func (m *manual) line(format string, args ...any) { fmt.Fprintf(&m.text, format+"\n", args...) }

// entry is a term and what it means.
func (m *manual) entry(term, text string) {
	m.line(".TP\n.B %s\n%s", roff(term), roff(text))
}

// command describes one with its arguments and flags.
func (m *manual) command(node *kong.Node) {
	m.line(".SS %s", roff(strings.TrimPrefix(node.Summary(), "quoll ")))
	m.line("%s", roff(node.Help))
	if node.Detail != "" {
		m.line(".PP\n%s", roff(node.Detail))
	}
	if len(node.Aliases) > 0 {
		m.line(".PP\nAlso: %s.", roff(strings.Join(node.Aliases, ", ")))
	}
	for _, argument := range node.Positional {
		m.entry(argument.Summary(), argument.Help)
	}
	for _, flag := range node.Flags {
		if !flag.Hidden && flag.Name != "help" {
			m.entry(flag.String(), flag.Help)
		}
	}
}

// roff writes text so that man shows it as it is.
func roff(text string) string {
	lines := strings.Split(strings.NewReplacer(`\`, `\e`, "-", `\-`, "^", `\(ha`, "~", `\(ti`, "`", `\(ga`, "'", `\(aq`).Replace(text), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
