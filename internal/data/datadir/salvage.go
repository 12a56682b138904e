package datadir

import (
	"errors"
	"fmt"
	"slices"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

// salvage opens what is left of a log that a server rejects for reason. Of all gap-free stretches
// that start at the beginning or at a snapshot, it picks the one that reaches the highest zxid.
func salvage(opts log.Options, reason error) (openedLog, error) {
	if !errors.As(reason, new(*log.CorruptError)) {
		return openedLog{}, reason // an I/O error, not corruption
	}
	opts.Alone = true // no other server is consulted
	opts.FS = vfs.NewOverlay(opts.FS)
	if err := log.Mark(opts.FS, opts.SnapDir, datafiles.Initialize); err != nil {
		return openedLog{}, err
	}
	var best openedLog
	err := best.tryBothSides(opts)
	if err == nil && best.log == nil {
		err = fmt.Errorf("%w; nothing in %s can be read", reason, opts.SnapDir)
	}
	if err != nil {
		best.close()
	}
	return best, err
}

// tryBothSides tries two candidates at each point of corruption: the log before it and the log after it.
// The last candidate is the snapshots without any log.
func (best *openedLog) tryBothSides(opts log.Options) error {
	for {
		corrupt, err := best.try(opts)
		if err != nil {
			return err
		}
		if corrupt != nil {
			before := opts
			before.FS = vfs.NewOverlay(opts.FS)
			err = discardFromCorruption(before, corrupt)
			if err == nil {
				_, err = best.try(before)
			}
			if err != nil {
				return err
			}
		}
		more, err := discardToCorruption(opts, corrupt)
		if err != nil || !more {
			return err
		}
	}
}

// try opens a log and keeps it if it reaches further than the best so far. If the log is rejected,
// it returns the reason.
func (best *openedLog) try(opts log.Options) (*log.CorruptError, error) {
	found, err := open(opts)
	var corrupt *log.CorruptError
	switch {
	case errors.As(err, &corrupt):
		return corrupt, nil
	case err != nil:
		return nil, err
	case found.last() == 0 || (best.log != nil && found.last() <= best.last()):
		found.close()
		return nil, nil
	}
	best.close()
	*best = found
	return nil, nil
}

func (o *openedLog) last() zab.Zxid { return o.recovery.State.History.Last() }

func (o *openedLog) close() {
	if o.log != nil {
		_ = o.log.Close() // its changes exist only in memory
	}
}

// discardFromCorruption discards the log from the corruption on.
func discardFromCorruption(opts log.Options, corrupt *log.CorruptError) error {
	all, err := log.Segments(opts.FS, opts.Dir)
	for _, name := range slices.Backward(all) {
		switch {
		case err != nil || name < corrupt.Segment:
			return err
		case name == corrupt.Segment && corrupt.Offset > 0:
			return cut(opts.FS, name, corrupt.Offset)
		}
		err = opts.FS.Remove(name)
	}
	return err
}

func cut(disk vfs.FS, name string, at int64) error {
	f, err := disk.OpenReadWrite(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Truncate(at)
}

// discardToCorruption discards the log up to the corruption, or all of it if there is none. It reports whether
// anything was discarded.
func discardToCorruption(opts log.Options, corrupt *log.CorruptError) (bool, error) {
	all, err := log.Segments(opts.FS, opts.Dir)
	for i, name := range all {
		if err != nil || (corrupt != nil && i > 0 && name > corrupt.Segment) {
			return true, err
		}
		err = opts.FS.Remove(name)
	}
	return len(all) > 0, err
}
