package source

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/internal/data/zkdata"
	"quoll/internal/textfile"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
)

// Options control Open.
type Options struct {
	LogDir string         // overrides the log directory
	At     datadir.Moment // the moment that Load returns; zero: the end
	Stdin  io.Reader      // read if the name is Stdio
	Meter  *Meter         // may be nil
	// ZooKeeper reads only ZooKeeper's files in a directory, which also holds Quoll's after
	// an import in place.
	ZooKeeper bool
}

// Source is an open input. The embedded value is a *datadir.Store, *datadir.Snapshot,
// *datadir.Segment, *Archive or *ZooKeeper.
type Source struct {
	datadir.Source
	Location          // zero for a single file
	Zxid     zab.Zxid // of the moment that was asked for
}

// Open opens a zoo.cfg, a data directory, an archive, a file or standard input. A corrupt source
// opens if any of it can be read: Damage then reports the corruption, and Load fails.
func Open(ctx context.Context, name string, o Options) (*Source, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	o.Meter = cmp.Or(o.Meter, &Meter{})
	op := opener{Options: o, ctx: ctx, disk: o.Meter.FS(ctx, vfs.OS())}
	return Abandon(ctx, func() (*Source, error) { return op.open(name) })
}

// Load returns the tree at the moment that was asked for.
func (s *Source) Load() (*tree.Tree, error) {
	if err := s.Damage(); err != nil {
		return nil, s.Explain(err)
	}
	return s.Tree(s.Zxid)
}

// Explain adds a remedy for the operator to the error that Damage has returned.
func (s *Source) Explain(corruption error) error {
	switch _, theirs := s.Source.(*ZooKeeper); {
	case theirs || s.Dir == "":
		return corruption
	case errors.Is(corruption, log.ErrLogGone): // an old snapshot alone would pass for the current tree
		return fmt.Errorf("%w in %s: name the dataLogDir with --log-dir, or name a single snapshot file", log.ErrLogGone, s.LogDir)
	}
	if _, archive := s.Source.(*Archive); archive {
		return fmt.Errorf("the end of the archive is unreadable: %w; quoll inspect %s lists the moments that --to can restore",
			corruption, datadir.Quoted(s.Dir))
	}
	return fmt.Errorf("%w; quoll fsck %s reports what can be saved", corruption, datadir.Quoted(s.Dir))
}

type opener struct {
	Options
	ctx  context.Context
	disk vfs.FS
}

// headBytes is enough of a file to identify its format.
const headBytes = 32

// Formats, by the bytes that their files begin with.
const (
	quollMagic        = "quoll"
	zooKeeperLogMagic = "ZKLG"
	gzipMagic         = "\x1f\x8b"
)

func (o *opener) open(name string) (*Source, error) {
	if name == Stdio {
		return o.stream("standard input", o.Stdin)
	}
	info, err := os.Stat(name)
	if err != nil || info.IsDir() { // Locate knows a name that is not on the disk
		return o.directories(name)
	}
	if info.Mode().IsRegular() {
		first, herr := head(name)
		switch kind, _ := log.KindOf(o.disk, name); {
		case herr != nil:
			return nil, herr
		case kind != log.UnknownFile:
			return o.ours(datadir.Place{FS: o.disk, Dir: filepath.ToSlash(name), LogDir: o.LogDir})
		case bytes.HasPrefix(first, []byte(zooKeeperLogMagic)):
			return o.zooKeeperLog(name, info.Size())
		case !zkdata.BeginsSnapshot(first):
			s, derr := o.directories(name)
			misencoded := errors.Is(derr, textfile.ErrBinary) && meansConfig(name)
			if errors.Is(derr, errNoConfig) && !misencoded {
				derr = errFormat(name)
			}
			return s, derr
		}
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return o.stream(name, f)
}

func errFormat(name string) error {
	return fmt.Errorf("%s is not a backup, a snapshot, a log segment, or a zoo.cfg that sets dataDir", name)
}

// stream opens a file that can only be read once, or that is compressed.
func (o *opener) stream(name string, r io.Reader) (*Source, error) {
	if o.LogDir != "" {
		return nil, fmt.Errorf("%s is a file: --log-dir only applies to a data directory", name)
	}
	in := bufio.NewReader(o.Meter.reader(o.ctx, r))
	first, err := in.Peek(headBytes)
	if bytes.HasPrefix(first, []byte(gzipMagic)) {
		plain, gerr := gzip.NewReader(in)
		if gerr != nil {
			return nil, fmt.Errorf("%s: %w", name, gerr)
		}
		in = bufio.NewReader(plain)
		first, err = in.Peek(headBytes)
	}
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, fmt.Errorf("%s: %w", name, err)
	case len(first) == 0:
		return nil, fmt.Errorf("%s is empty", name)
	case zkdata.BeginsSnapshot(first):
		return o.zooKeeperSnapshot(name, in)
	case !bytes.HasPrefix(first, []byte(quollMagic)):
		return nil, fmt.Errorf("%s is not a backup, a snapshot or a Quoll log segment", name)
	}
	// A backup is verified against its size, so it is buffered. It is small next to its tree.
	memory, base := vfs.NewMem(), filepath.Base(name)
	f, err := memory.Create(base)
	if err == nil {
		_, err = io.Copy(io.NewOffsetWriter(f, 0), in)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return o.ours(datadir.Place{FS: memory, Dir: base})
}

// directories opens what a zoo.cfg or a directory leads to.
func (o *opener) directories(name string) (*Source, error) {
	l, err := Locate(name, o.LogDir)
	if err != nil && o.ZooKeeper && errors.Is(err, layout.ErrLogElsewhere) { // that is Quoll's log
		l, err = Locate(name, name)
	}
	if err == nil && l.Config != nil {
		err = l.Config.checkPaths()
	}
	if err != nil {
		return nil, err
	}
	if runs, _ := layout.Runs(o.disk, l.Dir); len(runs) > 0 && !o.ZooKeeper && (l.Config != nil || l.LogDir != l.Dir) {
		return nil, fmt.Errorf("%s holds an archive instead of a server's data: to read the archive, name only that directory", l.Dir)
	}
	var s *Source
	if !o.ZooKeeper {
		s, err = o.ours(datadir.Place{FS: o.disk, Dir: l.Dir, LogDir: l.LogDir})
	}
	if o.ZooKeeper || errors.Is(err, datadir.ErrNoData) {
		theirs, zerr := o.zooKeeperDirectories(l)
		if o.ZooKeeper || !errors.Is(zerr, zkdata.ErrNoData) {
			s, err = theirs, zerr
		}
	}
	if err != nil {
		return nil, err
	}
	s.Location = l
	return s, nil
}

// ours opens Quoll's own files.
func (o *opener) ours(p datadir.Place) (*Source, error) {
	at, z, err := datadir.Find(p, o.At)
	if err != nil {
		return nil, err
	}
	found, err := datadir.Look(at)
	if runs, _ := layout.Runs(p.FS, p.Dir); len(runs) > 0 && o.ctx.Err() == nil {
		found, err = &Archive{disk: p.FS, runs: runs, at: found, err: err}, nil
	}
	if errors.Is(err, log.ErrBadSnapshot) {
		err = fmt.Errorf("%w; use an intact copy of this backup, or another backup", err)
	}
	if err != nil {
		return nil, err
	}
	return &Source{Source: found, Zxid: min(z, found.Last())}, nil
}
