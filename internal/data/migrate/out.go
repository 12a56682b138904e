package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"

	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/internal/data/startup"
	"quoll/internal/data/zkexport"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/membership"
)

// Departure describes the move of a host to ZooKeeper.
type Departure struct {
	Outcome Outcome
	// Export is nil unless the outcome is Converted.
	Export *zkexport.Export
	// Zxid is that of the exported tree.
	Zxid zab.Zxid
	// Promised is true if the outcome is Undone and ZooKeeper's accepted epoch was raised.
	Promised bool
	// Loss is why the outcome is Emptied.
	Loss error

	host              *Host
	record            *startup.Migration // nil if Quoll did not replace a ZooKeeper here
	current, accepted zab.Epoch
	hasLog            bool
}

// Out moves the host to ZooKeeper. After an error it can be repeated, and PlanIn and its Apply return
// to Quoll.
func (h *Host) Out(to zkexport.Target) (*Departure, error) {
	if h.NeverMoved() {
		return &Departure{Outcome: NeverMoved}, nil
	}
	m, err := h.Record()
	err = cmp.Or(err, h.checkSeal(), h.checkReturn(m))
	if err != nil {
		return nil, err
	}
	// Locking creates files that can never be removed safely, so a refusal must come before that.
	if h.DryRun || slices.ContainsFunc(h.directories(), lacksLock) {
		if d, failed := h.rehearseOut(m, to); failed != nil || h.DryRun {
			return d, failed
		}
	}
	unlock, err := h.lock(m)
	if err != nil {
		return nil, err
	}
	defer unlock()
	d := &Departure{host: h, record: m}
	if m != nil && !m.Serves {
		err = h.Disk.SyncDir(h.DataDir)
		if err != nil { // the record may not be durable yet
			return nil, err
		}
		return d, h.unseal(m.Files)
	}
	err = d.plan(to)
	if err != nil {
		return nil, err
	}
	next, err := d.prepare()
	if err == nil {
		err = next.Write(h.Disk, h.DataDir)
	}
	if err != nil {
		return nil, err
	}
	return d, h.unseal(next.Files)
}

func lacksLock(dir string) bool { return isAbsent(path.Join(dir, datafiles.Lock)) }

// NeverMoved reports whether ZooKeeper can start from its own data, and Quoll has none.
func (h *Host) NeverMoved() bool {
	m, unreadable := h.Record()
	holds, err := startup.HoldsData(h.options())
	return m == nil && unreadable == nil && !holds && err == nil && !h.Sealed() && hasFiles(h.ZooKeeper[0])
}

// hasFiles reports whether dir has a version-2 that is neither sealed nor empty.
func hasFiles(dir string) bool {
	live := path.Join(dir, liveName)
	names, err := os.ReadDir(live)
	return !isSeal(live) && !isAbsent(live) && (err != nil || len(names) > 0)
}

// rehearseOut returns what Out would do. It writes nothing, and needs no lock.
func (h *Host) rehearseOut(m *startup.Migration, to zkexport.Target) (*Departure, error) {
	if m != nil && !m.Serves {
		return &Departure{}, nil
	}
	overlay, dry := vfs.NewOverlay(h.Disk), *h
	defer overlay.Close()
	dry.Disk = OS{FS: overlay}
	d := &Departure{host: &dry, record: m}
	return d, d.plan(to)
}

// plan decides the outcome.
func (d *Departure) plan(to zkexport.Target) error {
	if err := d.checkDestination(); err != nil {
		return err
	}
	err := d.read(to)
	if d.host.acceptsLoss(err) {
		d.Outcome, d.Loss = Emptied, err
		return nil
	}
	return err
}

// checkReturn refuses a ZooKeeper other than the one that the host moved from, which would stay sealed
// or be unsealed later with stale files. A seal identifies a directory that has been renamed since.
func (h *Host) checkReturn(m *startup.Migration) error {
	if m == nil || m.From == "" || h.Sealed() || layout.Same(vfs.OS(), m.From, h.ZooKeeper[0]) {
		return nil
	}
	return fmt.Errorf("this host moved from the ZooKeeper in %s, not %s: name the zoo.cfg with that dataDir", m.From, h.ZooKeeper[0])
}

// checkDestination refuses ZooKeeper directories that this host has not sealed, unless they are empty.
func (d *Departure) checkDestination() error {
	h := d.host
	if d.record != nil {
		return h.checkStillSealed()
	}
	for _, dir := range h.ZooKeeper {
		if live := path.Join(dir, liveName); hasFiles(dir) {
			return fmt.Errorf("%s exists and was not sealed by a migration to %s: if this host has not moved, there is nothing to undo; "+
				"otherwise name the Quoll directory that it moved to. Only to replace ZooKeeper's data with Quoll's, "+
				"stop ZooKeeper and move that directory away", live, h.DataDir)
		}
	}
	return nil
}

// read decides between Undone and Converted, and prepares the export for the latter.
func (d *Departure) read(to zkexport.Target) error {
	h, m := d.host, d.record
	// A replaced disk has no record, but counts once a leader has synced this server, as checked below.
	synced := startup.SeveralVoters(h.Voters) && !lacksLock(h.DataDir) && startup.Owner(h.options()) != 0
	if err := h.checkRecorded(m); err != nil && !synced {
		return err
	}
	if err := startup.CompleteInstall(h.options()); err != nil {
		return err
	}
	store, err := datadir.Open(datadir.Place{FS: h.Disk, Dir: h.DataDir, LogDir: h.LogDir})
	if err != nil {
		return noVote(err)
	}
	defer store.Close()
	st := &store.Recovery.State
	d.current = st.CurrentEpoch
	d.accepted = st.AcceptedEpoch
	d.hasLog = startup.Owner(h.options()) != 0
	switch {
	case store.Refusal != nil:
		return noVote(store.Refusal)
	case st.Silent, store.Last() == 0, slices.ContainsFunc(h.directories(), isSilent):
		return noVote(fmt.Errorf("no leader has synced the server in %s since it lost its data", h.DataDir))
	case d.hasLog && startup.SeveralVoters(h.Voters) && store.Server.String() != h.MyID:
		return fmt.Errorf("%s belongs to server %v, but ZooKeeper's myid is %s: each host must convert its own data", h.DataDir, store.Server, h.MyID)
	case m != nil && m.Converted != nil && m.Converted.Zxid == st.Snapshot && m.Converted.CurrentEpoch == uint32(st.CurrentEpoch) && d.keptFilesExist():
		d.Outcome, d.Promised = Undone, uint32(st.AcceptedEpoch) > m.Converted.AcceptedEpoch && startup.SeveralVoters(m.Voters)
		return h.CheckVoters("the sealed ZooKeeper data", m.Voters)
	}
	t, err := store.Tree(store.Last())
	if err != nil {
		return noVote(err)
	}
	err = cmp.Or(d.checkVoters(t), h.checkSpace(h.ZooKeeper[0], sizeOf(t)))
	if err != nil {
		return err
	}
	d.Outcome, d.Zxid = Converted, t.Applied()
	d.Export, err = zkexport.Prepare(t, to)
	return err
}

func isSilent(dir string) bool { return !isAbsent(path.Join(dir, datafiles.Silent)) }

func (d *Departure) keptFilesExist() bool {
	return !slices.ContainsFunc(d.host.ZooKeeper, func(dir string) bool { return isAbsent(path.Join(dir, d.record.Files)) })
}

func sizeOf(t *tree.Tree) (size int64) {
	for z := range t.Content().Znodes {
		size += snapshotBytes(z.Path, z.Data)
	}
	return size
}

// checkVoters verifies that ZooKeeper will have the quorums that Quoll has.
func (d *Departure) checkVoters(t *tree.Tree) error {
	l, err := membership.Parse(t.Membership())
	switch {
	case err == nil && l.Old != nil:
		return errors.New("a reconfiguration is in progress, so the hosts may disagree on the voters: start Quoll, let it finish, and stop it again")
	case err == nil && (len(l.Servers) > 0 || l.Alone != 0):
		return d.host.CheckVoters("Quoll's ensemble", startup.VotersIn(l.Append(nil)))
	case d.record != nil: // the ensemble has not logged its membership yet
		return d.host.CheckVoters("Quoll's ensemble", d.record.Voters)
	}
	return nil
}

// prepare writes everything that ZooKeeper needs to start, while it is still sealed, and returns
// the record that commits the move.
func (d *Departure) prepare() (*startup.Migration, error) {
	h := d.host
	next := &startup.Migration{Voters: h.Voters, From: h.ZooKeeper[0], Files: h.freeName()}
	if d.record == nil && !h.Sealed() { // a seal needs a record
		if err := (&startup.Migration{Serves: true, Voters: h.Voters, From: next.From, Files: next.Files}).Write(h.Disk, h.DataDir); err != nil {
			return nil, err
		}
	}
	if err := h.seal(next.Files); err != nil { // version-2 is sealed, absent or empty
		return nil, err
	}
	if h.MyID != "" && isAbsent(path.Join(h.ZooKeeper[0], "myid")) {
		if err := log.ReplaceFile(h.Disk, h.ZooKeeper[0], "myid", []byte(h.MyID+"\n")); err != nil {
			return nil, err
		}
	}
	if d.Outcome == Undone {
		next.Files, next.First = d.record.Files, d.record.First
		if !d.Promised {
			return next, nil
		}
		epoch := strconv.AppendUint(nil, uint64(zkexport.Epoch(d.accepted)), 10)
		return next, log.ReplaceFile(h.Disk, path.Join(h.ZooKeeper[0], next.Files), "acceptedEpoch", epoch)
	}
	// Old logs must not accompany the export, or a leader could send a learner txns from before it.
	for _, dir := range h.ZooKeeper {
		if err := d.stage(dir, next.Files); err != nil {
			return nil, err
		}
	}
	if d.Outcome == Emptied {
		return next, nil
	}
	staging := path.Join(h.ZooKeeper[0], next.Files)
	if err := d.Export.Write(h.Disk, staging, d.current, d.accepted); err != nil {
		_ = zkexport.Clear(h.Disk, staging) // frees the space; a leftover is never used
		for _, dir := range h.ZooKeeper {
			_ = h.Disk.Remove(path.Join(dir, next.Files))
		}
		return nil, err
	}
	if d.hasLog { // otherwise there is nowhere to record a promise, and the way back is a conversion
		current := max(d.current, d.Zxid.Epoch())
		next.Converted = &startup.Conversion{Zxid: d.Zxid, CurrentEpoch: zkexport.Epoch(current), AcceptedEpoch: zkexport.Epoch(max(current, d.accepted))}
	}
	return next, nil
}

// stage creates an empty directory that will become version-2.
func (d *Departure) stage(dir, name string) error {
	disk, staging := d.host.Disk, path.Join(dir, name)
	if isSeal(staging) {
		if err := disk.Remove(staging); err != nil {
			return err
		}
	}
	if err := disk.MkdirAll(staging); err != nil {
		return err
	}
	if d.record != nil {
		imitate(staging, path.Join(dir, d.record.Files))
	}
	return disk.SyncDir(dir)
}
