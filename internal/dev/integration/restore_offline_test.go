package integration

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/datadir"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/log"
)

// restoreOffline does what quoll restore does once it has found the source and the destination.
func restoreOffline(t testing.TB, from datadir.Place, to log.Options) {
	t.Helper()
	found, err := datadir.Look(from)
	require.NoError(t, err)
	defer found.Close()
	r := startup.Restore{Skip: startup.SkipEpochs}
	r.Tree, err = (&source.Source{Source: found, Zxid: found.Last()}).Load()
	require.NoError(t, err)
	_, err = r.Install(t.Context(), to)
	require.NoError(t, err)
}
