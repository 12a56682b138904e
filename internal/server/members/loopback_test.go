package members

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/config"
)

func TestWarnOfLoopback(t *testing.T) {
	lookup := func(_ context.Context, host string) ([]string, error) {
		if host == "unknown" {
			return nil, &net.DNSError{Name: host}
		}
		return []string{host}, nil
	}
	for _, c := range []struct {
		bound, second, third string
		warns, open          bool
	}{
		{"127.0.1.1", "127.0.0.1", "192.0.2.3", true, false},
		{"::1", "unknown", "2001:db8::3", true, false},
		{"127.0.1.1", "::1", "0.0.0.0", false, false},
		{"127.0.1.1", "unknown", "127.0.0.1", false, true},
		{"192.0.2.1", "unknown", "192.0.2.3", false, false},
		{"::", "192.0.2.2", "192.0.2.3", false, false},
	} {
		var logged strings.Builder
		cfg := config.Config{MyID: 1, Servers: []config.ServerSpec{{ID: 1}, {ID: 2, Host: c.second}, {ID: 3, Host: c.third}}}
		warned, err := WarnOfLoopback(t.Context(), &cfg, &net.TCPAddr{IP: net.ParseIP(c.bound)}, lookup,
			slog.New(slog.NewTextHandler(&logged, nil)))
		require.Equal(t, c.warns, warned, c)
		require.Equal(t, c.warns, logged.Len() > 0, c)
		require.Equal(t, c.open, err != nil, c)
	}
}
