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

// examples returns the lines of a command's examples.
func examples(node *kong.Node) []string {
	command, ok := reflect.TypeAssert[cli.Command](node.Target.Addr())
	if !ok {
		return nil
	}
	return strings.Split(strings.TrimSpace(command.Examples()), "\n")
}
