package log

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"path"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"

	"quoll/log/vfs"
	"quoll/zab"
)

// This file finds corruption in the files of an open log, and repair.go repairs it. A reader that
// meets a bad checksum or an I/O error only makes the file a suspect. It counts as corrupt once two
// more reads, which bypass the page cache, have failed as well. Unreadable and deleted files count
// too: that is how bad sectors, checksumming file systems and cleanup jobs show.

// scrubbedSnapshots is how many snapshots Scrub reads: the one that a restart loads, and its fallback.
const scrubbedSnapshots = 2

// fileID names a segment, or a snapshot if segment is 0.
type fileID struct {
	segment  uint64
	snapshot zab.Zxid
}

func (id fileID) compare(other fileID) int {
	return cmp.Or(cmp.Compare(id.segment, other.segment), cmp.Compare(id.snapshot, other.snapshot))
}

// findings is what is known about bad files. Log.mu guards it, except for any.
type findings struct {
	suspect  map[fileID]bool  // true if a reader needed the file and could not read it
	corrupt  map[fileID]error // what is wrong with the file
	replaced int              // how often a snapshot has replaced one of the same name
	any      atomic.Bool      // false if both maps are empty
}

func (f *findings) isCorrupt(id fileID) bool { return f.corrupt[id] != nil }

func (f *findings) noteSuspect(id fileID, needed bool) {
	if f.suspect == nil {
		f.suspect = map[fileID]bool{}
	}
	f.suspect[id] = f.suspect[id] || needed
	f.any.Store(true)
}

func (f *findings) noteCorrupt(id fileID, why error) {
	if f.corrupt == nil {
		f.corrupt = map[fileID]error{}
	}
	f.corrupt[id] = why
	f.any.Store(true)
}

// snapshotReplaced forgets what was known about the previous file of a snapshot.
func (f *findings) snapshotReplaced(z zab.Zxid) {
	delete(f.corrupt, fileID{snapshot: z})
	f.replaced++
}

// Health summarizes the bad files that are still part of a log.
type Health struct {
	Suspects bool // CheckSuspects has work to do
	Corrupt  int  // files that await Repair
	// RepairAt is the lowest zxid at which a snapshot covers one of the corrupt files.
	RepairAt zab.Zxid
	RollDue  bool // the segment being written is corrupt; see Roll
}

// Health does no I/O, and takes no lock while all is well. It is safe for concurrent use.
func (l *Log) Health() (h Health) {
	f := &l.findings
	if !f.any.Load() {
		return h
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forgetPurged()
	var covers []zab.Zxid
	for id := range f.corrupt {
		covers = append(covers, max(id.snapshot, l.lastTxnUpTo(id.segment)))
	}
	if len(covers) > 0 {
		h.RepairAt = slices.Min(covers)
	}
	h.Suspects = len(f.suspect) > 0
	h.Corrupt = len(f.corrupt)
	h.RollDue = l.currentIsCorrupt()
	return h
}

// CorruptFiles returns the paths of the files that await Repair. It is safe for concurrent use.
func (l *Log) CorruptFiles() (paths []string) {
	for _, id := range l.corruptFiles() {
		paths = append(paths, l.pathOf(id))
	}
	return paths
}

func (l *Log) corruptFiles() []fileID {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forgetPurged()
	return slices.SortedFunc(maps.Keys(l.findings.corrupt), fileID.compare)
}

// Detour returns what readers need in order to avoid the corrupt files that await Repair. lost is
// the newest corrupt snapshot, fallback the newest usable one, and horizon the zxid up to which
// that replaces corrupt segments. Each is 0 if there is none. Like Health, it takes no lock while
// all is well.
func (l *Log) Detour() (lost, fallback, horizon zab.Zxid) {
	if !l.findings.any.Load() {
		return 0, 0, 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	fallback = l.newestSnapshot()
	for id, why := range l.findings.corrupt {
		lost = max(lost, id.snapshot)
		if !errors.Is(why, fs.ErrNotExist) { // a deleted segment is still open
			horizon = max(horizon, min(l.lastTxnUpTo(id.segment), fallback))
		}
	}
	return lost, fallback, horizon
}

// newestSnapshot returns the newest usable snapshot, or 0. The caller holds mu.
func (l *Log) newestSnapshot() zab.Zxid {
	if usable := l.usableSnapshots(); len(usable) > 0 {
		return usable[len(usable)-1]
	}
	return 0
}

// forgetPurged drops the findings about files that have left the log. The caller holds mu.
func (l *Log) forgetPurged() {
	f := &l.findings
	maps.DeleteFunc(f.suspect, func(id fileID, _ bool) bool { return !l.holds(id) })
	maps.DeleteFunc(f.corrupt, func(id fileID, _ error) bool { return !l.holds(id) })
	f.any.Store(len(f.suspect)+len(f.corrupt) > 0)
}

// holds reports whether a file is part of the log. The caller holds mu.
func (l *Log) holds(id fileID) bool {
	if id.segment == 0 {
		return l.hasSnapshot(id.snapshot)
	}
	return l.segmentAt(id.segment) != nil
}

// segmentAt returns a segment of the log, or nil. The caller holds mu.
func (l *Log) segmentAt(sequence uint64) *segment {
	if len(l.segments) == 0 || sequence < l.segments[0].sequence {
		return nil
	}
	if i := sequence - l.segments[0].sequence; i < uint64(len(l.segments)) {
		return l.segments[i]
	}
	return nil
}

func (l *Log) pathOf(id fileID) string {
	if id.segment == 0 {
		return path.Join(l.opts.SnapDir, snapshotName(id.snapshot))
	}
	return path.Join(l.opts.Dir, segmentName(id.segment))
}

// suspect marks a file for the next CheckSuspects to verify. failure is the error from reading it,
// or nil if the file is not known to be the cause.
func (l *Log) suspect(id fileID, failure error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := &l.findings; !f.isCorrupt(id) {
		f.noteSuspect(id, failure != nil && !isShortage(failure))
		l.forgetPurged()
	}
}

// Check holds the callbacks of Scrub and CheckSuspects. All are required.
type Check struct {
	// Pace is called before each read, and may sleep. An error from it ends the check.
	Pace func(bytes int) error
	// Corrupt reports a file that now awaits Repair, because it has a bad checksum, stays unreadable or
	// is missing. Each is reported once.
	Corrupt func(path string, err error)
	// Unreadable reports an I/O error. If a second read fails too, Corrupt follows.
	Unreadable func(path string, err error)
}

// Scrub rereads what a restart would: the newest snapshots and all segments. It returns only an
// error of c.Pace. It is safe for concurrent use.
func (l *Log) Scrub(c Check) error {
	l.mu.Lock()
	files := map[fileID]bool{}
	snaps := l.usableSnapshots()
	for _, z := range snaps[max(0, len(snaps)-scrubbedSnapshots):] {
		files[fileID{snapshot: z}] = false
	}
	for _, s := range l.segments {
		files[fileID{segment: s.sequence}] = false
	}
	l.mu.Unlock()
	return l.checkAll(files, c)
}

// CheckSuspects is Scrub for the files with which Read or a reader from OpenSnapshot had trouble.
func (l *Log) CheckSuspects(c Check) error {
	l.mu.Lock()
	files := l.findings.suspect
	l.findings.suspect = nil
	l.mu.Unlock()
	return l.checkAll(files, c)
}

// checkAll checks files, which is like findings.suspect. Snapshots come first, because they decide
// which segments are needed.
func (l *Log) checkAll(files map[fileID]bool, c Check) error {
	for _, id := range slices.SortedFunc(maps.Keys(files), fileID.compare) {
		if err := l.check(id, files[id], c); err != nil {
			return err
		}
	}
	return nil
}

// check verifies a file, and records it if it is corrupt. It ignores a file that is known to be
// corrupt, or that is purged or replaced meanwhile. It returns only an error of c.Pace.
func (l *Log) check(id fileID, needed bool, c Check) (stopped error) {
	l.mu.Lock()
	skip, replaced := !l.holds(id) || l.findings.isCorrupt(id), l.findings.replaced
	l.mu.Unlock()
	if skip {
		return nil
	}

	pace := func(bytes int) error {
		stopped = c.Pace(bytes)
		return stopped
	}

	first := l.verify(id, pace)
	if first == nil || stopped != nil {
		return stopped
	}
	gone := errors.Is(first, fs.ErrNotExist)
	if gone && !needed && l.superseded(id) {
		return nil
	}
	if !gone && !isCorruption(first) && !isShortage(first) {
		c.Unreadable(l.pathOf(id), first)
	}

	// Only a file that fails twice counts as corrupt.
	second := l.verify(id, pace)
	if second == nil || stopped != nil {
		return stopped
	}
	if l.displaced(l.fs, id) && l.openSegmentMoved() {
		return nil // CheckDirectory reports it, once the log has left the moved files
	}
	if id.segment == 0 && !isShortage(second) {
		l.forgetDeletedBefore(id.snapshot)
	}

	l.mu.Lock()
	f, corrupt := &l.findings, false
	switch {
	case !l.holds(id) || f.isCorrupt(id): // removed or reported meanwhile
	case isShortage(first), isShortage(second):
		f.noteSuspect(id, needed)
	case id.segment == 0 && replaced != f.replaced: // this may have been the previous file of that name
		f.noteSuspect(id, needed)
	default:
		f.noteCorrupt(id, second)
		corrupt = true
	}
	l.mu.Unlock()

	if corrupt {
		c.Corrupt(l.pathOf(id), second)
	}
	return nil
}

// verify reads a whole file from the disk. pace may be nil.
func (l *Log) verify(id fileID, pace func(int) error) error {
	var end int64
	l.mu.Lock()
	if s := l.segmentAt(id.segment); s != nil {
		end = s.end
	}
	l.mu.Unlock()
	return l.reread(l.pathOf(id), pace, func(r io.ReaderAt, size int64) error {
		if id.segment == 0 {
			return checkFile(io.NewSectionReader(r, 0, size), id.snapshot, size)
		}
		return checkSegment(r, id.segment, size, end)
	})
}

// superseded reports whether a restart can do without a deleted file: a newer snapshot covers it, and
// it leaves no gap in the log.
func (l *Log) superseded(id fileID) bool {
	if id.segment > 1 {
		if _, err := l.fs.Stat(l.pathOf(fileID{segment: id.segment - 1})); !errors.Is(err, fs.ErrNotExist) {
			return false
		}
	}
	l.namesMu.Lock() // a cleanup job sees a new snapshot before publish has listed it
	defer l.namesMu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if id.segment == 0 {
		return id.snapshot < l.newestSnapshot()
	}
	return len(l.segments) > 0 && id.segment < l.segments[l.coveredSegments(l.newestSnapshot())].sequence
}

// forgetDeletedBefore unlists the snapshots before z that someone has purged, so that none of them is
// taken for z's fallback.
func (l *Log) forgetDeletedBefore(z zab.Zxid) {
	l.namesMu.Lock()
	defer l.namesMu.Unlock()
	names, err := l.fs.List(l.opts.SnapDir)
	if err != nil {
		return // a reader will find them missing
	}
	slices.Sort(names)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.snaps = slices.DeleteFunc(l.snaps, func(old zab.Zxid) bool {
		_, exists := slices.BinarySearch(names, snapshotName(old))
		return old < z && !exists && !slices.Contains(l.received, old)
	})
}

// isCorruption reports whether a file was read, and has the wrong contents.
func isCorruption(err error) bool {
	return errors.Is(err, ErrBadSnapshot) || errors.As(err, new(corruptionError))
}

// isShortage reports a lack of descriptors or memory, which says nothing about the file.
func isShortage(err error) bool {
	errno, ok := errors.AsType[syscall.Errno](err)
	if runtime.GOOS == "windows" {
		// Too many open files, not enough memory, out of memory, sharing violation, no system resources.
		if slices.Contains([]syscall.Errno{4, 8, 14, 32, 1450}, errno) {
			return true
		}
	}
	return ok && slices.Contains([]syscall.Errno{
		syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.ENOBUFS, syscall.EAGAIN,
	}, errno)
}

// reread passes a file to use as the disk has it, not as the page cache does. It opens the file by
// name, as a restart would. pace may be nil.
func (l *Log) reread(name string, pace func(int) error, use func(r io.ReaderAt, size int64) error) error {
	file, err := l.fs.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return err
	}
	if cached, ok := file.(interface{ Evict(upTo int64) }); ok {
		cached.Evict(size)
	}
	return use(pacedFile{file, pace}, size)
}

type pacedFile struct {
	file vfs.File
	pace func(int) error
}

func (f pacedFile) ReadAt(b []byte, off int64) (int, error) {
	if f.pace != nil {
		if err := f.pace(len(b)); err != nil {
			return 0, err
		}
	}
	return f.file.ReadAt(b, off)
}

// checkHeader reads and verifies the header of a segment of the given size.
func checkHeader(r io.ReaderAt, sequence uint64, size int64) (*header, error) {
	b := make([]byte, min(size, maxHeader))
	if n, err := r.ReadAt(b, 0); n < len(b) {
		return nil, err
	}
	h, err := decodeHeader(b)
	if err != nil || h.sequence != sequence {
		return nil, corruptionf("%v", errNoHeader)
	}
	return h, nil
}

// checkSegment verifies a segment of the given size, whose last complete block ends at end.
func checkSegment(r io.ReaderAt, sequence uint64, size, end int64) error {
	if size < end {
		return corruptionf("truncated by %d bytes", end-size)
	}
	h, err := checkHeader(r, sequence, end)
	if err != nil {
		return err
	}
	sc := newScanner(r, sequence, h.size, end, h.chain, nil)
	sc.needMark = true
	for valid := h.size; ; valid = sc.offset() {
		switch err := sc.next(new(record)); {
		case errors.Is(err, errEnd) && align(valid) == end:
			return nil
		case errors.Is(err, errEnd):
			return corruptionf("the records end at offset %d, before %d", valid, end)
		case err != nil:
			return fmt.Errorf("at offset %d: %w", sc.offset(), err)
		}
	}
}

// watchedSnapshot is a snapshot on its way to a reader that does not report back. It makes the file
// a suspect unless all of it has passed with the right checksum, because a receiver that meets a
// bad block hangs up.
type watchedSnapshot struct {
	io.ReadCloser
	log     *Log
	zxid    zab.Zxid
	left    int64 // bytes not yet read
	begun   bool
	crc     uint32 // of all bytes but the last four
	trailer []byte // the last four
}

func (w *watchedSnapshot) Read(b []byte) (int, error) {
	n, err := w.ReadCloser.Read(b)
	summed := min(int64(n), max(0, w.left-crcBytes))
	w.crc = crc32.Update(w.crc, castagnoli, b[:summed])
	w.trailer = append(w.trailer, b[summed:n]...)
	w.left, w.begun = w.left-int64(n), true
	return n, err
}

func (w *watchedSnapshot) Close() error {
	intact := len(w.trailer) == crcBytes && binary.LittleEndian.Uint32(w.trailer) == w.crc
	if !intact && (w.begun || w.left == 0) {
		w.log.suspect(fileID{snapshot: w.zxid}, nil)
	}
	return w.ReadCloser.Close()
}
