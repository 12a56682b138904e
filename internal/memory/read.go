package memory

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"quoll/internal/human"
)

// MaxInput is the size limit of a configuration file or a znode's data. It is the largest
// jute.maxbuffer.
const MaxInput = 64 << 20

// ReadAll is io.ReadAll, but fails if r has more than limit bytes. Until the end it holds no more
// than it has read.
func ReadAll(r io.Reader, limit int) ([]byte, error) {
	var chunks [][]byte
	for total := 0; total <= limit; {
		chunk, err := io.ReadAll(io.LimitReader(r, chunkBytes))
		if err != nil {
			return nil, err
		}
		chunks, total = append(chunks, chunk), total+len(chunk)
		if len(chunk) < chunkBytes && total <= limit {
			if total == 0 {
				return chunk, nil // empty but not nil, which would mean null data
			}
			return bytes.Join(chunks, nil), nil
		}
	}
	return nil, fmt.Errorf("the input is larger than the limit of %s", human.Bytes(int64(limit)))
}

const chunkBytes = 1 << 20

// ReadFile is os.ReadFile, but fails if the file is larger than MaxInput.
func ReadFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	text, err := ReadAll(f, MaxInput)
	if _, named := errors.AsType[*fs.PathError](err); err != nil && !named {
		err = &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return text, err
}
