package znodecmd_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/quolltest"
)

// create -e fails once its session must have expired, even if no server is left to say so.
func TestCreateEphemeralEndsWithItsSession(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a session timeout")
	}
	t.Parallel()
	e := quolltest.Start(t, 1)
	holder := clitest.Begin(t, "create", "--server="+e.ConnectString(), "--timeout=4s", "-e", "/held")
	holder.Await(holder.Out, "^/held$")
	e.Stop(0)
	holder.Await(holder.Err, "session expired")
	require.Equal(t, cli.ExitFailure, holder.End())
}
