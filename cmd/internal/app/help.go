package app

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"

	"quoll/cmd/internal/cli"
)

// printHelp prints kong's help, followed by the examples of the selected command.
func printHelp(options kong.HelpOptions, parsed *kong.Context) error {
	if err := kong.DefaultHelpPrinter(options, parsed); err != nil || parsed.Selected() == nil {
		return err
	}
	_, err := fmt.Fprintf(parsed.Stdout, "\nExamples:\n  %s\n", strings.Join(examples(parsed.Selected()), "\n  "))
	return err
}

// helpAsError prints the help to standard error, and returns the exit code of a usage error.
func helpAsError(c *cli.Console) int {
	toErr := *c
	toErr.Out = c.Err
	Run([]string{"--help"}, &toErr)
	return cli.ExitUsage
}

// examples returns the lines of a command's examples.
func examples(node *kong.Node) []string {
	command, ok := reflect.TypeAssert[cli.Command](node.Target.Addr())
	if !ok {
		return nil
	}
	return strings.Split(strings.TrimSpace(command.Examples()), "\n")
}
