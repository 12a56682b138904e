package datadir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"runtime"
	"runtime/debug"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
)

// Saved describes a backup, or a directory that was restored from one.
type Saved struct {
	File   string // path of the snapshot file
	Zxid   zab.Zxid
	Znodes int
	Bytes  int64
	Digest uint64
}

// Save writes a tree to a backup file, which gets its name once it is durable and has been read
// back. An existing file is an error. If file is a directory, the backup gets a snapshot's name in
// it. Save consumes the tree: it needs the memory to verify the file. On vfs.OS, only the owner can
// read the file, because it holds session passwords and data that ACLs protect.
func Save(ctx context.Context, t *tree.Tree, disk vfs.FS, file string) (*Saved, error) {
	disk = vfs.Private(disk)
	saved := &Saved{File: file}
	saved.of(t)
	_, notDirectory := disk.List(file)
	if notDirectory == nil {
		file = path.Join(file, log.SnapshotName(t.Applied()))
	} else if _, err := disk.Stat(file); err == nil {
		return nil, fmt.Errorf("%s exists already: name another file, or a directory, in which each backup is named after its zxid", file)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	temporary := path.Join(path.Dir(file), log.TemporaryName(path.Base(file)))
	if err := removeIncomplete(disk, temporary); err != nil {
		return nil, err
	}
	var err error
	saved.Bytes, err = log.WriteSnapshotFile(disk, temporary, t.Applied(), interruptible(ctx, treeWriter(t)))
	if err != nil {
		return nil, err
	}
	*t = tree.Tree{}
	release()
	err = saved.verify(ctx, disk, temporary)
	if err == nil && notDirectory == nil {
		err = saved.chooseName(ctx, disk, file)
	}
	if err == nil {
		err = publish(disk, temporary, saved.File)
	}
	if err != nil {
		_ = disk.Remove(temporary)
		return nil, err
	}
	return saved, nil
}

// chooseName finds a name in a directory of backups. A backup of the same tree, as an idle server
// yields, is replaced, so that it does not look old to a retention job. Any other file is kept: it
// may be the backup of another history with the same zxid.
func (s *Saved) chooseName(ctx context.Context, disk vfs.FS, name string) error {
	for n := 1; ; n++ {
		s.File = name
		if n > 1 {
			s.File = fmt.Sprintf("%s.%d", name, n)
		}
		if _, err := disk.Stat(s.File); err != nil {
			return ignoring(err, fs.ErrNotExist)
		}
		release()
		if old, err := readTree(ctx, disk, s.File); ctx.Err() != nil || (err == nil && old.Digest() == s.Digest) {
			return context.Cause(ctx)
		}
	}
}

func (s *Saved) of(t *tree.Tree) {
	s.Zxid = t.Applied()
	s.Znodes = t.NodeCount() - 1
	s.Digest = t.Digest()
}

// removeIncomplete removes a file that an earlier attempt left incomplete.
func removeIncomplete(disk vfs.FS, temporary string) error {
	err := disk.Remove(temporary)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the temporary file of an interrupted command: %w", err)
	}
	return nil
}

// release frees the memory of a discarded tree for the next one.
func release() {
	runtime.GC()
	debug.FreeOSMemory()
}

// verify reads a file back as a server would, to the last znode.
func (s *Saved) verify(ctx context.Context, disk vfs.FS, name string) error {
	t, err := readTree(ctx, disk, name)
	read := Saved{File: s.File, Bytes: s.Bytes}
	if err == nil {
		read.of(t)
	}
	if err == nil && read != *s {
		err = fmt.Errorf("%d znodes at %v were written, and %d at %v can be read", s.Znodes, s.Zxid, read.Znodes, read.Zxid)
	}
	if err != nil && ctx.Err() == nil {
		err = fmt.Errorf("%s does not read back as it was written; check its disk: %w", name, err)
	}
	return err
}

// interruptible makes write fail once ctx ends.
func interruptible(ctx context.Context, write func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error {
		return write(writerFunc(func(b []byte) (int, error) {
			if err := context.Cause(ctx); err != nil {
				return 0, err
			}
			return w.Write(b)
		}))
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }
