package datacmd

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/internal/platform"
)

// keepPrivate makes the files that this process creates readable by their owner only. A copy of a
// tree holds data that ACLs protect, and session passwords.
func keepPrivate() { platform.KeepFilesPrivate() }

// keepAsPrivateAs calls keepPrivate unless every user can read the source. It is for copies that a
// server's group, which may be another than the source's, should be able to read.
func keepAsPrivateAs(name, logDir string) {
	names := []string{name}
	if l, err := source.Locate(name, logDir); err == nil {
		names = []string{l.Dir, l.LogDir}
	}
	for _, name := range names {
		if !reachableByAll(name) {
			keepPrivate()
		}
	}
	keepPrivateUnless(othersRead, names)
}

// keepAsPrivateAsFiles calls keepPrivate unless the group can read the data files in or below each
// name. It is for a copy that stays in their directory, and so keeps their group.
func keepAsPrivateAsFiles(names ...string) { keepPrivateUnless(groupRead, names) }

const (
	groupRead  = 0o040
	othersRead = 0o004
)

// keepPrivateUnless calls keepPrivate unless all data files in or below the names have a permission.
func keepPrivateUnless(permission fs.FileMode, names []string) {
	for _, name := range names {
		name, _ = filepath.EvalSymlinks(name)
		_ = filepath.WalkDir(name, func(file string, _ fs.DirEntry, _ error) error {
			kind, _, _ := strings.Cut(filepath.Base(file), ".")
			switch info, err := os.Stat(file); {
			case err != nil, info.IsDir() && file == name: // whoever reads the source reports the error
			case info.IsDir() && (kind == "lost+found" || kind == startup.QuarantineName):
				return fs.SkipDir
			case info.Mode()&permission == 0 && (info.IsDir() || file == name || kind == "log" || kind == "snapshot"):
				keepPrivate()
			}
			return nil
		})
	}
}

// reachableByAll reports whether every user may enter all directories on the path to name.
func reachableByAll(name string) bool {
	name, _ = filepath.Abs(name)
	name, err := filepath.EvalSymlinks(name)
	for ; err == nil && name != filepath.Dir(name); name = filepath.Dir(name) {
		var info fs.FileInfo
		info, err = os.Stat(name)
		if err == nil && info.IsDir() && info.Mode()&0o001 == 0 {
			return false
		}
	}
	return err == nil
}
