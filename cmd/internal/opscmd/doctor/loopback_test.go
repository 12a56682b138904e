package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLoopback(t *testing.T) {
	const cure = "quorumListenOnAllIPs=true"
	s := connected(3, 0)
	require.Empty(t, Loopback(s))

	s[1].Diagnosis.Loopback = true
	require.Empty(t, Examine(s, s), "a proxy may forward to the ports")
	require.Regexp(t, "^"+s[1].Name+": .*"+cure, Loopback(s)[0])

	cut(s, "connection refused", 1, 2, 3)
	stopServing(s, 1, 2, 3)
	s[1].Diagnosis.Unreachable = []uint64{1, 3}
	for _, examined := range [][]Server{s, s[1:2]} {
		f := onlyFinding(t, examined)
		require.Equal(t, s[1].Name, f.Server)
		require.Contains(t, f.Remedy, cure)
	}
}
