package log

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Earlier releases read only flagSilent, which must be set in every recovering log.
func TestRecoveringHeaderIsSilentForEarlierReleases(t *testing.T) {
	for flags := range 4 {
		h := header{server: 1, sequence: 1}
		h.state.silent, h.state.maybeWiped = flags&1 != 0, flags&2 != 0
		b := h.encode()
		require.Equal(t, flags != 0, b[19]&flagSilent != 0)
		got, err := decodeHeader(b)
		require.NoError(t, err)
		require.Equal(t, h.state.silent, got.state.silent)
		require.Equal(t, h.state.maybeWiped, got.state.maybeWiped)
	}
}
