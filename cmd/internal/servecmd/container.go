package servecmd

import (
	"fmt"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/internal/server/container"
)

// containerCmd is the part of the image's entry point that is not a shell script.
type containerCmd struct {
	Action string `arg:"" enum:"take-over,configure,start" help:"take-over gives the server's volumes to user 1000; configure writes zoo.cfg and myid, and prints shell variables; start also decides whether to convert."`
}

// Run performs the command.
func (k *containerCmd) Run(c *cli.Console) error {
	plan, err := container.Decide(container.ThisHost())
	if err != nil {
		return err
	}
	say := func(text string) { fmt.Fprintln(cli.Inert(c.Err), "entrypoint:", text) }
	if k.Action == "take-over" {
		err = plan.TakeOver(container.User, container.User)
		if err != nil {
			say(err.Error()) // the user may have access anyway, which the next action checks
		}
		return nil
	}
	convert := false
	if k.Action == "start" {
		convert, err = plan.MustConvert()
		if err != nil {
			return err
		}
	}
	for _, warning := range plan.Warnings {
		say(warning)
	}
	if err := plan.Apply(); err != nil {
		return err
	}
	say(plan.Summary())
	return c.Printf("convert=%t flags='%s'\n", convert, strings.ReplaceAll(strings.Join(plan.Flags, " "), "'", `'\''`))
}
