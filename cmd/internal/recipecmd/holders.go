package recipecmd

import (
	"context"
	"fmt"
	"text/tabwriter"
	"time"

	"quoll/client"
	"quoll/client/recipe"
	"quoll/cmd/internal/cli"
)

// holdersCmd lists the contenders of a lock, semaphore or election.
type holdersCmd struct {
	cli.Target
	Path cli.ZnodePath `arg:"" readonly:"" help:"Path of the lock, semaphore or election."`
}

// contender is a line of the output.
type contender struct {
	State   string    `json:"state"`
	Shared  bool      `json:"shared"`
	Name    string    `json:"name"`
	Session string    `json:"session"`
	Created time.Time `json:"created"`
	Path    string    `json:"path"`
}

// Run performs the command. A path that does not exist is a free lock.
func (h *holdersCmd) Run(c *cli.Console) error {
	return session(c, &h.Target, nil, func(s *client.Client) error {
		ctx, cancel := context.WithTimeout(c.Ctx, h.Timeout)
		defer cancel()
		all, err := recipe.Contenders(ctx, s, h.Path.String())
		if err != nil {
			return err
		}
		rows := make([]contender, len(all))
		for i, k := range all {
			rows[i] = contender{
				"waiting", k.Shared, string(k.Data), cli.Hex(uint64(k.Stat.EphemeralOwner)), time.UnixMilli(k.Stat.Ctime).UTC(), k.Path,
			}
			if k.Holds {
				rows[i].State = "holding"
			}
		}
		if h.WantsJSON() {
			return c.JSON(rows)
		}
		w := tabwriter.NewWriter(c.Out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(w, "STATE\tSHARED\tNAME\tSESSION\tCREATED\tZNODE")
		for _, r := range rows {
			fmt.Fprintf(w, "%s\t%t\t%s\t%s\t%s\t%s\n",
				r.State, r.Shared, cli.Printable(r.Name), r.Session, r.Created.Format(time.RFC3339), cli.Printable(r.Path))
		}
		return w.Flush()
	})
}
