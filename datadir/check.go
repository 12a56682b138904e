package datadir

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/membership"
	"quoll/zab"
)

// Verdict is what a check came to. The values are the exit codes of quoll fsck.
type Verdict int

// The verdicts.
const (
	Sound    Verdict = 0 // a server starts from it
	Mendable Verdict = 1 // something is damaged; a server starts from it, at once or after Repair
	Refused  Verdict = 2 // a server does not start from it, and the operator must say how to go on
)

// Case is a data directory and what the configuration says of its server.
type Case struct {
	Place
	Server     zab.ServerID // 0: as the file myid says, or the one that wrote the log
	Voters     int          // of the ensemble; 0: as many as the data name
	Autocreate bool         // see log.Options
}

// Remedy is a way on.
type Remedy struct {
	Command string // to be typed; empty: Repair does it
	Effect  string
}

// Report says what a server would do with a data directory.
type Report struct {
	Verdict  Verdict
	Zxid     zab.Zxid // where it goes on, at once or after the first remedy
	Refusal  error    // why it does not start
	Damaged  []string // what is damaged, whether it starts or not
	Notes    []string // what is as it may be after a crash
	Remedies []Remedy

	opts   log.Options
	repair func() ([]string, error) // nil: there is nothing that could be done without the operator's word
}

// Check finds out what a server would do with a data directory, by letting its recovery work on a copy in memory.
func Check(c Case) (*Report, error) {
	opts := c.options()
	opts.Autocreate = c.Autocreate
	frozen, err := freeze(opts)
	if err != nil {
		return nil, err
	}
	defer frozen.Close()
	r := &Report{opts: opts}
	onDisk := opts.FS
	opts.FS = frozen
	if opts.Server = c.Server; opts.Server == 0 {
		opts.Server = numberIn(opts)
	}
	voters := c.Voters
	if voters == 0 {
		voters = votersOf(opts)
	}
	opts.Alone = voters == 1
	r.opts = opts
	r.opts.FS = onDisk

	if z, ok := chosenTree(opts); ok {
		r.goOn(z)
		return r, nil
	}
	opts.FS = vfs.NewOverlay(opts.FS)
	if err = unmark(opts); err != nil { // a mark without its snapshot says nothing
		return nil, err
	}
	if voters > 1 {
		opts.OthersVote = othersVote(opts)
	}
	found, err := open(opts)
	var corrupt *log.CorruptError
	switch {
	case err == nil:
		r.opened(found)
		found.close()
		return r, nil
	case !errors.As(err, &corrupt):
		return nil, err
	}
	r.Verdict, r.Refusal = Refused, err
	switch {
	case !corrupt.Damaged():
		r.arrange(opts)
	case voters > 1:
		r.learn(corrupt)
	default:
		r.save(opts, corrupt)
	}
	return r, nil
}

// goOn is for data whose repair was interrupted when it had chosen the tree at z.
func (r *Report) goOn(z zab.Zxid) {
	r.Verdict, r.Zxid = Mendable, z
	r.Refusal = &log.CorruptError{Segment: path.Join(r.opts.SnapDir, log.MendingName), Err: log.ErrMending}
	r.repair = func() ([]string, error) { return mend(r.opts) }
	r.Remedies = []Remedy{{Effect: fmt.Sprintf("goes on with the repair that was interrupted, and so with the tree at %v", z)}}
}

// numberIn returns the number in the file myid, that of the server that wrote the log if there is none.
func numberIn(opts log.Options) zab.ServerID {
	var b [64]byte
	if f, err := opts.FS.Open(path.Join(opts.SnapDir, "myid")); err == nil {
		n, _ := f.ReadAt(b[:], 0) // what cannot be read is no number
		_ = f.Close()
		if number, err := strconv.ParseUint(strings.TrimSpace(string(b[:n])), 10, 63); err == nil {
			return zab.MakeServerID(number)
		}
	}
	return owner(opts)
}

// othersVote returns log.Options.OthersVote for the data of opts.
func othersVote(opts log.Options) func(bool) (bool, error) {
	return func(bool) (bool, error) {
		_, err := opts.FS.Stat(path.Join(opts.SnapDir, membership.AnewName)) // with it the old list does not count
		return err != nil && votersOf(opts) > 1, nil
	}
}

// votersOf returns how many voters the ensemble has according to the data, 1 when they name none.
func votersOf(opts log.Options) int {
	opts.Alone = true
	found, err := open(opts)
	if err != nil {
		found, err = salvage(opts, err)
	}
	if err != nil {
		return 1
	}
	s := Store{log: found.log, Recovery: found.recovery, last: found.last(), frozen: vfs.NewOverlay(opts.FS)}
	defer s.Close()
	t, err := s.Tree(s.last)
	if err != nil {
		return 1
	}
	list, err := membership.Parse(t.Membership())
	if err != nil || list.Alone != 0 {
		return 1
	}
	ensemble, err := list.Ensemble()
	if err != nil {
		return 1
	}
	return len(ensemble.Voters())
}

// opened looks at what a server starts with.
func (r *Report) opened(found opened) {
	rec := found.recovery
	s := Store{log: found.log, Recovery: rec, last: found.last()}
	if _, err := s.Tree(s.last); err != nil { // which a server builds next
		r.Verdict, r.Refusal = Refused, err
		return
	}
	r.Zxid = s.last
	note := func(format string, args ...any) { r.Notes = append(r.Notes, fmt.Sprintf(format, args...)) }
	if t := rec.Torn; t != nil {
		note("%s ends in the middle of a write at offset %d: a crash came, or a server is writing now; nobody was told that this was there",
			t.Segment, t.Offset)
	}
	if rec.Abandoned != 0 {
		note("a leader's snapshot at %v was not completely installed; the state before it goes on", rec.Abandoned)
	}
	if rec.From != 0 {
		note("these are the data of server %v: server %v goes on with them", rec.From, r.opts.Server)
	}
	if rec.State.Silent {
		note("the server follows and does not vote until a leader has synced it")
	}
	if rec.Restored != 0 {
		note("there is no log: it begins anew behind the snapshot at %v", rec.Restored)
	}
	if rec.Unused != 0 {
		note("%s holds %d files log.* that are not used: the log is in %s", r.opts.SnapDir, rec.Unused, r.opts.Dir)
	}
	if rec.Missing != 0 {
		note("the snapshot at %v is missing; an older one and the log replace it", rec.Missing)
	}
	for _, moved := range rec.Quarantined {
		r.Damaged = append(r.Damaged, fmt.Sprintf("the snapshot %s is damaged; an older one and the log replace it",
			path.Join(r.opts.SnapDir, path.Base(moved))))
	}
	if len(r.Damaged) > 0 {
		r.Verdict = Mendable
		r.repair = r.recover
		r.Remedies = []Remedy{{Effect: "puts the damaged snapshots into quarantine/, as the server does when it starts"}}
	}
}

// recover does what a server does when it starts.
func (r *Report) recover() ([]string, error) {
	l, rec, err := log.Open(r.opts)
	if err != nil {
		return nil, err
	}
	return rec.Quarantined, l.Close()
}

// learn is for a member of an ensemble whose log is damaged.
func (r *Report) learn(corrupt *log.CorruptError) {
	r.Verdict, r.Damaged = Mendable, []string{corrupt.Error()}
	r.repair = func() ([]string, error) { return log.Quarantine(r.opts) }
	r.Remedies = []Remedy{{
		Effect: "puts all files into quarantine/, as the server does when it starts; it learns everything from the leader before it votes. " +
			"If no other server has these data any more, --voters 1 keeps what can be read here",
	}}
}

// save is for a server that is alone: what can be read is all that there is.
func (r *Report) save(opts log.Options, corrupt *log.CorruptError) {
	r.Damaged = []string{corrupt.Error()}
	found, err := salvage(opts, corrupt)
	if err != nil {
		r.Remedies = []Remedy{{
			Command: fmt.Sprintf("quoll restore BACKUP %s", Quoted(opts.SnapDir)), Effect: "begins anew with a backup, when these files are moved away",
		}}
		return
	}
	r.Verdict, r.Zxid = Mendable, found.last()
	found.close()
	r.repair = func() ([]string, error) { return mend(r.opts) }
	r.Remedies = []Remedy{{
		Effect: fmt.Sprintf("goes on with the tree at %v, which is the last that can be read; what came later is lost, and the files of the log are in quarantine/", r.Zxid),
	}}
}

// arrange is for files that are whole and do not belong together. It tries the words that an operator may say.
func (r *Report) arrange(opts log.Options) {
	if errors.Is(r.Refusal, log.ErrVersion) {
		return
	}
	for _, way := range []struct {
		do     func(log.Options) error
		remedy Remedy
	}{
		{moveLog, Remedy{fmt.Sprintf("mv %s/log.* %s/", Quoted(opts.SnapDir), Quoted(opts.Dir)), "brings the log to where the configuration says that it is"}},
		{
			func(o log.Options) error { return log.Mark(o.FS, o.Dir, log.SilentName) },
			Remedy{"touch " + Quoted(path.Join(opts.Dir, log.SilentName)), "if other servers have newer data: this one learns them from the leader before it votes"},
		},
		{
			func(o log.Options) error { return log.Mark(o.FS, o.SnapDir, log.InitializeName) },
			Remedy{"touch " + Quoted(path.Join(opts.SnapDir, log.InitializeName)), "if no other server has newer data: this one goes on with what is here"},
		},
	} {
		if opts.Alone && path.Base(way.remedy.Command) == log.SilentName {
			continue // there is nobody to learn from
		}
		o := opts
		o.FS = vfs.NewOverlay(opts.FS)
		if way.do(o) != nil {
			continue
		}
		if found, err := open(o); err == nil {
			way.remedy.Effect += fmt.Sprintf(" (zxid %v)", found.last())
			found.close()
			r.Remedies = append(r.Remedies, way.remedy)
		}
	}
}

// moveLog brings a log that is beside the snapshots to the directory of the log.
func moveLog(o log.Options) error {
	if o.Dir == o.SnapDir {
		return errors.New("there is one directory")
	}
	there, err := log.Segments(o.FS, o.Dir)
	if err != nil || len(there) > 0 {
		return errors.Join(err, errors.New("there is a log already"))
	}
	segments, err := log.Segments(o.FS, o.SnapDir)
	if err != nil || len(segments) == 0 {
		return errors.Join(err, errors.New("there is none"))
	}
	for _, name := range segments {
		err = errors.Join(err, o.FS.Rename(name, path.Join(o.Dir, path.Base(name))))
	}
	return err
}
