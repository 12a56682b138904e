package datadir

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// continues reports whether the server's log still passes through the end of the run. It does not
// after a purge of segments that were not archived yet, or when the server has started a new log.
func (a *Archive) continues(opts log.Options, segments []string) (bool, error) {
	if a.newest == "" {
		return true, nil
	}
	i := slices.IndexFunc(segments, func(name string) bool { return path.Base(name) >= a.newest })
	if i < 0 {
		return false, nil
	}
	if path.Base(segments[i]) > a.newest { // the last archived segment was purged; was it complete?
		next, err := log.ReadSegmentHeader(opts.FS, segments[i])
		return err == nil && a.precedes(next), ignoringCorruption(err)
	}
	// Checksums are chained, so the last records vouch for all before them.
	const window = 64 << 10
	from := max(0, a.tail.End-window)
	ours, err := readRange(a.FS, path.Join(a.run, a.newest), from, a.tail.End)
	if errors.Is(err, fs.ErrNotExist) { // the operator has removed the run
		return false, nil
	}
	theirs, terr := readRange(opts.FS, segments[i], from, a.tail.End)
	return bytes.Equal(ours, theirs), errors.Join(err, terr)
}

func (a *Archive) precedes(next *log.Segment) bool {
	return log.SegmentName(next.Sequence-1) == a.newest && a.tail.Meets(next)
}

func readRange(disk vfs.FS, name string, from, to int64) ([]byte, error) {
	f, err := disk.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, from, to-from))
}

// copyLog copies the segments to their end. If corruption is in the way, it returns a
// *log.CorruptError.
func (a *Archive) copyLog(ctx context.Context, opts log.Options, segments []string, p *Progress) error {
	err := a.copySegments(ctx, opts.FS, segments, p)
	more := isCorrupt(err)
	if err == nil {
		more, err = a.hasUnarchived(opts.FS, segments)
	}
	if !more {
		return err
	}
	// Either the server is writing right now, or the rest cannot be reached.
	newest, tail := a.newest, a.tail
	sealed := a.newest != "" && len(segmentsAfter(opts.FS, segments, a.newest)) > 0
	err = a.copySegments(ctx, opts.FS, segments, p)
	if ignoringCorruption(err) != nil || a.newest != newest || a.tail != tail {
		return ignoringCorruption(err)
	}
	err = a.diagnose(opts, max(a.newest, path.Base(segments[0])))
	if err == nil && sealed {
		err = &log.CorruptError{
			Segment: path.Join(opts.Dir, a.newest), Offset: a.tail.End, Last: a.last, Err: errors.New("the next segment does not continue it"),
		}
	}
	return err
}

// copySegments copies as long as each record continues the one before. A *log.CorruptError may
// only mean that a write is in flight.
func (a *Archive) copySegments(ctx context.Context, disk vfs.FS, segments []string, p *Progress) error {
	for _, name := range segments {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		base, tail := path.Base(name), a.tail
		if base < a.newest {
			continue
		}
		if base > a.newest {
			next, err := log.ReadSegmentHeader(disk, name)
			if err != nil || (a.newest != "" && !a.precedes(next)) {
				return ignoringCorruption(ignoring(err, fs.ErrNotExist)) // a preallocated segment has no header yet
			}
			tail = log.Tail{}
		}
		last := a.last
		s, err := log.ReadSegmentBehind(disk, name, tail, trackLastZxid(&last))
		if s != nil && s.End > tail.End && ignoringCorruption(err) == nil {
			if aerr := a.append(disk, name, tail.End, s.End); aerr != nil {
				return aerr
			}
			p.Bytes += s.End - tail.End
			a.newest = base
			a.tail = s.Tail
			a.last = cmp.Or(last, s.Last)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// trackLastZxid returns a function that tracks the last zxid of the records that it is given.
func trackLastZxid(last *zab.Zxid) func(zab.Record) error {
	return func(r zab.Record) error {
		if r.Kind == zab.RecordTxn || r.Kind == zab.RecordTruncate || r.Kind == zab.RecordInstall {
			*last = r.Zxid
		}
		return nil
	}
}

// hasUnarchived reports whether the server's log holds anything after what has been archived.
func (a *Archive) hasUnarchived(disk vfs.FS, segments []string) (bool, error) {
	for _, name := range segments {
		from, n := int64(0), int64(64<<10) // a segment is filled from its start
		switch base := path.Base(name); {
		case base < a.newest:
			continue
		case base == a.newest:
			// Padding follows the last record, and then a sector with the mark that confirms it.
			from, n = (a.tail.End+2*vfs.SectorSize-1)&^(vfs.SectorSize-1), 1<<62
		}
		if blank, err := isBlank(disk, name, from, n); !blank {
			return err == nil, ignoring(err, fs.ErrNotExist)
		}
	}
	return false, nil
}

// isBlank reports whether a file has only zeros in the n bytes from an offset.
func isBlank(disk vfs.FS, name string, from, n int64) (bool, error) {
	f, err := disk.Open(name)
	if err != nil {
		return false, err
	}
	defer f.Close()
	r, buf := io.NewSectionReader(f, from, n), make([]byte, 64<<10)
	for {
		got, rerr := r.Read(buf)
		if bytes.Count(buf[:got], []byte{0}) != got {
			return false, nil
		}
		if rerr != nil {
			return errors.Is(rerr, io.EOF), ignoring(rerr, io.EOF)
		}
	}
}

// diagnose lets recovery decide whether what follows the archived part of the log is an unfinished
// write, which is no error, or corruption of records that were durable.
func (a *Archive) diagnose(opts log.Options, first string) error {
	frozen, err := log.Freeze(opts)
	if err != nil {
		return err
	}
	defer frozen.Close()
	segments, err := log.Segments(frozen, opts.Dir)
	for _, name := range segments {
		if path.Base(name) < first { // corruption there has been reported already
			err = errors.Join(err, frozen.Remove(name))
		}
	}
	if err != nil {
		return err
	}
	opts.FS = frozen
	opts.Server, opts.Alone = owner(opts), true
	found, err := open(opts)
	found.close()
	if c, ok := errors.AsType[*log.CorruptError](err); ok {
		at := path.Base(c.Segment)
		if c.Damaged() && (at > a.newest || (at == a.newest && c.Offset >= a.tail.End)) {
			return c
		}
		return nil
	}
	return err
}

// append copies a byte range of a segment to the end of its archived copy.
func (a *Archive) append(disk vfs.FS, name string, from, to int64) error {
	source, err := disk.Open(name)
	if err != nil {
		return err
	}
	defer source.Close()
	copied := path.Join(a.run, path.Base(name))
	file, err := a.FS.OpenReadWrite(copied)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = a.FS.Create(copied)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	buf := make([]byte, min(1<<20, to-from))
	for at := from; at < to && err == nil; at += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), to-at)]
		_, err = source.ReadAt(buf, at)
		if err == nil {
			_, err = file.WriteAt(buf, at)
		}
	}
	if err == nil {
		err = errors.Join(file.Truncate(to), file.Sync())
	}
	if err == nil && from == 0 {
		err = a.FS.SyncDir(a.run)
	}
	if err != nil {
		_ = file.Truncate(from) // or the next run would trust pages that a failed fsync left in the cache
		return fmt.Errorf("copy %s to %s: %w", name, copied, err)
	}
	return nil
}
