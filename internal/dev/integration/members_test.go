package integration

import (
	"context"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/datadir"
	"quoll/internal/data/startup"
	"quoll/internal/server"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

// A member of an ensemble does not go on alone, unless its operator says so.
func TestMemberDoesNotStandAlone(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		e.settle()
		e.stop(0)
		cfg := quoll.Config{DataDir: "/data", ClientAddress: "s1:2181", FS: e.disks[0], Network: e.net.Host("s1"), PreAllocSize: 1 << 20}
		_ = startFails(e.t, cfg, func(*quoll.Config) {
			require.NoError(t, log.Mark(e.disks[0], "/data", "newensemble"))
			require.NoError(t, log.Mark(e.disks[0], "/data", "lastservers"))
		}, "belongs to an ensemble", "quoll recover")
		_, err := e.disks[0].Stat("/data/lastservers")
		require.ErrorIs(t, err, fs.ErrNotExist, "it does not look for the old ensemble later")
	})
}

// A start without servers that is refused has no effect on the next one, with them.
func TestRefusedStartAloneChangesNothing(t *testing.T) {
	for _, c := range []struct {
		name        string
		marker      string
		alone, then zab.ServerID // the numbers at both starts; the data are those of server 2
		silent      bool
		refused     error
	}{
		{name: "old data still do not vote", marker: datafiles.Silent, alone: 2, then: 2, silent: true},
		{name: "myid was lost, too", then: 2},
		{name: "a copy is still known as one", alone: 3, then: 3, refused: log.ErrOtherServer},
		{name: "a copy may still begin an ensemble", marker: datafiles.Initialize, alone: 2, then: 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			inEnsemble(t, 3, 0, nil, func(e *ensemble) {
				e.settle()
				e.stop(1)
				disk := e.disks[1]
				if c.marker != "" {
					require.NoError(e.t, log.Mark(disk, "/data", c.marker))
				}
				_, err := server.Start(e.ctx, quoll.Config{
					DataDir: "/data", MyID: c.alone, ClientAddress: "s2:2181", FS: disk, Network: e.net.Host("s2"), PreAllocSize: 1 << 20,
				})
				require.ErrorContains(e.t, err, "belongs to an ensemble")

				l, found, err := log.Open(log.Options{FS: disk, Dir: "/data", Server: c.then, SegmentBytes: 1 << 20})
				require.ErrorIs(e.t, err, c.refused)
				if err == nil {
					defer l.Close()
					require.Equal(e.t, c.silent, found.State.Silent)
				}
			})
		})
	}
}

// The first server of an ensemble that has grown is not alone any more, although it began so and its configuration names only itself.
func TestFirstServerOfAGrownEnsemble(t *testing.T) {
	var beforeGrowth *vfs.Mem
	grown := func(name string, f func(e *ensemble)) {
		t.Run(name, func(t *testing.T) {
			inEnsemble(t, 3, 0, knowsUpTo, func(e *ensemble) {
				c := e.dial(client.Options{}, 0)
				beforeGrowth = e.disks[0].Kill()
				for i := 1; i < 3; i++ {
					_, _, err := c.Reconfig(e.ctx, joining(line(i, "participant")))
					require.NoError(e.t, err)
				}
				e.settle()
				e.stop(0)
				f(e)
			})
		})
	}
	grown("old data with the file silent lose no write", func(e *ensemble) {
		old := e.disks[0].Kill()
		e.start(0)
		e.settle()
		e.stop(2)
		e.otherLeader(2)
		e.awaitServing()
		e.session(0).requireOK(1, wire.OpCreate, create("/acknowledged", "", 0))
		e.stop(0)
		e.stop(1)

		require.NoError(e.t, log.Mark(old, "/data", datafiles.Silent))
		e.disks[0] = old
		e.start(0)
		e.start(2)
		time.Sleep(time.Minute) // in which these two, who lack the write, must not elect a leader
		e.start(1)
		e.settle()
		_, _, err := e.dial(client.Options{}, 0).Data(e.ctx, "/acknowledged")
		require.NoError(e.t, err)
	})
	for name, disk := range map[string]func() *vfs.Mem{"an empty disk": vfs.NewMem, "data from before": func() *vfs.Mem { return beforeGrowth }} {
		grown("with the file silent and "+name+" it waits for the others", func(e *ensemble) {
			e.stop(1)
			e.stop(2)
			e.disks[0] = disk()
			require.NoError(e.t, e.disks[0].MkdirAll("/data"))
			require.NoError(e.t, log.Mark(e.disks[0], "/data", datafiles.Silent))
			e.start(0)
			ctx, cancel := context.WithTimeout(e.ctx, time.Minute)
			defer cancel()
			require.ErrorIs(e.t, e.servers[0].AwaitServing(ctx), context.DeadlineExceeded)
			e.stop(0)
			e.start(1)
			e.start(2)
			e.adjust = func(cfg *quoll.Config) { cfg.ReconfigEnabled = true } // now it is told where they are
			e.start(0)
			e.awaitServing()
			e.converge()
		})
	}
	grown("a copy of its data does not vote for another server", func(e *ensemble) {
		e.stop(2)
		report, err := datadir.Check(datadir.Case{FS: e.disks[0], Dir: "/data", Server: 3, Voters: 3})
		require.NoError(e.t, err)
		require.Contains(e.t, report.Notes, "the server does not vote until a leader has synced it")
		e.disks[2], e.disks[0] = e.disks[0], nil
		e.adjust = nil
		e.start(2)
		time.Sleep(time.Minute)
		ctx, cancel := context.WithTimeout(e.ctx, time.Minute)
		defer cancel()
		require.ErrorIs(e.t, e.servers[2].AwaitServing(ctx), context.DeadlineExceeded, "server 2 and the copy are no quorum")
	})
}

// A server whose fellow voters have bootstrapped another history stays out until its data is given up.
func TestDataOfAnotherEnsembleArePutAside(t *testing.T) {
	var foreign *vfs.Mem
	inEnsemble(t, 3, 0, withRestore, func(e *ensemble) {
		e.settle()
		e.session(0).requireOK(1, wire.OpCreate, create("/theirs", "", 0))
		e.snapshot(0)
		foreign = e.disks[0]
	})
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		files := func(dir string) string {
			names, err := foreign.List(dir)
			require.NoError(t, err)
			return strings.Join(names, " ")
		}
		e.settle()
		e.session(0).requireOK(1, wire.OpCreate, create("/ours", "", 0))
		e.stop(0)
		e.disks[0] = foreign
		e.start(0)
		time.Sleep(5 * time.Second)
		require.NoError(t, e.servers[0].Err())
		require.False(t, e.servers[0].Status().Serving)
		e.stop(0)
		require.NotContains(t, files("/data"), "quarantine")
		_, err := startup.Abandon(log.Options{FS: foreign, Dir: "/data"})
		require.NoError(t, err)
		require.Regexp(t, `log\..*snapshot\.`, files("/data/quarantine/"+files("/data/quarantine")))
		require.NotRegexp(t, `log\.|snapshot\.|serverlist`, files("/data"))
		require.Contains(t, files("/data"), "putaside")
		e.start(0)
		e.settle()
		c := e.session(0)
		c.requireOK(1, wire.OpGetData, plain("/ours"))
		c.refuses(wire.NoNode, 2, wire.OpGetData, plain("/theirs"))
		require.NotContains(t, files("/data"), "putaside")
	})
}

// A server that cannot note with which list it may found an ensemble does not start.
func TestListThatCannotBeKept(t *testing.T) {
	disk := vfs.NewMem()
	cfg := quoll.Config{DataDir: "/data", ClientAddress: "127.0.0.1:0", PreAllocSize: 1 << 20, FS: vfs.NewFault(disk, func(op vfs.Op) (e vfs.Effect) {
		if strings.Contains(op.Name, "serverlist") {
			e.Err = syscall.EIO
		}
		return e
	})}
	require.ErrorIs(t, startFails(t, cfg, func(c *quoll.Config) { c.FS = disk }, "serverlist"), syscall.EIO)
}
