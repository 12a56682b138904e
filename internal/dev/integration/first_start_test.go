package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/wire"
)

func guarded(cfg *quoll.Config) { cfg.RequireInitialize, cfg.BootstrapWhenAllEmpty = true, true }

func autocreate(cfg *quoll.Config) { cfg.BootstrapWithQuorum = true }

// stopAndEmpty stops all servers, and gives these ones empty disks.
func (e *ensemble) stopAndEmpty(servers ...int) {
	for i := range e.servers {
		e.stop(i)
	}
	for _, i := range servers {
		e.disks[i] = vfs.NewMem()
	}
}

func (e *ensemble) startAll() {
	for i, s := range e.servers {
		if s == nil {
			e.start(i)
		}
	}
}

func TestGuardedFirstStart(t *testing.T) {
	for _, size := range [][2]int{{1, 0}, {1, 1}, {2, 0}, {3, 1}, {5, 0}} {
		inEnsemble(t, size[0], size[1], guarded, func(e *ensemble) {
			e.session(0).requireOK(1, wire.OpCreate, create("/first", "", 0))
		})
	}
}

func TestGuardedFirstStartNeedsAllVotersButNoObserver(t *testing.T) {
	inEnsemble(t, 3, 1, guarded, func(e *ensemble) {
		var logged logRecorder
		e.stopAndEmpty(0, 1, 2, 3)
		e.adjust = func(cfg *quoll.Config) { guarded(cfg); cfg.Logger = logged.logger() }
		e.start(0)
		e.start(1)
		e.staysOut(0)
		require.Regexp(t, "no quorum.*a first start needs all voters", logged.all())
		require.NotContains(t, logged.all(), "quoll recover")
		e.start(2)
		e.awaitServing()
	})
}

func TestGuardedServerRejoinsAQuorum(t *testing.T) {
	inEnsemble(t, 3, 0, guarded, func(e *ensemble) {
		e.session(0).requireOK(1, wire.OpCreate, create("/kept", "", 0))
		e.settle()
		e.stopAndEmpty(2)
		e.startAll()
		e.settle()
		e.stop(0)
		time.Sleep(5 * time.Second)
		_, _, err := e.dial(client.Options{}, 2).Data(e.ctx, "/kept")
		require.NoError(t, err, "it votes again")
	})
}

// All servers but one are empty, and that one shows that this is no first start.
func TestGuardedServersDoNotBootstrapBesideData(t *testing.T) {
	data := treeWith(t, "/a")
	options := func(e *ensemble, i int) log.Options { return log.Options{FS: e.disks[i], SnapDir: "/data"} }
	for name, prepare := range map[string]func(e *ensemble, i int){
		"a write":       func(*ensemble, int) {},
		"restored data": func(e *ensemble, i int) { e.seed(i, "t", 10, data) },
		"a quarantine": func(e *ensemble, i int) {
			_, err := startup.Abandon(options(e, i))
			require.NoError(e.t, err)
			startup.Joined(e.disks[i], "/data")
		},
		"a silent file, which the first process removes": func(e *ensemble, i int) {
			e.disks[i] = vfs.NewMem()
			require.NoError(e.t, e.disks[i].MkdirAll("/data"))
			require.NoError(e.t, log.Mark(e.disks[i], "/data", datafiles.Silent))
			e.start(i)
			e.stop(i)
		},
	} {
		for holder, empty := range map[int][]int{2: {0, 1, 3}, 3: {0, 1, 2}} {
			t.Run(name+" on "+host(holder), func(t *testing.T) {
				var logged logRecorder
				inEnsemble(t, 3, 1, func(cfg *quoll.Config) { guarded(cfg); cfg.Logger = logged.logger() }, func(e *ensemble) {
					e.session(0).requireOK(1, wire.OpCreate, create("/kept", "", 0))
					e.settle()
					e.stopAndEmpty(empty...)
					prepare(e, holder)
					for _, i := range empty {
						e.start(i)
					}
					time.Sleep(time.Second) // the holder is not the first to be heard
					e.start(holder)
					e.staysOut(0)
					require.False(e.t, e.serves(holder))
					require.Contains(e.t, logged.all(), "this is no first start")
				})
			})
		}
	}
}

func TestWaitingServerLogsWhatToSet(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		var logged logRecorder
		e.stopAndEmpty(0, 1, 2)
		e.adjust = func(cfg *quoll.Config) { cfg.RequireInitialize, cfg.Logger = true, logged.logger() }
		e.startAll()
		e.staysOut(0)
		require.Regexp(t, "no quorum.*set quoll.bootstrapWhenAllEmpty=true", logged.all())
		e.stopAndEmpty()
		e.adjust = guarded
		e.startAll()
		e.awaitServing()
	})
}

// The operator has pasted the same myid on two hosts, and corrects it.
func TestFirstStartAfterAWrongID(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		for i := range e.servers {
			e.stop(i)
			e.disks[i] = vfs.NewMem()
		}
		e.start(0)
		e.stop(0)
		e.disks[1], e.disks[0] = e.disks[0], e.disks[1]

		e.startAll()
		e.awaitServing()
		e.session(1).requireOK(1, wire.OpCreate, create("/a", "", 0))
	})
}
