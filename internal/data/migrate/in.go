package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"

	"quoll/internal/data/restore"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/internal/data/zkdata"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/tree"
	"quoll/zab"
)

// Arrival is the plan for moving a host to Quoll.
type Arrival struct {
	Outcome Outcome
	// Origin describes ZooKeeper's files, and From is their content. From is nil unless the outcome is
	// Converted.
	Origin startup.Import
	From   *source.ZooKeeper
	// Loss is why the outcome is Emptied.
	Loss error
	// Kept is the name of the sealed files in ZooKeeper's directories.
	Kept string

	host   *Host
	record *startup.Migration
}

// PlanIn reads ZooKeeper's files and decides how the host moves to Quoll. It changes nothing.
func (h *Host) PlanIn(ctx context.Context) (*Arrival, error) {
	m, err := h.Record()
	if err != nil {
		return nil, err
	}
	a := &Arrival{host: h, record: m, Kept: h.freeName()}
	if m != nil && (m.Serves || h.Sealed()) {
		a.Kept = m.Files
	}
	if m != nil && m.Serves {
		return a, h.checkStillSealed()
	}
	err = h.checkDestination(m)
	if err != nil {
		return nil, err
	}
	err = a.read(ctx)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case h.acceptsLoss(err):
		a.Outcome = Emptied
		a.Loss = err
		a.From = nil
	case err != nil:
		return nil, err
	}
	return a, nil
}

// checkStillSealed refuses ZooKeeper files that have appeared on a host that runs Quoll.
func (h *Host) checkStillSealed() error {
	for _, dir := range h.ZooKeeper {
		if live := path.Join(dir, liveName); !isSeal(live) && !isAbsent(live) {
			return fmt.Errorf("this host has moved to Quoll in %s, but %s is not sealed: check that this is the zoo.cfg that it moved from; "+
				"if the seal was removed, stop ZooKeeper, move that directory away and run `quoll migrate in` again", h.DataDir, live)
		}
	}
	return nil
}

// checkDestination refuses directories that belong to another Quoll server.
func (h *Host) checkDestination(m *startup.Migration) error {
	if err := cmp.Or(h.checkSeal(), h.CheckAccess(nil)); err != nil {
		return err
	}
	if text, err := os.ReadFile(path.Join(h.DataDir, datafiles.MyID)); err == nil && h.MyID != "" && ParseID(text) != h.MyID {
		return fmt.Errorf("%s/myid has %.20q, but ZooKeeper on this host is server %s: Quoll must use the same ID", h.DataDir, text, h.MyID)
	}
	holds, err := startup.HoldsData(h.options())
	if err == nil && holds && m == nil {
		err = fmt.Errorf("%s already holds Quoll data that did not come from a migration: name another directory, or move that data away; "+
			"if that server has joined this ensemble, do so only while a quorum of the others serves", h.DataDir)
	}
	return err
}

// ParseID returns the number in a myid file without leading zeros, or "" if there is none.
func ParseID(text []byte) string {
	id, err := datafiles.ParseMyID(text)
	if err != nil {
		return ""
	}
	return id.String()
}

// read decides between Undone and Converted, and loads the tree for the latter.
func (a *Arrival) read(ctx context.Context) error {
	h, m := a.host, a.record
	if err := h.checkRecorded(m); err != nil {
		return err
	}
	a.Origin = startup.Import{SnapDir: filesIn(h.ZooKeeper[0], a.Kept), Voters: h.Voters}
	if err := a.Origin.ReadEpochs(h.Disk); err != nil {
		return noVote(err)
	}
	if m != nil && m.Converted != nil && m.Converted.CurrentEpoch == a.Origin.CurrentEpoch && startup.SeveralVoters(m.Voters) {
		a.Outcome = Undone
		return disagreement(h.Voters, "the sealed Quoll data", m.Voters)
	}
	files, err := h.Files(a.Kept)
	if err != nil {
		return noVote(err)
	}
	// A snapshot lacks the txns acknowledged since, unless an earlier move has just exported it.
	if m == nil && len(files.Logs) == 0 {
		return noVote(fmt.Errorf("%s has no txn log: check dataLogDir in ZooKeeper's zoo.cfg; "+
			"if this server has not logged anything yet, connect a client to it first", files.LogDir))
	}
	a.Outcome, a.From = Converted, &source.ZooKeeper{Files: files}
	a.From.State, a.From.Report, err = zkdata.Load(ctx, files, zkdata.LoadOptions{Gaps: true})
	if err != nil {
		return noVote(err)
	}
	if err := a.From.Damage(); err != nil {
		return noVote(err)
	}
	a.Origin.Last = a.From.State.Last
	if a.Origin.Last == 0 && a.Origin.CurrentEpoch == 0 && startup.SeveralVoters(h.Voters) {
		return noVote(fmt.Errorf("the ZooKeeper in %s has never joined its ensemble", files.SnapDir))
	}
	return a.Origin.Seed().Check()
}

// disagreement returns an error unless ZooKeeper's configuration has the same voters as another
// source.
func disagreement(configured, other, voters string) error {
	if startup.SameVoters(configured, voters) {
		return nil
	}
	return fmt.Errorf("ZooKeeper's configuration on this host has the voters %q, but %s has %q: "+
		"make them agree first, or both systems could have a quorum", cmp.Or(configured, "standalone"), other, cmp.Or(voters, "standalone"))
}

// CheckVoters returns an error unless other, whose voters are given, agrees with this host.
func (h *Host) CheckVoters(other, voters string) error { return disagreement(h.Voters, other, voters) }

// Files lists ZooKeeper's files, which are in kept where they are sealed.
func (h *Host) Files(kept string) (*zkdata.Files, error) {
	snapshots, logs := filesIn(h.ZooKeeper[0], kept), filesIn(h.ZooKeeper[len(h.ZooKeeper)-1], kept)
	files, err := zkdata.Find(snapshots, logs)
	if errors.Is(err, zkdata.ErrNoData) && logs != snapshots {
		// The log directory exists, so it is mounted. A server that started from a snapshot creates its
		// first log with its first txn.
		files, err = zkdata.Find(snapshots, snapshots)
		if err == nil && len(files.Logs) > 0 {
			return nil, fmt.Errorf("the logs are in %s, but dataLogDir is %s: correct ZooKeeper's zoo.cfg", snapshots, path.Dir(logs))
		} else if err == nil {
			files.LogDir = logs
		}
	}
	return files, err
}

// Apply moves the host. ZooKeeper must not be running. After an error, PlanIn and Apply can be
// repeated, and PlanOut and its Apply return to ZooKeeper.
func (a *Arrival) Apply(ctx context.Context) error {
	h := a.host
	if a.Outcome == Unchanged {
		return errors.Join(h.seal(a.Kept), h.Disk.SyncDir(h.DataDir))
	}
	var content *tree.Content
	if a.Outcome == Converted {
		content = source.ContentOf(a.From.State)
		if err := a.CheckSpace(); err != nil {
			return err
		}
	}
	for _, dir := range h.directories() {
		if err := errors.Join(h.Disk.MkdirAll(dir), h.Disk.SyncDir(path.Dir(dir))); err != nil {
			return err
		}
	}
	first := (a.record == nil && lacksLock(h.DataDir) && lacksLock(h.LogDir)) || (a.record != nil && a.record.First)
	unlock, err := h.lock(a.record)
	if err != nil {
		return err
	}
	defer unlock()
	// Quoll's side is prepared while it is still sealed, so that ZooKeeper stays usable if that
	// fails.
	m := startup.Migration{Voters: h.Voters, From: h.ZooKeeper[0], Files: a.Kept, First: first && a.Outcome != Emptied}
	if a.Outcome == Undone {
		m.Converted = a.record.Converted
	}
	err = m.Write(h.Disk, h.DataDir)
	if err != nil {
		return err
	}
	m.Converted, err = a.prepare(ctx, content)
	if err != nil {
		return err
	}
	if err := h.seal(a.Kept); err != nil {
		return err
	}
	if err := a.checkFinal(); err != nil {
		return err
	}
	m.Serves = true
	return m.Write(h.Disk, h.DataDir)
}

// CheckSpace returns an error if the converted data would not fit.
func (a *Arrival) CheckSpace() error {
	t := a.From.State
	return a.host.checkSpace(a.host.DataDir, t.Bytes()+int64(t.Count())*snapshotBytes(nil, nil))
}

// prepare writes everything that Quoll needs to start.
func (a *Arrival) prepare(ctx context.Context, content *tree.Content) (c *startup.Conversion, err error) {
	h := a.host
	switch a.Outcome {
	case Converted:
		seed := a.Origin.Seed()
		c = &startup.Conversion{Zxid: seed.Position, CurrentEpoch: uint32(seed.Position.Epoch()), AcceptedEpoch: uint32(seed.Epoch)}
		err = startup.InstallConverted(ctx, h.options(), seed, content, restore.Znodes(a.From.State.Unsorted()))
	case Undone:
		if a.Origin.AcceptedEpoch > a.record.Converted.AcceptedEpoch {
			err = h.promise(a.Origin.Promise())
		}
	default:
		err = startup.CompleteInstall(h.options())
		if err == nil {
			_, err = startup.Abandon(h.options())
		}
		if err == nil {
			err = log.Mark(h.Disk, h.DataDir, datafiles.Silent)
		}
	}
	if myid := path.Join(h.DataDir, datafiles.MyID); err == nil && h.MyID != "" && isAbsent(myid) {
		err = log.ReplaceFile(h.Disk, h.DataDir, datafiles.MyID, []byte(h.MyID+"\n"))
	}
	if err == nil {
		err = log.ReplaceFile(h.Disk, h.DataDir, datafiles.DerivedPasswords, []byte("removed by quoll migrate finish\n"))
	}
	return c, err
}

// promise raises the accepted epoch in Quoll's log.
func (h *Host) promise(e zab.Epoch) error {
	o := h.options()
	o.Server = startup.Owner(o)
	l, found, err := log.Open(o)
	if err != nil {
		return err
	}
	if e > found.State.AcceptedEpoch {
		err = errors.Join(l.Append([]zab.Record{{Kind: zab.RecordAcceptedEpoch, Epoch: e}}), l.Sync())
	}
	return errors.Join(err, l.Close())
}

// checkFinal verifies that the files which are now sealed are the ones that were read.
func (a *Arrival) checkFinal() error {
	if a.Outcome == Emptied {
		return nil
	}
	now := a.Origin
	now.SnapDir = filesIn(a.host.ZooKeeper[0], a.Kept)
	if err := now.ReadEpochs(a.host.Disk); err != nil {
		return err
	}
	same := now.CurrentEpoch == a.Origin.CurrentEpoch && now.AcceptedEpoch == a.Origin.AcceptedEpoch
	if same && a.From != nil {
		files, err := a.host.Files(a.Kept)
		if err != nil {
			return err
		}
		same = slices.EqualFunc(files.Snapshots, a.From.Files.Snapshots, sameFile) && slices.EqualFunc(files.Logs, a.From.Files.Logs, sameFile)
	}
	if !same {
		return errors.New("ZooKeeper's files changed while they were converted, so it was still running: " +
			"it is sealed now; make sure that it has stopped, and run this command again")
	}
	return nil
}

func sameFile(a, b zkdata.File) bool {
	return a.Zxid == b.Zxid && a.Size == b.Size && a.MTime == b.MTime
}
