package log

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLargeBlockBufferIsKeptOnlyWhileNeeded(t *testing.T) {
	for _, c := range []struct {
		capacity, used, blocks int
		kept                   bool
	}{
		{keptBuffer, 1, 2 * maxSmallBlocks, true},
		{keptBuffer + 1, 1, maxSmallBlocks - 1, true},
		{keptBuffer + 1, keptBuffer/2 - 1, maxSmallBlocks, false},
		{maxReusedBuffer, keptBuffer / 2, 2 * maxSmallBlocks, true},
		{maxReusedBuffer + 1, maxReusedBuffer, 1, false},
	} {
		p := pendingBlock{buf: make([]byte, c.used, c.capacity)}
		for range c.blocks {
			p.trimBuffer()
		}
		require.Equal(t, c.kept, p.buf != nil, "%+v", c)
	}
}
