package recipecmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"syscall"

	"github.com/alecthomas/kong"

	"quoll/client"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/recipecmd/supervise"
	transport "quoll/transport/client"
)

// Argv is the command after "--". Its field needs the tag passthrough:"partial".
type Argv []string

// Decode is called by the command line's parser. It requires the "--".
func (a *Argv) Decode(ctx *kong.DecodeContext) error {
	if first := ctx.Scan.Pop(); first.Value != "--" {
		return fmt.Errorf("unexpected argument %q; put -- before a command", first)
	}
	for !ctx.Scan.Peek().IsEOL() {
		*a = append(*a, ctx.Scan.Pop().String())
	}
	if len(*a) == 0 {
		return errors.New("expected a command after --")
	}
	return nil
}

// validate catches what an unset shell variable or a forgotten argument leads to: the root as the
// path, as in "/$UNSET", or the command taken for another argument.
func validate(parsed *kong.Context, path cli.ZnodePath, argv Argv) error {
	switch {
	case len(argv) == 0 && slices.Contains(parsed.Args, "--"):
		return errors.New("an argument is missing before --, or the command after it")
	case path == "/":
		return errors.New("the path is /; name a znode that is used for nothing else")
	}
	return nil
}

// session runs f with a client. It first checks that argv can be run, so that a typo does not wait
// in a queue.
func session(c *cli.Console, t *cli.Target, argv Argv, f func(*client.Client) error) (err error) {
	if len(argv) > 0 {
		if code, failure := supervise.Check(argv[0]); failure != nil {
			return fail(c, code, cli.WithCode("CannotRun", failure))
		}
	}
	finish := supervise.CatchCtrlC()
	defer func() { finish(errors.Is(err, context.Canceled) || errors.Is(err, cli.ExitCode(128+syscall.SIGINT))) }()
	opts, err := t.Options()
	if err != nil {
		return err
	}
	opts.TLS, err = t.Credentials()
	if err != nil {
		return err
	}
	opts.Dial, opts.MaxRetryPause = c.Dialer(), 0 // the granted timeout determines the pause
	ctx, cancel := context.WithTimeout(c.Ctx, t.Timeout)
	defer cancel()
	s, err := client.Connect(ctx, opts.Servers[0], client.WithTransport(func(o *transport.Options) { *o = opts }),
		client.WithLogger(slog.New(slog.NewTextHandler(c.Err, nil))))
	if err != nil {
		return c.Explain(t, t.Refused(err))
	}
	err = f(s)
	// Closing the session deletes its znodes. If that fails, they go when it expires.
	ctx, cancel = context.WithTimeout(context.WithoutCancel(c.Ctx), t.Timeout)
	defer cancel()
	_ = s.Close(ctx)
	return c.Explain(t, err)
}

// run runs cmd with the console's output, passes signals on to it, and terminates it when ctx ends.
// It returns the exit code as an error, unless that is 0.
func run(ctx context.Context, c *cli.Console, cmd supervise.Command) error {
	signals, stop := supervise.Signals()
	defer stop()
	if err := c.Ctx.Err(); err != nil { // a signal that came too early to be passed on
		return err
	}
	cmd.Out, cmd.Err = c.Out, c.Err
	code, err := cmd.Run(ctx, signals)
	if err == nil && code != 0 {
		return cli.ExitCode(code)
	}
	return err
}

// fail prints err and ends the command with an exit code.
func fail(c *cli.Console, code int, err error) error {
	c.Report("quoll: ", err)
	return cli.ExitCode(code)
}
