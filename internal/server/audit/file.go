package audit

import (
	"errors"
	"io"
	"os"
	"path/filepath"
)

// OpenFile opens the file at path for appending, or standard output if path is empty. It creates
// missing directories, and a new file when log rotation has moved the old one.
func OpenFile(path string) (io.WriteCloser, error) {
	if path == "" {
		return standardOutput{os.Stdout}, nil
	}
	f := &rotatedFile{path: path}
	if err := f.open(); err != nil {
		return nil, err
	}
	return f, nil
}

type standardOutput struct{ io.Writer }

// Close leaves standard output open, for it belongs to the process.
func (standardOutput) Close() error { return nil }

type rotatedFile struct {
	path string
	file *os.File // nil if it could not be reopened
}

func (f *rotatedFile) open() (err error) {
	if err = os.MkdirAll(filepath.Dir(f.path), 0o750); err == nil {
		f.file, err = os.OpenFile(f.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o640)
	}
	return err
}

// Write implements io.Writer. It checks for a rotation each time, because the old file may be
// compressed and deleted at once.
func (f *rotatedFile) Write(b []byte) (int, error) {
	if f.file != nil && f.moved() {
		_ = f.Close() // each Write has reported its own error
	}
	if f.file == nil {
		if err := f.open(); err != nil {
			return 0, err
		}
	}
	return f.file.Write(b)
}

func (f *rotatedFile) moved() bool {
	there, err := os.Stat(f.path)
	ours, ourErr := f.file.Stat()
	return errors.Join(err, ourErr) != nil || !os.SameFile(there, ours)
}

// Close implements io.Closer.
func (f *rotatedFile) Close() (err error) {
	if f.file != nil {
		err, f.file = f.file.Close(), nil
	}
	return err
}
