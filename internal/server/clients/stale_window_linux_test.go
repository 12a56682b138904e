package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/memory"
	"quoll/internal/platform"
)

const largeRequest = 900_000

func restoreWindows(pool *memory.Pool, sockets ...*socket) {
	var windows staleWindows
	for _, k := range sockets {
		windows.add(k)
	}
	windows.restore(pool)
}

func TestWaitingRequestKeepsWhatItsClientWasAllowedToSend(t *testing.T) {
	const sent = 30_000
	k, far := crowdedSocket(t)
	share := receiveBuffer(k)
	k.beginInputWait(largeRequest, time.Now())
	restoreWindows(k.pool, k)
	restoreWindows(k.pool, k)
	require.EqualValues(t, receiveBuffer(k)-share, k.pool.Used(memory.Sockets))

	_, err := far.Write(make([]byte, sent))
	require.NoError(t, err)
	require.Eventually(t, func() bool { return query(k, platform.Unread) == sent }, 10*time.Second, time.Millisecond)

	k.endInputWait()
	require.Equal(t, share, receiveBuffer(k))
	require.Zero(t, k.pool.Used(memory.Sockets))
}

func TestOnlyStaleWindowsAreRestored(t *testing.T) {
	for name, c := range map[string]struct {
		readSize, missing int
		restored          bool
	}{
		"after small requests": {tightBuffer - 1, largeRequest, true},
		"after large requests": {tightBuffer, largeRequest, false},
		"the rest fits":        {0, tinyShare / 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			k, _ := crowdedSocket(t)
			for range k.promised.Load() / tightBuffer {
				k.countInput(c.readSize)
			}
			k.beginInputWait(c.missing, time.Now())
			restoreWindows(k.pool, k)
			require.Equal(t, c.restored, k.pool.Used(memory.Sockets) > 0)
		})
	}
}

func TestOldestWindowIsRestoredFirstAndLeavesRoom(t *testing.T) {
	older, _ := crowdedSocket(t)
	newer, _ := crowdedSocket(t)
	pool, share := older.pool, receiveBuffer(older)
	newer.pool = pool
	older.beginInputWait(32<<10, time.Unix(1, 0))
	newer.beginInputWait(32<<10, time.Unix(2, 0))
	charge := int64(64<<10 - share)

	pool.Add(memory.Sockets, pool.Available(memory.Sockets)-2*charge+1)
	restoreWindows(pool, newer, older)
	require.Equal(t, share, receiveBuffer(older))

	pool.Add(memory.Sockets, -1)
	restoreWindows(pool, newer, older)
	require.Equal(t, 64<<10, receiveBuffer(older))
	require.Equal(t, share, receiveBuffer(newer))

	older.endInputWait()
	restoreWindows(pool, newer, older)
	require.Equal(t, 64<<10, receiveBuffer(newer))
}

func TestRestoredWindowsTakeHalfOfTheShare(t *testing.T) {
	k, _ := crowdedSocket(t)
	k.beginInputWait(32<<10, time.Now())
	charge := int64(64<<10 - receiveBuffer(k))
	for _, excess := range []int64{1, 0} {
		windows := staleWindows{charged: loanLimit/8 - charge + excess}
		windows.add(k)
		windows.restore(k.pool)
		require.Equal(t, excess == 0, k.pool.Used(memory.Sockets) > 0)
	}
}

func TestWaitThatHasEndedIsNotCharged(t *testing.T) {
	k, _ := crowdedSocket(t)
	k.beginInputWait(largeRequest, time.Now())
	var windows staleWindows
	windows.add(k)
	require.Len(t, windows.waiting, 1)
	k.endInputWait()
	windows.restore(k.pool)
	require.Zero(t, k.pool.Used(memory.Sockets))
}
