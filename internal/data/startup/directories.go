package startup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"quoll/config"
	"quoll/log/datafiles"
	"quoll/log/vfs"
)

// CheckDirectories enforces datadir.autocreate=false, and changes nothing. As in ZooKeeper, an
// empty directory is not enough, because it may be a mount point. c must have its defaults set.
func CheckDirectories(c *config.Config) error {
	if !c.RequireDirectories {
		return nil
	}
	initialized := false // restore, import and recover leave the log directory empty
	for _, dir := range []string{absolute(c.DataDir), absolute(c.DataLogDir)} {
		names, err := cmp.Or(c.FS, vfs.OS()).List(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		initialized = initialized || slices.Contains(names, datafiles.Initialize)
		if !slices.Contains(names, datafiles.Lock) && !slices.Contains(names, datafiles.ServerList) {
			// By itself, this file is the mark of a server that has lost the volume mounted here.
			names = slices.DeleteFunc(names, func(name string) bool { return name == datafiles.Directories })
		}
		if err != nil || (!initialized && !slices.ContainsFunc(names, showsUse)) {
			return fmt.Errorf("%s is missing or holds no data, and datadir.autocreate is false: "+
				"mount it or correct the path; for a new disk, create the directory %s", dir, path.Join(dir,
				"version-2"))
		}
	}
	return nil
}

// showsUse reports whether a directory with this entry has held data, or was prepared to.
func showsUse(name string) bool {
	kind, _, _ := strings.Cut(name, ".")
	return slices.Contains([]string{"version-2", "log", "snapshot", "seed", QuarantineName, datafiles.Directories},
		kind) &&
		name != "log" && name != "snapshot" // those may be further mount points
}
