package integration

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/server"
	"quoll/log/vfs"
	"quoll/transport"
	"quoll/transport/memnet"
)

// lateNetwork cannot listen before a time has come.
type lateNetwork struct {
	transport.Network
	from time.Time
	err  error
}

func (n lateNetwork) Listen(addr string) (net.Listener, error) {
	if time.Now().Before(n.from) {
		return nil, &net.OpError{Op: "listen", Err: n.err}
	}
	return n.Network.Listen(addr)
}

// What is not there yet at the start is tried again: a port in use a few times, the server's own name as long as it takes.
func TestStartIsPatient(t *testing.T) {
	unknown := &net.DNSError{Err: "no such host", Name: "s1", IsNotFound: true}
	for name, c := range map[string]struct {
		err      error
		missing  time.Duration
		attempts int
		fails    time.Duration // 0: it starts as soon as it can
	}{
		"port in use for a moment":  {syscall.EADDRINUSE, 7500 * time.Millisecond, 0, 0},
		"port in use for good":      {syscall.EADDRINUSE, time.Hour, 0, 8 * time.Second},
		"port in use, once only":    {syscall.EADDRINUSE, time.Second, 1, 1},
		"port in use, for ever":     {syscall.EADDRINUSE, time.Hour, -1, 0},
		"address of a name to come": {syscall.EADDRNOTAVAIL, 1500 * time.Millisecond, 0, 0},
		"stale address of the name": {syscall.EADDRNOTAVAIL, time.Minute, 0, 0},
		"name of another machine":   {syscall.EADDRNOTAVAIL, time.Hour, 0, 119 * time.Second},
		"name not known yet":        {unknown, 10 * time.Minute, 0, 0},
		"name not known, limited":   {unknown, time.Hour, 5, 4 * time.Second},
		"port not allowed":          {syscall.EACCES, time.Second, 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				s, err := server.Start(t.Context(), quoll.Config{
					DataDir: "/data", ClientAddress: "s1:2181", FS: vfs.NewMem(), PreAllocSize: 1 << 20, BindAttempts: c.attempts,
					Servers: []quoll.ServerSpec{{ID: 1, Host: "s1", LinkPort: 2888, ElectionPort: 3888}},
					Network: lateNetwork{memnet.New().Host("s1"), began.Add(c.missing), c.err},
				})
				if c.fails != 0 {
					require.ErrorContains(t, err, "s1:2888")
					require.True(t, errors.Is(err, c.err), err)
					require.Equal(t, c.fails.Truncate(time.Second), time.Since(began))
					return
				}
				require.NoError(t, err)
				require.Less(t, time.Since(began), c.missing+time.Second+time.Millisecond)
				require.NoError(t, s.AwaitServing(t.Context()))
				require.NoError(t, s.Shutdown(context.Background()))
			})
		})
	}
}

// A server that is started before the previous one has stopped takes over its port and its directory.
func TestStartWaitsForThePreviousServerToStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := quoll.Config{
			DataDir: "/data", ClientAddress: "s1:2181", FS: vfs.NewMem(), PreAllocSize: 1 << 20, Network: memnet.New().Host("s1"),
		}
		last, err := server.Start(t.Context(), cfg)
		require.NoError(t, err)
		time.AfterFunc(7500*time.Millisecond, func() { _ = last.Shutdown(context.Background()) })
		next, err := server.Start(t.Context(), cfg)
		require.NoError(t, err)
		require.NoError(t, next.Shutdown(context.Background()))
	})
}

// Whoever ends the start while it waits is heard.
func TestStartIsEndedWhileItWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := server.Start(ctx, quoll.Config{
			DataDir: "/data", ClientAddress: "s1:2181", FS: vfs.NewMem(),
			Network: lateNetwork{memnet.New().Host("s1"), time.Now().Add(time.Hour), &net.DNSError{Err: "no such host", Name: "s1"}},
		})
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}
