package log

import "path"

// In a segment that is merely preallocated, every fsync also waits for the file system's journal,
// because blocks change from reserved to written. Zero-filling a segment in advance avoids that,
// but writes every byte twice. It therefore pays only while the log's blocks are small.
const (
	// fillBelow is the mean block size up to which segments are zero-filled.
	fillBelow = 16 << 10
	// fillPiece is how much is zero-filled at once. It is small so that neither a concurrent fsync of
	// the log nor a writer that needs the segment waits long.
	fillPiece = 256 << 10
	// firstBytes is how far a segment that should have been zero-filled grows before Prepare creates
	// one that is. The log then switches to it at once.
	firstBytes = 64 << 10
)

// Prepare creates the next segment once the current one is half full, and zero-fills it if that is
// worthwhile. One goroutine at a time may call it, concurrently with all other methods. Any error it
// returns is fatal.
func (l *Log) Prepare() error {
	var zeros []byte
	for {
		if done, err := l.prepareStep(&zeros); done || err != nil {
			return err
		}
	}
}

// PrepareDue reports whether Prepare has work to do.
func (l *Log) PrepareDue() bool {
	if !l.spareMu.TryLock() {
		return false // Prepare is at work
	}
	defer l.spareMu.Unlock()
	_, due := l.spareDue()
	return due
}

// spareDue returns the sequence number of the next segment, and whether it has yet to be created or
// zero-filled. The caller holds spareMu.
func (l *Log) spareDue() (sequence uint64, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fill, from := l.blockBytes < fillBelow, l.opts.SegmentBytes/2
	if fill && !l.current.filled {
		from = min(from, firstBytes)
	}
	return l.current.sequence + 1, l.current.end >= from && (l.spare == nil || fill && !l.filled.Load())
}

// prepareStep creates the spare segment or zero-fills one piece of it. The writer may take the
// segment between any two steps.
func (l *Log) prepareStep(zeros *[]byte) (done bool, err error) {
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	sequence, due := l.spareDue()
	switch {
	case !due || l.Err() != nil:
		return true, l.Err()
	case l.spare == nil:
		l.spare, err = l.createSegment(sequence)
		return err != nil, l.Err() // if the disk is still full later, Sync reports it
	case l.zeroed+fillPiece > l.opts.PreallocBytes:
		l.filled.Store(true)
		return true, nil
	case *zeros == nil:
		*zeros = make([]byte, fillPiece)
	}
	name := path.Join(l.opts.Dir, segmentName(sequence))
	switch _, err = l.spare.WriteAt(*zeros, l.zeroed); {
	case isFull(err): // not every file system reserves space; the segment is usable as it is
		return true, nil
	case err != nil:
		return true, l.fail("write", name, err)
	}
	if err = l.spare.Sync(); err != nil {
		return true, l.fail("sync", name, err)
	}
	l.zeroed += fillPiece
	return false, nil
}
