// Package check finds possible deadlocks in the edges that programs have recorded under the
// lock-order overlay.
//
// The locks in one field of a struct, or in one variable, form a class. An edge leads from a class
// that a goroutine held to one for which it could have waited meanwhile. A cycle of edges is a
// deadlock in some schedule, even if the recorded goroutines never met.
package check

import (
	"errors"
	"fmt"

	"quoll/internal/dev/lockorder/overlay"
)

// Advice that several errors share.
const (
	howToRecord = "build with the lock-order overlay, and run with " + overlay.EdgesVariable + " set to the file"
	sameSource  = "check with the source and the Go version that built the program, and build without -trimpath"
)

// ErrNoEdges means that nothing was recorded, so a check would prove nothing.
var ErrNoEdges = errors.New("no edges were recorded; " + howToRecord)

// Report is the result of a check.
type Report struct {
	// Problems describes each cycle, each lock that its holder took again, and each site in the
	// module whose lock has no certain class. The check has passed if there is none.
	Problems []string

	// Notes describes what may have hidden a cycle, but is not the module's to repair.
	Notes []string

	// Edges describes each edge between two classes, with an example.
	Edges []string
}

// Files checks the edges in files as one graph. The programs that recorded them must have been
// built from the module at root.
func Files(root string, files ...string) (*Report, error) {
	report := new(Report)
	var records []*record
	for _, file := range files {
		read, incomplete, err := readRecords(file)
		if err != nil {
			return nil, err
		}
		if len(read) == 0 {
			return nil, fmt.Errorf("%s: %w", file, ErrNoEdges)
		}
		if incomplete > 0 {
			report.Notes = append(report.Notes, fmt.Sprintf("%s has %d incomplete records", file, incomplete))
		}
		records = append(records, read...)
	}
	if len(records) == 0 {
		return nil, ErrNoEdges
	}
	if err := report.classify(root, records); err != nil {
		return nil, err
	}
	report.analyze(records)
	if len(report.Edges) == 0 {
		return nil, fmt.Errorf("apart from the locks of tests, %w", ErrNoEdges)
	}
	return report, nil
}

// analyze adds the edges of classified records to the report, and the problems that they show.
func (r *Report) analyze(records []*record) {
	order, recursive := graph{}, graph{}
	for _, rec := range records {
		for i := range rec.Held {
			held := &rec.Held[i]
			if !countsAsHeld(held) {
				continue
			}
			if held.IsWanted {
				recursive.add(edge{held.class, held.class}, example{rec, held})
				continue
			}
			for _, e := range edgesOf(rec, held) {
				order.add(e, example{rec, held})
			}
		}
	}
	for _, e := range recursive.edges() {
		r.Edges = append(r.Edges, recursive.describe(e))
		r.Problems = append(r.Problems, recursive.describeRecursion(e))
	}
	for _, e := range order.edges() {
		r.Edges = append(r.Edges, order.describe(e))
	}
	for _, cycle := range order.cycles() {
		r.Problems = append(r.Problems, order.describeCycle(cycle))
	}
}
