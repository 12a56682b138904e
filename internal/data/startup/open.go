package startup

import (
	"context"
	"errors"
	"fmt"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
)

// Data is the state from which a server starts.
type Data struct {
	Log      *log.Log
	Recovery *log.Recovery
	Tree     *tree.Tree // at Recovery.State.Snapshot; nil after OpenLog
	Moved    []string   // the new paths of the files that Apply has quarantined
	Pending  *Pending   // nil unless the start has deferred its changes
	// HadData is true if anything other than the log shows that this server is not new.
	HadData bool
	// DivergedTrees is the number of events in the quarantine with the reason Diverged.
	DivergedTrees int
	// GuardBootstrap is Options.GuardBootstrap, unless this server has given up its data on purpose.
	// Its disk is then not just unmounted, so by default it helps whichever voter has data.
	GuardBootstrap bool
}

// Pending is a start with data that is missing, foreign or corrupt. The log is open on Disk, so no
// file changes until the caller commits Disk, which it must do before it accepts a leader's data.
// Nothing else needs to be durable: the server is silent (it does not vote), so no leader counts
// its promises.
type Pending struct {
	Disk  *vfs.Deferred
	Below vfs.FS // the disk that Disk commits to
	Held         // before the start
	Why   string // names no file
	// Misplaced is true if the files look intact, so that the configuration or a mount may be wrong.
	Misplaced bool
}

// Open inspects, decides and applies, and loads the tree. The caller closes the log.
func Open(ctx context.Context, o Options) (*Data, error) {
	o.setDefaults()
	early := preload(&o)
	if o.Replayable != nil && o.Committed != nil {
		o.Log.Checkpoint = func(l *log.Log, z zab.Zxid) zab.Zxid { return early.checkpoint(&o, l, z) }
	}
	d, err := OpenLog(ctx, o)
	early.wait()
	if err != nil {
		return nil, err
	}
	d.Tree, err = early.treeOf(&o, d.Log, d.Recovery.State.Snapshot)
	if err == nil {
		err = d.checkPeers(&o)
	}
	if err != nil {
		err = errors.Join(err, d.Log.Close())
		if d.Pending != nil {
			d.Pending.Disk.Close()
		}
		return nil, err
	}
	d.report(&o)
	return d, nil
}

// OpenLog is Open without the tree.
func OpenLog(ctx context.Context, o Options) (*Data, error) {
	o.setDefaults()
	// An ordinary start reads the log only once: it assumes that the server's own log is intact,
	// and opening the log verifies that before it changes anything.
	in, err := glance(&o)
	if err != nil {
		return nil, err
	}
	ordinary := in.Log == Own && !in.NewEnsemble && !in.Initialize && !in.Silent && Owner(o.Log) == o.Log.Server
	if ordinary {
		d, failed := Apply(ctx, o, in)
		if !errors.As(failed, new(*log.CorruptError)) {
			return d, failed
		}
	}
	o.Log.Checkpoint = nil     // only an ordinary start is sure to keep its data
	unlock, err := Lock(o.Log) // the files of a running server would look inconsistent
	if err != nil {
		return nil, err
	}
	in, err = Inspect(o)
	unlock()
	if err != nil {
		return nil, err
	}
	if a := Decide(in.Facts).Action; o.Defer && in.Peers && in.Problem != nil && (a == Rejoin || a == Quarantine) {
		return applyDeferred(ctx, o, in)
	}
	return Apply(ctx, o, in)
}

func applyDeferred(ctx context.Context, o Options, in *Inspection) (*Data, error) {
	p := &Pending{Disk: vfs.NewDeferred(o.Log.FS), Held: survey(o.Log, false), Why: Decide(in.Facts).Why}
	p.Below = o.Log.FS
	p.Misplaced = in.Log != Corrupt
	if errors.Is(in.Problem, log.ErrSnapshotsGone) {
		p.Misplaced, p.Why = true, "the snapshots are missing"
	}
	o.Log.FS = p.Disk
	d, err := Apply(ctx, o, in)
	if err != nil {
		p.Disk.Close()
		return nil, err
	}
	d.Pending = p
	return d, nil
}

// Refusal returns the error of a start that is refused, or nil.
func (in *Inspection) Refusal(dataDir string) error {
	switch d := Decide(in.Facts); {
	case d.Action != Refuse:
		return nil
	case d.Why == "":
		return in.Problem
	case in.Problem == nil:
		return fmt.Errorf("%s: %s", dataDir, d.Why)
	default:
		return fmt.Errorf("%w; %s", in.Problem, d.Why)
	}
}

// Apply performs the decision for in, and opens the log.
func Apply(ctx context.Context, o Options, in *Inspection) (*Data, error) {
	o.setDefaults()
	decision := Decide(in.Facts)
	if o.Decided != nil {
		o.Decided(decision, in.Problem)
	}
	opts := o.Log
	opts.Alone, opts.MinEpoch = !in.Peers, in.minEpoch
	var moved []string
	var err error
	switch decision.Action {
	case Refuse:
		return nil, in.Refusal(opts.SnapDir)
	case Resume, Bootstrap:
	case Rejoin:
		opts.Silent = true
		if in.Silent && o.relaxesSilence() { // the log records the marker as it does db.autocreate=false
			err = AwaitAllVoters(opts.FS, opts.SnapDir)
			if err != nil {
				return nil, err
			}
		}
		if in.Problem != nil {
			o.Logger.Warn("this server rejoins as a non-voter and votes once a leader has synced it; its files are kept. "+
				"If myid, dataDir or dataLogDir is wrong, or a disk is not mounted, correct that and restart", "why", in.Problem)
		}
	case Quarantine:
		err = remove(opts, datafiles.Initialize)
		if err == nil {
			moved, err = log.Quarantine(WithEvent(opts, CorruptLog))
		}
		if err != nil {
			return nil, errors.Join(in.Problem, err)
		}
		opts.MinEpoch = 0
		o.Logger.Error("the log is corrupt or lacks its snapshots: this server does not vote until a leader has synced it, "+
			"and only then are its files quarantined. If dataDir is wrong or not mounted, correct that and restart",
			"why", in.Problem)
	case NewHistory, FinishInstall:
		return restart(ctx, o, in, decision)
	}
	l, found, err := log.Open(WithEvent(opts, CorruptSnapshot))
	if err != nil {
		return nil, err
	}
	if err := checkMigration(&o); err != nil { // the host may have moved out before the log was locked
		return nil, errors.Join(err, l.Close())
	}
	d := &Data{Log: l, Recovery: found, Moved: moved}
	abandoned := AwaitsAllVoters(opts.FS, opts.SnapDir)
	events := Events(opts)
	d.HadData = in.Problem != nil || in.Silent || abandoned || len(events) > 0
	d.DivergedTrees = CountDiverged(events)
	d.GuardBootstrap = o.GuardBootstrap && (!abandoned || o.relaxesSilence())
	if o.relaxesSilence() && d.awaitsFirstStart() {
		found.State.Silent = false // Zab keeps it silent, except in a first bootstrap
	}
	return d, nil
}

// awaitsFirstStart reports whether only db.autocreate=false keeps this server from voting.
func (d *Data) awaitsFirstStart() bool {
	return d.Recovery.State.Silent && d.Recovery.State.MaybeWiped && !d.HadData
}

// restart performs an action that replaces the data, and then decides again.
func restart(ctx context.Context, o Options, in *Inspection, decision Decision) (*Data, error) {
	unlock, err := Lock(o.Log)
	if err != nil {
		return nil, err
	}
	var moved []string
	if decision.Action == FinishInstall {
		moved, err = finishInstall(o.Log)
	} else {
		moved, err = newHistory(ctx, &o, in)
	}
	unlock()
	if err != nil {
		return nil, err
	}
	o.Logger.Warn("the data starts a new history", "why", decision.Why, "quarantined", moved)
	d, err := OpenLog(ctx, o)
	if err == nil {
		d.Moved = append(moved, d.Moved...)
	}
	return d, err
}

// checkPeers decides again with the stored membership, which an ordinary start learns only from
// the loaded data.
func (d *Data) checkPeers(o *Options) error {
	text := d.Tree.Membership()
	for _, txn := range d.Recovery.State.Tail {
		if t, ok := tree.MembershipOf(txn.Data); ok {
			text = t
		}
	}
	in := Inspection{Log: Own, Standalone: o.Standalone, Peers: !o.SoleVoter && namesPeers(text, o.Log.Server)}
	return in.Refusal(o.Log.SnapDir)
}

// FirstStartAdvice says how to start a new ensemble whose servers have db.autocreate=false.
const FirstStartAdvice = "if this is the ensemble's first start, set quoll.bootstrapWhenAllEmpty=true on all servers and " +
	"restart them (with Helm: bootstrap=whenAllEmpty), or create the file initialize in each dataDir and then restart them"

// report logs what the start found.
func (d *Data) report(o *Options) {
	r := d.Recovery
	st := &d.Recovery.State
	logger := o.Logger
	logger.Info("data loaded", "snapshot", st.Snapshot, "zxid", st.History.Last(), "accepted", st.AcceptedEpoch,
		"current", st.CurrentEpoch, "segments", r.Segments, "bytes", r.Bytes)
	if _, err := overtaken(o.Log); err != nil {
		logger.Warn("ZooKeeper has run since its data were imported; Quoll does not have its later writes", "why", err)
	}
	if r.Torn != nil {
		logger.Warn("the log ended in the middle of a write, as after a crash; the torn tail was truncated",
			"segment", r.Torn.Segment, "offset", r.Torn.Offset, "zxid", r.Torn.Last, "why", r.Torn.Reason)
	}
	if r.Abandoned != 0 {
		logger.Warn("a leader's snapshot was not completely installed; continuing from the previous state", "snapshot", r.Abandoned)
	}
	for _, path := range r.Quarantined {
		logger.Error("corrupt snapshot quarantined; an older snapshot and the log replace it", "path", path)
	}
	if r.From != 0 && d.Pending == nil {
		logger.Warn("took over the data of another server", "was", r.From, "server", o.Log.Server)
	}
	if r.Unused != 0 {
		logger.Warn("dataDir holds log.* files that are not used, because the log is in dataLogDir",
			"dataDir", o.Log.SnapDir, "dataLogDir", o.Log.Dir, "files", r.Unused)
	}
	if r.Restored != 0 && !d.JustMigrated(o.Log) { // a conversion includes the whole log
		logger.Warn("a new log starts from a snapshot; later transactions are not on this server", "snapshot", r.Restored)
	}
	guarded := d.GuardBootstrap && st.MaybeWiped && !st.Silent
	if guarded {
		logger.Warn("no data found: this server waits for a leader to sync it, or for all voters to be present and empty; "+
			"if it had data, stop it and check dataDir, dataLogDir and their mounts",
			"dataDir", o.Log.SnapDir, "dataLogDir", o.Log.Dir)
	}
	if d.awaitsFirstStart() {
		logger.Warn("no data found, and db.autocreate is false; "+FirstStartAdvice, "dataDir", o.Log.SnapDir)
	}
	if r.New && !st.Silent && !guarded {
		logger.Warn("no data found: this server starts with an empty tree; if it had data, stop it and check dataDir, dataLogDir and their mounts",
			"dataDir", o.Log.SnapDir, "dataLogDir", o.Log.Dir)
	}
	if st.Silent {
		logger.Warn("this server does not vote until a leader has synced it, because its earlier promises are not on its disk", "dataDir", o.Log.SnapDir)
	}
}

// Abandon quarantines all data of a stopped server, so that it joins an ensemble as an empty server
// and takes the leader's data. It returns the new paths.
func Abandon(o log.Options) (moved []string, err error) {
	o = withDefaults(o)
	err = AwaitAllVoters(o.FS, o.SnapDir)
	if err != nil {
		return nil, err
	}
	err = remove(o, datafiles.Initialize, datafiles.Repairing, datafiles.NewEnsemble,
		datafiles.ServerList, datafiles.LastServers)
	if err != nil {
		return nil, err
	}
	return log.QuarantineAll(WithEvent(o, Abandoned))
}

// DiscardDiverged quarantines the data of a stopped server whose tree is wrong. The server stays a
// member of its ensemble, and rejoins as if it had lost its disk. It returns the new paths.
func DiscardDiverged(o log.Options) (moved []string, err error) {
	o = withDefaults(o)
	if err = remove(o, datafiles.Initialize); err != nil {
		return nil, err
	}
	moved, err = log.Quarantine(WithEvent(o, Diverged))
	if err != nil {
		return moved, err
	}
	return moved, remove(o, datafiles.Directories) // it would suggest that a disk is not mounted
}
