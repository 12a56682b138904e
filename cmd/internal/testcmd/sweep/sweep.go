// Package sweep measures a simulator scenario for every combination of some parameter values, and
// writes the results as text, CSV and an SVG plot.
package sweep

import (
	"encoding/csv"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"quoll/jepsen/sim"
)

// maxPoints is the most combinations that a sweep may have.
const maxPoints = 1000

// Table holds the parameters of a sweep, and the results so far.
type Table struct {
	names   []string   // of the parameters
	values  [][]string // of each parameter
	columns []string   // the metrics, in order of appearance
	rows    []row
}

type row struct {
	point   []string // one value per parameter
	metrics map[string]float64
}

// value returns a metric, or NaN if it was not measured.
func (r *row) value(column string) float64 {
	if v, ok := r.metrics[column]; ok {
		return v
	}
	return math.NaN()
}

// Parse returns an empty table for arguments such as leader=A,C,E and commit=1..5.
func Parse(args []string) (*Table, error) {
	t, points := &Table{}, 1
	for _, arg := range args {
		name, list, _ := strings.Cut(arg, "=")
		var values []string
		for item := range strings.SplitSeq(list, ",") {
			values = append(values, expand(item)...)
		}
		points *= len(values)
		switch {
		case name == "" || slices.Contains(values, ""):
			return nil, fmt.Errorf("--sweep %s: expected a name and values, such as leader=A,C,E or commit=1..5", arg)
		case slices.Contains(t.names, name):
			return nil, fmt.Errorf("--sweep %s: %s is already swept", arg, name)
		case points > maxPoints:
			return nil, fmt.Errorf("--sweep %s: more than %d combinations", arg, maxPoints)
		case len(slices.Compact(slices.Sorted(slices.Values(values)))) < len(values):
			return nil, fmt.Errorf("--sweep %s: a value is listed twice", arg)
		}
		t.names, t.values = append(t.names, name), append(t.values, values)
	}
	return t, nil
}

// expand returns the numbers of a range, any other item as it is, or "" for an invalid range.
func expand(item string) (values []string) {
	first, last, isRange := strings.Cut(item, "..")
	if !isRange {
		return []string{strings.TrimSpace(item)}
	}
	from, err1 := strconv.ParseInt(first, 10, 32)
	to, err2 := strconv.ParseInt(last, 10, 32)
	if err1 != nil || err2 != nil || to < from {
		return []string{""}
	}
	for n := from; n <= min(to, from+maxPoints); n++ {
		values = append(values, strconv.FormatInt(n, 10))
	}
	return values
}

// Points returns all combinations. The last parameter varies fastest.
func (t *Table) Points() [][]string {
	points := [][]string{nil}
	for _, values := range t.values {
		var longer [][]string
		for _, point := range points {
			for _, v := range values {
				longer = append(longer, append(slices.Clone(point), v))
			}
		}
		points = longer
	}
	return points
}

// Label describes a point, or the last parameters of one, such as "leader=A rate=100".
func (t *Table) Label(point []string) string {
	words := make([]string, len(point))
	for i, v := range point {
		words[i] = t.names[len(t.names)-len(point)+i] + "=" + v
	}
	return strings.Join(words, " ")
}

// Measure plays the script at one point and adds a row.
func (t *Table) Measure(script string, point []string) (err error) {
	for i, name := range t.names {
		script, err = sim.SetParam(script, name, point[i])
		if err != nil {
			return err
		}
	}
	metrics, err := sim.Measure(script)
	if err != nil {
		return err
	}
	r := row{point, map[string]float64{}}
	for _, m := range metrics {
		r.metrics[m.Name] = m.Value
		if !slices.Contains(t.columns, m.Name) {
			t.columns = append(t.columns, m.Name)
		}
	}
	t.rows = append(t.rows, r)
	return nil
}

// Check returns an error if a column has not been measured.
func (t *Table) Check(columns []string) error {
	for _, c := range columns {
		if !slices.Contains(t.columns, c) {
			return fmt.Errorf("--plot %s: unknown column; the scenario measures %s", c, strings.Join(t.columns, ", "))
		}
	}
	return nil
}

// chosen returns the given columns or, without any, the main ones that were measured.
func (t *Table) chosen(columns []string) []string {
	if columns != nil {
		return columns
	}
	main := []string{
		"commit_p50_ms", "write_mean_ms", "write_p99_ms", "writes_per_s", "read_mean_ms", "reads_per_s",
		"failover_ms", "messages_per_write",
	}
	return slices.DeleteFunc(main, func(c string) bool { return !slices.Contains(t.columns, c) })
}

// records returns the header and the rows, with missing in place of what was not measured.
func (t *Table) records(columns []string, missing string) [][]string {
	records := [][]string{slices.Concat(t.names, columns)}
	for _, r := range t.rows {
		record := slices.Clone(r.point)
		for _, c := range columns {
			cell := missing
			if v := r.value(c); !math.IsNaN(v) {
				cell = number(v)
			}
			record = append(record, cell)
		}
		records = append(records, record)
	}
	return records
}

// number formats v with at most three decimals.
func number(v float64) string { return strconv.FormatFloat(math.Round(v*1000)/1000, 'f', -1, 64) }

// WriteCSV writes all columns. A cell is empty if there was nothing to measure.
func (t *Table) WriteCSV(w io.Writer) error {
	return csv.NewWriter(w).WriteAll(t.records(t.columns, ""))
}

// WriteText writes the given columns, or the main ones, as an aligned table.
func (t *Table) WriteText(w io.Writer, columns []string) error {
	aligned := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, record := range t.records(t.chosen(columns), "-") {
		fmt.Fprintln(aligned, strings.Join(record, "\t"))
	}
	return aligned.Flush()
}
