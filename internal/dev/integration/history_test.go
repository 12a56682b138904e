package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/datadir"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/lineage"
)

// treeWith returns the tree of a server that has created these znodes.
func treeWith(t *testing.T, paths ...string) (data *tree.Tree) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		c := e.session(0)
		for i, path := range paths {
			c.requireOK(zab.Xid(i+1), wire.OpCreate, create(path, "", 0))
		}
		e.stop(0)
		store, err := datadir.Open(datadir.Place{FS: e.disks[0], Dir: "/data"})
		require.NoError(e.t, err)
		defer store.Close()
		data, err = store.Tree(store.Last())
		require.NoError(e.t, err)
	})
	return data
}

// seed stops server i and replaces its data, as the tools do.
func (e *ensemble) seed(i int, token string, position uint64, data *tree.Tree) {
	e.stop(i)
	seed := startup.Seed{Token: lineage.Token([]byte(token)), Position: zab.MakeZxid(2, position), Epoch: 300}
	_, err := startup.Install(e.ctx, log.Options{FS: e.disks[i], SnapDir: "/data"}, seed, startup.WithoutSessions(data), true)
	require.NoError(e.t, err)
}

// supervise lets time pass and restarts servers that have quarantined their data, as serve does.
// It returns which did.
func (e *ensemble) supervise(d time.Duration) (quarantined []int) {
	for range d / time.Second {
		time.Sleep(time.Second)
		for i, s := range e.servers {
			if s != nil && errors.Is(s.Err(), quoll.ErrDataAside) {
				quarantined = append(quarantined, i)
				e.stop(i)
				e.start(i)
			}
		}
	}
	return quarantined
}

func (e *ensemble) serves(i int) bool {
	ctx, cancel := context.WithTimeout(e.ctx, time.Second)
	defer cancel()
	return e.servers[i].AwaitServing(ctx) == nil
}

// What three servers come to when they start one after another with data of different kinds.
func TestNewHistory(t *testing.T) {
	trees := map[string]*tree.Tree{"/a": treeWith(t, "/a"), "/b": treeWith(t, "/b")}
	type disk struct {
		token    string // "empty" and "old" are disks without a token
		position uint64
		has      string
	}
	a, newerB, equalB, empty, old := disk{"t", 10, "/a"}, disk{"t", 20, "/b"}, disk{"t", 10, "/b"}, disk{token: "empty"}, disk{token: "old"}
	for name, c := range map[string]struct {
		disks       [3]disk
		pause       time.Duration // between starts
		wins        string        // the znode that all servers end with; empty if none serves
		quarantined []int
	}{
		"equal holders, one late":        {[3]disk{a, a, a}, 5 * time.Second, "/a", nil},
		"the most recent holder leads":   {[3]disk{a, a, newerB}, 0, "/b", nil},
		"a late holder is behind":        {[3]disk{newerB, newerB, a}, 5 * time.Second, "/b", nil},
		"a late holder is ahead":         {[3]disk{a, a, newerB}, 5 * time.Second, "/a", []int{2}},
		"a late holder differs":          {[3]disk{a, a, equalB}, 5 * time.Second, "/a", []int{2}},
		"equal positions, other trees":   {[3]disk{a, equalB, empty}, 5 * time.Second, "/b", []int{0}},
		"older, empty, newer":            {[3]disk{a, empty, newerB}, 5 * time.Second, "/b", nil},
		"one holder, two empty":          {[3]disk{a, empty, empty}, 5 * time.Second, "/a", nil},
		"the holder starts last":         {[3]disk{empty, empty, a}, 5 * time.Second, "/a", nil},
		"one member was missed":          {[3]disk{old, a, a}, 5 * time.Second, "/a", []int{0}},
		"only one member was restored":   {[3]disk{a, old, old}, 5 * time.Second, "/old", []int{0}},
		"three histories are no quorum":  {[3]disk{a, {"u", 20, "/b"}, old}, 0, "", nil},
		"an empty server breaks no ties": {[3]disk{a, empty, old}, 0, "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			var spoken logRecorder
			inEnsemble(t, 3, 0, func(cfg *quoll.Config) { cfg.Logger = spoken.logger() }, func(e *ensemble) {
				e.settle()
				e.session(0).requireOK(1, wire.OpCreate, create("/old", "", 0))
				e.converge()
				for i, d := range c.disks {
					if e.stop(i); d == empty {
						e.disks[i] = vfs.NewMem()
					} else if d != old {
						e.seed(i, d.token, d.position, trees[d.has])
					}
				}
				var quarantined []int
				for i := range c.disks {
					e.start(i)
					quarantined = append(quarantined, e.supervise(c.pause)...)
				}
				require.ElementsMatch(e.t, c.quarantined, append(quarantined, e.supervise(15*time.Second)...))
				said := spoken.all()
				require.NotContains(e.t, said, "protocol violation")
				for i := range c.disks {
					require.Equal(e.t, c.wins != "", e.serves(i), "server %d", i+1)
				}
				if c.wins == "" {
					require.Regexp(e.t, "no quorum.*another history.*quoll recover", said)
					return
				}
				for i := range c.disks {
					reader := e.dial(client.Options{}, i)
					for _, path := range []string{"/a", "/b", "/old"} {
						_, _, err := reader.Data(e.ctx, path)
						require.Equal(e.t, path == c.wins, err == nil, "%s on server %d: %v", path, i+1, err)
					}
				}
				require.Equal(e.t, trees[c.wins] != nil, zab.Zxid(e.status(0).Zxid).Epoch() > 300, "a new history skips epochs")
			})
		})
	}
}

// After quoll recover no quorum is known to have every write, so the most recent server leads
// however late it starts.
func TestRecoveredServersWaitForAll(t *testing.T) {
	older, newer := treeWith(t, "/a"), treeWith(t, "/a", "/b")
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		for i, data := range []*tree.Tree{older, older, newer} {
			e.seed(i, "t", uint64(data.NodeCount()), data)
			require.NoError(e.t, startup.AwaitAllVoters(e.disks[i], "/data"))
		}
		e.start(0)
		e.start(1)
		time.Sleep(time.Minute)
		require.False(e.t, e.serves(0))
		e.start(2)
		require.Empty(e.t, e.supervise(10*time.Second))
		e.session(0).requireOK(1, wire.OpGetData, plain("/b"))
		require.False(e.t, startup.AwaitsAllVoters(e.disks[0], "/data"))
	})
}

// A backup that is restored a second time does not continue the history of the first restore.
func TestRestoringTwiceGivesTwoHistories(t *testing.T) {
	backup := treeWith(t, "/a")
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		restore := func(servers ...int) {
			for i := range e.servers {
				e.stop(i)
			}
			for _, i := range servers {
				e.seed(i, "t", 10, backup)
			}
			for i := range e.servers {
				e.start(i)
			}
		}
		restore(0, 1, 2)
		e.settle()
		e.session(2).requireOK(1, wire.OpCreate, create("/between", "", 0))
		restore(0, 1)
		require.Equal(e.t, []int{2}, e.supervise(10*time.Second))
		e.session(2).refuses(wire.NoNode, 1, wire.OpGetData, plain("/between"))
	})
}

// An ensemble that has no snapshot yet still knows its identity after a full restart, so a disk of
// another ensemble cannot win the election with its higher epoch.
func TestForeignDiskAtAFullRestart(t *testing.T) {
	var foreign *vfs.Mem
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		for range 3 {
			e.settle()
			leader := e.leader()
			e.stop(leader)
			e.otherLeader(leader)
			e.start(leader)
		}
		e.settle()
		e.session(0).requireOK(1, wire.OpCreate, create("/theirs", "", 0))
		foreign = e.disks[0]
	})
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		e.settle()
		e.session(0).requireOK(1, wire.OpCreate, create("/ours", "", 0))
		e.converge()
		for i := range e.servers {
			e.stop(i)
		}
		e.disks[0] = foreign
		for i := range e.servers {
			e.start(i)
		}
		require.Empty(e.t, e.supervise(10*time.Second))
		require.False(e.t, e.serves(0))
		e.session(1).requireOK(1, wire.OpGetData, plain("/ours"))
	})
}

// New addresses and observers reach /zookeeper/config once a quorum of the voters has them.
func TestEditedListReachesTheMembership(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		shown := func() string {
			e.settle()
			text, _ := dataOf(e.t, e.session(2).requireOK(1, wire.OpGetData, plain("/zookeeper/config")))
			return text
		}
		before := shown()
		e.specs = append(e.specs[:3:3], quoll.ServerSpec{ID: 4, Host: "s4", LinkPort: 2888, ElectionPort: 3888, Observer: true})
		e.specs[0].ClientAddress = "s1:2181"
		e.stop(0)
		e.start(0)
		require.Equal(e.t, before, shown())
		e.stop(1)
		e.start(1)
		require.Contains(e.t, shown(), "server.4=s4:2888:3888:observer")
		require.Contains(e.t, shown(), "participant;s1:2181")
	})
}
