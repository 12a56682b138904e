package integration

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/stamp"
	"quoll/transport/fourletter"
	"quoll/transport/metrics"
)

func TestServerNamesItsRelease(t *testing.T) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		var logged logRecorder
		e.stop(0)
		e.recordInfo(&logged)
		e.start(0)
		e.awaitServing()
		release := stamp.Release()
		require.Contains(t, logged.all(), "release="+release)
		require.Equal(t, release, fourletter.ReadDiag(string(e.word(0, "diag"))).Release)
		all := e.servers[0].Metrics()
		i := slices.IndexFunc(all, func(m metrics.Metric) bool { return m.Name == "quoll_build_info" })
		require.Equal(t, []metrics.Sample{{Label: release, Value: 1}}, all[i].Samples)
		require.NotContains(t, string(e.word(0, "srvr")), release, "ZooKeeper's clients parse this")
	})
}
