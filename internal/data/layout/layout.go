// Package layout locates stored data for the offline tools. It determines which log directory
// belongs to a data directory, which runs an archive has, and which spans of history a log holds.
//
// Invariants:
//
//   - Resolve never leads from a copy of a directory to the directories of the original.
//   - A log only grows, so each of its prefixes was once the whole log. Spans names the prefixes
//     whose txns a later record hides, which keeps everything that was ever archived readable.
//   - Only SetReach writes to a disk.
package layout

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
)

// ErrLogElsewhere reports that a data directory has a separate log directory that cannot be found.
var ErrLogElsewhere = errors.New("cannot find the log directory")

// recorded is the part of the directories file that matters here.
type recorded struct{ Snapshots, Log string }

// Resolve returns the data directory and the log directory of the server that last used dir, which
// may be either of the two. A directory that no server has used serves as both.
func Resolve(disk vfs.FS, dir string) (dataDir, logDir string, err error) {
	here, err := readRecorded(disk, dir)
	if err != nil || here.Log == here.Snapshots {
		return dir, dir, err
	}
	other := here.Log
	dataDir = dir
	logDir = here.Log
	switch {
	case Same(disk, dir, here.Log):
		other = here.Snapshots
		dataDir = here.Snapshots
		logDir = dir
	case HasLog(disk, dir) && (!Same(disk, dir, here.Snapshots) || !HasLog(disk, here.Log)):
		return dir, dir, nil // the log was moved or copied here
	case !Same(disk, dir, here.Snapshots):
		return "", "", fmt.Errorf("%w of %s: it was moved or copied from %s, whose log was in %s; "+
			"name its own log directory with --log-dir (a copied zoo.cfg still names the original directories)",
			ErrLogElsewhere, dir, here.Snapshots, here.Log)
	}
	there, err := readRecorded(disk, other)
	if err == nil && there != here && there != (recorded{}) {
		err = fmt.Errorf("%w of %s: it was used together with %s, which now belongs to another server; "+
			"name its own log directory with --log-dir", ErrLogElsewhere, dir, other)
	}
	return dataDir, logDir, err
}

// readRecorded returns the zero value if the file is missing or malformed: a server starts
// without it, too.
func readRecorded(disk vfs.FS, dir string) (recorded, error) {
	text, err := readSmall(disk, path.Join(dir, datafiles.Directories))
	r := datafiles.ParsePairing(text)
	if err != nil || r == nil || r.Snapshots == "" {
		return recorded{}, err
	}
	return recorded{r.Snapshots, r.Log}, nil
}

// readSmall returns the contents of a file of a few lines, or nil if it does not exist.
func readSmall(disk vfs.FS, name string) ([]byte, error) {
	f, err := disk.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, 0, 64<<10))
}

// HasLog reports whether dir holds a log segment.
func HasLog(disk vfs.FS, dir string) bool {
	segments, _ := log.Segments(disk, dir) // whoever reads the directory gets the error
	return len(segments) > 0
}

// InUse reports whether a server has used dir, or a restore has prepared it for one.
func InUse(disk vfs.FS, dir string) bool {
	return HasLog(disk, dir) || has(disk, dir, datafiles.Directories, datafiles.Initialize)
}

// has reports whether dir holds a file with any of the names.
func has(disk vfs.FS, dir string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := disk.Stat(path.Join(dir, name))
		return err == nil
	})
}

// Same reports whether two paths name the same file or directory.
func Same(disk vfs.FS, a, b string) bool {
	if path.Clean(a) == path.Clean(b) {
		return true
	}
	if disk != vfs.OS() {
		return false
	}
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}
