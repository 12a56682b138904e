package source

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
)

// Stdio is the name that stands for standard input or standard output.
const Stdio = "-"

// Location is where the data of one server are.
type Location struct {
	datadir.Place         // both directories are set
	Config        *Config // the zoo.cfg that named them, if any
}

// Locate finds the directories of a server from its zoo.cfg or from either directory. logDir, if
// set, overrides the log directory.
func Locate(name, logDir string) (Location, error) {
	if name == Stdio {
		return Location{}, errors.New("expected a data directory or a zoo.cfg, not -")
	}
	name, logDir, err := chooseEvent(name, logDir)
	if err != nil {
		return Location{}, err
	}
	info, err := os.Stat(name)
	if err != nil {
		return Location{}, err
	}
	var l Location
	dataDir := name
	switch {
	case !info.IsDir():
		l.Config, err = readConfig(name)
		if err != nil {
			return l, err
		}
		dataDir, logDir = l.Config.DataDir, cmp.Or(logDir, l.Config.DataLogDir, l.Config.DataDir)
	case logDir == "":
		dataDir, logDir, err = layout.Resolve(vfs.OS(), filepath.ToSlash(name))
		if err != nil {
			return l, err
		}
	}
	dataDir, err = filepath.Abs(dataDir)
	logDir, lerr := filepath.Abs(logDir)
	if layout.Same(vfs.OS(), dataDir, logDir) {
		logDir = dataDir
	}
	l.Dir, l.LogDir = filepath.ToSlash(dataDir), filepath.ToSlash(logDir)
	return l, errors.Join(err, lerr)
}

// Destination is Locate for directories that are about to be written, and need not exist yet.
func Destination(name, logDir string) (Location, error) {
	l, err := Locate(name, logDir)
	if _, serr := os.Stat(name); errors.Is(serr, fs.ErrNotExist) && name != Stdio && !meansConfig(name) {
		name = filepath.Clean(name)
		return Location{Dir: filepath.ToSlash(name), LogDir: filepath.ToSlash(cmp.Or(logDir, name))}, nil
	}
	if err != nil {
		return l, err
	}
	disk := vfs.OS()
	if l.Config != nil {
		return l, l.Config.checkPaths()
	}
	if err := l.checkPurpose(); err != nil {
		return l, err
	}
	if _, used, rerr := layout.Resolve(disk, l.Dir); rerr == nil && !layout.Same(disk, used, l.LogDir) && layout.HasLog(disk, used) {
		return l, fmt.Errorf("the log of %s is in %s, not in %s: omit --log-dir, or pass the zoo.cfg if dataLogDir has changed",
			l.Dir, used, l.LogDir)
	}
	return l, nil
}

// meansConfig reports whether a name that does not exist is more likely a mistyped zoo.cfg than a
// new directory.
func meansConfig(name string) bool {
	ext := filepath.Ext(name)
	return configName.MatchString(filepath.Base(name)) || (ext != "" && exists(strings.TrimSuffix(name, ext)+".cfg"))
}

var configName = regexp.MustCompile(`(?i)^zoo\.[a-z]+$|\.(cfg|conf|config|properties)$`)

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// checkPurpose refuses a directory that evidently is something other than a data directory.
func (l *Location) checkPurpose() error {
	const order = "the source comes first, the destination second"
	disk := vfs.OS()
	if runs, _ := layout.Runs(disk, l.Dir); len(runs) > 0 || layout.IsRun(disk, l.Dir) {
		return fmt.Errorf("%s is an archive, not a data directory: %s", l.Dir, order)
	}
	if layout.InUse(disk, l.Dir) || layout.HasLog(disk, l.LogDir) {
		return nil
	}
	if c, err := readConfig(filepath.Join(l.Dir, "zoo.cfg")); err == nil && !layout.Same(disk, c.DataDir, l.Dir) {
		return fmt.Errorf("%s holds a zoo.cfg whose dataDir is %s: name %s, or a data directory", l.Dir, c.DataDir, c.Path)
	}
	if snapshots, _ := log.SnapshotFiles(disk, l.Dir); len(snapshots) > 0 && !exists(filepath.Join(l.Dir, datafiles.MyID)) {
		return fmt.Errorf("%s holds backups and no other files of a server: %s; if it is a dataDir, name its zoo.cfg", l.Dir, order)
	}
	return nil
}

// CheckArchive returns an error if dir, to which an archive is about to be written, belongs to a
// server.
func CheckArchive(dir string) error {
	disk := vfs.OS()
	runs, _ := layout.Runs(disk, dir)
	marked := exists(filepath.Join(dir, datafiles.MyID)) || exists(filepath.Join(dir, "version-2")) ||
		exists(filepath.Join(dir, datafiles.Lock))
	if layout.InUse(disk, dir) || (marked && len(runs) == 0) {
		return fmt.Errorf("%s is a data directory: the archive needs a directory of its own", dir)
	}
	return nil
}

// head returns the first bytes of a file, which identify its format.
func head(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return io.ReadAll(io.LimitReader(f, headBytes))
}
