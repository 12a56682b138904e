package zkdata

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// File is a ZooKeeper snapshot or log.
type File struct {
	Path  string
	Zxid  Zxid // from its name: the last txn before a snapshot began, or a log's first txn
	Size  int64
	MTime int64 // ns since 1970
}

// Files are the data files of one server, each kind in ascending order of zxid.
type Files struct {
	Snapshots []File
	Logs      []File

	SnapDir string // where the snapshots are
	LogDir  string // where the logs are
}

// versionDir is the directory below dataDir and dataLogDir that has the files.
const versionDir = "version-2"

// ErrNoData reports that a directory holds no ZooKeeper data.
var ErrNoData = errors.New("no ZooKeeper data found")

// Find lists the files of a ZooKeeper server. dir is its dataDir or the version-2 directory in it,
// and logDir is its dataLogDir or "". Snapshots without a log are an error unless logDir names dir.
func Find(dir, logDir string) (*Files, error) {
	f := &Files{SnapDir: inner(dir)}
	f.LogDir = f.SnapDir
	if logDir != "" {
		f.LogDir = inner(logDir)
	}
	var err error
	f.Snapshots, err = list(f.SnapDir, snapshotZxid)
	if err != nil {
		return nil, err
	}
	f.Logs, err = list(f.LogDir, logZxid)
	if err != nil {
		return nil, err
	}
	switch {
	case len(f.Snapshots) == 0 && len(f.Logs) == 0:
		return nil, fmt.Errorf("%w in %s: name the dataDir of its zoo.cfg", ErrNoData, f.SnapDir)
	case len(f.Logs) == 0 && logDir != "" && f.LogDir != f.SnapDir:
		return nil, fmt.Errorf("%w in %s: there is no log; check dataLogDir in its zoo.cfg, and that the disk is mounted", ErrNoData, f.LogDir)
	case len(f.Logs) == 0 && logDir == "": // even with snapshot.0, which is all that a server has before its first restart
		return nil, fmt.Errorf("%s has snapshots but no log: pass ZooKeeper's zoo.cfg, or name its dataLogDir with --log-dir;"+
			" if the log is lost, --log-dir %s accepts losing every txn after the newest snapshot", f.SnapDir, dir)
	}
	return f, nil
}

// FindFile takes a single snapshot or log, which must have the name that ZooKeeper gave it.
func FindFile(path string) (*Files, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	f := &Files{SnapDir: filepath.Dir(path), LogDir: filepath.Dir(path)}
	file := File{Path: path, Size: info.Size(), MTime: info.ModTime().UnixNano()}
	var snapshot, log bool
	file.Zxid, snapshot = snapshotZxid(path)
	if snapshot {
		f.Snapshots = []File{file}
		return f, nil
	}
	file.Zxid, log = logZxid(path)
	if log {
		f.Logs = []File{file}
		return f, nil
	}
	return nil, fmt.Errorf("%w in %s", ErrNoData, path)
}

// inner returns the directory below dir that has the files, or dir itself.
func inner(dir string) string {
	if info, err := os.Stat(filepath.Join(dir, versionDir)); err == nil && info.IsDir() {
		return filepath.Join(dir, versionDir)
	}
	return dir
}

// list returns the files of a directory that have a zxid in their names.
func list(dir string, zxid func(name string) (Zxid, bool)) ([]File, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var files []File
	for _, entry := range entries {
		z, ok := zxid(entry.Name())
		if !ok {
			continue
		}
		info, err := os.Stat(filepath.Join(dir, entry.Name()))
		if errors.Is(err, fs.ErrNotExist) { // it was just purged
			continue
		}
		if err != nil {
			return nil, err
		}
		files = append(files, File{
			Path: filepath.Join(dir, entry.Name()), Zxid: z, Size: info.Size(), MTime: info.ModTime().UnixNano(),
		})
	}
	slices.SortStableFunc(files, func(a, b File) int {
		switch {
		case a.Zxid < b.Zxid:
			return -1
		case a.Zxid > b.Zxid:
			return 1
		}
		return 0
	})
	return files, nil
}

func snapshotZxid(name string) (Zxid, bool) {
	digits, ok := strings.CutPrefix(filepath.Base(name), "snapshot.")
	digits = strings.TrimSuffix(strings.TrimSuffix(digits, ".gz"), ".snappy")
	z, written := parseZxid(digits)
	return z, ok && written
}

func logZxid(name string) (Zxid, bool) {
	digits, ok := strings.CutPrefix(filepath.Base(name), "log.")
	z, written := parseZxid(digits)
	return z, ok && written
}

// parseZxid reads hex as ZooKeeper writes it in names. Quoll's own files have leading zeros.
func parseZxid(digits string) (Zxid, bool) {
	n, err := strconv.ParseUint(digits, 16, 64)
	return Zxid(n), err == nil && strconv.FormatUint(n, 16) == digits
}

// Changed returns the path of a file that has changed since Find, which means that a server is
// running. It returns "" if there is none.
func (f *Files) Changed() (string, error) {
	for _, kind := range []struct {
		dir   string
		zxid  func(string) (Zxid, bool)
		files []File
	}{{f.SnapDir, snapshotZxid, f.Snapshots}, {f.LogDir, logZxid, f.Logs}} {
		now, err := list(kind.dir, kind.zxid)
		if err != nil {
			return "", err
		}
		for _, file := range now {
			if !slices.Contains(kind.files, file) {
				return file.Path, nil
			}
		}
	}
	return "", nil
}
