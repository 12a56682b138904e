package app

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

// What people type by habit means what they mean.
func TestArrange(t *testing.T) {
	for line, want := range map[string]string{
		"--version":                   "version",
		"help":                        "--help",
		"help ls":                     "ls --help",
		"-server a:1 ls /":            "ls --server a:1 /",
		"-server=a:1 ls /":            "ls --server=a:1 /",
		"--server a:1 -o json get /x": "get --server a:1 -o json /x",
		"ls -server a:1":              "ls --server a:1",
		"set /a -- -server":           "set /a -- -server",
		"delete --version 3 /a":       "delete --version 3 /a",
		"--server a:1":                "--server a:1",
		"--help":                      "--help",
	} {
		require.Equal(t, want, strings.Join(arrange(strings.Fields(line)), " "), line)
	}
	require.Empty(t, arrange(nil))
}

// A command's own grammar gives the same help as the whole one.
func TestGrammarOfOneCommand(t *testing.T) {
	var whole strings.Builder
	parser := newParser(&commandLine{}, &cli.Console{Out: &whole})
	for _, command := range parser.Model.Leaves(false) {
		args := []string{command.Name, "--help"}
		whole.Reset()
		require.Panics(t, func() { _, _ = parser.Parse(arrange(args)) }, "--help exits")
		require.Equal(t, whole.String(), clitest.Invoke(t, "", args...).Out)
	}
	require.Len(t, newParser(grammarFor([]string{"getAcl"}), &cli.Console{}).Model.Children, 1)
}

// Without a command the help is the error message.
func TestNoArguments(t *testing.T) {
	help := clitest.Invoke(t, "", "--help").Out
	require.Contains(t, help, "Server commands:")
	require.Equal(t, clitest.Result{Code: 2, Err: help}, clitest.Invoke(t, ""))
}
