package disk

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// tailSectors is how much of a file's end tearAppends may write back.
const tailSectors = 64

// tearAppends brings the files of a mounted ext4 into a state in which a power loss leaves unsynced
// appends incomplete. The kernel gets there when its journal commits while it writes pages back: it
// extends a file as it submits them, and they read as zeros until that has completed.
//
// It reports whether the journal has committed. That also flushes the disk's cache.
func tearAppends(dir string, rnd *rand.Rand) bool {
	_ = filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			_ = tearAppend(name, rnd) // on a full disk, the append is lost whole
		}
		return nil
	})
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	// Older kernels commit for the fsync of a directory only if it has changed.
	return errors.Join(os.Chtimes(dir, time.Time{}, time.Now()), f.Sync(), f.Close()) == nil
}

// tearAppend writes back some of a file's last pages, or its size, or both. An unsynced append then
// ends early, consists of zeros, or has gaps.
func tearAppend(name string, rnd *rand.Rand) (err error) {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return err
	}
	fd, lastByte := int(f.Fd()), info.Size()-1

	withPages := rnd.IntN(2) == 0
	withSize := !withPages || rnd.IntN(2) == 0
	if withPages {
		last := lastByte / sectorSize
		for n := max(0, last-tailSectors+1); n <= last; n++ {
			if rnd.IntN(2) == 0 {
				err = errors.Join(err, unix.SyncFileRange(fd, n*sectorSize, sectorSize, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT))
			}
		}
	}
	if withSize { // this raises the size on the disk without writing a page
		err = errors.Join(err, unix.Fallocate(fd, 0, lastByte, 1))
	}
	return err
}
