package integration

import (
	"bytes"
	"math"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/data/datadir"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// The bytes that a create of /a takes besides its data.
const (
	createRequestBytes = 49
	createTxnBytes     = 93
)

// The largest request passes through replication, backup, snapshot, restart and both kinds of
// restore, and one more byte is refused. The other keys that bound a size are at one end of their
// range in each case, so that only one case has to move 64 MiB.
func TestLargestRequestSurvives(t *testing.T) {
	t.Run("jute.maxbuffer", func(t *testing.T) {
		testLargestRequest(t, 64<<10-createRequestBytes, client.ErrConnectionLoss, func(c *quoll.Config) {
			c.MaxBuffer, c.DataBudget = 64<<10, 1<<20
			c.PreAllocSize, c.SnapSizeLimit = 1<<10, 1<<10
		})
	})
	t.Run("log record", func(t *testing.T) {
		if testing.Short() {
			t.Skip("moves 64 MiB")
		}
		testLargestRequest(t, log.MaxData-createTxnBytes, wire.SystemError, func(c *quoll.Config) {
			c.MaxBuffer, c.DataBudget = 64<<20, 1<<50
			c.PreAllocSize, c.SnapSizeLimit = math.MaxInt64, math.MaxInt64
			c.MultiReadMaxResponseBytes = math.MaxInt32
		})
	})
}

func testLargestRequest(t *testing.T, size int, refusal error, limits func(*quoll.Config)) {
	data := bytes.Repeat([]byte("x"), size+1)
	adjust := func(c *quoll.Config) {
		withRestore(c)
		limits(c)
	}
	dial := func(e *ensemble, i int) *client.Client { return e.dial(client.Options{}, i) }
	requireData := func(e *ensemble, i int) {
		results, err := dial(e, i).MultiRead(e.ctx, wire.MultiOp{Op: wire.OpGetData, Path: []byte("/a")})
		require.NoError(e.t, err)
		require.True(e.t, bytes.Equal(data[:size], results[0].Data))
	}
	backups, snapshot := vfs.NewMem(), ""

	inEnsemble(t, 2, 0, adjust, func(e *ensemble) {
		i := e.follower()
		_, err := dial(e, e.leader()).Create(e.ctx, "/a", data, nil, persistent)
		require.ErrorIs(e.t, err, refusal)
		_, err = dial(e, i).Create(e.ctx, "/a", data[:size], nil, persistent)
		require.NoError(e.t, err)

		conn, err := e.net.Host("operator").Dial(e.ctx, host(i)+":2181")
		require.NoError(e.t, err)
		defer conn.Close()
		received, err := datadir.Receive(e.ctx, conn, superUser)
		require.NoError(e.t, err)
		_, err = datadir.Save(e.ctx, received, backups, "/backup")
		require.NoError(e.t, err)

		e.stop(i)
		e.start(i)
		e.converge()
		snapshot = e.snapshot(i)
	})

	inEnsemble(t, 1, 0, adjust, func(e *ensemble) {
		e.mustRestore(0, snapshot)
		requireData(e, 0)

		// setData needs no ACL, so it can store more than a restore can create.
		_, err := dial(e, 0).SetData(e.ctx, "/a", data, wire.AnyVersion)
		require.NoError(e.t, err)
		code, _ := e.restore(0, strings.NewReader(e.snapshot(0)))
		require.Equal(e.t, http.StatusBadRequest, code)

		e.stop(0)
		e.disks[0] = vfs.NewMem()
		restoreOffline(e.t, datadir.Place{FS: backups, Dir: "/backup"}, log.Options{FS: e.disks[0], SnapDir: "/data", Dir: "/data"})
		e.start(0)
		e.awaitServing()
		requireData(e, 0)
	})
}
