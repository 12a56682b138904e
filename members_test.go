package quoll_test

import (
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/wire"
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
		}, "belong to an ensemble of servers [1 2 3]", "create the file /data/newensemble")
		_, err := e.disks[0].Stat("/data/lastservers")
		require.ErrorIs(t, err, fs.ErrNotExist, "it does not look for the old ensemble later")
	})
}

// A server that comes with the disk of another ensemble keeps those data in quarantine, and gets the right ones at its next start.
func TestDataOfAnotherEnsembleArePutAside(t *testing.T) {
	var foreign *vfs.Mem
	inEnsemble(t, 3, 0, withRestore, func(e *ensemble) {
		e.settle()
		e.session(0).does(1, wire.OpCreate, create("/theirs", "", 0))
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
		e.session(0).does(1, wire.OpCreate, create("/ours", "", 0))
		e.stop(0)
		e.disks[0] = foreign
		e.start(0)
		e.await("the server to end", func() bool { return errors.Is(e.servers[0].Err(), quoll.ErrDataAside) })
		e.stop(0)
		require.Regexp(t, `log\..*snapshot\.`, files("/data/quarantine"))
		require.NotRegexp(t, `log\.|snapshot\.|serverlist`, files("/data"))
		require.Contains(t, files("/data"), "putaside")
		e.start(0)
		e.settle()
		c := e.session(0)
		c.does(1, wire.OpGetData, plain("/ours"))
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

// The file newensemble stays until the ensemble exists: a start in between has to know it, too.
func TestNewEnsembleIsRemembered(t *testing.T) {
	inEnsemble(t, 2, 0, nil, func(e *ensemble) {
		e.settle()
		for i := range e.servers {
			e.stop(i)
			require.NoError(t, log.Mark(e.disks[i], "/data", "newensemble"))
		}
		for i, want := range []error{nil, fs.ErrNotExist} {
			e.start(i)
			time.Sleep(5 * time.Second)
			_, err := e.disks[0].Stat("/data/newensemble")
			require.ErrorIs(t, err, want)
		}
	})
}
