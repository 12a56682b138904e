package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"quoll/internal/atomicfile"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
)

// Repair applies the report's remedy and returns the new paths of the quarantined files. The server
// must be stopped.
func (r *Report) Repair() (moved []string, err error) {
	if r.repair == nil {
		return nil, errors.New("this cannot be repaired automatically")
	}
	return r.repair()
}

// repair repairs a directory with a corrupt log, so that a sole voter starts from the last readable
// tree. While the repair is incomplete, a server refuses the directory and a rerun resumes with the
// same tree, because a partly moved log could yield a different one.
func repair(opts log.Options) (moved []string, err error) {
	release, err := startup.Lock(opts)
	if errors.Is(err, vfs.ErrLocked) {
		err = fmt.Errorf("a server is running in %s: stop it first", opts.SnapDir)
	}
	if err != nil {
		return nil, err
	}
	defer release()
	opts = startup.WithEvent(opts, startup.CorruptLog)
	if _, chosen := chosenTree(opts); !chosen {
		err = snapshotLastTree(opts)
		if err != nil {
			return nil, err
		}
	}
	moved, err = quarantineNewestCorrupt(opts)
	if err != nil {
		return moved, err
	}
	segments, err := log.Segments(opts.FS, opts.Dir)
	for _, name := range segments {
		to, aerr := opts.Aside(opts.Dir, path.Base(name))
		if aerr != nil {
			return moved, aerr
		}
		moved = append(moved, to)
	}
	if err == nil {
		err = log.Mark(opts.FS, opts.SnapDir, datafiles.Initialize)
	}
	if err == nil {
		err = removeRepairMarker(opts)
	}
	return moved, err
}

// quarantineNewestCorrupt quarantines the corrupt snapshots that are newer than the newest valid
// one, as the next start would.
func quarantineNewestCorrupt(opts log.Options) (moved []string, err error) {
	names, err := log.SnapshotFiles(opts.FS, opts.SnapDir)
	for _, name := range slices.Backward(names) {
		_, err = log.ReadSnapshotFile(opts.FS, name, func(r io.Reader) error {
			_, failure := io.Copy(io.Discard, r)
			return failure
		})
		if !errors.Is(err, log.ErrBadSnapshot) {
			break
		}
		var to string
		to, err = opts.Aside(opts.SnapDir, path.Base(name))
		if err != nil {
			break
		}
		moved = append(moved, to)
	}
	return moved, err
}

// snapshotLastTree writes a snapshot of the last readable tree. The marker is written first: the new snapshot
// could make more of the log readable, so a different tree would be chosen after a crash.
func snapshotLastTree(opts log.Options) error {
	if err := removeRepairMarker(opts); err != nil {
		return err
	}
	t, err := lastTree(opts)
	if err != nil {
		return err
	}
	if err := log.ReplaceFile(opts.FS, opts.SnapDir, datafiles.Repairing, []byte(repairMarker(t))); err != nil {
		return err
	}
	return ensureSnapshot(opts, t)
}

// repairMarker returns the content of the repair marker for the chosen tree: its snapshot name and
// digest.
func repairMarker(t *tree.Tree) string {
	return fmt.Sprintf("%s %016x", log.SnapshotName(t.Applied()), t.Digest())
}

// removeRepairMarker removes the repair marker, if there is one.
func removeRepairMarker(opts log.Options) error {
	if err := opts.FS.Remove(path.Join(opts.SnapDir, datafiles.Repairing)); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	return opts.FS.SyncDir(opts.SnapDir)
}

// chosenTree returns the zxid of the tree that an interrupted repair chose, provided that its
// snapshot is valid.
func chosenTree(opts log.Options) (zab.Zxid, bool) {
	f, err := opts.FS.Open(path.Join(opts.SnapDir, datafiles.Repairing))
	if err != nil {
		return 0, false
	}
	defer f.Close()
	b := make([]byte, len(log.SnapshotName(0))+17)
	_, err = f.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, false
	}
	name, _, _ := strings.Cut(string(b), " ")
	t, err := ReadBackup(opts.FS, path.Join(opts.SnapDir, path.Base(name)))
	if err != nil || repairMarker(t) != string(b) {
		return 0, false
	}
	return t.Applied(), true
}

// lastTree returns the newest tree that can be read.
func lastTree(opts log.Options) (*tree.Tree, error) {
	s, err := Open(Place{FS: opts.FS, Dir: opts.SnapDir, LogDir: opts.Dir})
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return s.Tree(s.last)
}

// ensureSnapshot writes the tree as a snapshot in the directory, unless a valid one already exists at its
// zxid.
func ensureSnapshot(opts log.Options, t *tree.Tree) error {
	name := log.SnapshotName(t.Applied())
	have, err := ReadBackup(opts.FS, path.Join(opts.SnapDir, name))
	switch {
	case err == nil && have.Digest() == t.Digest():
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		if _, err := opts.Aside(opts.SnapDir, name); err != nil {
			return err
		}
	}
	temporary := path.Join(opts.SnapDir, log.TemporaryName("fsck."+name))
	if err := removeIncomplete(opts.FS, temporary); err != nil {
		return err
	}
	if _, err := log.WriteSnapshotFile(opts.FS, temporary, t.Applied(), treeWriter(t)); err != nil {
		return err
	}
	return publish(opts.FS, temporary, path.Join(opts.SnapDir, name))
}

// publish renames a synced file to its final name.
func publish(disk vfs.FS, temporary, name string) error {
	if err := atomicfile.Publish(disk, temporary, name); err != nil {
		return fmt.Errorf("rename %s to %s: %w", temporary, name, err)
	}
	return nil
}

// treeWriter returns a function that serializes t, which must not be modified concurrently.
func treeWriter(t *tree.Tree) func(io.Writer) error {
	return func(w io.Writer) error {
		v := t.Freeze()
		defer v.Release()
		return v.Write(w)
	}
}

// Quoted quotes a path for the shell, if necessary.
func Quoted(name string) string {
	if name != "" && !strings.ContainsFunc(name, func(r rune) bool {
		return !strings.ContainsRune("/._-+,:@%", r) && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	}) {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}
