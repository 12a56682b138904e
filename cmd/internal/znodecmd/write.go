package znodecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// setCmd replaces data.
type setCmd struct {
	cli.Target
	Version int32         `short:"v" default:"-1" help:"Fail unless the znode has this version; -1 matches any."`
	Stat    bool          `short:"s" help:"Print the znode's metadata afterwards."`
	Path    cli.ZnodePath `arg:"" help:"Path of the znode."`
	Data    string        `arg:"" help:"New data; - reads it from standard input."`
}

// Run performs the command.
func (cmd *setCmd) Run(c *cli.Console) error {
	data, err := argument(c, cmd.Data)
	if err != nil {
		return err
	}
	return cmd.With(c, func(ctx context.Context, s *client.Client) error {
		stat, err := s.SetData(ctx, cmd.Path.String(), data, cmd.Version)
		if err != nil {
			return cli.TooLarge(data, err)
		}
		return changed(&cmd.Target, c, cmd.Path, stat, cmd.Stat)
	})
}

// changed prints a znode's metadata after a write, if requested.
func changed(t *cli.Target, c *cli.Console, path cli.ZnodePath, stat wire.Stat, wanted bool) error {
	switch {
	case t.Output == "json":
		return c.JSON(cli.NewZnode(path.String(), stat))
	case wanted:
		return c.Printf("%s", cli.StatText(stat))
	default:
		return nil
	}
}

// argument returns the data for an argument, reading standard input for "-".
func argument(c *cli.Console, s string) ([]byte, error) {
	if s != "-" {
		return []byte(s), nil
	}
	data, err := io.ReadAll(c.In)
	if err != nil {
		return nil, fmt.Errorf("read standard input: %w", err)
	}
	return data, nil
}

// createCmd creates a znode.
type createCmd struct {
	cli.Target
	Ephemeral  bool         `short:"e" help:"Create an ephemeral znode and keep its session open until interrupted."`
	Sequential bool         `short:"s" help:"Append a sequence number to the name."`
	Container  bool         `short:"c" help:"Create a container, which the server deletes once its last child is gone."`
	TTL        milliseconds `short:"t" placeholder:"TIME" help:"Create a TTL znode, which expires after this long without changes or children: 90s, or 90000 in milliseconds."`
	ACL        string       `placeholder:"SCHEME:ID:PERMS,..." help:"ACL of the znode; PERMS is a subset of cdrwa. Default: world:anyone:cdrwa."`
	Path       string       `arg:"" help:"Path of the znode."`
	Data       string       `arg:"" optional:"" help:"Initial data; - reads it from standard input."`
	Who        string       `arg:"" optional:"" name:"acl" help:"Same as --acl."`
}

// milliseconds is a duration that also accepts a bare number of milliseconds, as ZooKeeper's shell
// does.
type milliseconds time.Duration

// UnmarshalText is called by the command line's parser.
func (m *milliseconds) UnmarshalText(text []byte) error {
	d, err := time.ParseDuration(string(text))
	if err != nil {
		d, err = time.ParseDuration(string(text) + "ms")
	}
	if err != nil || d < time.Millisecond {
		return fmt.Errorf("%q: expected a duration of at least 1ms, such as 90s, or 90000 in milliseconds", text)
	}
	*m = milliseconds(d)
	return nil
}

// mode returns the create mode that the flags select.
func (cmd *createCmd) mode() (wire.CreateMode, error) {
	switch {
	case cmd.Ephemeral && (cmd.Container || cmd.TTL > 0), cmd.Container && (cmd.Sequential || cmd.TTL > 0):
		return 0, errors.New("only --sequential can be combined with --ephemeral or --ttl, and --container must be used alone")
	case cmd.Container:
		return wire.Container, nil
	case cmd.TTL > 0 && cmd.Sequential:
		return wire.PersistentSequentialTTL, nil
	case cmd.TTL > 0:
		return wire.PersistentTTL, nil
	case cmd.Ephemeral && cmd.Sequential:
		return wire.EphemeralSequential, nil
	case cmd.Ephemeral:
		return wire.Ephemeral, nil
	case cmd.Sequential:
		return wire.PersistentSequential, nil
	default:
		return wire.Persistent, nil
	}
}

// request validates the flags and arguments and returns what they ask for.
func (cmd *createCmd) request() (mode wire.CreateMode, path string, acl []wire.ACL, err error) {
	if mode, err = cmd.mode(); err != nil {
		return 0, "", nil, err
	}
	if cmd.ACL != "" && cmd.Who != "" {
		return 0, "", nil, errors.New("--acl and the ACL argument cannot be combined")
	}
	if acl, err = parseACL(cmd.ACL + cmd.Who); err != nil {
		return 0, "", nil, err
	}
	path, err = cli.CleanPath(cmd.Path, mode.Sequential())
	return mode, path, acl, err
}

// Validate is called by the command line's parser.
func (cmd *createCmd) Validate() error {
	if err := cmd.Target.Validate(); err != nil {
		return err
	}
	_, _, _, err := cmd.request()
	return err
}

// Run performs the command.
func (cmd *createCmd) Run(c *cli.Console) error {
	mode, path, acl, err := cmd.request()
	if err != nil {
		return err
	}
	data, err := argument(c, cmd.Data)
	if err != nil {
		return err
	}
	return cmd.With(c, func(ctx context.Context, s *client.Client) error {
		var made string
		var stat wire.Stat
		if cmd.TTL > 0 {
			made, stat, err = s.CreateTTL(ctx, path, data, acl, mode, time.Duration(cmd.TTL))
		} else {
			made, stat, err = s.Create2(ctx, path, data, acl, mode)
		}
		if err != nil {
			return cli.TooLarge(data, err)
		}
		if cmd.Output == "json" {
			err = c.JSON(cli.NewZnode(made, stat))
		} else {
			err = c.Printf("%s\n", made)
		}
		if err == nil && cmd.Ephemeral {
			select {
			case <-c.Ctx.Done():
			case <-s.Done():
				err = s.Err()
			}
		}
		return err
	})
}

// parseACL parses a list of scheme:id:perms, where id may contain colons. It returns nil for an
// empty string.
func parseACL(s string) ([]wire.ACL, error) {
	if s == "" {
		return nil, nil
	}
	var acl []wire.ACL
	for entry := range strings.SplitSeq(s, ",") {
		scheme, rest, _ := strings.Cut(entry, ":")
		last := strings.LastIndexByte(rest, ':')
		if last < 0 {
			return nil, fmt.Errorf("--acl: %q: expected SCHEME:ID:PERMS, such as world:anyone:r", entry)
		}
		perms, ok := wire.ParsePerm(rest[last+1:])
		if !ok || perms == 0 {
			return nil, fmt.Errorf("--acl: %q: permissions must be letters from cdrwa, not %q", entry, rest[last+1:])
		}
		acl = append(acl, wire.ACL{Perms: perms, Scheme: scheme, ID: rest[:last]})
	}
	return acl, nil
}

// setACLCmd replaces the ACL of a znode.
type setACLCmd struct {
	cli.Target
	Version   int32         `short:"v" default:"-1" help:"Fail unless the ACL has this version (aclVersion); -1 matches any."`
	Recursive bool          `short:"R" help:"Also set the ACL of all descendants."`
	Stat      bool          `short:"s" help:"Print the znode's metadata afterwards."`
	Path      cli.ZnodePath `arg:"" help:"Path of the znode."`
	ACL       string        `arg:"" placeholder:"SCHEME:ID:PERMS,..." help:"New ACL, as SCHEME:ID:PERMS,... where PERMS is a subset of cdrwa."`
}

// Validate is called by the command line's parser.
func (cmd *setACLCmd) Validate() error {
	if cmd.Recursive && cmd.Version != wire.AnyVersion {
		return errors.New("--recursive and --version cannot be combined")
	}
	if cmd.ACL == "" {
		return errors.New("a znode needs an ACL, such as world:anyone:cdrwa")
	}
	_, err := parseACL(cmd.ACL)
	return errors.Join(cmd.Target.Validate(), err)
}

// Run performs the command.
func (cmd *setACLCmd) Run(c *cli.Console) error {
	acl, err := parseACL(cmd.ACL)
	if err != nil {
		return err
	}
	limit := cmd.Timeout
	if cmd.Recursive {
		limit = 0
	}
	return cmd.Within(c, limit, func(ctx context.Context, s *client.Client) error {
		if cmd.Recursive {
			if err := setBelow(ctx, s, cmd.Path.String(), acl); err != nil {
				return err
			}
		}
		stat, err := s.SetACL(ctx, cmd.Path.String(), acl, cmd.Version)
		if err != nil {
			return err
		}
		return changed(&cmd.Target, c, cmd.Path, stat, cmd.Stat)
	})
}

// setBelow sets the ACL of all descendants of root, deepest first, because the new ACL may revoke
// the permission to continue.
func setBelow(ctx context.Context, s *client.Client, root string, acl []wire.ACL) error {
	paths, hidden, err := s.Subtree(ctx, root)
	if err != nil {
		return err
	}
	if len(hidden) > 0 {
		return &client.Error{Op: wire.OpGetChildren, Path: hidden[0], Code: wire.NoAuth}
	}
	for i := len(paths) - 1; i > 0; i-- {
		if _, err = s.SetACL(ctx, paths[i], acl, wire.AnyVersion); err != nil && !errors.Is(err, wire.NoNode) {
			return err
		}
	}
	return nil
}

// deleteCmd deletes a znode.
type deleteCmd struct {
	cli.Target
	Recursive bool          `short:"r" help:"Also delete all descendants. Nothing is deleted if an ACL protects any of them."`
	Version   int32         `short:"v" default:"-1" help:"Fail unless the znode has this version; -1 matches any."`
	Path      cli.ZnodePath `arg:"" help:"Path of the znode."`
}

// Validate is called by the command line's parser.
func (d *deleteCmd) Validate() error {
	if d.Recursive && d.Version != wire.AnyVersion {
		return errors.New("--recursive and --version cannot be combined")
	}
	return d.Target.Validate()
}

// Run performs the command.
func (d *deleteCmd) Run(c *cli.Console) error {
	if d.Recursive {
		return deleteAll(c, &d.Target, d.Path)
	}
	return d.With(c, func(ctx context.Context, s *client.Client) error { return s.Delete(ctx, d.Path.String(), d.Version) })
}

// deleteAllCmd is ZooKeeper's name for delete --recursive.
type deleteAllCmd struct {
	cli.Target
	Path cli.ZnodePath `arg:"" help:"Path of the znode."`
}

// Run performs the command.
func (d *deleteAllCmd) Run(c *cli.Console) error { return deleteAll(c, &d.Target, d.Path) }

// deleteAll deletes a subtree. If it fails, the error says how much was deleted.
func deleteAll(c *cli.Console, t *cli.Target, path cli.ZnodePath) error {
	if cli.Undeletable(path.String()) {
		return fmt.Errorf("%s %s: system znodes cannot be deleted; name its children instead; nothing was deleted", c.Command, path)
	}
	return t.Within(c, 0, func(ctx context.Context, s *client.Client) error {
		deleted, err := s.DeleteAll(ctx, path.String())
		if err == nil || errors.Is(err, client.ErrConnectionLoss) || errors.Is(err, context.Canceled) {
			return err
		}
		if deleted == 0 {
			return fmt.Errorf("%w; nothing was deleted", c.Explain(t, err))
		}
		return fmt.Errorf("%w; %d znodes were deleted before the error, and the rest remain", c.Explain(t, err), deleted)
	})
}
