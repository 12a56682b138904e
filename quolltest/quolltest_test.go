package quolltest_test

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/quolltest"
	"quoll/transport/client"
	"quoll/transport/wire"
)

func dial(t *testing.T, servers ...string) *client.Client {
	c, err := client.Dial(t.Context(), client.Options{Servers: servers, SessionTimeout: 5 * time.Minute})
	require.NoError(t, err)
	t.Cleanup(c.Abandon)
	return c
}

func TestExpire(t *testing.T) {
	for _, servers := range []int{1, 3} {
		e := quolltest.Start(t, servers)
		for _, addr := range e.Addrs() {
			owner, observer := dial(t, addr), dial(t, e.Addrs()[0])
			_, err := owner.Create(t.Context(), "/mine", nil, nil, wire.Ephemeral)
			require.NoError(t, err)

			e.Expire(int64(owner.SessionID()))
			_, err = observer.Create(t.Context(), "/mine", nil, nil, wire.Ephemeral)
			require.NoError(t, err, "the ephemeral znode is gone")
			<-owner.Done()
			require.ErrorIs(t, owner.Err(), client.ErrSessionExpired)
			e.Expire(int64(owner.SessionID())) // a second time has no effect
			require.NoError(t, observer.Close(t.Context()))
		}
	}
}

func TestStopAndRestart(t *testing.T) {
	e := quolltest.Start(t, 3)
	_, err := dial(t, e.Addrs()...).Create(t.Context(), "/kept", nil, nil, wire.Ephemeral)
	require.NoError(t, err)

	first := e.Leader()
	e.Stop(first)
	_, err = new(net.Dialer).DialContext(t.Context(), "tcp", e.Addrs()[first])
	require.Error(t, err)
	require.NotEqual(t, first, e.Leader())

	for i := range 3 {
		e.Stop(i)
	}
	for i := range 3 {
		e.Restart(i)
	}
	_, err = dial(t, e.Addrs()[first]).Exists(t.Context(), "/kept")
	require.NoError(t, err, "data and sessions survive")
}

// failing records the message of a fatal failure.
type failing struct {
	testing.TB
	report context.CancelCauseFunc
}

func (f failing) Fatalf(format string, args ...any) {
	f.report(fmt.Errorf(format, args...))
	runtime.Goexit()
}

func TestMisuseFailsTheTest(t *testing.T) {
	for message, misuse := range map[string]func(t testing.TB){
		"must be 1 to 9":        func(t testing.TB) { quolltest.Start(t, 0) },
		"start server 0":        func(t testing.TB) { quolltest.Start(t, 1, func(c *quoll.Config) { c.DataDir = "" }) },
		"no server has granted": func(t testing.TB) { quolltest.Start(t, 1).Expire(7) },
		"no leader": func(t testing.TB) {
			e := quolltest.Start(t, 1)
			e.Stop(0)
			e.Leader()
		},
	} {
		ctx, report := context.WithCancelCause(t.Context())
		go func() {
			defer report(nil)
			misuse(failing{t, report})
		}()
		<-ctx.Done()
		require.ErrorContains(t, context.Cause(ctx), message)
	}
}
