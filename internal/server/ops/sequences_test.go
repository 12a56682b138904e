package ops

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSequenceWarningsAreBounded(t *testing.T) {
	m, start := SequenceMeter{warnedAt: map[string]time.Time{}}, time.Unix(0, 0)
	for i := range maxSequenceParents {
		require.True(t, m.due(start, "/"+strconv.Itoa(i)))
	}
	almost := start.Add(time.Hour - 1)
	require.False(t, m.due(almost, "/0"))
	require.False(t, m.due(almost, "/another"))

	require.True(t, m.due(start.Add(time.Hour), "/another"))
	require.True(t, m.due(start.Add(time.Hour), "/0"))
	require.Len(t, m.warnedAt, 2)
}
