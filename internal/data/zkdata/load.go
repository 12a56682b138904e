package zkdata

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"quoll/transport/wire"
	"quoll/zab"
)

// LoadOptions control Load.
type LoadOptions struct {
	// Gaps continues after missing txns, as ZooKeeper silently does.
	Gaps bool
	// To is the last txn to replay; 0 replays all.
	To Zxid
	// BytesRead, if set, counts the bytes read so far, for a progress display.
	BytesRead *atomic.Int64
}

// Report describes what Load read.
type Report struct {
	Snapshot string   // path; "": there was none, and the logs have everything
	Skipped  []string // newer snapshots that are corrupt, and why: the logs replace them
	Logs     int      // that were read
	Txns     int      // that were replayed
	Torn     string   // the log that ended in the middle of a txn, as when its server was killed; or ""
	Gap      string   // where txns are missing; or ""

	Digests  int      // txns after which the tree had the digest that ZooKeeper wrote
	Mismatch Zxid     // the txn since which the digest has differed; or 0
	Orphans  int      // ephemerals that no session owns: gone, as when ZooKeeper starts
	Locked   []string // znodes whose ACL ZooKeeper has lost
	Adopted  int      // znodes with a TTL in ZooKeeper 3.5.3's encoding
	Epoch    uint32   // of the last txn
}

// lostACL stands in for an ACL that is in no file. ZooKeeper, at least 3.5, can lose an ACL that
// was new when a snapshot began, and then does not respond to requests for the znode. With lostACL,
// the superuser can access the znode and set a new ACL.
var lostACL = wire.AppendACLs(nil, []wire.ACL{{Perms: wire.PermAll, Scheme: zab.SchemeSuper, ID: "lost"}})

// ErrGap reports that txns are missing from the logs.
var ErrGap = errors.New("txns are missing")

// Load returns the tree that ZooKeeper would serve if it started from the files.
func Load(ctx context.Context, f *Files, o LoadOptions) (*Tree, *Report, error) {
	l := loader{ctx: ctx, files: f, options: o, report: &Report{}}
	if err := l.readSnapshot(); err != nil {
		return nil, nil, err
	}
	if err := l.replay(); err != nil {
		return nil, nil, err
	}
	if err := l.finish(); err != nil {
		return nil, nil, err
	}
	return l.tree, l.report, nil
}

// LoadSnapshot returns the tree that ZooKeeper would serve if it started from this snapshot alone.
// It needs no file name: the compression is detected, and Last is the highest zxid in the file.
func LoadSnapshot(r io.Reader) (*Tree, *Report, error) {
	in := bufio.NewReader(r)
	head, _ := in.Peek(len(snappyMagic)) // the next read repeats any error
	t, err := readSnapshot("snapshot"+packing(head), 0, in)
	if err != nil {
		return nil, nil, err
	}
	t.Last = max(t.end.zxid, t.Newest())
	l := loader{report: &Report{}, tree: t}
	return t, l.report, l.finish()
}

type loader struct {
	ctx     context.Context
	files   *Files
	options LoadOptions
	report  *Report
	tree    *Tree

	lastDigestZxid    Zxid // the last txn that has a digest, if the snapshot has none
	lastDigestMatched bool // whether that digest matched the tree
}

// interruptible is a reader that fails once its context ends.
type interruptible struct {
	ctx context.Context
	io.Reader
	count *atomic.Int64 // may be nil
}

func (r interruptible) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := r.Reader.Read(b)
	if r.count != nil {
		r.count.Add(int64(n))
	}
	return n, err
}

// open opens a file for reading only.
func (l *loader) open(path string) (io.Reader, func(), error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, nil, err
	}
	return interruptible{l.ctx, file, l.options.BytesRead}, func() { _ = file.Close() }, nil
}

// readSnapshot loads the newest intact snapshot.
func (l *loader) readSnapshot() error {
	for _, file := range slices.Backward(l.files.Snapshots) {
		if l.options.To != 0 && file.Zxid > l.options.To {
			continue
		}
		r, done, err := l.open(file.Path)
		if err != nil {
			return err
		}
		l.tree, err = ReadSnapshot(file.Path, r)
		done()
		if err == nil {
			l.report.Snapshot = file.Path
			if end := &l.tree.end; end.written && end.zxid == l.tree.Last && end.zxid != 0 {
				l.checkDigest(end.digest)
			}
			return nil
		}
		if !errors.Is(err, errDamaged) {
			return err
		}
		l.report.Skipped = append(l.report.Skipped, err.Error())
	}
	if len(l.files.Logs) > 0 && Zxid(0).precedes(l.files.Logs[0].Zxid) {
		l.tree = New()
		return nil
	}
	if len(l.report.Skipped) > 0 {
		return fmt.Errorf("no snapshot in %s is intact (%s): import the data of another server of the ensemble",
			l.files.SnapDir, l.report.Skipped[0])
	}
	return fmt.Errorf("there is no snapshot in %s, and the logs in %s do not begin with the first txn: name the dataDir of its zoo.cfg,"+
		" or import the data of another server of the ensemble", l.files.SnapDir, l.files.LogDir)
}

// replay applies the txns that the logs have after the snapshot.
func (l *loader) replay() error {
	logs := l.files.Logs
	// Start with the last log that begins at or before the next txn; earlier logs are not needed.
	if i := slices.IndexFunc(logs, func(f File) bool { return f.Zxid > l.tree.Last+1 }); i > 1 {
		logs = logs[i-1:]
	} else if i < 0 && len(logs) > 1 {
		logs = logs[len(logs)-1:]
	}
	for _, file := range logs {
		if l.options.To != 0 && file.Zxid > l.options.To {
			break
		}
		l.report.Logs++
		if err := l.readLiveLog(file); err != nil {
			return err
		}
	}
	return nil
}

// readLiveLog reads a log that ZooKeeper may be writing. A read that overlaps a write can return
// the padding where a txn begins, followed by the rest of that txn. Corruption therefore counts
// only if a second read finds it at the same offset.
func (l *loader) readLiveLog(file File) error {
	for suspect := int64(-1); ; {
		err := l.readLog(file) // skips the txns that were already applied
		failure, ok := errors.AsType[*fileError](err)
		if !ok || failure.Offset == suspect {
			return err
		}
		suspect = failure.Offset
	}
}

func (l *loader) readLog(file File) error {
	r, done, err := l.open(file.Path)
	if err != nil {
		return err
	}
	defer done()
	log := NewLogReader(r)
	for {
		txn, err := log.Next()
		switch {
		case errors.Is(err, io.EOF):
			if log.isTorn() {
				l.report.Torn = file.Path
			}
			return nil
		case err != nil && (errors.Is(err, errDamaged) || errors.Is(err, errVersion)):
			return fmt.Errorf("%w; the last good txn is %v: import the data of another server of the ensemble, or of a copy"+
				" from which you have removed everything after it, which loses those txns", &fileError{Path: file.Path, Offset: log.Offset(), Err: err}, l.tree.Last)
		case err != nil:
			return err
		case txn.Zxid <= l.tree.Last:
			continue
		case l.options.To != 0 && txn.Zxid > l.options.To:
			return nil
		}
		if !l.tree.Last.precedes(txn.Zxid) && l.report.Gap == "" {
			l.report.Gap = fmt.Sprintf("between %v and %v, where %s continues", l.tree.Last, txn.Zxid, filepath.Base(file.Path))
			if !l.options.Gaps {
				return fmt.Errorf("%w %s", ErrGap, l.report.Gap)
			}
		}
		if err := l.tree.Apply(txn); err != nil {
			return err
		}
		l.report.Txns++
		l.compare(txn)
	}
}

// compare checks the tree against a txn's digest, once replay has passed every txn that the fuzzy
// snapshot may contain. A snapshot without a digest does not record that point, so only the last
// txn's digest counts then.
func (l *loader) compare(txn *Txn) {
	end := &l.tree.end
	switch {
	case end.written && end.zxid == txn.Zxid:
		l.checkDigest(end.digest)
	case txn.TreeDigest == 0:
	case !end.written:
		l.lastDigestMatched = l.tree.hasDigest(txn.TreeDigest)
		l.lastDigestZxid = txn.Zxid
	case txn.Zxid > end.zxid:
		l.checkDigest(txn.TreeDigest)
	}
}

// checkDigest records whether the tree has the given digest. A digest covers the whole tree, so a
// match clears earlier mismatches. Those can occur because a snapshot may hold half of the txn that
// follows its recorded end.
func (l *loader) checkDigest(digest uint64) {
	switch {
	case l.tree.hasDigest(digest):
		l.report.Digests++
		l.report.Mismatch = 0
	case l.report.Mismatch == 0:
		l.report.Mismatch = l.tree.Last
	}
}

// finish does what ZooKeeper does between loading its data and serving clients.
func (l *loader) finish() error {
	t, r := l.tree, l.report
	r.Epoch = t.Last.Epoch()
	switch {
	case l.lastDigestZxid == 0:
	case l.lastDigestMatched:
		r.Digests++
	default:
		r.Mismatch = l.lastDigestZxid
	}
	if !t.arena.Room() {
		return errTooLarge
	}
	t.complete()
	for id := uint32(1); id < t.nodes.Len(); id++ {
		if n := t.at(id); n.acl == 0 && (n.parent != 0 || id == rootID) {
			n.acl = t.lists.add(lostACL)
			r.Locked = append(r.Locked, string(t.pathOf(id)))
		}
	}
	for owner, ids := range t.owned {
		if _, alive := t.sessions[owner]; alive {
			continue
		}
		if ttl := owner - OwnerContainer; ttl > 0 && ttl <= maxTTL {
			r.Adopted += len(ids)
			for id := range ids {
				t.at(id).owner = ownerTTL | ttl
			}
			delete(t.owned, owner)
			continue
		}
		r.Orphans += t.CloseSession(owner)
	}
	t.countQuotas()
	return nil
}
