package datacmd

import (
	"os"
	"path/filepath"
	"strings"

	"quoll/zkdata"
)

// runningOn says why a ZooKeeper must be running on the files, "" if nothing shows it. It locks nothing itself: what can be seen is
// that files have changed since they were listed, and, on Linux, that a process has a log open.
func runningOn(files *zkdata.Files) (string, error) {
	changed, err := files.Changed()
	if changed != "" {
		return changed + " has changed meanwhile", err
	}
	if len(files.Logs) == 0 || err != nil {
		return "", err
	}
	newest := files.Logs[len(files.Logs)-1].Path
	log, err := os.Stat(newest)
	if err != nil {
		return "", err
	}
	open, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is right; elsewhere there are none
	for _, fd := range open {
		// Those of other users' processes cannot be read, which only hides them.
		if target, err := os.Readlink(fd); err != nil || !strings.HasPrefix(filepath.Base(target), "log.") {
			continue
		}
		if info, err := os.Stat(fd); err == nil && os.SameFile(info, log) {
			return newest + " is open in process " + strings.Split(fd, "/")[2], nil
		}
	}
	return "", nil
}
