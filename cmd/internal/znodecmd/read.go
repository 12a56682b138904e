package znodecmd

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// lsCmd lists children.
type lsCmd struct {
	Recursive bool `short:"R" aliases:"r" help:"List the whole subtree, with full paths."`
	Stat      bool `short:"s" help:"Also print the znode's metadata."`
	watchFlag
	Path cli.ZnodePath `arg:"" readonly:"" default:"/" help:"Path of the znode."`
}

// Validate is called by the command line's parser.
func (l *lsCmd) Validate() error {
	if l.Recursive && l.Watch {
		return errors.New("--recursive and --watch cannot be combined; use quoll watch --recursive to follow a subtree")
	}
	return nil
}

func (l *lsCmd) walks() bool { return l.Recursive }

func (l *lsCmd) run(ctx context.Context, s *session) error {
	if l.Recursive {
		return l.subtree(ctx, s)
	}
	names, stat, err := s.children(ctx, l.Path.String(), l.Watch)
	if err != nil {
		return err
	}
	slices.Sort(names)
	return l.print(s, names, stat, javaList(names)+s.statText(stat, l.Stat))
}

// subtree lists a znode and its descendants. If an ACL hides some, it fails and names the first,
// because the list is incomplete.
func (l *lsCmd) subtree(ctx context.Context, s *session) error {
	paths, hidden, err := s.subtree(ctx, l.Path.String())
	if err != nil {
		return err
	}
	var stat wire.Stat
	if l.Stat {
		stat, err = s.conn.Exists(ctx, l.Path.String())
		if err != nil {
			return err
		}
	}
	if l.Watch { // only zkCli.sh allows this
		_, _, err = s.data(ctx, paths[0], true)
		if err != nil {
			return err
		}
		for _, p := range paths {
			_, _, err = s.children(ctx, p, true)
			if err != nil && !errors.Is(err, wire.NoNode) && !errors.Is(err, wire.NoAuth) {
				return err
			}
		}
	}
	zkText := ""
	if s.zk {
		zkText = lines(zkOrder(paths, hidden))
	}
	return cmp.Or(l.print(s, paths, stat, zkText), incomplete(hidden))
}

func (l *lsCmd) print(s *session, names []string, stat wire.Stat, zkText string) error {
	list := cli.Listing{Path: l.Path.String(), Recursive: l.Recursive, Names: names}
	if l.Stat {
		list.Stat = cli.NewZnode(l.Path.String(), stat)
	}
	return s.show(list, lines(names)+s.statText(stat, l.Stat), zkText)
}

// subtree is Client.Subtree in depth-first order.
func (s *session) subtree(ctx context.Context, root string) (paths, hidden []string, err error) {
	paths, hidden, err = s.conn.Subtree(ctx, root)
	slices.SortFunc(paths, depthFirst)
	slices.SortFunc(hidden, depthFirst)
	return paths, hidden, err
}

// depthFirst orders paths so that each znode is followed by its descendants.
func depthFirst(a, b string) int {
	for i := range min(len(a), len(b)) {
		switch {
		case a[i] == b[i]:
		case a[i] == '/':
			return -1
		case b[i] == '/':
			return 1
		default:
			return cmp.Compare(a[i], b[i])
		}
	}
	return cmp.Compare(len(a), len(b))
}

// zkOrder reorders a subtree as zkCli.sh lists it: all children of a znode before any of their
// descendants, up to the first znode that it may not read.
func zkOrder(paths, hidden []string) []string {
	if len(hidden) > 0 && hidden[0] == paths[0] {
		return nil
	}
	below := slices.DeleteFunc(slices.Clone(paths[1:]), func(p string) bool {
		return len(hidden) > 0 && depthFirst(path.Dir(p), hidden[0]) > 0
	})
	slices.SortStableFunc(below, func(a, b string) int { return depthFirst(path.Dir(a), path.Dir(b)) })
	return slices.Concat(paths[:1], below)
}

// incomplete returns the error for a walk that could not list the children of some znodes.
func incomplete(hidden []string) error {
	if len(hidden) == 0 {
		return nil
	}
	return &client.Error{Op: wire.OpGetChildren, Path: hidden[0], Code: wire.NoAuth}
}

func lines(items []string) string {
	if len(items) == 0 {
		return ""
	}
	return strings.Join(items, "\n") + "\n"
}

func javaList(items []string) string { return "[" + strings.Join(items, ", ") + "]\n" }

func (s *session) children(ctx context.Context, path string, watch bool) ([]string, wire.Stat, error) {
	if !watch {
		return s.conn.Children(ctx, path)
	}
	names, stat, err := s.conn.WatchChildren(ctx, path)
	if err == nil {
		s.watched(path, childWatch)
	}
	return names, stat, err
}

func (s *session) data(ctx context.Context, path string, watch bool) ([]byte, wire.Stat, error) {
	if !watch {
		return s.conn.Data(ctx, path)
	}
	data, stat, err := s.conn.WatchData(ctx, path)
	if err == nil {
		s.watched(path, dataWatch)
	}
	return data, stat, err
}

// getCmd prints data.
type getCmd struct {
	Stat bool `short:"s" help:"Also print the znode's metadata."`
	watchFlag
	Base64 bool          `short:"b" name:"base64" xor:"format" help:"Print the data in base64."`
	Hex    bool          `short:"x" xor:"format" help:"Print a hex dump of the data."`
	Path   cli.ZnodePath `arg:"" readonly:"" help:"Path of the znode."`
}

// run adds a newline to the data, unless a file or pipe receives nothing else.
func (g *getCmd) run(ctx context.Context, s *session) error {
	data, stat, err := s.data(ctx, g.Path.String(), g.Watch)
	if err != nil {
		return err
	}
	znode := cli.NewZnode(g.Path.String(), stat).WithData(data)
	if data == nil && s.zk {
		data = []byte("null")
	}
	text := string(data)
	switch {
	case g.Hex:
		text = hexDump(data)
	case g.Base64:
		text = base64.StdEncoding.EncodeToString(data)
	}
	if !s.oneShot || s.Terminal() || g.Stat || g.Watch || g.Hex || g.Base64 {
		text += "\n" + s.statText(stat, g.Stat)
	}
	return s.show(znode, text, text)
}

// hexDump formats data in the table of zkCli.sh, without a final newline.
func hexDump(data []byte) string {
	if len(data) == 0 {
		return ""
	}
	const rule = "+--------+-------------------------------------------------+----------------+"
	var b strings.Builder
	b.WriteString("         " + rule[9:60] + "\n         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |\n" + rule + "\n")
	for at := 0; at < len(data); at += 16 {
		row := slices.Clone(data[at:min(at+16, len(data))])
		digits := fmt.Sprintf("% x", row)
		for i, c := range row {
			if c < ' ' || c > '~' {
				row[i] = '.'
			}
		}
		fmt.Fprintf(&b, "|%08x| %-47s |%-16s|\n", at, digits, row)
	}
	return b.String() + rule
}

// statCmd prints a Stat.
type statCmd struct {
	watchFlag
	Path cli.ZnodePath `arg:"" readonly:"" help:"Path of the znode."`
}

func (cmd *statCmd) run(ctx context.Context, s *session) error {
	read := s.conn.Exists
	if cmd.Watch {
		read = s.conn.WatchExists
	}
	stat, err := read(ctx, cmd.Path.String())
	if cmd.Watch && errors.Is(err, wire.NoNode) {
		s.watched(cmd.Path.String(), existWatch)
	}
	if err != nil {
		return err
	}
	if cmd.Watch {
		s.watched(cmd.Path.String(), dataWatch)
	}
	return s.showStat(cmd.Path, stat, true)
}

// showStat prints a znode's metadata: always in JSON, and otherwise if it is wanted.
func (s *session) showStat(path cli.ZnodePath, stat wire.Stat, wanted bool) error {
	text := s.statText(stat, wanted)
	return s.show(cli.NewZnode(path.String(), stat), text, text)
}

// syncCmd brings a server up to date.
type syncCmd struct {
	Path cli.ZnodePath `arg:"" readonly:"" default:"/" help:"Path of any znode."`
}

func (cmd *syncCmd) run(ctx context.Context, s *session) error {
	zxid, err := s.conn.Sync(ctx, cmd.Path.String())
	if err != nil {
		return err
	}
	return s.show(map[string]string{"zxid": zxid.String()}, "", "Sync is OK\n")
}

// whoamiCmd prints the identities that a server sees.
type whoamiCmd struct{}

func (*whoamiCmd) run(ctx context.Context, s *session) error {
	all, err := s.conn.WhoAmI(ctx)
	if err != nil {
		return err
	}
	names := make([]string, len(all))
	var text, zkText strings.Builder
	zkText.WriteString("Auth scheme: User\n")
	for i, id := range all {
		names[i] = id.Scheme + ":" + id.User
		text.WriteString(s.oneLine(names[i]) + "\n")
		zkText.WriteString(s.oneLine(id.Scheme+": "+id.User) + "\n")
	}
	return s.show(names, text.String(), zkText.String())
}

// ephemeralsCmd lists ephemeral znodes with their owners. zkCli.sh lists only those of its own
// session, but a one-shot command never has any.
type ephemeralsCmd struct {
	Path cli.ZnodePath `arg:"" readonly:"" default:"/" help:"Root of the subtree."`
}

func (*ephemeralsCmd) walks() bool { return true }

func (cmd *ephemeralsCmd) run(ctx context.Context, s *session) error {
	var paths []string
	var err error
	if s.zk {
		paths, err = s.conn.Ephemerals(ctx, cmd.Path.String())
	} else {
		paths, _, err = s.conn.Subtree(ctx, cmd.Path.String()) // an ephemeral has no children for its ACL to hide
	}
	if err != nil {
		return err
	}
	zkText := javaList(paths)
	if s.zk && !s.json {
		return s.show(nil, "", zkText)
	}
	slices.Sort(paths)
	stats, err := s.conn.Stats(ctx, paths)
	if err != nil {
		return err
	}
	owned := []*cli.Znode{}
	var rows []string
	for i, stat := range stats {
		if stat != nil && stat.EphemeralOwner != 0 {
			z := cli.NewZnode(paths[i], *stat)
			owned, rows = append(owned, z), append(rows, z.Path+" "+z.EphemeralOwner)
		}
	}
	return s.show(owned, lines(rows), zkText)
}

// countCmd prints the number of descendants of a znode.
type countCmd struct {
	Path cli.ZnodePath `arg:"" readonly:"" default:"/" help:"Root of the subtree."`
}

func (cmd *countCmd) run(ctx context.Context, s *session) error {
	n, err := s.conn.AllChildrenNumber(ctx, cmd.Path.String())
	if err != nil {
		return err
	}
	return s.show(n, fmt.Sprintln(n), fmt.Sprintln(n))
}
