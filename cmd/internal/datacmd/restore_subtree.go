package datacmd

import (
	"context"
	"fmt"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/datadir"
	"quoll/restore"
	"quoll/transport/client"
	"quoll/zab"
)

// restored is what became of a znode, in machine-readable output.
type restored struct {
	Action string `json:"action"`
	Path   string `json:"path"`
}

// subtree brings a part of a backup back to servers that run.
func (r *restoreCmd) subtree(c *cli.Console, from datadir.Place, at zab.Zxid) error {
	source, err := datadir.Look(from)
	if err != nil {
		return err
	}
	defer source.Close()
	t, err := source.Tree(at)
	if err != nil {
		return err
	}
	opts, err := r.Options()
	if err != nil {
		return err
	}
	s := restore.Subtree{Tree: t, Path: r.Path.String(), Root: opts.Root, Overwrite: r.Overwrite, DryRun: r.DryRun}
	counts := map[restore.Action]int{}
	out := newLines(c)
	return r.Within(c, 0, func(ctx context.Context, session *client.Client) error {
		err := s.Restore(ctx, session, func(a restore.Action, path string) error {
			counts[a]++
			switch {
			case r.JSON || r.Output == "json":
				out.json(restored{a.String(), path})
			case a != restore.Same:
				out.printf("%s %s\n", a, cli.Printable(path))
			}
			return out.err
		})
		if err != nil {
			return err
		}
		if err = out.flush(); err != nil {
			return err
		}
		fmt.Fprintln(c.Err, countsText(counts, r.DryRun))
		if r.DryRun {
			return nil
		}
		behind, err := s.Count(ctx, session)
		for _, text := range behind {
			fmt.Fprintf(c.Err, "numbers of sequential znodes may come twice: %s\n", text)
		}
		return err
	})
}

// countsText sums up what was done with the znodes.
func countsText(counts map[restore.Action]int, dry bool) string {
	parts := []string{fmt.Sprintf("%d created", counts[restore.Created])}
	for _, p := range []struct {
		action restore.Action
		text   string
	}{
		{restore.Overwritten, "%d overwritten"},
		{restore.Same, "%d as they were"},
		{restore.Kept, "%d kept, though they are others than in the backup (--overwrite)"},
		{restore.LeftOut, "%d ephemeral, left out"},
	} {
		if n := counts[p.action]; n > 0 {
			parts = append(parts, fmt.Sprintf(p.text, n))
		}
	}
	text := strings.Join(parts, ", ")
	if dry {
		return "nothing was changed; it would be: " + text
	}
	return text
}
