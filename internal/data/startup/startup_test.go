package startup

import (
	"context"
	"io"
	"path"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/lineage"
	"quoll/zab/membership"
)

var three = &membership.List{HistoryID: 7, Version: zab.MakeZxid(1, 1), Servers: []membership.Server{
	{ID: 1, Address: "a:1:2"}, {ID: 2, Address: "b:1:2"}, {ID: 3, Address: "c:1:2"},
}}

func options(disk vfs.FS) Options {
	return Options{Log: log.Options{FS: disk, SnapDir: "/data", Dir: "/log", Server: 1, Autocreate: true, SegmentBytes: 4096, NewID: 1}}
}

// enter makes a server join an epoch, as a sync does.
func enter(t require.TestingT, l *log.Log, e zab.Epoch) {
	require.NoError(t, l.Append([]zab.Record{{Kind: zab.RecordAcceptedEpoch, Epoch: e}, {Kind: zab.RecordCurrentEpoch, Epoch: e}}))
	require.NoError(t, l.Sync())
}

// diskOf returns the disk of server 1 after it has logged a membership five times.
func diskOf(t require.TestingT, l *membership.List) *vfs.Mem {
	disk := vfs.NewMem()
	d, err := Open(context.Background(), options(disk))
	require.NoError(t, err)
	enter(t, d.Log, 1)
	for n := range uint64(5) {
		z := zab.MakeZxid(1, n+1)
		data := tree.NewPending(d.Tree).AppendMembership(l.Append(nil), zab.RequestID{}, z, 1, nil)
		require.NoError(t, d.Log.Append([]zab.Record{{Kind: zab.RecordTxn, Zxid: z, Data: data}}))
		require.NoError(t, d.Log.Sync())
	}
	require.NoError(t, d.Log.Close())
	return disk
}

// start opens and closes the data.
func start(t require.TestingT, o Options) *Data {
	d, err := Open(context.Background(), o)
	require.NoError(t, err)
	require.NoError(t, d.Log.Close())
	return d
}

func emptyDir(t require.TestingT, disk vfs.FS, dir string) {
	names, err := disk.List(dir)
	require.NoError(t, err)
	for _, name := range names {
		require.NoError(t, disk.Remove(path.Join(dir, name)))
	}
}

// The stored membership alone says that a server has peers, whatever its configuration claims.
func TestHarmedMemberRejoinsAndSoleVoterRefuses(t *testing.T) {
	corrupt := func(t *testing.T, o *Options) {
		f, err := o.Log.FS.OpenReadWrite("/log/" + log.SegmentName(1))
		require.NoError(t, err)
		_, err = f.WriteAt([]byte("garbage"), 3*512+40)
		require.NoError(t, err)
	}
	for name, c := range map[string]struct {
		harm   func(*testing.T, *Options)
		state  LogState
		advice string // to a sole voter; empty if it starts
	}{
		"corrupt":   {corrupt, Corrupt, "quoll fsck"},
		"other id":  {func(_ *testing.T, o *Options) { o.Log.Server = 2 }, Foreign, ""},
		"unmounted": {func(t *testing.T, o *Options) { emptyDir(t, o.Log.FS, "/log") }, Missing, "quoll recover"},
	} {
		t.Run(name, func(t *testing.T) {
			disk := diskOf(t, three)
			if c.state == Missing { // the membership is gone with the log
				require.NoError(t, (&ListState{BootstrapList: three, Peers: true}).Write(disk, "/data"))
			}
			o := options(disk)
			c.harm(t, &o)
			found, err := Inspect(o)
			require.NoError(t, err)
			require.Equal(t, Facts{Log: c.state, Peers: true, Autocreate: true}, found.Facts)
			require.True(t, start(t, o).Recovery.State.Silent)
			require.True(t, start(t, o).Recovery.State.Silent, "also after a restart")

			o = options(diskOf(t, &membership.List{Alone: 1}))
			c.harm(t, &o)
			if c.advice == "" {
				require.False(t, start(t, o).Recovery.State.Silent)
				return
			}
			_, err = Open(t.Context(), o)
			require.ErrorContains(t, err, c.advice)
			require.ErrorContains(t, err, "loses the writes")
		})
	}
}

// A mistyped dataLogDir can be corrected until the server has voted with the new log, and not after.
func TestOldLogComesBack(t *testing.T) {
	for _, synced := range []bool{false, true} {
		right := options(diskOf(t, three))
		right.Peers = true
		wrong := right
		wrong.Log.Dir, wrong.Log.NewID = "/typo", 2
		start(t, wrong)
		d, err := Open(t.Context(), wrong)
		require.NoError(t, err)
		if synced {
			enter(t, d.Log, 2)
		}
		right.Log.FS = right.Log.FS.(*vfs.Mem).PowerLoss(1)
		state := start(t, right).Recovery.State
		require.Equal(t, synced, state.Silent)
		require.Equal(t, zab.MakeZxid(1, 5), state.History.Last())
	}
}

// A server whose segments were deleted can restart before it has synced, and keeps its snapshots.
func TestReplacementLogSurvivesARestart(t *testing.T) {
	o := options(diskOf(t, three))
	o.Peers = true
	require.NoError(t, o.Log.FS.Remove("/log/"+log.SegmentName(1)))
	for range 2 {
		d := start(t, o)
		require.True(t, d.Recovery.State.Silent)
		require.Empty(t, d.Moved)
	}
}

// The old log may also be moved to the mistyped directory, in place of the new one.
func TestOldLogIsMovedIn(t *testing.T) {
	disk := diskOf(t, three)
	o := options(disk)
	o.Peers, o.Log.Dir, o.Log.NewID = true, "/typo", 2
	require.True(t, start(t, o).Recovery.State.Silent)
	require.NoError(t, disk.Rename("/log/"+log.SegmentName(1), "/typo/"+log.SegmentName(1)))
	state := start(t, o).Recovery.State
	require.False(t, state.Silent)
	require.Equal(t, zab.MakeZxid(1, 5), state.History.Last())
}

func TestRunningServerIsLeftAlone(t *testing.T) {
	o := options(diskOf(t, three))
	running, err := Open(t.Context(), o)
	require.NoError(t, err)
	defer running.Log.Close()
	o.Log.Server = 2
	_, err = Open(t.Context(), o)
	require.ErrorIs(t, err, vfs.ErrLocked)
	_, err = Install(t.Context(), o.Log, Seed{Token: lineage.Token(), Position: 1}, running.Tree.Content(), true)
	require.ErrorIs(t, err, vfs.ErrLocked)
}

func TestDirectoryErrorsHaveTheirOwnRemedy(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpLock, vfs.OpList} {
		for cause, remedy := range map[error]string{
			syscall.EACCES: "writable for this user$", syscall.EIO: "check the disk[^;]*$",
			syscall.ENOTDIR: "correct the path$",
		} {
			o := options(vfs.NewFault(diskOf(t, three), func(op vfs.Op) vfs.Effect {
				if op.Kind == kind {
					return vfs.Effect{Err: cause}
				}
				return vfs.Effect{}
			}))
			_, err := list(withDefaults(o.Log))
			if kind == vfs.OpLock {
				_, err = Lock(o.Log)
			}
			require.ErrorIs(t, err, cause)
			require.Regexp(t, remedy, err.Error())
		}
	}
}

// After a crash at any point of Install, a server starts with all of the old data or with the seed.
func TestInstallIsAtomic(t *testing.T) {
	old := diskOf(t, three)
	seed := Seed{Token: lineage.Token(), Position: zab.MakeZxid(1, 2), Epoch: 300}
	install := func(disk vfs.FS) error {
		_, err := Install(t.Context(), options(disk).Log, seed, tree.New(tree.Options{}).Content(), true)
		return err
	}
	probe := vfs.NewFault(old.Kill(), nil)
	require.NoError(t, install(probe))
	outcomes := map[bool]int{}
	for at := range 2 * probe.Changes() {
		disk := old.Kill()
		_ = install(vfs.NewFault(disk, vfs.CrashAt(at/2+1, at%2 == 1)))
		d := start(t, options(disk.PowerLoss(uint64(at))))
		state := d.Recovery.State
		origin, seeded := lineage.ParseOrigin(d.Tree.Membership())
		outcomes[seeded]++
		require.False(t, state.Silent, at)
		if !seeded {
			require.Equal(t, zab.MakeZxid(1, 5), state.History.Last(), at)
			continue
		}
		require.Equal(t, seed.Token, origin.Token)
		require.Equal(t, seed.Position, state.History.Last(), at)
		require.Equal(t, seed.Epoch, state.AcceptedEpoch, at)
	}
	require.Len(t, outcomes, 2)
}

func TestInstallRefuses(t *testing.T) {
	o, content := options(diskOf(t, three)), tree.New(tree.Options{}).Content()
	_, err := Install(t.Context(), o.Log, Seed{Token: lineage.Token(), Position: 1}, content, false)
	require.ErrorIs(t, err, log.ErrHoldsData)
	_, err = Install(t.Context(), o.Log, Seed{Token: lineage.Token(), Position: 1, Epoch: epochLimit - 1}, content, true)
	require.ErrorContains(t, err, "must start below epoch")
	require.Equal(t, zab.MakeZxid(1, 5), start(t, o).Recovery.State.History.Last())
}

// No bad bit in a snapshot raises the epoch of a new history, which could make a recovery impossible.
func TestHighestEpochIgnoresACorruptHeader(t *testing.T) {
	z, disk := zab.MakeZxid(7, 1), vfs.NewMem()
	require.NoError(t, disk.MkdirAll("/data"))
	_, err := log.WriteSnapshotFile(disk, "/whole", z, func(io.Writer) error { return nil })
	require.NoError(t, err)
	whole, err := readSmallFile(disk, "/whole")
	require.NoError(t, err)

	for _, name := range []string{log.SnapshotName(z), "renamed"} {
		highest := func(content []byte) zab.Epoch {
			require.NoError(t, log.ReplaceFile(disk, "/data", name, content))
			defer func() { require.NoError(t, disk.Remove("/data/"+name)) }()
			return HighestEpoch(log.Options{FS: disk, SnapDir: "/data"})
		}
		require.Equal(t, z.Epoch(), highest(whole))
		for bit := range 8 * len(whole) {
			corrupt := slices.Clone(whole)
			corrupt[bit/8] ^= 1 << (bit % 8)
			require.LessOrEqual(t, highest(corrupt), z.Epoch(), "%s, bit %d", name, bit)
		}
	}
}

// Recovered servers are ordered as an election would have ordered them, and recovering one of them
// again changes nothing that the others compare.
func TestRecoverySeeds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func() (zab.Epoch, zab.Zxid, Seed) {
			last := zab.MakeZxid(zab.Epoch(rapid.IntRange(1, 3).Draw(t, "epoch")), uint64(rapid.IntRange(1, 3).Draw(t, "counter")))
			current := last.Epoch() + zab.Epoch(rapid.IntRange(0, 1).Draw(t, "empty epochs"))
			data, o := tree.New(tree.Options{}), options(vfs.NewMem())
			data.Apply(zab.Txn{Zxid: last, Data: tree.NewPending(data).AppendMembership(three.Append(nil), zab.RequestID{}, last, 1, nil)}, new(tree.Result))
			seed := RecoverySeed(o.Log, data, current, 5)
			require.NotEqual(t, seed.Token, RecoverySeed(o.Log, data, current, 9).Token, "other voters")
			_, err := Install(context.Background(), o.Log, seed, WithoutSessions(data), false)
			require.NoError(t, err)
			d := start(t, o)
			require.Equal(t, seed, RecoverySeed(o.Log, d.Tree, d.Recovery.State.CurrentEpoch, 5))
			return current, last, seed
		}
		epochA, lastA, a := draw()
		epochB, lastB, b := draw()
		require.Equal(t, a.Token, b.Token)
		// Servers in an epoch without transactions have its initial history, and so equal logs.
		if epochA > epochB || epochA == epochB && lastA > lastB && lastA.Epoch() == epochA {
			require.Greater(t, a.Position, b.Position)
		}
	})
}

// A backup that was restored into the log directory is not ignored. Snapshots from the time when
// that was the only directory do not keep a member from starting or rejoining.
func TestSnapshotsInTheLogDirectory(t *testing.T) {
	restore := func(disk vfs.FS, dataDir string) {
		r := Restore{Tree: tree.New(tree.Options{})}
		_, err := r.Install(t.Context(), log.Options{FS: disk, SnapDir: dataDir, Dir: "/log"})
		require.NoError(t, err)
	}
	o := options(vfs.NewMem())
	o.Peers = true
	restore(o.Log.FS, "/log")
	_, err := Open(t.Context(), o)
	require.ErrorContains(t, err, "is in dataLogDir")
	require.NoError(t, o.Log.FS.Remove("/log/"+datafiles.Initialize))
	_, err = Open(t.Context(), o)
	require.ErrorContains(t, err, "is in dataLogDir", "copied by hand")
	restore(o.Log.FS, "/data")
	start(t, o)

	o.Log.FS, o.Log.SnapDir = vfs.NewMem(), "/log"
	restore(o.Log.FS, "/log")
	start(t, o)
	o.Log.SnapDir = "/data"
	require.NoError(t, o.Log.FS.MkdirAll("/data"))
	for _, step := range []func(log.Options) ([]string, error){dataFiles, log.Quarantine, Abandon} {
		_, err = step(o.Log)
		require.NoError(t, err)
		in, gerr := glance(&o)
		require.NoError(t, gerr)
		require.NoError(t, in.Problem)
	}
}
