package app

import (
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"quoll/cmd/internal/cli"
)

// environment lists the environment variables that the program reads.
var environment = []struct{ name, help string }{
	{"AUTOMEMLIMIT", "Fraction of the container's memory limit that becomes the default GOMEMLIMIT, such as 0.8, or off. Default: 0.9."},
	{"GOGC", "Garbage collection target of the Go runtime. If it is unset, Quoll tunes it to the size of the heap."},
	{"GOMEMLIMIT", "Soft memory limit of the Go runtime. If it is unset, Quoll sets it to 90% of the container's memory limit (cgroup v1 or v2), and a server logs it at startup. A server's data budget is a third of it."},
	{"KRB5CCNAME", "Credential cache for --auth kerberos. Default: /tmp/krb5cc_UID."},
	{"KRB5_CONFIG", "Kerberos configuration for --auth kerberos: files or directories, separated by colons. Default: /etc/krb5.conf."},
	{"NOTIFY_SOCKET", "Socket on which serve reports readiness and status to systemd."},
	{"QUOLL_SERVER", "Default for the client flag --server. The commands status, doctor, top, health, 4lw and bench ignore it, and say so unless they are given a server."},
	{"QUOLL_AUTH", "Default for the client flag --auth, one credential per line. Unlike a flag, it does not show in the process list."},
	{"QUOLL_TLS_CA", "Default for the client flag --tls-ca. Any TLS flag overrides this variable and the next three."},
	{"QUOLL_TLS_CERT", "Default for the client flag --tls-cert."},
	{"QUOLL_TLS_KEY", "Default for the client flag --tls-key."},
	{"QUOLL_CLIENT_CONFIGURATION", "Default for the client flag --client-configuration."},
	{"QUOLL_JVM_FLAGS", "JVM flags, separated by spaces, for serve, migrate check and the commands that connect to a server. " +
		"The image and ZooKeeper's scripts pass -D flags in it, so that they do not show in the process list."},
	{"QUOLL_RESTORE_PASSWORD", "Protects the unfinished znodes of restore --path, load and undo without --auth. " +
		"Default: a random one, kept in ~/.quoll_restore_password."},
	{"QUOLL_HISTORY", "History file of shell and zkcli; empty for none. Default: ~/.quoll_history."},
	{"QUOLL_ZOOKEEPER_PHRASES", "If true, as in the container image, serve prints one line for tools that wait for ZooKeeper's log."},
	{"TZ", "Zone of a time that has none, such as Europe/Berlin. If it cannot be loaded, restore and inspect refuse such a time."},
	{"USER", "User name for the audit log, if the operating system does not report one."},
	{"ZOO_DATADIR_AUTOCREATE_DISABLE", "If it is not empty, serve acts as with datadir.autocreate=false."},
}

// manualCmd prints the man page in man(7) format, from the same descriptions as --help.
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
	m.line(".SH ENVIRONMENT")
	for _, v := range environment {
		m.entry(v.name, v.help)
	}
	m.line(".SH FILES")
	m.entry("/etc/quoll/zoo.cfg", "Configuration of the service, in Apache ZooKeeper's format.")
	m.entry("/var/lib/quoll", "Data directory of the service, unless zoo.cfg names another.")
	m.entry("/etc/default/quoll", "OPTIONS= in this file passes extra flags to quoll serve, such as -Djute.maxbuffer=4194304.")
	m.entry("/usr/share/doc/quoll/docs", "The manual, the alert rules and the dashboard. Start with operate/PRODUCTION.md.")
	m.line(".SH EXIT STATUS")
	m.entry("0", "Success.")
	m.entry("1", "The command failed or was refused. For jepsen and check: a guarantee was violated.")
	m.entry("2", "The command line is invalid. For jepsen and check: also any setup error.")
	m.entry("3", "For jepsen and check: the result is inconclusive.")
	return c.Printf("%s", m.text.String())
}

// manual accumulates the man page.
type manual struct{ text strings.Builder }

func (m *manual) line(format string, args ...any) { fmt.Fprintf(&m.text, format+"\n", args...) }

// entry adds a term and its definition.
func (m *manual) entry(term, text string) {
	m.line(".TP\n.B %s\n%s", roff(term), roff(text))
}

// command describes a command with its arguments, flags and examples.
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
	m.line(".PP\nExamples:\n.PP\n.EX\n%s\n.EE", roff(strings.Join(examples(node), "\n")))
}

// roff escapes text so that man shows it verbatim.
func roff(text string) string {
	lines := strings.Split(strings.NewReplacer(`\`, `\e`, "-", `\-`, "^", `\(ha`, "~", `\(ti`, "`", `\(ga`, "'", `\(aq`).Replace(text), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
