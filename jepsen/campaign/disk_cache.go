package campaign

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"

	"quoll/jepsen/disk"
	"quoll/jepsen/nemesis"
)

// noCache is the Options.DiskCache for disks that keep every write that has reached them.
const noCache = "none"

// diskCache is the write cache that the disks of a run have.
type diskCache struct {
	kind        disk.Cache
	unavailable error // why the default could not be had
	toreAppends bool  // see disk.Disk.ToreAppends
}

// checkDiskCache refuses an Options.DiskCache that is unknown or would have no effect.
func (b *execution) checkDiskCache() error {
	switch b.DiskCache {
	case "":
		return nil
	case string(disk.Lose), string(disk.Tear), noCache:
	default:
		return fmt.Errorf("campaign: unknown disk cache %q: use %s, %s or %s", b.DiskCache, disk.Lose, disk.Tear, noCache)
	}
	if !b.cutsPower() {
		return errors.New("campaign: a disk's cache matters only when the power fails: " +
			"add the fault power-loss or power-loss-all, or crash points")
	}
	return nil
}

// mountDisk gives a server a disk that can lose power. By default it has a cache if the first disk
// could get one, because a server that never flushes passes without it.
func (b *execution) mountDisk(server int, size int64) (*disk.Disk, error) {
	cache := &b.res.cache
	mount := func(kind disk.Cache) (*disk.Disk, error) {
		d, err := disk.Mount(b.dataDir(server), disk.Options{
			Name: mountName + strconv.Itoa(os.Getpid()), Size: size, Cache: kind, Seed: b.Seed<<8 + uint64(server),
		})
		if err == nil {
			cache.kind = kind
		}
		return d, err
	}
	switch {
	case server > 0:
		return mount(cache.kind)
	case b.DiskCache == noCache:
		return mount(disk.NoCache)
	case b.DiskCache != "":
		return mount(disk.Cache(b.DiskCache))
	}
	d, err := mount(disk.Lose)
	if err != nil {
		cache.unavailable = err
		return mount(disk.NoCache)
	}
	return d, nil
}

// flushCaveat qualifies the verdict of a run that was to cut the power, but had no caches to empty.
func (b *execution) flushCaveat() string {
	if b.cutsPower() && (b.res.cache.kind == disk.NoCache || b.noDisks != "") {
		return "flushes were not tested"
	}
	return ""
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
	const (
		torn      = "power loss that tears and reorders the writes in the disk's cache"
		unflushed = "the disk's cache, which loses writes that were never flushed, as with O_DIRECT or sync_file_range"
	)
	switch c := r.cache; {
	case c.kind == disk.Lose:
		return []string{"power loss that empties the disk's cache"},
			[]string{"torn and reordered writes (--disk-cache tear)"}
	case c.kind == disk.Tear && c.toreAppends:
		return []string{torn, "power loss that tears unsynced appends"}, nil
	case c.kind == disk.Tear:
		return []string{torn}, []string{"torn appends, which only half of the power losses cause (increase --for)"}
	case c.unavailable != nil:
		return nil, []string{unflushed + ", because " + c.unavailable.Error()}
	default:
		return nil, []string{unflushed + " (--disk-cache)"}
	}
}
