package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/startup"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/fourletter"
	"quoll/transport/wire"
)

// imageBefore takes an image of server i's disk, writes path, and lets the leader publish that.
func (e *ensemble) imageBefore(i int, path string) *vfs.Mem {
	e.settle()
	image := e.disks[i].Kill()
	e.session(i).requireOK(1, wire.OpCreate, create(path, "", 0))
	time.Sleep(6 * time.Second)
	return image
}

func (e *ensemble) requireEverywhere(path string) {
	e.t.Helper()
	e.settle()
	for i := range e.servers {
		_, _, err := e.dial(client.Options{}, i).Data(e.ctx, path)
		require.NoError(e.t, err, host(i))
	}
}

func TestRolledBackDiskDoesNotElectAServerThatMissedAWrite(t *testing.T) {
	for _, noSync := range []bool{false, true} {
		var logged logRecorder
		adjust := func(cfg *quoll.Config) { cfg.NoSync, cfg.Logger = noSync, logged.logger() }
		inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
			image := e.imageBefore(2, "/early")
			if noSync { // such a voter gets a watermark only when it joins
				e.stop(2)
				e.start(2)
				e.settle()
				time.Sleep(6 * time.Second)
			}
			e.stop(1)
			time.Sleep(5 * time.Second)
			e.session(2).requireOK(1, wire.OpCreate, create("/acknowledged", "", 0))
			e.stopAndEmpty()

			e.disks[2] = image
			e.start(1)
			e.start(2)
			e.staysOut(1)
			require.Equal(t, fourletter.Outdated, e.diagnosisOf(2).Condition)
			require.Regexp(t, "disk is outdated.*rejoins by itself", logged.all())

			e.start(0)
			e.requireEverywhere("/acknowledged")
			e.stop(0)
			time.Sleep(5 * time.Second)
			e.session(2).requireOK(1, wire.OpCreate, create("/votes-again", "", 0))
		})
	}
}

// The server that has replaced its disk is the only informed one that the image meets.
func TestReplacedDiskLearnsTheWatermarks(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		image := e.imageBefore(2, "/early")
		e.stop(1)
		e.disks[1] = vfs.NewMem()
		e.start(1)
		e.awaitServing()
		e.stopAndEmpty()

		e.disks[2] = image
		e.start(1)
		e.start(2)
		e.staysOut(1)
	})
}

func TestEmptyQuorumWaitsByDefault(t *testing.T) {
	inEnsemble(t, 3, 0, nil, func(e *ensemble) {
		var logged logRecorder
		e.session(0).requireOK(1, wire.OpCreate, create("/kept", "", 0))
		e.settle()
		mounted := e.disks[1]
		e.stopAndEmpty(1, 2)
		e.adjust = func(cfg *quoll.Config) { cfg.Logger = logged.logger() }
		e.start(1)
		e.start(2)
		e.staysOut(1)
		require.Regexp(t, `\[1\].*a first start needs all voters.*db.autocreate=true`, logged.all())
		e.start(0)
		e.staysOut(0)

		e.stop(1)
		e.disks[1] = mounted
		e.start(1)
		e.requireEverywhere("/kept")
	})
}

func TestAutocreateLetsAQuorumBootstrap(t *testing.T) {
	inEnsemble(t, 3, 0, autocreate, func(e *ensemble) {
		e.stopAndEmpty(0, 1, 2)
		e.start(0)
		e.start(1)
		require.NoError(t, e.servers[0].AwaitServing(e.ctx))
	})
}

func TestDefaultGuardNeedsNoOperatorWhileEveryWriteSurvives(t *testing.T) {
	data := treeWith(t, "/kept")
	for name, c := range map[string]struct {
		voters  int
		prepare func(e *ensemble)
	}{
		"one restored server with two empty ones": {3, func(e *ensemble) {
			e.stopAndEmpty(0, 1, 2)
			e.seed(0, "t", 10, data)
		}},
		"a pair that has lost one disk": {2, func(e *ensemble) {
			e.imageBefore(0, "/kept")
			e.stopAndEmpty(1)
		}},
		"two servers that were told to rejoin": {3, func(e *ensemble) {
			e.imageBefore(0, "/kept")
			e.stopAndEmpty()
			for _, disk := range e.disks[1:] {
				_, err := startup.Abandon(log.Options{FS: disk, SnapDir: "/data"})
				require.NoError(e.t, err)
			}
		}},
		"a good disk, an image and an empty disk": {3, func(e *ensemble) {
			image := e.imageBefore(1, "/kept")
			e.stopAndEmpty(2)
			e.disks[1] = image
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inEnsemble(t, c.voters, 0, nil, func(e *ensemble) {
				c.prepare(e)
				e.startAll()
				e.requireEverywhere("/kept")
			})
		})
	}
}

// Two of five servers elect nobody, so only the election port can tell.
func TestOldHostLearnsThatItIsOutdatedWithoutALeader(t *testing.T) {
	inEnsemble(t, 5, 0, nil, func(e *ensemble) {
		image := e.imageBefore(4, "/early")
		e.stopAndEmpty()
		e.disks[4] = image
		e.start(0)
		e.start(4)
		e.staysOut(4)
		require.Equal(t, fourletter.Outdated, e.diagnosisOf(4).Condition)
	})
}
