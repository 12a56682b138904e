package source

import (
	"errors"
	"fmt"
	"time"

	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
)

// Archive is an archive with all its runs.
type Archive struct {
	// Parts is what Txns found, oldest first.
	Parts []Part

	disk vfs.FS
	runs []string
	at   datadir.Source // the run that holds the moment asked for
	err  error          // why at could not be opened
}

// Part is a gapless range of history in an archive.
type Part struct {
	Run         string
	First, Last zab.Zxid  // the moments that can be restored
	Until       time.Time // the part has all that its server had logged by then; zero: unknown
	Gap         bool      // it does not continue the part before
	Err         error     // why it cannot be read
}

// Tree implements datadir.Source.
func (a *Archive) Tree(z zab.Zxid) (*tree.Tree, error) {
	if a.err != nil {
		return nil, a.err
	}
	return a.at.Tree(z)
}

// Last implements datadir.Source.
func (a *Archive) Last() zab.Zxid {
	if a.err != nil {
		return 0
	}
	return a.at.Last()
}

// Damage implements datadir.Source. It covers the run that Tree reads; see Parts for the others.
func (a *Archive) Damage() error {
	if a.err != nil {
		return a.err
	}
	return a.at.Damage()
}

// Close implements datadir.Source.
func (a *Archive) Close() {
	if a.err == nil {
		a.at.Close()
	}
}

// Txns implements datadir.Source. Txns that consecutive runs share are reported once.
func (a *Archive) Txns(f func(*datadir.Txn) error) error {
	a.Parts = nil
	w := walk{archive: a, f: f}
	for _, run := range a.runs {
		checked, truncated := layout.Checked(a.disk, run)
		spans, err := layout.Spans(a.disk, run)
		for i, span := range spans {
			var until time.Time
			if i == len(spans)-1 {
				until = checked
			}
			if err == nil && !span.Truncated { // else the next span has the txns that survived
				err = w.span(Part{Run: run, Until: until}, span)
			}
		}
		if err != nil {
			return err
		}
		if truncated != nil {
			a.Parts = append(a.Parts, Part{Run: run, Err: truncated})
		}
	}
	return nil
}

// walk visits the spans of an archive, oldest first.
type walk struct {
	archive *Archive
	f       func(*datadir.Txn) error
	last    zab.Zxid // of the latest txn that was reported
	lastMs  int64    // its time, which distinguishes it from a txn of another history
}

func (w *walk) span(part Part, span layout.Span) error {
	view, err := span.View(w.archive.disk, part.Run, part.Run)
	if err != nil {
		return err
	}
	defer view.Close()
	store, err := datadir.Open(datadir.Place{FS: view, Dir: part.Run})
	if err == nil {
		defer store.Close()
		err = store.Refusal
	}
	if c, corrupt := errors.AsType[*log.CorruptError](err); corrupt {
		part.Err = fmt.Errorf("%s: %w", c.Segment, c.Err)
		w.archive.Parts = append(w.archive.Parts, part)
		return nil
	} else if err != nil {
		return err
	}
	seen, joins, err := w.overlap(store)
	if err != nil {
		return err
	}
	part.First = store.First()
	part.Last = store.Last()
	part.Gap = !joins
	w.archive.Parts = append(w.archive.Parts, part)
	return store.Txns(func(txn *datadir.Txn) error {
		if txn.Zxid <= seen {
			return nil
		}
		w.last, w.lastMs = txn.Zxid, txn.TimeMs
		return w.f(txn)
	})
}

// overlap reports whether a history continues the txns that were reported, and up to which zxid it
// repeats them.
func (w *walk) overlap(store *datadir.Store) (seen zab.Zxid, joins bool, err error) {
	history := &store.Recovery.State.History
	if w.last == 0 || w.last == store.Horizon() {
		return 0, true, nil
	}
	if !history.Contains(w.last) {
		return 0, false, nil
	}
	before, _ := history.Floor(w.last)
	err = store.Each(before, w.last, func(txn zab.Txn) error {
		h, derr := tree.DecodeHeader(txn.Data)
		joins = h.TimeMs == w.lastMs
		if joins {
			seen = w.last
		}
		return derr
	})
	return seen, joins, err
}
