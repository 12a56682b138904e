package datacmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/datadir"
	"quoll/internal/data/source"
	"quoll/internal/data/undo"
	"quoll/internal/human"
	"quoll/tree"
	"quoll/zab"
)

// listed is how many of the latest incidents are listed, and how many of the largest others.
const listed = 5

// reach is the oldest txn of a source that can be undone.
type reach struct {
	zxid zab.Zxid
	time time.Time
}

func (r *reach) add(txn *datadir.Txn) {
	if r.zxid == 0 {
		*r = reach{txn.Zxid, time.UnixMilli(txn.TimeMs)}
	}
}

func (r *reach) text(s *source.Source) string {
	text := "the log has no txns that can be undone"
	if r.zxid != 0 {
		text = fmt.Sprintf("the log reaches back to %s (zxid %v)", timeText(r.time), r.zxid)
	}
	if _, archive := s.Source.(*source.Archive); archive {
		return text + "; for anything older, use quoll restore --path with a backup"
	}
	return text + "; for anything older, name the directory that quoll archive writes as the source"
}

// incidentText is an incident in machine-readable output.
type incidentText struct {
	Incident    string `json:"incident"`
	Began       string `json:"began"`
	Ended       string `json:"ended"`
	Session     string `json:"session"`
	Sessions    int    `json:"sessions"`
	Path        string `json:"path"`
	Deleted     int    `json:"deleted"`
	Overwritten int    `json:"overwritten"`
	ACLs        int    `json:"aclsChanged"`
	Created     int    `json:"created"`
	Truncated   bool   `json:"truncated,omitempty"`
	Command     string `json:"command"`
}

// list prints the incidents. It connects to no server.
func (u *undoCmd) list(c *cli.Console) error {
	meter := &source.Meter{}
	s, err := openSource(c, u.File, source.Options{LogDir: u.LogDir, Meter: meter})
	if err != nil {
		return err
	}
	defer s.Close()
	if s.Config != nil && slices.Equal(u.Server, []string{cli.DefaultServer}) {
		if local, lerr := cli.ReadLocal(s.Config.Path, nil); lerr == nil { // otherwise the default stays
			u.Server = []string{local.Address()}
		}
	}
	var reached reach
	var all []undo.Incident
	err = metered(c, "reading", meter, func() (err error) {
		var before *tree.Tree
		if store, ok := s.Source.(*datadir.Store); ok {
			before, err = store.Tree(store.First())
			if err != nil {
				return err
			}
		}
		finder := undo.NewFinder(u.Path.String(), before)
		err = s.Replay(func(txn *datadir.Txn, afterGap bool) error {
			reached.add(txn)
			finder.Add(txn, afterGap)
			return nil
		})
		all = finder.Incidents()
		return err
	})
	if corruption := s.Damage(); corruption != nil {
		err = errors.Join(err, s.Explain(corruption))
	}
	if err != nil {
		return err
	}
	if u.Since != nil {
		all = slices.DeleteFunc(all, func(in undo.Incident) bool { return in.Last <= u.Since.Zxid || in.Ended.Before(u.Since.Time) })
	}
	shown := all
	if !u.All {
		shown = notable(all)
	}
	out := newLines(c)
	for i := range shown {
		u.print(out, &shown[i])
	}
	err = out.flush()

	warnOfGaps(c, s)
	switch {
	case len(all) == 0:
		fmt.Fprintf(c.Err, "found no deletions or overwrites in %s\n", cli.Printable(u.Path.String()))
	case len(shown) < len(all):
		fmt.Fprintf(c.Err, "these are the latest and the largest of %d incidents; see --all, --since, or a deeper --path\n", len(all))
	default:
		fmt.Fprintln(c.Err, "nothing was changed; to undo an incident, run its command, with --auth or TLS flags if the ensemble needs them")
	}
	fmt.Fprintln(c.Err, reached.text(s))
	return err
}

// notable returns the largest of the older incidents and the latest ones, oldest first.
func notable(all []undo.Incident) []undo.Incident {
	n := max(len(all)-listed, 0)
	older := slices.Clone(all[:n])
	slices.SortFunc(older, func(a, b undo.Incident) int { return cmp.Or(b.Size()-a.Size(), cmp.Compare(b.First, a.First)) })
	older = older[:min(n, listed)]
	slices.SortFunc(older, func(a, b undo.Incident) int { return cmp.Compare(a.First, b.First) })
	return append(older, all[n:]...)
}

func (u *undoCmd) print(out *lines, in *undo.Incident) {
	t := incidentText{
		Incident: in.First.String() + "-" + in.Last.String(), Began: timeText(in.Began), Ended: timeText(in.Ended),
		Session: cli.Hex(uint64(in.Session)), Sessions: in.Sessions, Path: in.Top, Truncated: in.Truncated,
		Deleted: in.Deleted, Overwritten: in.Overwritten, ACLs: in.ACLs, Created: in.Created, Command: u.command(in.Span),
	}
	if u.WantsJSON() {
		out.json(t)
		return
	}
	var did []string
	for _, part := range []struct {
		verb, noun string
		n          int
	}{{"deleted", "znode", t.Deleted}, {"overwrote", "znode", t.Overwritten}, {"changed", "ACL", t.ACLs}, {"created", "znode", t.Created}} {
		if part.n > 0 {
			did = append(did, part.verb+" "+human.Count(part.n, part.noun))
		}
	}
	if in.Sessions > 1 {
		t.Session += fmt.Sprintf(" and %d more", in.Sessions-1)
	}
	out.printf("%s  session %s  %s in %s", t.Began, t.Session, strings.Join(did, ", "), cli.Printable(in.Top))
	if took := in.Ended.Sub(in.Began).Round(time.Second); took > 0 {
		out.printf(", over %v", took)
	}
	if in.Truncated {
		out.printf(" (it may have begun before the log did)")
	}
	out.printf("\n  %s\n", t.Command)
}
