package layout

import (
	"errors"
	"io/fs"
	"path"
	"slices"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

// Span is a contiguous part of a log that can be opened as if it were the whole log.
type Span struct {
	First, Last string // paths of its oldest and newest segment
	End         int64  // offset in Last
	Truncated   bool   // the next record truncates some of its txns
}

// Spans returns the spans of a log, oldest first. A span ends wherever the server truncated its
// history or replaced it with a leader's snapshot, at corruption, and at the end of the log.
func Spans(disk vfs.FS, dir string) ([]Span, error) {
	segments, err := log.Segments(disk, dir)
	if err != nil {
		return nil, err
	}
	var spans []Span
	var now Span // up to the end of the previous segment
	var tail log.Tail
	for _, name := range segments {
		header, cuts, rerr := cutsOf(disk, name)
		if rerr != nil {
			return nil, rerr
		}
		if header == nil { // preallocated, or corrupt: the next header shows any gap
			continue
		}
		if now.First != "" && !tail.Meets(header) {
			spans, now = append(spans, now), Span{}
		}
		if now.First == "" {
			now.First = name
		}
		for _, cut := range cuts {
			cut.First = now.First
			spans = append(spans, cut)
		}
		now.Last = name
		now.End = header.End
		tail = header.Tail
	}
	if now.First != "" {
		spans = append(spans, now)
	}
	return spans, nil
}

// errStop ends a read early.
var errStop = errors.New("stop")

// cutsOf reads a segment up to its last good record and returns the spans that end inside it.
func cutsOf(disk vfs.FS, name string) (*log.Segment, []Span, error) {
	var before []int // how many records precede each cut
	var cuts []Span
	n := 0
	whole, err := log.ReadSegmentFile(disk, name, func(r zab.Record) error {
		if r.Kind == zab.RecordTruncate || r.Kind == zab.RecordInstall {
			before, cuts = append(before, n), append(cuts, Span{Last: name, Truncated: r.Kind == zab.RecordTruncate})
		}
		n++
		return nil
	})
	if err != nil && !errors.As(err, new(*log.CorruptError)) && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	for i := range cuts {
		cuts[i].End, err = offsetAfter(disk, name, before[i])
		if err != nil {
			return nil, nil, err
		}
	}
	return whole, cuts, nil
}

// offsetAfter returns the offset at which the first n records of a segment end.
func offsetAfter(disk vfs.FS, name string, n int) (int64, error) {
	var count func(zab.Record) error // nil reads the header only
	if n > 0 {
		count = func(zab.Record) error {
			n--
			if n == 0 {
				return errStop
			}
			return nil
		}
	}
	s, err := log.ReadSegmentFile(disk, name, count)
	if err != nil && !errors.Is(err, errStop) {
		return 0, err
	}
	return s.End, nil
}

// View returns a disk on which the log in logDir consists of the span only. Changes stay in memory.
func (s Span) View(disk vfs.FS, dataDir, logDir string) (*vfs.Overlay, error) {
	view := vfs.NewOverlay(disk)
	names, err := log.Segments(view, logDir)
	names = slices.DeleteFunc(names, func(name string) bool { return s.First <= name && name <= s.Last })
	// These files name a position that the span may not reach.
	names = append(names, path.Join(dataDir, datafiles.Directories), path.Join(logDir, datafiles.Directories),
		path.Join(logDir, datafiles.Checked))
	for _, name := range names {
		if rerr := view.Remove(name); !errors.Is(rerr, fs.ErrNotExist) {
			err = errors.Join(err, rerr)
		}
	}
	if err == nil {
		var f vfs.File
		f, err = view.OpenReadWrite(s.Last)
		if err == nil {
			err = errors.Join(f.Truncate(s.End), f.Close())
		}
	}
	if err != nil {
		view.Close()
		return nil, err
	}
	return view, nil
}
