package recipecmd

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"
	"unicode/utf8"

	"github.com/alecthomas/kong"

	"quoll/client"
	"quoll/client/recipe"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/recipecmd/supervise"
)

// registerCmd keeps an ephemeral znode alive, in one session after another, while a command runs.
type registerCmd struct {
	cli.Target
	Data    string        `allowempty:"" help:"Data of the member's znode, such as its address."`
	Path    cli.ZnodePath `arg:"" help:"Znode of the group. It is created if necessary."`
	Name    string        `arg:"" help:"Name of the member. If it is taken, wait until it is free."`
	Command Argv          `arg:"" optional:"" allowempty:"" passthrough:"partial" help:"Command to run, after --. Without one, print the znode's path and stay until interrupted."`
}

// Validate is called by the command line's parser.
func (r *registerCmd) Validate(parsed *kong.Context) error {
	if r.Name == "." || r.Name == ".." || strings.Contains(r.Name, "/") || !utf8.ValidString(r.Name) {
		return fmt.Errorf("invalid member name %q: it must be the name of a znode, in UTF-8 and without slashes", r.Name)
	}
	return cmp.Or(validate(parsed, r.Path, r.Command), r.Target.Validate(), r.CheckChroot())
}

// Run performs the command. Closing the session leaves the group.
func (r *registerCmd) Run(c *cli.Console) error {
	return session(c, &r.Target, r.Command, func(s *client.Client) error {
		znode := path.Join(r.Path.String(), r.Name)
		if _, err := s.Stat(c.Ctx, znode); err == nil {
			fmt.Fprintf(c.Err, "%s exists; waiting until it is gone\n", cli.Printable(znode))
		}
		_, err := recipe.NewGroup(s, r.Path.String()).Join(c.Ctx, r.Name, []byte(r.Data))
		switch {
		case err != nil:
		case len(r.Command) > 0:
			return run(context.Background(), c, supervise.Command{Args: r.Command, In: c.In, Env: []string{"QUOLL_ZNODE=" + znode}})
		case r.Output == "json":
			err = c.JSONLine(map[string]string{"path": znode})
		default:
			err = c.Printf("%s\n", znode)
		}
		if err == nil {
			<-c.Ctx.Done()
		}
		return err
	})
}
