package source

import (
	"fmt"
	"path/filepath"
	"strings"

	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/vfs"
)

// chooseEvent replaces the name of a quarantine directory with that of its only event, and lists
// the choices if there are several. It returns other names unchanged.
func chooseEvent(name, logDir string) (string, string, error) {
	top, err := filepath.Abs(name)
	earlier := filepath.Base(top) == string(startup.Earlier) && !exists(top)
	if earlier {
		top = filepath.Dir(top)
	}
	if err != nil || filepath.Base(top) != startup.QuarantineName {
		return name, logDir, err
	}
	o := log.Options{SnapDir: filepath.ToSlash(filepath.Dir(top))}
	if filepath.Base(logDir) == startup.QuarantineName {
		o.Dir = filepath.ToSlash(filepath.Dir(filepath.Clean(logDir)))
	} else if data, logs, unknown := layout.Resolve(vfs.OS(), o.SnapDir); unknown == nil {
		o.SnapDir, o.Dir = data, logs
	}
	events := startup.Events(o)
	switch {
	case len(events) == 0, earlier && events[0].Reason != startup.Earlier:
		return name, logDir, nil
	case len(events) > 1 && !earlier:
		var choices strings.Builder
		for _, e := range events {
			choices.WriteString("\n  " + datadir.Quoted(e.Path()))
		}
		return "", "", fmt.Errorf("%s holds the files of %d events; name one of them:%s", name, len(events), &choices)
	case filepath.Base(logDir) == startup.QuarantineName, logDir == "" && events[0].Dir != events[0].SnapDir:
		logDir = events[0].Dir
	}
	return events[0].SnapDir, logDir, nil
}
