package znodecmd

import (
	"context"
	"errors"
	"slices"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// lsCmd lists children.
type lsCmd struct {
	cli.Target
	Recursive bool `short:"R" help:"List the whole subtree, with full paths."`
	Stat      bool `short:"s" help:"Also print the znode's metadata."`
	watchFlag
	Path cli.ZnodePath `arg:"" default:"/" help:"Path of the znode."`
}

// Validate is called by the command line's parser.
func (l *lsCmd) Validate() error {
	if l.Recursive && l.Watch {
		return errors.New("--recursive and --watch cannot be combined; use quoll watch --recursive to follow a subtree")
	}
	return l.Target.Validate()
}

// Run performs the command.
func (l *lsCmd) Run(c *cli.Console) error {
	if l.Recursive {
		return l.Within(c, 0, func(ctx context.Context, s *client.Client) error { return l.subtree(ctx, c, s) })
	}
	return reading(&l.Target, c, l.watchFlag, func(ctx context.Context, s *client.Client) error {
		read := s.Children
		if l.Watch {
			read = s.WatchChildren
		}
		names, stat, err := read(ctx, l.Path.String())
		if err != nil {
			return err
		}
		slices.Sort(names)
		return l.print(c, names, stat)
	})
}

// subtree lists a znode and its descendants. If an ACL hides some, it fails and names the first,
// because the list is incomplete.
func (l *lsCmd) subtree(ctx context.Context, c *cli.Console, s *client.Client) error {
	paths, hidden, err := s.Subtree(ctx, l.Path.String())
	if err != nil {
		return err
	}
	slices.SortFunc(paths, func(a, b string) int { // depth-first order
		return strings.Compare(strings.ReplaceAll(a, "/", "\x00"), strings.ReplaceAll(b, "/", "\x00"))
	})
	var stat wire.Stat
	if l.Stat {
		if stat, err = s.Exists(ctx, l.Path.String()); err != nil {
			return err
		}
	}
	if err = l.print(c, paths, stat); err == nil && len(hidden) > 0 {
		err = &client.Error{Op: wire.OpGetChildren, Path: hidden[0], Code: wire.NoAuth}
	}
	return err
}

func (l *lsCmd) print(c *cli.Console, names []string, stat wire.Stat) error {
	if l.Output == "json" {
		list := cli.Listing{Path: l.Path.String(), Recursive: l.Recursive, Names: names}
		if l.Stat {
			list.Stat = cli.NewZnode(l.Path.String(), stat)
		}
		return c.JSON(list)
	}
	var text strings.Builder
	for _, name := range names {
		text.WriteString(name + "\n")
	}
	if l.Stat {
		text.WriteString(cli.StatText(stat))
	}
	return c.Printf("%s", text.String())
}

// getCmd prints data.
type getCmd struct {
	cli.Target
	Stat bool `short:"s" help:"Also print the znode's metadata."`
	watchFlag
	Path cli.ZnodePath `arg:"" help:"Path of the znode."`
}

// Run performs the command. A file or pipe receives exactly the data; a terminal also gets a
// newline.
func (g *getCmd) Run(c *cli.Console) error {
	return reading(&g.Target, c, g.watchFlag, func(ctx context.Context, s *client.Client) error {
		read := s.Data
		if g.Watch {
			read = s.WatchData
		}
		data, stat, err := read(ctx, g.Path.String())
		if err != nil {
			return err
		}
		if g.Output == "json" {
			return c.JSON(cli.NewZnode(g.Path.String(), stat).WithData(data))
		}
		if _, err = c.Out.Write(data); err != nil {
			return err
		}
		if c.Terminal() || g.Stat || g.Watch {
			err = c.Printf("\n")
		}
		if err == nil && g.Stat {
			err = c.Printf("%s", cli.StatText(stat))
		}
		return err
	})
}

// statCmd prints a Stat.
type statCmd struct {
	cli.Target
	watchFlag
	Path cli.ZnodePath `arg:"" help:"Path of the znode."`
}

// Run performs the command.
func (cmd *statCmd) Run(c *cli.Console) error {
	return reading(&cmd.Target, c, cmd.watchFlag, func(ctx context.Context, s *client.Client) error {
		read := s.Exists
		if cmd.Watch {
			read = s.WatchExists
		}
		stat, err := read(ctx, cmd.Path.String())
		if err != nil {
			return err
		}
		if cmd.Output == "json" {
			return c.JSON(cli.NewZnode(cmd.Path.String(), stat))
		}
		return c.Printf("%s", cli.StatText(stat))
	})
}

// getACLCmd prints an ACL, one entry per line, in the syntax that setAcl and create accept.
type getACLCmd struct {
	cli.Target
	Stat bool          `short:"s" help:"Also print the znode's metadata."`
	Path cli.ZnodePath `arg:"" help:"Path of the znode."`
}

// Run performs the command.
func (g *getACLCmd) Run(c *cli.Console) error {
	return g.With(c, func(ctx context.Context, s *client.Client) error {
		acl, stat, err := s.ACL(ctx, g.Path.String())
		if err != nil {
			return err
		}
		if g.Output == "json" {
			return c.JSON(cli.NewZnode(g.Path.String(), stat).WithACL(acl))
		}
		for _, a := range acl {
			if err = c.Printf("%s\n", a.Text()); err != nil {
				return err
			}
		}
		if g.Stat {
			err = c.Printf("%s", cli.StatText(stat))
		}
		return err
	})
}

// syncCmd brings a server up to date.
type syncCmd struct {
	cli.Target
	Path cli.ZnodePath `arg:"" default:"/" help:"Path of any znode."`
}

// Run performs the command.
func (cmd *syncCmd) Run(c *cli.Console) error {
	return cmd.With(c, func(ctx context.Context, s *client.Client) error {
		zxid, err := s.Sync(ctx, cmd.Path.String())
		if err != nil || cmd.Output != "json" {
			return err
		}
		return c.JSON(map[string]string{"zxid": zxid.String()})
	})
}

// whoamiCmd prints the identities that a server sees.
type whoamiCmd struct{ cli.Target }

// Run performs the command.
func (w *whoamiCmd) Run(c *cli.Console) error {
	return w.With(c, func(ctx context.Context, s *client.Client) error {
		all, err := s.WhoAmI(ctx)
		if err != nil {
			return err
		}
		names := make([]string, len(all))
		for i, id := range all {
			names[i] = id.Scheme + ":" + id.User
		}
		if w.Output == "json" {
			return c.JSON(names)
		}
		return c.Printf("%s\n", strings.Join(names, "\n"))
	})
}

// ephemeralsCmd lists ephemeral znodes with their owners. ZooKeeper's shell lists only those of its
// own session, but a one-shot command never has any.
type ephemeralsCmd struct {
	cli.Target
	Path cli.ZnodePath `arg:"" default:"/" help:"Root of the subtree."`
}

// Run performs the command.
func (cmd *ephemeralsCmd) Run(c *cli.Console) error {
	return cmd.Within(c, 0, func(ctx context.Context, s *client.Client) error {
		paths, _, err := s.Subtree(ctx, cmd.Path.String()) // an ephemeral has no children for its ACL to hide
		if err != nil {
			return err
		}
		slices.Sort(paths)
		stats, err := s.Stats(ctx, paths)
		if err != nil {
			return err
		}
		owned := []*cli.Znode{}
		for i, stat := range stats {
			if stat != nil && stat.EphemeralOwner != 0 {
				owned = append(owned, cli.NewZnode(paths[i], *stat))
			}
		}
		if cmd.Output == "json" {
			return c.JSON(owned)
		}
		for _, z := range owned {
			if err = c.Printf("%s %s\n", z.Path, z.EphemeralOwner); err != nil {
				return err
			}
		}
		return nil
	})
}

// countCmd prints the number of descendants of a znode.
type countCmd struct {
	cli.Target
	Path cli.ZnodePath `arg:"" default:"/" help:"Root of the subtree."`
}

// Run performs the command.
func (cmd *countCmd) Run(c *cli.Console) error {
	return cmd.With(c, func(ctx context.Context, s *client.Client) error {
		n, err := s.AllChildrenNumber(ctx, cmd.Path.String())
		if err != nil {
			return err
		}
		return c.Printf("%d\n", n)
	})
}
