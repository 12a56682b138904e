package layout

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

// reachFormat is the content of that file: Until, Segment and End.
const reachFormat = "%s\n%s %d\n"

// Reach says how far a run goes. The archiver records it after the data are durable, so a run may
// hold more than its Reach, but only a corrupt one holds less.
type Reach struct {
	Until   time.Time // the run has all that its server had logged by then; zero: unknown
	Segment string    // name of the newest segment
	End     int64     // offset in it; 0: nothing has been copied yet
}

// SetReach records how far a run goes. With a zero Until it keeps the recorded time, and only ever
// advances the position.
func SetReach(disk vfs.FS, run string, r Reach) error {
	if r.Until.IsZero() {
		old, err := readReach(disk, run)
		if err == nil && (r.End == 0 || old.Segment > r.Segment || (old.Segment == r.Segment && old.End >= r.End)) {
			return nil
		}
		r.Until = old.Until
	}
	if r.End == 0 {
		r.Segment = log.SegmentName(0)
	}
	text := fmt.Appendf(nil, reachFormat, r.Until.UTC().Format(time.RFC3339Nano), r.Segment, r.End)
	return log.ReplaceFile(disk, run, datafiles.Checked, text)
}

func readReach(disk vfs.FS, run string) (r Reach, err error) {
	text, err := readSmall(disk, path.Join(run, datafiles.Checked))
	if err != nil {
		return r, err
	} else if text == nil {
		return r, fs.ErrNotExist
	}
	var until string
	_, err = fmt.Sscanf(string(text), reachFormat, &until, &r.Segment, &r.End)
	if err == nil {
		r.Until, err = time.Parse(time.RFC3339Nano, until)
	}
	if err != nil || text[len(text)-1] != '\n' {
		return Reach{}, truncated(path.Join(run, datafiles.Checked), nil, "the record of where the run ends is incomplete")
	}
	return r, nil
}

// IsRun reports whether dir is a run of an archive, or a renamed copy of one.
func IsRun(disk vfs.FS, dir string) bool {
	return (runNumber(path.Base(dir)) > 0 || has(disk, dir, datafiles.Checked)) &&
		!has(disk, dir, datafiles.Directories, datafiles.Lock)
}

// Checked returns the time up to which a run is known to be complete, or the zero time. If the run
// has lost its end, the error is a *log.CorruptError. Other directories yield neither.
func Checked(disk vfs.FS, run string) (time.Time, error) {
	if !IsRun(disk, run) {
		return time.Time{}, nil
	}
	r, err := readReach(disk, run)
	why := fmt.Sprintf("it was archived up to offset %d", r.End)
	if errors.Is(err, fs.ErrNotExist) {
		// An older archiver wrote the run, or a partial copy lacks the file. An archived segment
		// always ends with a whole record.
		why = "it does not end with a whole record"
		r, err = apparentReach(disk, run)
	}
	if err != nil || r.End == 0 {
		return r.Until, err
	}
	name := path.Join(run, r.Segment)
	var last zab.Zxid
	s, err := log.ReadSegmentFile(disk, name, func(r zab.Record) error {
		if r.Kind == zab.RecordTxn {
			last = r.Zxid
		}
		return nil
	})
	switch {
	case s != nil && s.End >= r.End:
		return r.Until, nil
	case errors.Is(err, fs.ErrNotExist):
		why = "this segment was archived but is missing"
	case err != nil && !errors.As(err, new(*log.CorruptError)):
		return time.Time{}, err
	case s != nil:
		s.Last = max(s.Last, last)
	}
	return time.Time{}, truncated(name, s, why)
}

// apparentReach returns the end of the newest segment file.
func apparentReach(disk vfs.FS, run string) (Reach, error) {
	segments, err := log.Segments(disk, run)
	if err != nil || len(segments) == 0 {
		return Reach{}, err
	}
	name := segments[len(segments)-1]
	size, err := disk.Stat(name)
	return Reach{Segment: path.Base(name), End: max(size, 1)}, err
}

// truncated returns the error for a file of which only s, if anything, can be read.
func truncated(name string, s *log.Segment, why string) error {
	err := &log.CorruptError{Segment: name, Err: fmt.Errorf("the archive is truncated: %s", why)}
	if s != nil {
		err.Offset, err.Last = s.End, s.Last
	}
	return err
}
