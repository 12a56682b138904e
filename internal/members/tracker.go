package members

import (
	"fmt"
	"hash/fnv"
	"log/slog"
	"math"
	"time"

	"quoll/config"
	"quoll/internal/startup"
	"quoll/membership"
	"quoll/replica"
	"quoll/zab"
)

// Options is what a Tracker needs from its server.
type Options struct {
	Config *config.Config // with defaults set
	Logger *slog.Logger
	Ports  *Ports // nil if clients may not change ports
	// TookOver is true if the log was last written by another server.
	TookOver bool
	// Empty is true if the server starts without a history.
	Empty bool
	// Pending is nil unless the start has deferred its changes.
	Pending *startup.Pending
	// Converted is the zxid of the data if a migration has just converted it, and otherwise 0.
	Converted zab.Zxid
	// SetPeers replaces the servers to dial.
	SetPeers func([]config.ServerSpec)
}

// Tracker follows the membership of one server. Only the event loop calls its methods, except Run.
type Tracker struct {
	Options
	replica *replica.Replica

	notes     startup.Notes
	notesText string // as it is on disk
	mustJoin  bool   // see startup.MustJoin
	empty     bool   // the server started without a history, and has adopted no membership since
	converted bool   // see SnapshotDue

	adopted   zab.Zxid // the last membership whose addresses were taken
	committed zab.Zxid // the last one that was known to be committed
	dialed    []config.ServerSpec

	toSave     listWriter // writes zoo.cfg
	toRemember listWriter // writes lastservers
	warned     warnings
}

// redialMs is the time within which the members of an ensemble dial a server that has come back.
const redialMs = 1500

// New reads the notes of the previous start and completes the replica's configuration.
func New(o Options, core *replica.Config) *Tracker {
	cfg := o.Config
	t := &Tracker{
		Options: o, dialed: cfg.Servers, notes: startup.ReadNotes(cfg.FS, cfg.DataDir), mustJoin: startup.MustJoin(cfg.FS, cfg.DataDir),
		toRemember: newListWriter(cfg.RememberServers, config.LastServersName), warned: warnings{converted: o.Converted},
	}
	if cfg.ReconfigEnabled {
		t.toSave = newListWriter(cfg.SaveServers, "the configuration")
	}
	t.converted = core.Intact
	core.Servers = cfg.Membership()
	// Another member's notes say no more about this server's file than an empty disk does.
	firstSeen := o.Empty && t.notes.Founders == nil || o.TookOver && t.notes.Peers
	noteList(&t.notes, core.Servers, core.Ensemble, cfg.Written, firstSeen)
	core.UneditedVoters, core.UneditedList = t.notes.UneditedVoters, t.notes.UneditedList
	t.notes.Copy = t.notes.Copy || o.TookOver || cfg.DataIsCopy()
	core.Copy, core.Ignored, core.Forced = t.notes.Copy, t.notes.Ignored, t.notes.Forced
	if o.Pending != nil {
		core.Former = o.Pending.Membership
	}
	core.Founders, core.WishSince, core.EditSince = t.notes.Founders, t.notes.WishSince, t.notes.EditSince
	core.FoundTicks = 2 * int(max(1, cfg.TickTime.Milliseconds()/core.TickMs))
	if !cfg.Standalone() {
		core.ListenTicks = int(redialMs / core.TickMs)
	}
	if t.mustJoin {
		core.FoundTicks = math.MaxInt32
	}
	return t
}

// noteList records which parts of the configured list were edited since the previous start.
// firstSeen means that this server has no record of one.
func noteList(n *startup.Notes, list *membership.List, voters *zab.Ensemble, written config.Written, firstSeen bool) {
	h := fnv.New64a()
	h.Write(list.Append(nil))
	if n.List != h.Sum64() {
		n.List, n.Then = h.Sum64(), nil
	}
	if written.Version != 0 && !written.Changed {
		// The server wrote this list. The operator's last one stays known, in case it comes back.
		n.WishSince, n.EditSince = replica.NoWish, replica.NoWish
		return
	}
	// The version makes an edit of a written list new even if it restores the operator's last list.
	if digest := voters.VotersDigest() ^ uint64(written.Version); n.Voters != digest {
		n.Voters, n.WishSince, n.UneditedVoters = digest, 0, firstSeen
	}
	if digest := n.List ^ uint64(written.Version); n.Edited != digest {
		n.Edited, n.EditSince, n.UneditedList = digest, 0, firstSeen
	}
}

// Attach gives the Tracker the replica that was built from the configuration, and persists the
// notes. The replica must not start if it fails.
func (t *Tracker) Attach(r *replica.Replica) error {
	t.replica, t.empty = r, r.Zab().LastLogged() == 0
	return t.writeNotes()
}

// writeNotes writes the notes if they have changed.
func (t *Tracker) writeNotes() error {
	t.notes.Founders, t.notes.WishSince, t.notes.EditSince = t.replica.Founders(), t.replica.Wish(), t.replica.Edit()
	t.notes.Ignored, t.notes.Forced = t.replica.Ignored(), t.replica.Forced()
	text := t.notes.Text()
	if text == t.notesText {
		return nil
	}
	if err := t.notes.Write(t.Config.FS, t.Config.DataDir); err != nil {
		return err
	}
	t.notesText = text
	return nil
}

// updateNotes is writeNotes for a running server. After a failure the server continues, but a later
// start may take a stale list for an edited one.
func (t *Tracker) updateNotes() {
	if err := t.writeNotes(); err != nil {
		t.Logger.Error("failed to write the serverlist file", "err", err)
	}
}

// Tick logs what keeps this server, or a peer of its leader, out of the ensemble.
func (t *Tracker) Tick(now time.Time) { t.warned.tick(t.replica, t.Logger, t.Config.TickTime, now) }

// SnapshotDue returns true once, when a migrated history has applied its first membership. A host
// that moves later needs a snapshot of that history to count in a quorum.
func (t *Tracker) SnapshotDue() bool {
	z := t.replica.Zab()
	due := t.converted && z.Name() != 0 && z.Membership().Since <= t.replica.Tree().Applied()
	t.converted = t.converted && !due
	return due
}

// AfterTurn reacts to what the replica's last turn has changed.
func (t *Tracker) AfterTurn() {
	r := t.replica
	m := r.Zab().Membership()
	t.warned.update(r, t.Logger)
	if t.notes.WishSince != r.Wish() || t.notes.EditSince != r.Edit() || len(t.notes.Ignored) != len(r.Ignored()) ||
		t.notes.Forced != r.Forced() {
		t.updateNotes()
	}
	if m.Since != t.adopted {
		t.adopt(m)
	}
	if m.Since != t.committed && m.Since <= min(r.Tree().Applied(), r.Zab().LastDurable()) && r.Serving() {
		t.committed = m.Since
		t.commit(m)
	}
}

// adopt starts to use the addresses of a membership as soon as it is in the log.
func (t *Tracker) adopt(m *zab.Membership) {
	t.adopted = m.Since
	l, err := membership.Parse(m.Text)
	if m.Since == 0 || err != nil {
		return
	}
	t.Logger.Info("members of the ensemble", "voters", m.Ensemble.Voters(), "zxid", m.Since, "ensemble", fmt.Sprintf("%x", m.Name))
	if t.notes.Then == nil {
		t.notes.Then = l
	}
	t.notes.Then.Name = l.Name // the first membership may have been a failed bootstrap
	t.notes.Copy, t.empty = t.notes.Copy || t.empty && fromClone(t.Config, l), false
	t.notes.Peers = startup.HasPeers(l, t.Config.MyID)
	t.updateNotes()
	if !t.notes.Copy {
		t.dial(t.allServers(l))
	}
	if l.Request != (zab.RequestID{}) {
		t.Ports.open(t.Config, t.ownLine(l), t.Logger)
	}
}

// commit runs when a membership is committed and this server is in sync with its leader.
func (t *Tracker) commit(m *zab.Membership) {
	l, err := membership.Parse(m.Text)
	if err != nil {
		return
	}
	if t.mustJoin {
		t.mustJoin = false
		startup.Joined(t.Config.FS, t.Config.DataDir)
	}
	if t.notes.Copy {
		if !belongs(t.Config, l) {
			return
		}
		t.notes.Copy = false
		t.updateNotes()
		t.dial(t.allServers(l))
	}
	if l.Old == nil && !t.Config.Standalone() {
		t.record(l)
	}
}
