package zkdata

import (
	"errors"
	"fmt"
)

var (
	// ErrDamaged reports that a file is corrupt.
	ErrDamaged = errors.New("corrupt")
	// ErrVersion reports that a file has an unknown format version.
	ErrVersion = errors.New("written by a newer ZooKeeper release than 3.9")
)

// FileError locates an error in a file.
type FileError struct {
	Path   string
	Offset int64 // in the uncompressed data
	Err    error
}

// Error implements error.
func (e *FileError) Error() string { return fmt.Sprintf("%s, byte %d: %v", e.Path, e.Offset, e.Err) }

// Unwrap returns the cause.
func (e *FileError) Unwrap() error { return e.Err }

func corruptf(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrDamaged}, args...)...)
}
