package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"quoll/zab"
)

// inventory lists what Open finds in one of its directories before it changes anything there.
type inventory struct {
	dir        string
	segments   []uint64 // their sequences, ascending
	snapshots  []zab.Zxid
	unfinished []string // paths of files that never got their final name
	initialize string   // path of the file that says that this server may vote with the data here; empty: there is none
	silent     string   // path of the file that says that a leader must sync this server before it votes; empty: there is none
	zookeeper  string   // directory with data of ZooKeeper; empty: there is none
	abandoned  bool     // the server has quarantined its own data here to take those of its ensemble
	recorded   *directories
}

// abandonedName is the file that startup.Abandon leaves in the data directory.
const abandonedName = "putaside"

// zookeeperDir is where ZooKeeper keeps its files, in dataDir and in dataLogDir.
const zookeeperDir = "version-2"

// takeInventory lists a directory.
func (l *Log) takeInventory(dir string) (*inventory, error) {
	names, err := l.fs.List(dir)
	if err != nil {
		return nil, fmt.Errorf("log: list directory %s: %w", dir, err)
	}
	inv := &inventory{dir: dir}
	for _, name := range names {
		at := path.Join(dir, name)
		if sequence, ok := parseSegmentName(name); ok {
			inv.segments = append(inv.segments, sequence)
		} else if z, ok := parseSnapshotName(name); ok {
			inv.snapshots = append(inv.snapshots, z)
		} else if isTemporary(name) {
			inv.unfinished = append(inv.unfinished, at)
		}
		switch name {
		case initializeName:
			inv.initialize = at
		case silentName:
			inv.silent = at
		case abandonedName:
			inv.abandoned = true
		case directoriesName:
			if inv.recorded, err = readDirectories(l.fs, dir); err != nil {
				return nil, err
			}
		case zookeeperDir:
			theirs, err := l.holdsZooKeeper(at)
			if err != nil {
				return nil, err
			}
			if theirs {
				inv.zookeeper = at
			}
		}
	}
	slices.Sort(inv.segments)
	slices.Sort(inv.snapshots)
	return inv, nil
}

// holdsZooKeeper reports whether there are snapshots or logs of ZooKeeper in a directory.
func (l *Log) holdsZooKeeper(dir string) (bool, error) {
	names, err := l.fs.List(dir)
	switch {
	case errors.Is(err, fs.ErrPermission): // theirs then
		return true, nil
	case errors.Is(err, syscall.ENOTDIR):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("log: list directory %s: %w", dir, err)
	}
	return slices.ContainsFunc(names, func(name string) bool {
		return strings.HasPrefix(name, "snapshot.") || strings.HasPrefix(name, segmentPrefix)
	}), nil
}
