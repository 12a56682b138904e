package app

import (
	"context"
	"errors"
	"fmt"

	"github.com/alecthomas/kong"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/datacmd"
	"quoll/cmd/internal/opscmd"
	"quoll/cmd/internal/servecmd"
	"quoll/cmd/internal/testcmd"
	"quoll/cmd/internal/znodecmd"
)

// commandLine is the command line; a field is a command or a group of commands.
type commandLine struct {
	Serve servecmd.Commands `embed:""`
	Znode znodecmd.Commands `embed:""`
	Ops   opscmd.Commands   `embed:""`
	Data  datacmd.Commands  `embed:""`
	Test  testcmd.Commands  `embed:""`

	Version  cli.VersionCmd `cmd:"" help:"Print the version of this program; so does --version."`
	Manual   manualCmd      `cmd:"" hidden:"" help:"Print the manual page, for man."`
	Complete completeCmd    `cmd:"" hidden:"" help:"Print what may stand for the last word of a command line."`
	Help     helpCmd        `cmd:"" help:"Say what a command does; so does COMMAND --help."`
}

// exit is thrown by the parser when it has done the work itself, as for --help.
type exit int

// Run does what args say and returns the exit code.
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
	var commands commandLine
	parser, err := kong.New(&commands,
		kong.Name("quoll"),
		kong.Description("A coordination service that every ZooKeeper client can use, and its tools."),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}),
		kong.Writers(c.Out, c.Err),
		kong.Exit(func(code int) { panic(exit(code)) }),
		kong.Bind(c),
		testcmd.Variables(),
	)
	if err != nil {
		panic(err) // the struct tags above are wrong
	}
	parsed, err := parser.Parse(arrange(servecmd.MarkJVMFlags(args)))
	if err != nil {
		fmt.Fprintln(c.Err, "quoll:", err)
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
		fmt.Fprintln(c.Err, "quoll:", cli.Plain(err))
		return cli.ExitFailure
	}
	return 0
}
