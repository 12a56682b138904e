package top

import (
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"

	"quoll/internal/human"
)

// Table formats the usage as text, with at most this many rows in each list except that of the
// servers.
func (u *Usage) Table(rows int) string {
	var b strings.Builder
	t := table{w: tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0), rows: rows}
	t.row("SERVER", "MODE", "REQUESTS/s", "ANSWERS/s", "READ ms", "WRITE ms", "WAITING", "CLIENTS", "WATCHES")
	for i := range u.Servers {
		s := &u.Servers[i]
		t.row(s.Name, s.Mode, amount(s.Requests), amount(s.Answers), known(s.Read), known(s.Write), amount(s.Waiting), amount(s.Clients), known(s.Watches))
	}
	if len(u.Clients) > 0 {
		t.clients(u.Clients)
	}
	if len(u.Subtrees) > 0 {
		t.head("SUBTREE", "READS/s", "BYTES READ/s", "WRITES/s", "BYTES WRITTEN/s")
		for i := range u.Subtrees[:t.most(len(u.Subtrees))] {
			s := &u.Subtrees[i]
			t.row(s.Name, amount(s.Reads), human.Bytes(s.ReadBytes), amount(s.Writes), human.Bytes(s.WrittenBytes))
		}
		t.more(len(u.Subtrees))
	}
	if len(u.Operations) > 0 {
		t.head("OPERATION", "REQUESTS/s")
		for _, o := range u.Operations[:t.most(len(u.Operations))] {
			t.row(o.Name, amount(o.Rate))
		}
		t.more(len(u.Operations))
	}
	_ = t.w.Flush() // never fails: a strings.Builder does not
	return b.String()
}

func (t *table) clients(all []Client) {
	columns := []string{"CLIENT", "SESSION", "SERVER", "REQUESTS/s", "ANSWERS/s", "WAITING", "LATENCY avg / max ms", "LAST"}
	watches := false
	for i := range all {
		watches = watches || all[i].Watches != nil
	}
	if watches {
		columns = append(columns, "WATCHES")
	}
	t.head(columns...)
	for i := range all[:t.most(len(all))] {
		c := &all[i]
		columns = []string{
			c.Address, c.Session, c.Server, amount(c.Requests), amount(c.Answers), amount(c.Waiting),
			amount(c.Average) + " / " + amount(c.Longest), c.Last,
		}
		if watches {
			columns = append(columns, known(c.Watches))
		}
		t.row(columns...)
	}
	t.more(len(all))
}

// table formats several lists, one below the other.
type table struct {
	w    *tabwriter.Writer
	rows int
}

// head begins the next list. Its column widths are independent of the previous list's.
func (t *table) head(columns ...string) {
	_, _ = fmt.Fprintln(t.w)
	t.row(columns...)
}

func (t *table) row(columns ...string) {
	for i := range columns {
		columns[i] = human.Printable(columns[i])
	}
	_, _ = fmt.Fprintln(t.w, strings.Join(columns, "\t"))
}

// most returns how many of n rows are shown.
func (t *table) most(n int) int { return min(n, max(t.rows, 1)) }

func (t *table) more(n int) {
	if hidden := n - t.most(n); hidden > 0 {
		_, _ = fmt.Fprintf(t.w, "and %d more\n", hidden)
	}
}

// amount formats a number with few enough digits to compare at a glance.
func amount(n float64) string {
	if n >= 10 || n == float64(int64(n)) {
		return strconv.FormatFloat(n, 'f', 0, 64)
	}
	return strconv.FormatFloat(n, 'f', 1, 64)
}

// known formats an amount, or "-" if the server does not report it or there was nothing to measure.
func known(n *float64) string {
	if n == nil {
		return "-"
	}
	return amount(*n)
}
