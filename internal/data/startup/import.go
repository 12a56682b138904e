package startup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"quoll/internal/data/zkdata"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/lineage"
)

// Import describes one host's copy of a ZooKeeper history. Hosts with the same Voters get the same
// token, so each host of an ensemble can convert its own files.
type Import struct {
	SnapDir string `json:"snapshots"` // ZooKeeper's version-2 directories; empty for a single file
	LogDir  string `json:"log"`
	Voters  string `json:"voters"`

	Last          zkdata.Zxid `json:"last"`
	CurrentEpoch  uint32      `json:"currentEpoch"`
	AcceptedEpoch uint32      `json:"acceptedEpoch"`
}

// Position returns the zxid of the converted tree. It is higher than any that a client has seen, and
// keeps the order of ZooKeeper's elections: current epoch first, then last zxid.
//
// Hosts whose current epoch has no txn yet can still differ, because some ZooKeeper releases enter an
// epoch before its history is durable (ZOOKEEPER-4643). They get the last positions of the previous
// epoch, ranked by the epoch of their last txn and the low bits of its counter.
func (i *Import) Position() zab.Zxid {
	const rankBits, oldest = 24, 16
	at := uint64(i.Last)
	if i.CurrentEpoch > i.Last.Epoch() {
		age := uint64(min(i.CurrentEpoch-i.Last.Epoch(), oldest))
		at = uint64(i.CurrentEpoch)<<32 - age<<rankBits + at%(1<<rankBits)
	}
	return zab.Zxid(at) + zab.MakeZxid(1, 1)
}

// Promise returns AcceptedEpoch as a Quoll epoch. One of those covers the zxids of 256 of ZooKeeper's.
func (i *Import) Promise() zab.Epoch { return zab.Epoch(i.AcceptedEpoch>>8 + 1) }

// Seed returns the seed of the new history.
func (i *Import) Seed() Seed {
	return Seed{
		Token: lineage.Token([]byte("import"), []byte(i.Voters)), Position: i.Position(),
		Epoch: max(i.Promise(), i.Position().Epoch()),
	}
}

// ReadEpochs reads the epochs from SnapDir. A standalone ZooKeeper has none.
func (i *Import) ReadEpochs(disk vfs.FS) error {
	for name, epoch := range map[string]*uint32{"currentEpoch": &i.CurrentEpoch, "acceptedEpoch": &i.AcceptedEpoch} {
		text, err := readSmallFile(disk, path.Join(i.SnapDir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		n, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 31)
		if err != nil {
			return fmt.Errorf("%s holds %.20q instead of an epoch, so it is unknown how recent these data are: "+
				"import those of another server of the ensemble", path.Join(i.SnapDir, name), text)
		}
		*epoch = uint32(n)
	}
	return nil
}

// Install writes content as the seed of a new history, and records where it came from.
func (i *Import) Install(ctx context.Context, o log.Options, content *tree.Content, replace bool) (moved []string, err error) {
	o = withDefaults(o)
	seed := i.Seed()
	seed.Epoch = max(seed.Epoch, HighestEpoch(o))
	moved, err = Install(ctx, o, seed, content, replace)
	if err != nil {
		return moved, err
	}
	text, err := json.MarshalIndent(i, "", "  ")
	if err != nil {
		return moved, err
	}
	err = log.ReplaceFile(o.FS, o.SnapDir, datafiles.Imported, append(text, '\n'))
	if err != nil {
		return moved, err
	}
	return moved, confirmStart(o)
}

// overtaken returns an error if the data come from an import and ZooKeeper's files have advanced
// since, and whether the data are still exactly that import. Files that are gone or unreadable
// prove nothing.
func overtaken(o log.Options) (untouched bool, err error) {
	var then Import
	text, _ := readSmallFile(o.FS, path.Join(o.SnapDir, datafiles.Imported))
	if json.Unmarshal(text, &then) != nil || then.SnapDir == "" {
		return false, nil
	}
	now := then
	_ = now.ReadEpochs(o.FS)
	now.Last = lastOfZooKeeper(o.FS, now.SnapDir, now.LogDir)
	if now.Last <= then.Last && now.CurrentEpoch <= max(then.CurrentEpoch, then.Last.Epoch()) {
		return false, nil
	}
	return endsAt(o, then.Position()), fmt.Errorf("%s was imported at ZooKeeper's txn %v in epoch %d, but the files in %s have since reached %v in epoch %d",
		o.SnapDir, then.Last, then.CurrentEpoch, now.SnapDir, now.Last, now.CurrentEpoch)
}

// staleImport returns an error if serving the data would ignore writes that ZooKeeper has made since
// the import, and importing again would lose nothing.
func staleImport(o log.Options) error {
	if untouched, err := overtaken(o); untouched {
		return fmt.Errorf("%w: stop ZooKeeper and run `quoll import --aside` again; or remove %s to start without those writes, which loses them",
			err, path.Join(o.SnapDir, datafiles.Imported))
	}
	return nil
}

// endsAt reports whether z is the newest snapshot and the log holds no txn after it. A segment that
// Precheck leaves unread may hold one.
func endsAt(o log.Options, z zab.Zxid) bool {
	snapshots, _ := log.SnapshotFiles(o.FS, o.SnapDir) // an unreadable directory fails when the log is opened
	if len(snapshots) == 0 || path.Base(snapshots[len(snapshots)-1]) != log.SnapshotName(z) {
		return false
	}
	segments, _ := log.Segments(o.FS, o.Dir)
	return !slices.ContainsFunc(segments, func(name string) bool {
		_, err := log.ReadSegmentFile(o.FS, name, func(r zab.Record) error {
			if r.Zxid > z {
				return io.EOF
			}
			return nil
		})
		return errors.Is(err, io.EOF) || errors.Is(err, errUnread)
	})
}

// lastOfZooKeeper returns the highest zxid that ZooKeeper's newest snapshot and log show.
func lastOfZooKeeper(disk vfs.FS, snapDir, logDir string) (last zkdata.Zxid) {
	numbered := func(dir, prefix string) (all []zkdata.Zxid) {
		names, _ := disk.List(dir)
		for _, name := range names {
			digits, ok := strings.CutPrefix(name, prefix)
			digits, _, _ = strings.Cut(digits, ".") // compressed
			if z, err := strconv.ParseUint(digits, 16, 64); ok && err == nil {
				all = append(all, zkdata.Zxid(z))
			}
		}
		slices.Sort(all)
		return all
	}
	last = slices.Max(append(numbered(snapDir, "snapshot."), 0))
	for _, first := range slices.Backward(numbered(logDir, "log.")) {
		f, err := disk.Open(path.Join(logDir, "log."+strconv.FormatUint(uint64(first), 16)))
		if err != nil {
			break
		}
		r, empty := zkdata.NewLogReader(io.NewSectionReader(f, 0, 1<<62)), true
		for txn, rerr := r.Next(); rerr == nil; txn, rerr = r.Next() {
			last, empty = max(last, txn.Zxid), false
		}
		f.Close()
		if !empty {
			break
		}
	}
	return last
}
