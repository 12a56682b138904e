package zkdata

import (
	"errors"
	"fmt"
)

var (
	// errDamaged reports that a file is corrupt.
	errDamaged = errors.New("corrupt")
	// errVersion reports that a file has an unknown format version.
	errVersion = errors.New("written by a newer ZooKeeper release than 3.9")
)

// fileError locates an error in a file.
type fileError struct {
	Path   string
	Offset int64 // in the uncompressed data
	Err    error
}

// Error implements error.
func (e *fileError) Error() string { return fmt.Sprintf("%s, byte %d: %v", e.Path, e.Offset, e.Err) }

// Unwrap returns the cause.
func (e *fileError) Unwrap() error { return e.Err }

func corruptf(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{errDamaged}, args...)...)
}
