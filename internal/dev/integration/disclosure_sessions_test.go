package integration

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/log/datafiles"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/tree"
)

const migrationMarker = "/data/" + datafiles.DerivedPasswords

func (e *ensemble) restartAsMigrated() {
	e.stop(0)
	f, err := e.disks[0].Create(migrationMarker)
	require.NoError(e.t, err)
	require.NoError(e.t, f.Close())
	e.start(0)
	e.settle()
}

// naming returns the routes and words that show a user the ID of c's session.
func (m *monitored) naming(user string, c *client.Client) (sources []string) {
	id := c.SessionID()
	for source, text := range m.responses(user) {
		if strings.Contains(text, fmt.Sprintf("%x", uint64(id))) || strings.Contains(text, fmt.Sprint(int64(id))) {
			sources = append(sources, source)
		}
	}
	return sources
}

// The ID of a session that was opened during a migration gives away its password for as long as the
// session lasts.
func TestSessionIDsOfAMigrationNeedCredentials(t *testing.T) {
	overHTTP := []string{"GET /commands/connections", "GET /commands/dump", "GET /commands/watches", "GET /commands/watches_by_path"}
	inEnsemble(t, 1, 0, withMonitoring, func(e *ensemble) {
		e.restartAsMigrated()
		m := &monitored{ensemble: e, super: e.dialAs(superUser)}
		admin := wire.ACL{Perms: wire.PermAdmin, Scheme: "digest", ID: tree.GenerateDigest("", annUser)}
		_, err := m.super.SetACL(e.ctx, "/", []wire.ACL{wire.OpenACL[0], admin}, -1)
		require.NoError(t, err)
		open := func(path string) *client.Client {
			c := e.dialAs("")
			_, err := c.Create(e.ctx, path, nil, nil, wire.Ephemeral)
			require.NoError(t, err)
			_, _, err = c.WatchData(e.ctx, path)
			require.NoError(t, err)
			return c
		}

		during := open("/during")
		require.Empty(t, m.naming("", during))
		require.Empty(t, m.naming("ann:guess", during))
		require.ElementsMatch(t, overHTTP, m.naming(annUser, during))
		require.ElementsMatch(t, overHTTP, m.naming(superUser, during))
		alias := regexp.MustCompile(`(0x\w+)\n\t/during`).FindStringSubmatch(e.asks(0, "wchc"))[1]
		require.Regexp(t, "^0xff8", alias)
		require.Contains(t, e.asks(0, "cons"), "sid="+alias, "quoll top joins the two")

		require.NoError(t, e.disks[0].Remove(migrationMarker))
		after := open("/after")
		require.Empty(t, m.naming("", during))
		require.ElementsMatch(t, append(overHTTP, "cons", "dump", "wchc", "wchp"), m.naming("", after))
	})
}

// The tree does not know a local session, nor its password.
func TestLocalSessionIDsOfAMigrationNeedCredentials(t *testing.T) {
	inEnsemble(t, 3, 0, func(cfg *quoll.Config) { cfg.LocalSessions = true }, func(e *ensemble) {
		shown := func() bool {
			id := fmt.Sprintf("sid=%#x", uint64(e.dialAs("").SessionID()))
			return strings.Contains(e.asks(0, "cons"), id)
		}
		require.True(t, shown())
		e.restartAsMigrated()
		require.False(t, shown())
	})
}
