package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"quoll/config"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

// Verdict is the result of a check. The values are the exit codes of quoll fsck.
type Verdict int

// The verdicts.
const (
	Sound    Verdict = 0 // a server starts from the directory
	Mendable Verdict = 1 // there is corruption, but a server starts, possibly after Repair
	Refused  Verdict = 2 // a server does not start; the operator must decide how to proceed
)

// Case is a data directory together with its server's configuration.
type Case struct {
	Place
	Server     zab.ServerID // 0 means the ID in myid, or else that of the log's writer
	Voters     int          // ensemble size; 0 follows the configuration and data, 1 overrides both
	Autocreate bool         // see log.Options

	// Config, if not nil, is the server's configuration with its defaults set. It replaces Server
	// and Autocreate.
	Config *config.Config
}

// Remedy is one way to make the directory usable.
type Remedy struct {
	Command string // the command to run; empty if Repair applies the remedy
	Effect  string
}

// Report describes what a server would do with a data directory.
type Report struct {
	Verdict  Verdict
	Zxid     zab.Zxid // where the server resumes, immediately or after the first remedy
	Refusal  error    // why the server does not start
	Damaged  []string // what is corrupt, whether or not the server starts
	Notes    []string // harmless findings, such as the traces of a crash
	Remedies []Remedy

	opts   log.Options
	repair func() ([]string, error) // nil if nothing can be done without the operator
}

// Check reports what a server would do with a data directory, by running the server's own startup
// code on a copy in memory.
func Check(c Case) (*Report, error) {
	place := c.Place
	if opts := place.options(); opts.Dir != opts.SnapDir {
		if _, err := opts.FS.List(opts.Dir); errors.Is(err, fs.ErrNotExist) {
			// A server would create it.
			disk := vfs.NewOverlay(opts.FS)
			defer disk.Close()
			place.FS, err = disk, disk.MkdirAll(opts.Dir)
			if err != nil {
				return nil, err
			}
		}
	}
	frozen, err := Copy(place)
	if err != nil {
		return nil, err
	}
	defer frozen.Close()
	onDisk, err := c.startupOptions(frozen)
	if err != nil {
		return nil, err
	}
	r := &Report{opts: onDisk.Log}
	o := onDisk
	o.Log.FS = frozen
	if z, ok := chosenTree(o.Log); ok {
		r.resumeRepair(z)
		return r, nil
	}
	err = removeRepairMarker(o.Log)
	if err != nil { // a repair marker without its snapshot is void
		return nil, err
	}
	found, err := startup.Inspect(o)
	if err != nil {
		return nil, err
	}
	r.Refusal = found.Refusal(o.Log.SnapDir)
	if r.Refusal != nil {
		r.reportUnstartable(o.Log, found)
		return r, nil
	}
	data, err := startup.Apply(context.Background(), o, found)
	if err != nil {
		return nil, err
	}
	started := openedLog{data.Log, data.Recovery}
	defer started.close()
	r.repair = func() ([]string, error) { return startOnce(onDisk) }
	r.reportStartable(started, found)
	return r, nil
}

// startupOptions returns the options of the server that c describes. frozen is a copy of its disk.
func (c *Case) startupOptions(frozen vfs.FS) (o startup.Options, err error) {
	place := c.options()
	if c.Config != nil {
		o, err = startup.OptionsOf(c.Config)
		if err != nil {
			return o, err
		}
		o.Log.FS = place.FS
		o.Log.Dir = place.Dir
		o.Log.SnapDir = place.SnapDir
	} else {
		o.Log = place
		place.FS = frozen
		o.Log.Server, o.Log.Autocreate = cmp.Or(c.Server, serverID(place)), c.Autocreate
	}
	o.Peers, o.SoleVoter = o.Peers || c.Voters > 1, c.Voters == 1
	return o, nil
}

// startOnce changes the files as a server start would.
func startOnce(o startup.Options) ([]string, error) {
	data, err := startup.OpenLog(context.Background(), o)
	if err != nil {
		return nil, err
	}
	return append(data.Moved, data.Recovery.Quarantined...), data.Log.Close()
}

// resumeRepair completes the report for a repair that was interrupted after it had chosen the tree at z.
func (r *Report) resumeRepair(z zab.Zxid) {
	r.Verdict, r.Zxid = Mendable, z
	r.Refusal = &log.CorruptError{Segment: path.Join(r.opts.SnapDir, datafiles.Repairing), Err: log.ErrRepairing}
	r.repair = func() ([]string, error) { return repair(r.opts) }
	r.Remedies = []Remedy{{Effect: fmt.Sprintf("resumes the interrupted repair, which continues from the tree at %v", z)}}
}

// serverID returns the ID in the myid file or, failing that, the ID of the server that wrote the
// log.
func serverID(opts log.Options) zab.ServerID {
	var b [4096]byte
	if f, err := opts.FS.Open(path.Join(opts.SnapDir, datafiles.MyID)); err == nil {
		n, _ := f.ReadAt(b[:], 0) // an unreadable file fails to parse below
		_ = f.Close()
		if id, err := datafiles.ParseMyID(b[:n]); err == nil {
			return id
		}
	}
	return owner(opts)
}

// reportStartable completes the report for data from which a server starts.
func (r *Report) reportStartable(started openedLog, found *startup.Inspection) {
	rec := started.recovery
	s := Store{log: started.log, Recovery: rec, last: started.last()}
	if _, err := s.Tree(s.last); err != nil { // a server would load the tree next
		r.Verdict = Refused
		r.Refusal = err
		r.repair = nil
		return
	}
	r.Zxid = s.last
	r.addNotes(rec)
	var effects []string
	switch d := startup.Decide(found.Facts); {
	case d.Action == startup.Quarantine:
		r.Damaged = append(r.Damaged, found.Problem.Error())
		effects = append(effects, "moves all files to quarantine/, as the server does once it has a leader; it then syncs from the leader before it votes. "+
			"If no other server has this data any more, run quoll recover instead, which keeps what can be read and loses the rest")
	case d.Action == startup.Rejoin && found.Problem != nil:
		r.Damaged = append(r.Damaged, found.Problem.Error())
		effects = append(effects, "keeps the files and lets the server sync from the leader before it votes, as it does when it starts")
	case d.Action == startup.NewHistory, d.Action == startup.FinishInstall:
		r.Notes = append(r.Notes, "the data starts a new history, because "+d.Why)
	}
	for _, moved := range rec.Quarantined {
		r.Damaged = append(r.Damaged, fmt.Sprintf("the snapshot %s is corrupt; an older one and the log replace it",
			path.Join(r.opts.SnapDir, path.Base(moved))))
		effects = append(effects, "moves the corrupt snapshots to quarantine/, as the server does when it starts")
	}
	if len(effects) == 0 {
		r.repair = nil
		return
	}
	r.Verdict, r.Remedies = Mendable, []Remedy{{Effect: effects[0]}}
}

// addNotes records what is unusual but harmless.
func (r *Report) addNotes(rec *log.Recovery) {
	note := func(format string, args ...any) { r.Notes = append(r.Notes, fmt.Sprintf(format, args...)) }
	if t := rec.Torn; t != nil {
		note("%s ends in the middle of a write at offset %d, after a crash or because a server is writing; that write was never acknowledged",
			t.Segment, t.Offset)
	}
	if rec.Abandoned != 0 {
		note("a leader's snapshot at %v was not completely installed; the server continues from the previous state", rec.Abandoned)
	}
	if rec.From != 0 {
		note("this is the data of server %v; server %v takes it over", rec.From, r.opts.Server)
	}
	if rec.State.Silent {
		note("the server does not vote until a leader has synced it")
	}
	if rec.Restored != 0 {
		note("there is no log; a new one starts after the snapshot at %v", rec.Restored)
	}
	if rec.Unused != 0 {
		note("%s holds %d log.* files that are not used, because the log is in %s", r.opts.SnapDir, rec.Unused, r.opts.Dir)
	}
	if rec.Missing != 0 {
		note("the snapshot at %v is missing; an older one and the log replace it", rec.Missing)
	}
}

// reportUnstartable completes the report for data from which no server starts.
func (r *Report) reportUnstartable(opts log.Options, found *startup.Inspection) {
	r.Verdict = Refused
	corrupt, _ := errors.AsType[*log.CorruptError](found.Problem)
	switch {
	case found.Log == startup.Corrupt && !found.Peers && corrupt.Damaged():
		r.planRepair(opts, corrupt)
	case found.Log == startup.Unusable:
		opts.FS = vfs.NewOverlay(opts.FS)
		if moveLog(opts) == nil {
			r.Remedies = []Remedy{{fmt.Sprintf("mv %s/log.* %s/", Quoted(opts.SnapDir), Quoted(opts.Dir)), "moves the log to where the configuration expects it"}}
		}
	case found.Problem != nil:
		r.Remedies = []Remedy{{"quoll recover zoo.cfg", "if the missing files are lost for good: continues from what is left, and loses the writes that were only in them"}}
	}
}

// planRepair completes the report for a sole voter with a corrupt log. No other copy exists, so only the
// readable part can be kept.
func (r *Report) planRepair(opts log.Options, corrupt *log.CorruptError) {
	r.Damaged = []string{corrupt.Error()}
	found, err := salvage(opts, corrupt)
	if err != nil {
		r.Remedies = []Remedy{{
			Command: fmt.Sprintf("quoll restore --aside BACKUP %s", Quoted(opts.SnapDir)), Effect: "replaces these files with a backup, and loses every write since it was taken",
		}}
		return
	}
	r.Verdict, r.Zxid = Mendable, found.last()
	found.close()
	r.repair = func() ([]string, error) { return repair(r.opts) }
	r.Remedies = []Remedy{{
		Effect: fmt.Sprintf("continues from the tree at %v, the last that can be read; later writes are lost, and the log is moved to quarantine/", r.Zxid),
	}}
}

// moveLog moves a log from the snapshot directory to the log directory.
func moveLog(o log.Options) error {
	if o.Dir == o.SnapDir {
		return errors.New("the log and the snapshots share a directory")
	}
	there, err := log.Segments(o.FS, o.Dir)
	if err != nil || len(there) > 0 {
		return errors.Join(err, errors.New("the log directory already holds a log"))
	}
	segments, err := log.Segments(o.FS, o.SnapDir)
	if err != nil || len(segments) == 0 {
		return errors.Join(err, errors.New("the snapshot directory holds no log"))
	}
	for _, name := range segments {
		err = errors.Join(err, o.FS.Rename(name, path.Join(o.Dir, path.Base(name))))
	}
	return err
}
