package opscmd

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"golang.org/x/term"

	"quoll/cmd/internal/cli"
)

// printTable aligns lines of tab-separated cells, and folds them if the output is a terminal.
func printTable(c *cli.Console, table string, keys int) error {
	width := 0
	if out, ok := c.Out.(*os.File); ok {
		width, _, _ = term.GetSize(int(out.Fd())) // not positive for a pipe or a file
	}
	return c.Printf("%s", foldTable(table, keys, width))
}

// foldTable aligns a table. If width is positive, the columns that do not fit continue in further
// tables, which repeat the first keys columns. No cell is truncated.
func foldTable(table string, keys, width int) string {
	header, _, _ := strings.Cut(table, "\n")
	columns := 1 + strings.Count(header, "\t")
	tooWide := func(line string) bool { return width > 0 && utf8.RuneCountInString(line) > width }

	var parts []string
	for from := keys; from < columns; {
		to := columns
		for to > from+1 && slices.ContainsFunc(strings.Split(alignColumns(table, keys, from, to), "\n"), tooWide) {
			to--
		}
		parts = append(parts, alignColumns(table, keys, from, to))
		from = to
	}
	return strings.Join(parts, "\n")
}

// alignColumns formats the first keys columns of a table and those in [from, to).
func alignColumns(table string, keys, from, to int) string {
	var aligned strings.Builder
	w := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	for line := range strings.Lines(table) {
		cells := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		fmt.Fprintln(w, strings.Join(slices.Concat(cells[:keys], cells[from:to]), "\t"))
	}
	w.Flush()
	return aligned.String()
}
