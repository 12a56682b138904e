package startup

import (
	"path"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
)

// AwaitAllVoters makes the server wait, without a timeout, for all its voters before it starts a
// history. That lasts until it has served in an ensemble.
func AwaitAllVoters(disk vfs.FS, dir string) error {
	return log.ReplaceFile(disk, dir, datafiles.Quarantined, []byte("see quarantine\n"))
}

// AwaitsAllVoters reports whether AwaitAllVoters is in effect.
func AwaitsAllVoters(disk vfs.FS, dir string) bool {
	_, err := disk.Stat(path.Join(dir, datafiles.Quarantined))
	return err == nil
}

// Joined records that the server has synced with an ensemble.
func Joined(disk vfs.FS, dir string) {
	_ = disk.Remove(path.Join(dir, datafiles.Quarantined)) // a leftover only delays a later bootstrap
}
