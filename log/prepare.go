package log

import "quoll/log/vfs"

// Prepare creates the next segment once the current one is half full. One goroutine at a time may
// call it, concurrently with all other methods. Any error it returns is fatal.
func (l *Log) Prepare() error {
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	if sequence, due := l.spareDue(); due && l.Err() == nil {
		l.spare, _ = l.createSegment(sequence, l.diskError) // if the disk is still full later, Sync reports it
	}
	return l.Err()
}

// ensureSpare creates the next segment, unless Prepare has and nobody has deleted it since. The
// caller holds spareMu. failed is as for createSegment.
func (l *Log) ensureSpare(sequence uint64, failed func(op, name string, err error) error) (err error) {
	if l.spare != nil {
		name := l.pathOf(fileID{segment: sequence})
		if !vfs.Displaced(l.fs, name, l.spare) || (vfs.Moved(l.fs, name, l.spare) && l.openSegmentMoved()) {
			return nil
		}
		_ = l.spare.Close() // holds no records
	}
	l.spare, err = l.createSegment(sequence, failed)
	return err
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

// spareDue returns the sequence number of the next segment, and whether it has yet to be created.
// The caller holds spareMu.
func (l *Log) spareDue() (sequence uint64, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current.sequence + 1, l.spare == nil && l.current.end >= l.opts.SegmentBytes/2
}
