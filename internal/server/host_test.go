package server

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

// However much is committed at once, it is applied in bounded chunks of whole transactions.
func TestChunk(t *testing.T) {
	small := make([]zab.Txn, 10_000)
	for i := range small {
		small[i].Data = make([]byte, 200)
	}
	require.Equal(t, applyBytes/200, applyBatchLen(small))
	require.Equal(t, 3, applyBatchLen(small[:3]))
	large := []zab.Txn{{Data: make([]byte, 1<<20)}, {Data: make([]byte, 10)}}
	require.Equal(t, 1, applyBatchLen(large))
	require.Equal(t, 1, applyBatchLen(large[1:]))
	require.Equal(t, 2, applyBatchLen([]zab.Txn{large[1], large[1], large[0]}))
}
