package startup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"quoll/internal/atomicfile"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/lineage"
)

func parseSeedName(name string) (zab.Epoch, bool) {
	number, ok := strings.CutPrefix(name, datafiles.SeedPrefix)
	e, err := strconv.ParseUint(number, 10, zab.EpochBits)
	if !ok || err != nil {
		return 0, false
	}
	return zab.Epoch(e), true
}

func (l listing) seed() (file string, epoch zab.Epoch, ok bool) {
	for name, at := range l {
		epoch, ok = parseSeedName(name)
		if ok {
			return at, epoch, true
		}
	}
	return "", 0, false
}

// ensembleFiles returns the files that describe the ensemble which the data has belonged to.
func ensembleFiles() []string {
	return []string{datafiles.ServerList, datafiles.Quarantined, datafiles.LastServers}
}

// Install makes content the only data in the directories, as the seed of a new history. The content's
// own zxid is ignored. Data that is already there is quarantined if replace is true; otherwise the
// error matches log.ErrHoldsData. Install returns the new paths of the quarantined files.
//
// If it is interrupted, the directories keep their old data, or the next start or the next Install
// completes the replacement.
func Install(ctx context.Context, o log.Options, seed Seed, content *tree.Content, replace bool) (moved []string, err error) {
	return lockAndInstall(ctx, o, seed, replace, func(w io.Writer) error { return writeVerified(seed, content, w) })
}

// InstallConverted is Install for a migration, during which writes are paused. It replaces existing
// data, and checks the content without building a tree from the result. The server does that next, and
// until a leader has accepted it, the host can return to ZooKeeper's untouched files. unsorted yields
// the content's znodes with siblings in any order.
func InstallConverted(ctx context.Context, o log.Options, seed Seed, content *tree.Content, unsorted iter.Seq[*tree.Znode]) error {
	_, err := lockAndInstall(ctx, o, seed, true, func(w io.Writer) error { return seed.write(content, unsorted, w) })
	return err
}

func lockAndInstall(ctx context.Context, o log.Options, seed Seed, replace bool, write func(io.Writer) error) (moved []string, err error) {
	o = withDefaults(o)
	err = seed.Check()
	if err != nil {
		return nil, err
	}
	for _, dir := range directories(o) {
		err = errors.Join(o.FS.MkdirAll(dir), o.FS.SyncDir(path.Dir(dir)))
		if err != nil {
			return nil, fmt.Errorf("create directory %s: %w", dir, err)
		}
	}
	unlock, err := Lock(o)
	if err != nil {
		return nil, err
	}
	defer unlock()
	moved, err = finishInstall(o)
	if err != nil {
		return moved, err
	}
	there, err := dataFiles(o)
	if err != nil {
		return moved, err
	}
	repeated := slices.Equal(there, []string{path.Join(o.SnapDir, log.SnapshotName(seed.Position))})
	if len(there) > 0 && !repeated && !replace {
		return moved, fmt.Errorf("%w: %s", log.ErrHoldsData, there[0])
	}
	more, err := install(ctx, o, seed, write)
	return append(moved, more...), err
}

// HoldsData reports whether the directories hold a log, a snapshot or an interrupted Install.
func HoldsData(o log.Options) (bool, error) {
	o = withDefaults(o)
	names, err := list(o)
	if _, _, installing := names.seed(); installing || err != nil {
		return installing, err
	}
	for _, dir := range directories(o) {
		there, failed := dataFiles(log.Options{FS: o.FS, Dir: dir, SnapDir: dir})
		if len(there) > 0 || (failed != nil && !errors.Is(failed, fs.ErrNotExist)) {
			return len(there) > 0, failed
		}
	}
	return false, nil
}

// confirmStart runs Decide on data that a tool has just installed, so that the tool fails if a
// server would refuse it.
func confirmStart(o log.Options) error {
	in, err := glance(&Options{Log: o})
	if err != nil {
		return err
	}
	return in.Refusal(o.SnapDir)
}

// dataFiles returns the paths of all snapshots and segments. Segments in the data directory are
// included when the log directory is another one, because they would be mistaken for the log.
func dataFiles(o log.Options) ([]string, error) {
	var all []string
	for _, dir := range directories(o) {
		segments, err := log.Segments(o.FS, dir)
		if err != nil {
			return nil, err
		}
		all = append(all, segments...)
	}
	snapshots, err := log.SnapshotFiles(o.FS, o.SnapDir)
	return append(snapshots, all...), err
}

// install is Install for a caller that holds the lock.
func install(ctx context.Context, o log.Options, seed Seed, write func(io.Writer) error) ([]string, error) {
	if err := errors.Join(seed.Check(), o.FS.MkdirAll(o.Dir)); err != nil {
		return nil, err
	}
	temporary := log.TemporaryName("seed")
	if err := remove(o, temporary); err != nil {
		return nil, err
	}
	file := path.Join(o.SnapDir, temporary)
	_, err := log.WriteSnapshotFile(o.FS, file, seed.Position, func(w io.Writer) error { return write(interruptible{ctx, w}) })
	if err == nil {
		_, err = log.CheckSnapshotFile(o.FS, file)
		err = errors.Join(err, ctx.Err())
	}
	if err != nil {
		return nil, errors.Join(err, remove(o, temporary))
	}
	epoch := max(seed.Epoch, seed.Position.Epoch())
	committed := path.Join(o.SnapDir, datafiles.SeedPrefix+strconv.Itoa(int(epoch)))
	if err := atomicfile.Publish(o.FS, file, committed); err != nil {
		return nil, err
	}
	return rollForward(o, committed, epoch, seed.Position)
}

// writeVerified writes the seed to w, and verifies it by building a tree from the same bytes.
func writeVerified(seed Seed, c *tree.Content, w io.Writer) error {
	from, to := io.Pipe()
	var encoding sync.WaitGroup
	encoding.Go(func() { to.CloseWithError(seed.write(c, nil, to)) })
	t, err := loadTree(tree.Options{Go: func(f func()) { go f() }}, func(restore func(io.Reader) error) error {
		return restore(io.TeeReader(from, w))
	})
	from.CloseWithError(err)
	encoding.Wait()
	if err != nil {
		return err
	}
	if _, ok := lineage.ParseOrigin(t.Membership()); !ok {
		return errors.New("the tree has no " + configPath)
	}
	return nil
}

// CompleteInstall completes an interrupted Install, if there is one. No server may be running.
func CompleteInstall(o log.Options) error {
	_, err := finishInstall(withDefaults(o))
	return err
}

// finishInstall rolls a committed seed forward, if there is one. Each step can be repeated.
func finishInstall(o log.Options) ([]string, error) {
	names, err := list(o)
	file, epoch, ok := names.seed()
	if err != nil || !ok {
		return nil, err
	}
	z, err := log.CheckSnapshotFile(o.FS, file)
	if err != nil {
		return nil, err
	}
	return rollForward(o, file, epoch, z)
}

// rollForward replaces all data with the committed seed in file, which holds the state at z.
func rollForward(o log.Options, file string, epoch zab.Epoch, z zab.Zxid) (moved []string, err error) {
	names, err := list(o)
	err = errors.Join(err, o.FS.MkdirAll(o.Dir))
	if err != nil {
		return nil, err
	}
	there, err := dataFiles(o)
	if err == nil && names.has(datafiles.Migration) {
		err = forgetConversion(o)
	}
	if err != nil {
		return nil, err
	}
	o = WithEvent(o, Replaced)
	for _, name := range there {
		to, failed := o.Aside(path.Dir(name), path.Base(name))
		if failed != nil {
			return moved, failed
		}
		moved = append(moved, to)
	}
	err = remove(o, datafiles.OfHistory()...)
	if err == nil {
		err = log.ReplaceFile(o.FS, o.SnapDir, datafiles.Initialize, fmt.Appendf(nil, minEpochFormat, epoch))
	}
	if err == nil {
		err = atomicfile.Publish(o.FS, file, path.Join(o.SnapDir, log.SnapshotName(z)))
	}
	return moved, err
}

// interruptible is a writer that fails once its context has ended.
type interruptible struct {
	ctx context.Context
	w   io.Writer
}

func (w interruptible) Write(b []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	return w.w.Write(b)
}
