package startup

import (
	"path"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
)

// awaitAllName, in the data directory, says that another voter may hold data that this server
// lacks, so that it must hear all of them before it starts a history.
const awaitAllName = datafiles.Quarantined

// AwaitAllVoters makes the server wait, without a timeout, for all its voters before it starts a
// history. That lasts until it has served in an ensemble.
func AwaitAllVoters(disk vfs.FS, dir string) error {
	return log.ReplaceFile(disk, dir, awaitAllName, []byte("see quarantine\n"))
}

// AwaitsAllVoters reports whether AwaitAllVoters is in effect.
func AwaitsAllVoters(disk vfs.FS, dir string) bool {
	_, err := disk.Stat(path.Join(dir, awaitAllName))
	return err == nil
}

// Joined records that the server has synced with an ensemble.
func Joined(disk vfs.FS, dir string) {
	_ = disk.Remove(path.Join(dir, awaitAllName)) // a leftover only delays a later bootstrap
}
