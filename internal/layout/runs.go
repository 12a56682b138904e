package layout

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"quoll/log"
	"quoll/log/vfs"
)

// An archive is a directory of runs. A run has the form of a data directory: a gapless copy of one
// log, and the snapshots from which it can be replayed.
const runPrefix = "run."

// checkedName is the file in a run that says when the archiver last had the server's whole log.
const checkedName = "checked"

// Runs returns the paths of the runs in dir, oldest first. A data directory has none.
func Runs(disk vfs.FS, dir string) (runs []string, err error) {
	names, err := disk.List(dir)
	for _, name := range names {
		if runNumber(name) > 0 {
			runs = append(runs, path.Join(dir, name))
		}
	}
	return runs, err
}

// runNumber returns 0 for a name that is not a run's, such as run.000001.tar.
func runNumber(name string) uint64 {
	digits, ok := strings.CutPrefix(name, runPrefix)
	n, err := strconv.ParseUint(digits, 10, 32)
	if !ok || err != nil {
		return 0
	}
	return n
}

// NextRun returns the path of the run that follows the given runs of dir.
func NextRun(dir string, runs []string) string {
	var n uint64
	for _, run := range runs {
		n = max(n, runNumber(path.Base(run)))
	}
	return path.Join(dir, fmt.Sprintf("%s%06d", runPrefix, n+1))
}

// SetChecked records that a run holds everything that its server had logged by t.
func SetChecked(disk vfs.FS, run string, t time.Time) error {
	return log.ReplaceFile(disk, run, checkedName, []byte(t.UTC().Format(time.RFC3339Nano)+"\n"))
}

// Checked returns the time up to which a run is known to be complete, or the zero time.
func Checked(disk vfs.FS, run string) time.Time {
	text, _ := readSmall(disk, path.Join(run, checkedName)) // without it the run ends at its last txn
	t, _ := time.Parse(time.RFC3339Nano, strings.TrimSpace(string(text)))
	return t
}
