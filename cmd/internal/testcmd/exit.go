package testcmd

import (
	"context"
	"fmt"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/jepsen/verdict"
)

// exitWith ends a command that checks histories. Without an error, the verdict determines the exit
// code. An error is a setup error, unless a violation was already found or the user interrupted the
// command, which leaves it inconclusive.
func exitWith(c *cli.Console, v verdict.Verdict, err error) error {
	code := v.ExitCode()
	if err != nil {
		message := cli.Plain(err)
		code = verdict.ExitSetup
		if c.Ctx.Err() != nil {
			message = strings.ReplaceAll(message, context.Canceled.Error(), "interrupted")
			code = verdict.Inconclusive.ExitCode()
		}
		if v == verdict.Invalid {
			code = v.ExitCode()
		}
		lines := strings.Split(strings.ReplaceAll(message, "\t", "    "), "\n")
		for i := range lines { // the message may quote a server's log
			lines[i] = cli.Printable(lines[i])
		}
		fmt.Fprintln(c.Err, "quoll:", strings.Join(lines, "\n"))
	}
	if code == 0 {
		return nil
	}
	return cli.ExitCode(code)
}
