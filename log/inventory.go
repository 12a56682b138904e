package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

// inventory lists what Open finds in a directory before it changes anything.
type inventory struct {
	dir        string
	names      []string
	segments   []uint64 // sequence numbers, ascending
	snapshots  []zab.Zxid
	unfinished []string // paths of leftover temporary files
	initialize string   // path of the marker that lets this server vote with this data, if any
	silent     string   // path of the marker that makes this server sync before it votes, if any
	zookeeper  string   // directory that holds ZooKeeper's data, if any
	abandoned  bool     // the server quarantined its own data here to adopt the ensemble's
	recorded   *datafiles.Pairing
}

// zookeeperDir is the subdirectory of dataDir and dataLogDir in which ZooKeeper keeps its files.
const zookeeperDir = "version-2"

// sealedPrefix starts the name under which quoll migrate keeps that subdirectory.
const sealedPrefix = zookeeperDir + ".sealed."

// takeInventory lists a directory.
func takeInventory(disk vfs.FS, dir string) (*inventory, error) {
	names, err := disk.List(dir)
	if err != nil {
		return nil, fmt.Errorf("log: list directory %s: %w", dir, err)
	}

	inv := &inventory{dir: dir, names: names}
	for _, name := range names {
		at := path.Join(dir, name)
		if sequence, ok := parseSegmentName(name); ok {
			inv.segments = append(inv.segments, sequence)
		} else if z, ok := parseSnapshotName(name); ok {
			inv.snapshots = append(inv.snapshots, z)
		} else if isTemporary(name) {
			inv.unfinished = append(inv.unfinished, at)
		}
		if strings.HasPrefix(name, sealedPrefix) {
			inv.zookeeper = at
		}

		switch name {
		case datafiles.Initialize:
			inv.initialize = at
		case datafiles.Silent:
			inv.silent = at
		case datafiles.Quarantined:
			inv.abandoned = true
		case datafiles.Directories:
			inv.recorded, err = readDirectories(disk, dir)
			if err != nil {
				return nil, err
			}
		case zookeeperDir:
			zookeeper, err := holdsZooKeeper(disk, at)
			if err != nil {
				return nil, err
			}
			if zookeeper {
				inv.zookeeper = at
			}
		}
	}

	slices.Sort(inv.segments)
	slices.Sort(inv.snapshots)
	return inv, nil
}

// holdsZooKeeper reports whether a directory contains ZooKeeper snapshots or logs.
func holdsZooKeeper(disk vfs.FS, dir string) (bool, error) {
	names, err := disk.List(dir)
	switch {
	case errors.Is(err, fs.ErrPermission): // assume that it is ZooKeeper's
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
