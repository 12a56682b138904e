package campaign

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/nemesis"
)

func TestSingleFailure(t *testing.T) {
	withPause := func(kind string, from, to int64) bool {
		pause := nemesis.Fault{Kind: "pause", From: time.Unix(11, 0), To: time.Unix(30, 0)}
		other := nemesis.Fault{Kind: kind, From: time.Unix(from, 0), To: time.Unix(to, 0)}
		return singleFailure([]nemesis.Fault{other, pause}, time.Unix(10, 0), time.Unix(20, 0))
	}
	require.True(t, withPause("halves", 1, 9))
	require.True(t, withPause("shrink", 31, 32))
	require.False(t, withPause("kill", 1, 11))
	require.False(t, withPause("shrink", 1, 9))
}
