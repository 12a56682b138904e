package server

import (
	"testing"

	"quoll/config"
	"quoll/zab"

	"github.com/stretchr/testify/require"
)

// While a list is written, the loop does not wait, and the newest of the next ones is kept.
func TestNewestListIsWritten(t *testing.T) {
	w := make(listWriter, 1)
	for version := range zab.Zxid(3) {
		w.offer(config.DynamicList{Version: version})
	}
	require.Len(t, w, 1)
	require.EqualValues(t, 2, (<-w).Version)
}
