package datacmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"quoll/cmd/internal/cli"
	"quoll/config"
	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/internal/remedy"
	"quoll/internal/server/storage"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
)

// purgeCmd removes old snapshots and log segments. zkCleanup.sh calls it.
type purgeCmd struct {
	Keep int    `short:"n" default:"3" placeholder:"N" help:"Number of snapshots to keep, along with the log after the oldest of them. At least 3."`
	Dir  string `arg:"" type:"path" name:"dir" help:"The data directory, or the zoo.cfg that names it."`
	cli.Properties
}

// Validate is called by the command line's parser.
func (p *purgeCmd) Validate() error {
	if p.Keep < config.DefaultSnapRetainCount {
		return fmt.Errorf("cannot keep only %d snapshots: the minimum is %d", p.Keep, config.DefaultSnapRetainCount)
	}
	return nil
}

// Run performs the command.
func (p *purgeCmd) Run(c *cli.Console) error {
	at, err := source.Locate(p.Dir, "")
	if err != nil {
		return err
	}
	disk := vfs.OS()
	if !layout.InUse(disk, at.Dir) || !layout.HasLog(disk, at.LogDir) {
		return fmt.Errorf("%s does not lead to the data of a Quoll server; nothing was removed", p.Dir)
	}
	for _, dir := range slices.Compact([]string{at.LogDir, at.Dir}) {
		lock, lerr := disk.Lock(path.Join(dir, datafiles.Lock))
		if errors.Is(lerr, vfs.ErrLocked) {
			return p.request(c, at.Dir)
		}
		if lerr != nil {
			return lerr
		}
		defer func() { _ = lock.Close() }()
	}
	old, err := obsolete(at.Place, p.Keep)
	if err != nil {
		return fmt.Errorf("nothing was removed: %w", p.advise(err))
	}
	for _, name := range old { // each removal is durable before the next, so a crash leaves no gap
		err = c.Printf("Removing file: %s\n", name)
		if err != nil {
			return err
		}
		err = errors.Join(disk.Remove(name), disk.SyncDir(path.Dir(name)))
		if err != nil {
			return err
		}
	}
	return nil
}

// advise adds a remedy to an error from reading the data. fsck cannot help with files that are
// inaccessible, and the error for misplaced ones has its own advice.
func (p *purgeCmd) advise(err error) error {
	corruption, corrupt := errors.AsType[*log.CorruptError](err)
	_, inaccessible := errors.AsType[*fs.PathError](err)
	switch {
	case corrupt && !corruption.Damaged():
		return err
	case inaccessible && !corrupt:
		return remedy.Add(err, "run this command as the server's user")
	}
	return fmt.Errorf("%w; run quoll fsck %s", err, datadir.Quoted(p.Dir))
}

// request leaves the purge to a running server.
func (p *purgeCmd) request(c *cli.Console, dataDir string) error {
	if err := storage.RequestPurge(vfs.OS(), dataDir, p.Keep); err != nil {
		return fmt.Errorf("cannot ask the running server to purge: %w; stop it and try again", err)
	}
	return c.Printf("The server is running and will purge after its next snapshot. To free space now, stop it and try again.\n")
}

// obsolete returns the files that a purge removes, in a safe order. It runs the server's own purge
// on a copy in memory, and then checks that a server starts without those files.
func obsolete(place datadir.Place, keep int) ([]string, error) {
	frozen, err := datadir.Copy(place)
	if err != nil {
		return nil, err
	}
	defer frozen.Close()
	opts := log.Options{FS: vfs.NewOverlay(frozen), Dir: place.LogDir, SnapDir: place.Dir, Alone: true}
	opts.Server = cmp.Or(startup.Owner(opts), 1)
	l, _, err := log.Open(opts)
	if err != nil {
		return nil, err
	}
	defer func() { _ = l.Close() }() // its changes are in memory
	files := func() ([]string, error) {
		segments, serr := log.Segments(opts.FS, opts.Dir)
		snapshots, lerr := log.SnapshotFiles(opts.FS, opts.SnapDir)
		return append(segments, snapshots...), errors.Join(serr, lerr)
	}
	before, err1 := files()
	_, err2 := l.Purge(keep)
	after, err3 := files()
	err = errors.Join(err1, err2, err3)
	if err != nil {
		return nil, err
	}
	old := slices.DeleteFunc(before, func(name string) bool { return slices.Contains(after, name) })
	for _, name := range old {
		err = frozen.Remove(name)
		if err != nil {
			return nil, err
		}
	}
	place.FS = frozen
	report, err := datadir.Check(datadir.Case{Place: place, Autocreate: true})
	if err == nil && report.Verdict != datadir.Sound {
		err = cmp.Or(report.Refusal, errors.New("the data needs a repair"))
	}
	return old, err
}
