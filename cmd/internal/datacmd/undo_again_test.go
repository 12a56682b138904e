package datacmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
	"quoll/transport/wire"
)

// succeed is latest for a command that must exit with 0. It returns the offer to reverse it.
func (u undoable) succeed(text string) string {
	u.T.Helper()
	r := u.latest(text)
	require.Zero(u.T, r.Code, r.Out+r.Err)
	return r.Err
}

func TestUndoTheLatestIncidentFirst(t *testing.T) {
	for _, later := range []string{"set /o/cfg worse", "set /o/cfg bad", "delete -r /o", "setAcl /o/cfg world:anyone:rwa"} {
		u := startUndoable(t, "create /o", "create /o/cfg good", "set /o/cfg bad")
		earlier := u.list("/o")
		u.do(later)
		u.succeed(u.list("/o"))
		u.succeed(earlier)
		require.Equal(t, "good", u.Must("get /o/cfg"), later)
	}
}

func TestUndoAgainAfterItsReversal(t *testing.T) {
	for _, incident := range []string{
		"set /o/cfg bad", "delete /o/cfg\ndelete /o", "delete /o/cfg\ncreate /o/cfg bad",
	} {
		u := startUndoable(t, "create /o", "create /o/cfg good")
		require.Zero(t, clitest.Invoke(t, incident, "txn", "--server", u.Server).Code)
		listing := u.list("/o")
		reversal := u.succeed(listing)
		for range 2 {
			u.succeed(reversal)
			require.NotEqual(t, "good", u.Run("get /o/cfg").Out, incident)
			u.succeed(listing)
			require.Equal(t, "good", u.Must("get /o/cfg"), incident)
		}
	}
}

func TestUndoAgainLeavesWhatApplicationsHaveConsumed(t *testing.T) {
	u := startUndoable(t, "create -p /q/a", "create /q/b", "delete -r /q")
	listing, running := u.list("/q"), u.dial()
	u.succeed(listing)
	u.do("delete /q/a")
	require.Equal(t, "conflict /q/a: it was deleted since\n", u.latest(listing).Out)
	require.NoError(t, running.Delete(t.Context(), "/q/b", wire.AnyVersion))
	require.NoError(t, running.Delete(t.Context(), "/q", wire.AnyVersion))
	require.Equal(t, exitConflicts, u.latest(listing).Code)
	require.Equal(t, "zookeeper\n", u.Must("ls /"))
}

func TestUndoKeepsAZnodeOfAnotherKind(t *testing.T) {
	u := startUndoable(t, "create /o good", "set /o bad")
	listing := u.list("/o")
	u.do("delete /o", "create -t 3600000 /o bad")
	require.Equal(t, exitConflicts, u.latest(listing).Code)
}
