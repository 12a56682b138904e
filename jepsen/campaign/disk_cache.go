package campaign

import (
	"errors"
	"fmt"
	"slices"

	"quoll/jepsen/disk"
	"quoll/jepsen/nemesis"
)

// checkDiskCache refuses an Options.DiskCache that is unknown or would have no effect.
func (b *execution) checkDiskCache() error {
	cache := disk.Cache(b.DiskCache)
	if cache == disk.NoCache {
		return nil
	}
	if cache != disk.Lose && cache != disk.Tear {
		return fmt.Errorf("campaign: unknown disk cache %q: use %s or %s", cache, disk.Lose, disk.Tear)
	}
	if !b.cutsPower() {
		return errors.New("campaign: a disk's cache matters only when the power fails: " +
			"add the fault power-loss or power-loss-all, or crash points")
	}
	return nil
}

// faultDisk is a server's disk as the nemesis sees it.
type faultDisk struct {
	*disk.Disk
	b      *execution
	server int
}

// LosePower implements nemesis.Disk. If the file system is lost, it ends the run, because whatever
// the server did next would not be its own doing.
func (d faultDisk) LosePower() error {
	err := d.Disk.LosePower()
	if errors.Is(err, disk.ErrRemount) {
		d.b.unmountable = fmt.Errorf("server %d: %w; the server is not to blame", d.server+1, err)
		d.b.abort(d.b.unmountable)
	}
	return err
}

// cacheCoverage says what the power losses of a run, if it had any, did to the disks' caches.
func (r *Result) cacheCoverage() (tested, untested []string) {
	if !slices.ContainsFunc(r.Faults, func(f nemesis.Fault) bool {
		return tookEffect(&f) && (f.PowerLoss || f.Kind == powerLoss || f.Kind == powerLossAll)
	}) {
		return nil, nil // the verdict lists power loss itself as not tested
	}
	switch disk.Cache(r.Options.DiskCache) {
	case disk.Lose:
		return []string{"power loss that empties the disk's cache"},
			[]string{"torn and reordered writes (--disk-cache tear)"}
	case disk.Tear:
		return []string{"power loss that tears and reorders the writes in the disk's cache"}, nil
	default:
		return nil, []string{"the disk's cache, which loses writes that were never flushed, " +
			"as with O_DIRECT or sync_file_range (--disk-cache)"}
	}
}
