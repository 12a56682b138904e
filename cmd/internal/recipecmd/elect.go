package recipecmd

import (
	"context"
	"errors"

	"github.com/alecthomas/kong"

	"quoll/client"
	"quoll/client/recipe"
	"quoll/cmd/internal/cli"
)

// electCmd campaigns in an election, or observes it.
type electCmd struct {
	Observe bool `help:"Do not campaign: print the leader's name, and a line for each change, until interrupted. An empty line means no leader."`
	Holder
}

// Validate is called by the command line's parser.
func (e *electCmd) Validate(parsed *kong.Context) error {
	if e.Observe && len(e.Command) > 0 {
		return errors.New("--observe does not run a command")
	}
	if e.Observe && e.Wait != nil {
		return errors.New("--observe and --wait cannot be combined")
	}
	if err := e.Holder.Validate(parsed); err != nil || e.Observe {
		return err
	}
	return e.checkFinalSlashes()
}

// Run performs the command.
func (e *electCmd) Run(c *cli.Console) error {
	return session(c, &e.Target, e.Command, func(s *client.Client) error {
		election := recipe.NewElection(s, e.znode, e.options()...)
		if e.Observe {
			return e.observe(c, election)
		}
		lease, err := e.acquire(c,
			func(ctx context.Context) (*recipe.Lease, error) { return election.Campaign(ctx, e.name()) },
			func(ctx context.Context) (*recipe.Lease, error) { return election.TryCampaign(ctx, e.name()) })
		if err != nil {
			return err
		}
		return e.hold(c, s, lease)
	})
}

func (e *electCmd) observe(c *cli.Console, election *recipe.Election) error {
	for leader, err := range election.Observe(c.Ctx) {
		switch {
		case c.Ctx.Err() != nil:
			return nil
		case err != nil:
		case e.Output == "json":
			err = c.JSONLine(holding{leader.ID, leader.Token})
		default:
			err = c.Printf("%s\n", cli.Printable(leader.ID))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
