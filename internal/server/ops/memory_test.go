package ops

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/replica"
)

func TestMemoryWarnings(t *testing.T) {
	var log strings.Builder
	var m MemoryMeter
	m.Init(&config.Config{MemoryLimit: 300}, slog.New(slog.NewTextHandler(&log, nil)))
	now := time.Unix(1, 0)
	after := func(d time.Duration, used int64) string {
		log.Reset()
		now = now.Add(d)
		m.observe(now, replica.DataBudget{Bytes: 100, Smallest: 2, Capacity: 100}, used, false)
		return log.String()
	}
	require.Contains(t, after(0, 0), "smallest=2")
	require.Empty(t, after(time.Second, 79))
	require.Contains(t, after(time.Second, 80), "near or above its budget")
	require.Empty(t, after(time.Second, 90))
	m.writesRejected.Add(3)
	require.Contains(t, after(time.Second, 100), "rejected=3")
	m.writesRejected.Add(2)
	require.Empty(t, after(time.Second, 100))
	require.Contains(t, after(time.Minute, 100), "rejected=2")
	m.CountRejectedWatches(1, netip.MustParseAddrPort("192.0.2.1:5000"))
	m.CountRejectedWatches(0, netip.AddrPort{})
	require.Regexp(t, "too many watches.* client=192.0.2.1:5000 rejected=1", after(time.Second, 0))
	m.CountRejectedWatches(2, netip.AddrPort{})
	require.Regexp(t, "client=disconnected rejected=2", after(time.Minute, 0))
}

func TestMemoryTooSmall(t *testing.T) {
	for _, test := range []struct {
		limit, configured, budget int64
		observer, want            bool
	}{
		{0, 0, 1000, true, false},
		{300, 0, 100, true, false},
		{300, 0, 101, true, true},
		{300, 0, 0, true, true},
		{300, -1, 0, true, false},
		{300, 0, 0, false, false}, // the leader has announced no budget
		{300, 150, 150, true, false},
		{300, 151, 151, false, true},
	} {
		var m MemoryMeter
		m.Init(&config.Config{MemoryLimit: test.limit, DataBudget: test.configured}, nil)
		require.Equal(t, test.want, m.tooSmall(test.budget, test.observer), "%+v", test)
	}
}
