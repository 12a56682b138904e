package datacmd

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"text/tabwriter"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/datadir"
	"quoll/internal/human"
)

// lines writes multi-line output. It keeps the first write error.
type lines struct {
	w   *bufio.Writer
	enc *json.Encoder
	err error
}

func newLines(c *cli.Console) *lines {
	w := bufio.NewWriterSize(c.Out, 64<<10)
	l := &lines{w: w, enc: json.NewEncoder(w)}
	if c.Terminal() {
		l.enc = json.NewEncoder(cli.Screen{Terminal: w})
	}
	l.enc.SetEscapeHTML(false)
	return l
}

func (l *lines) printf(format string, args ...any) {
	if l.err == nil {
		_, l.err = fmt.Fprintf(l.w, format, args...)
	}
}

func (l *lines) json(v any) {
	if l.err == nil {
		l.err = l.enc.Encode(v)
	}
}

func (l *lines) flush() error { return errors.Join(l.err, l.w.Flush()) }

func timeText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// overview is what is in a data directory or a file, in machine-readable output.
type overview struct {
	File      string         `json:"file"`
	Kind      string         `json:"kind"`
	Refusal   string         `json:"refusal,omitempty"`
	Server    string         `json:"server,omitempty"`
	First     string         `json:"first,omitempty"`
	Zxid      string         `json:"zxid"`
	Accepted  uint32         `json:"acceptedEpoch,omitempty"`
	Current   uint32         `json:"currentEpoch,omitempty"`
	Segments  int            `json:"segments,omitempty"`
	LogBytes  int64          `json:"logBytes,omitempty"`
	Snapshots []snapshotFile `json:"snapshots,omitempty"`
	Runs      []runSummary   `json:"runs,omitempty"`
	Tree      *treeSummary   `json:"tree,omitempty"`
	Epochs    []epochSummary `json:"epochs,omitempty"`
	Notes     []string       `json:"notes,omitempty"`
}

type snapshotFile struct {
	Zxid  string `json:"zxid"`
	Bytes int64  `json:"bytes"`
}

// runSummary is a gapless part of an archive.
type runSummary struct {
	Run   string `json:"run"`
	First string `json:"first"`
	Last  string `json:"last"`
	Until string `json:"completeUntil,omitempty"`
}

type treeSummary struct {
	Znodes     int      `json:"znodes"`
	Ephemerals int      `json:"ephemerals"`
	Sessions   int      `json:"sessions"`
	Bytes      int64    `json:"bytes"`
	Digest     string   `json:"digest"`
	Members    []string `json:"members"`
	datadir.Shape
}

type epochSummary struct {
	Epoch  uint32         `json:"epoch"`
	First  string         `json:"first"`
	Last   string         `json:"last"`
	Txns   int            `json:"txns"`
	Failed int            `json:"failed"`
	Bytes  int64          `json:"bytes"`
	Began  string         `json:"began"`
	Ended  string         `json:"ended"`
	Ops    map[string]int `json:"ops"`
}

// text prints an overview for people.
func (o *overview) text(out *lines) {
	w := tabwriter.NewWriter(out.w, 0, 0, 2, ' ', 0)
	row := func(name, format string, args ...any) { fmt.Fprintf(w, "%s\t%s\n", name, fmt.Sprintf(format, args...)) }
	row(o.Kind, "%s", o.File)
	if o.Server != "" {
		row("server", "%s, accepted epoch %d, current epoch %d", o.Server, o.Accepted, o.Current)
	}
	row("zxid", "%s", o.Zxid)
	if o.First != "" {
		row("history", "since %s", o.First)
	}
	if o.Segments > 0 {
		row("log", "%s, %s", human.Count(o.Segments, "segment"), human.Bytes(o.LogBytes))
	}
	for _, s := range o.Snapshots {
		row("snapshot", "%s, %s", s.Zxid, human.Bytes(s.Bytes))
	}
	for _, r := range o.Runs {
		if r.Until != "" {
			r.Until = ", last copied at " + r.Until
		}
		row(r.Run, "%s to %s%s", r.First, r.Last, r.Until)
	}
	if t := o.Tree; t != nil {
		row("znodes", "%d, %d of them ephemeral, %s of paths and data", t.Znodes, t.Ephemerals, human.Bytes(t.Bytes))
		row("sessions", "%d", t.Sessions)
		row("digest", "%s", t.Digest)
		for _, m := range t.Members {
			row("member", "%s", m)
		}
	}
	for _, note := range o.Notes {
		row("note", "%s", note)
	}
	w.Flush()
	if t := o.Tree; t != nil {
		parts(out, "largest subtrees", t.Subtrees)
		parts(out, "largest families", t.Families)
	}
	if len(o.Epochs) == 0 {
		return
	}
	out.printf("\nepochs\n")
	w = tabwriter.NewWriter(out.w, 0, 0, 2, ' ', 0)
	for _, e := range o.Epochs {
		fmt.Fprintf(w, "  %d\t%s to %s\t%s to %s\t%s\n", e.Epoch, e.First, e.Last, e.Began, e.Ended, opsText(&e))
	}
	w.Flush()
}

func parts(out *lines, title string, parts []datadir.Part) {
	if len(parts) == 0 {
		return
	}
	out.printf("\n%s\n", title)
	w := tabwriter.NewWriter(out.w, 0, 0, 2, ' ', tabwriter.AlignRight)
	for _, p := range parts {
		count := human.Count(p.Znodes, "znode")
		if p.Family > 0 && p.Family < p.Znodes {
			count = fmt.Sprintf("%d siblings with %d znodes", p.Family, p.Znodes)
		}
		fmt.Fprintf(w, "  %s\t%s\t  %s\n", human.Bytes(p.Bytes), count, cli.Printable(p.Path))
	}
	w.Flush()
}
