package app

import (
	"context"
	"errors"
	"fmt"

	"github.com/alecthomas/kong"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/datacmd"
	"quoll/cmd/internal/opscmd"
	"quoll/cmd/internal/recipecmd"
	"quoll/cmd/internal/servecmd"
	"quoll/cmd/internal/testcmd"
	"quoll/cmd/internal/znodecmd"
)

// commandLine is the command line; a field is a command or a group of commands.
type commandLine struct {
	Serve  servecmd.Commands  `embed:"" group:"Server commands:"`
	Znode  znodecmd.Commands  `embed:"" group:"Znode commands:"`
	Recipe recipecmd.Commands `embed:"" group:"Coordination commands:"`
	Ops    opscmd.Commands    `embed:"" group:"Operations commands:"`
	Data   datacmd.Commands   `embed:"" group:"Data commands:"`
	Test   testcmd.Commands   `embed:"" group:"Testing commands:"`

	Version  cli.VersionCmd `cmd:"" group:"Other commands:" help:"Print the version. Same as --version."`
	Manual   manualCmd      `cmd:"" group:"Other commands:" hidden:"" help:"Print the man page."`
	Complete completeCmd    `cmd:"" group:"Other commands:" hidden:"" help:"Print shell completions for the last word of a command line."`
	Help     helpCmd        `cmd:"" group:"Other commands:" help:"Show help for a command. Same as COMMAND --help."`
}

// exit is the panic value that unwinds the parser after it has handled a flag such as --help.
type exit int

// Run executes a command line, given without the program name, and returns its exit code.
func Run(args []string, c *cli.Console) (code int) {
	defer func() {
		if r := recover(); r != nil {
			e, ok := r.(exit)
			if !ok {
				panic(r)
			}
			code = int(e)
		}
	}()
	parsed, err := parse(args, c)
	if err != nil {
		fmt.Fprintln(cli.Inert(c.Err), "quoll:", err)
		fmt.Fprintln(c.Err, "quoll: see", usage(parsed, args, err))
		return cli.ExitUsage
	}
	c.Command = parsed.Selected().Name
	if err := parsed.Run(); err != nil {
		if e, ok := errors.AsType[cli.ExitCode](err); ok {
			return int(e)
		}
		if c.Ctx.Err() != nil && errors.Is(err, context.Canceled) {
			err = errors.New("interrupted")
		}
		fmt.Fprintln(cli.Inert(c.Err), "quoll:", cli.Plain(err))
		return cli.ExitFailure
	}
	return 0
}

// parse parses and validates a command line without running it.
func parse(args []string, c *cli.Console) (*kong.Context, error) {
	return newParser(c).Parse(arrange(servecmd.MarkJVMFlags(args)))
}

func newParser(c *cli.Console) *kong.Kong {
	return kong.Must(&commandLine{},
		kong.Name("quoll"),
		kong.Description("A ZooKeeper-compatible coordination service and its tools."),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}),
		kong.Help(printHelp),
		kong.Writers(c.Out, c.Err),
		kong.Exit(func(code int) { panic(exit(code)) }),
		kong.Bind(c),
		kong.NamedMapper("path", kong.MapperFunc(decodePath)),
		testcmd.Variables(),
	)
}
