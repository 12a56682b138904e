package datacmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

func TestUndoPredictsWhatACLsRefuse(t *testing.T) {
	const bob = "--auth=digest:bob:pw"
	for _, incident := range []string{
		"set /o/a bad", "delete /o/a", "create /o/new", "setAcl /o/a world:anyone:r,auth::rwa",
	} {
		u := startUndoable(t, "create /o x world:anyone:r,auth::cdrwa "+bob, "create /o/a x world:anyone:r,auth::cdrwa "+bob,
			"create /o/open x "+bob)
		require.Zero(t, clitest.Invoke(t, "set /o/open bad\n"+incident, "shell", "--server", u.Server, bob).Code)
		listing := u.list("/o")
		for _, r := range []clitest.Result{u.latest(listing, "--remove-created", "--dry-run"), u.latest(listing, "--remove-created")} {
			require.Equal(t, 1, r.Code, incident)
			require.Contains(t, r.Err, "nothing was written", incident)
			require.NotContains(t, r.Err, "incomplete", incident)
		}
		require.Equal(t, "bad", u.Must("get /o/open"))
		r := u.latest(listing, "--remove-created", bob)
		require.Zero(t, r.Code, r.Err)
	}
}
