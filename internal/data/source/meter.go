package source

import (
	"context"
	"io"
	"sync/atomic"

	"quoll/log/vfs"
)

// Meter counts the bytes that a tool reads and writes, and fails its I/O once ctx ends.
type Meter struct {
	Read, Written atomic.Int64
}

// FS returns a metered view of disk. Removing and renaming still work after ctx ends, so that an
// interrupted tool can clean up.
func (m *Meter) FS(ctx context.Context, disk vfs.FS) vfs.FS { return meteredFS{disk, ctx, m} }

type meteredFS struct {
	vfs.FS
	ctx   context.Context
	meter *Meter
}

func (d meteredFS) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return meteredFile{f, d.ctx, d.meter}, nil
}

func (d meteredFS) Open(name string) (vfs.File, error)   { return d.wrap(d.FS.Open(name)) }
func (d meteredFS) Create(name string) (vfs.File, error) { return d.wrap(d.FS.Create(name)) }
func (d meteredFS) OpenReadWrite(name string) (vfs.File, error) {
	return d.wrap(d.FS.OpenReadWrite(name))
}

type meteredFile struct {
	vfs.File
	ctx   context.Context
	meter *Meter
}

func (f meteredFile) ReadAt(b []byte, at int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := f.File.ReadAt(b, at)
	f.meter.Read.Add(int64(n))
	return n, err
}

func (f meteredFile) WriteAt(b []byte, at int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := f.File.WriteAt(b, at)
	f.meter.Written.Add(int64(n))
	return n, err
}

// reader returns a metered view of r.
func (m *Meter) reader(ctx context.Context, r io.Reader) io.Reader { return meteredReader{r, ctx, m} }

type meteredReader struct {
	r     io.Reader
	ctx   context.Context
	meter *Meter
}

func (r meteredReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := r.r.Read(b)
	r.meter.Read.Add(int64(n))
	return n, err
}

// Abandon runs f, but returns as soon as ctx ends. It is for I/O that cannot be interrupted, such
// as reading from a pipe. f must not change anything that outlives the process.
func Abandon[T any](ctx context.Context, f func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := f()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		var none T
		return none, ctx.Err()
	}
}
