package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"quoll/internal/data/layout"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/membership"
)

// Place locates the data of a server.
type Place struct {
	FS     vfs.FS // nil: the disk of the machine
	Dir    string // dataDir
	LogDir string // dataLogDir; empty: Dir
}

func (p *Place) options() log.Options {
	return log.Options{FS: cmp.Or(p.FS, vfs.OS()), Dir: cmp.Or(p.LogDir, p.Dir), SnapDir: p.Dir, Autocreate: true}
}

// ErrNoData reports that a directory holds neither snapshots nor a log.
var ErrNoData = errors.New("no Quoll data found")

// Store is a read-only view of a server's directories as they were when it was opened.
type Store struct {
	Recovery *log.Recovery
	Server   zab.ServerID // that wrote the log last
	// Refusal is the reason why a server would not start from these data, or why a run of an
	// archive is incomplete, or nil. Whatever is readable is still available.
	Refusal error

	log    *log.Log
	frozen *vfs.Overlay
	last   zab.Zxid
}

// Open reads the directories of a server, which may be running. Corrupt parts are left out and
// reported in Refusal.
func Open(p Place) (*Store, error) {
	opts := p.options()
	_, truncated := layout.Checked(opts.FS, opts.Dir)
	frozen, err := freeze(opts)
	if err != nil {
		return nil, err
	}
	opts.FS = frozen
	opts.Server, opts.Alone = owner(opts), true
	s := &Store{frozen: frozen, Server: opts.Server}
	found, err := open(opts)
	if err != nil {
		s.Refusal = err
		found, err = salvage(opts, err)
		if err != nil {
			frozen.Close()
			return nil, err
		}
	}
	s.Refusal = cmp.Or(truncated, s.Refusal)
	s.log, s.Recovery = found.log, found.recovery
	s.last = s.Recovery.State.History.Last()
	return s, nil
}

// Copy returns a disk that shows a server's directories as they are now and keeps all changes in
// memory. The caller closes it.
func Copy(p Place) (*vfs.Overlay, error) { return freeze(p.options()) }

// freeze is log.Freeze for directories that have data.
func freeze(opts log.Options) (*vfs.Overlay, error) {
	frozen, err := log.Freeze(opts)
	if err != nil {
		return nil, err
	}
	segments, err := log.Segments(frozen, opts.Dir)
	snaps, serr := log.SnapshotFiles(frozen, opts.SnapDir)
	err = errors.Join(err, serr)
	if err == nil && len(segments)+len(snaps) == 0 {
		err = fmt.Errorf("%w: no snapshot.* in %s and no log.* in %s; pass the zoo.cfg, or its dataDir and dataLogDir",
			ErrNoData, opts.SnapDir, opts.Dir)
	}
	if err != nil {
		frozen.Close()
		return nil, err
	}
	return frozen, nil
}

// owner returns the server that last wrote the log, or 1 if that is unknown.
func owner(opts log.Options) zab.ServerID { return cmp.Or(startup.Owner(opts), 1) }

// openedLog is a log that is open on a disk of its own.
type openedLog struct {
	log      *log.Log
	recovery *log.Recovery
}

// open opens a log as a server does, without a change to opts.FS.
func open(opts log.Options) (openedLog, error) {
	opts.FS = vfs.NewOverlay(opts.FS)
	l, r, err := log.Open(opts)
	return openedLog{l, r}, err
}

// Close releases the files.
func (s *Store) Close() {
	_ = s.log.Close() // its changes are in memory
	s.frozen.Close()
}

// Last returns the zxid of the last txn.
func (s *Store) Last() zab.Zxid { return s.last }

// First returns the oldest zxid that Tree can reach.
func (s *Store) First() zab.Zxid {
	if horizon := s.log.Horizon(); horizon == 0 {
		return 0
	}
	if snaps := s.log.Snapshots(); len(snaps) > 0 {
		return snaps[0]
	}
	return s.last
}

// Horizon returns the zxid after which Each has every txn.
func (s *Store) Horizon() zab.Zxid { return s.log.Horizon() }

// SnapshotFile is a snapshot in a data directory.
type SnapshotFile struct {
	Zxid  zab.Zxid
	Bytes int64
}

// Snapshots returns the snapshots of the history, oldest first.
func (s *Store) Snapshots() (all []SnapshotFile) {
	for _, z := range s.log.Snapshots() {
		f := SnapshotFile{Zxid: z}
		if r, size, err := s.log.OpenSnapshot(z); err == nil {
			f.Bytes = size
			_ = r.Close() // only read
		}
		all = append(all, f)
	}
	return all
}

// Each calls f with the txns of (from, to] in order. Their data are only valid during the call.
func (s *Store) Each(from, to zab.Zxid, f func(zab.Txn) error) error {
	return s.log.Read(from, to, func(txns []zab.Txn) error {
		for _, t := range txns {
			if err := f(t); err != nil {
				return err
			}
		}
		return nil
	})
}

// floor returns the last txn of the history that is not after z.
func (s *Store) floor(z zab.Zxid) (zab.Zxid, bool) {
	if z >= s.last {
		return s.last, true
	}
	return s.Recovery.State.History.Floor(z + 1)
}

// Tree returns the tree after the last txn that is not later than z.
func (s *Store) Tree(z zab.Zxid) (*tree.Tree, error) {
	to, ok := s.floor(z)
	var from zab.Zxid
	for _, snap := range s.log.Snapshots() {
		if snap <= to {
			from = snap
		}
	}
	if !ok || (from == 0 && s.log.Horizon() != 0) {
		return nil, fmt.Errorf("zxid %v: the oldest available tree is at %v", z, s.First())
	}
	t := tree.New(options())
	if from != 0 {
		err := s.log.ReadSnapshot(from, func(r io.Reader) (err error) { t, err = tree.Restore(options(), r); return err })
		if err != nil {
			return nil, err
		}
	}
	return t, s.replay(t, to)
}

func (s *Store) replay(t *tree.Tree, to zab.Zxid) error {
	var r tree.Result
	return s.Each(t.Applied(), to, func(txn zab.Txn) error { return apply(t, txn, &r) })
}

// apply is Tree.Apply with an error instead of a panic for a txn that does not fit.
func apply(t *tree.Tree, txn zab.Txn, r *tree.Result) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the log is inconsistent with the tree, and a server would stop here: %v", p)
		}
	}()
	t.Apply(txn, r)
	return nil
}

// options are those of a tree that is only read and copied.
func options() tree.Options { return tree.Options{Go: func(f func()) { go f() }} }

// Members returns the ensemble members that a tree lists, as zoo.cfg lines.
func Members(t *tree.Tree) []string {
	var members []string
	for line := range strings.Lines(string(membership.Shown(t.Membership()))) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "server.") {
			members = append(members, line)
		}
	}
	return members
}
