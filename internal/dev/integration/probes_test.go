package integration

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestProbesAreNotLargeRequests(t *testing.T) {
	inEnsemble(t, 1, 0, nil, func(e *ensemble) {
		countAfter := func(probe string) float64 {
			c := e.raw(0)
			c.send([]byte(probe))
			_, _ = io.Copy(io.Discard, c.nc) // until the server has closed the connection
			synctest.Wait()
			return e.numbers(0)["large_requests_rejected"]
		}
		for _, probe := range []string{
			"GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01\x02\x00", "help\n", "\r\n\r\n\x00\r\nQUIT\n", "\xff\xff\xff\xff",
		} {
			require.Zero(t, countAfter(probe), "%q", probe)
		}
		require.InDelta(t, 1, countAfter("\x00\x20\x00\x00"), 0)
	})
}
