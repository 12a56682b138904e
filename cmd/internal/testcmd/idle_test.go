package testcmd

import (
	"bytes"
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// Idle sessions ping for as long as they are wanted, and are closed when they are not.
func TestIdle(t *testing.T) {
	withFake(t, func(t *testing.T, f *fake) {
		in, release := io.Pipe()
		out, said := io.Pipe()
		ended := make(chan int)
		go func() {
			ended <- clitest.Run([]string{"idle", "--servers=" + f.Addr, "--sessions=7", "--timeout=300ms"}, &cli.Console{Ctx: t.Context(), In: in, Out: said, Err: io.Discard, Network: f.host})
		}()
		ready := make([]byte, 16)
		n, err := out.Read(ready)
		require.NoError(t, err)
		require.Equal(t, "ready\n", string(ready[:n]))
		require.Eventually(t, func() bool { return f.Counted(wire.OpPing) >= 14 }, 5*time.Second, ms)
		release.Close()
		require.Zero(t, <-ended)
		require.Equal(t, 7, f.Counted(wire.OpCloseSession))
	})
}

// That a server drops an idle session is told: what is measured is not what was meant.
func TestIdleNotesLoss(t *testing.T) {
	f := clitest.StartFake(t)
	in, release := io.Pipe()
	defer release.Close()
	var said bytes.Buffer
	out, ready := io.Pipe()
	ended := make(chan int)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	go func() {
		ended <- clitest.Run([]string{"idle", "--servers=" + f.Addr, "--sessions=3"}, &cli.Console{Ctx: ctx, In: in, Out: ready, Err: &said})
	}()
	_, err := out.Read(make([]byte, 16))
	require.NoError(t, err)
	f.Drop()
	require.Equal(t, cli.ExitFailure, <-ended)
	require.Contains(t, said.String(), "was dropped by the server")
}

// Sessions that watch tell when all of them have heard.
func TestIdleWatches(t *testing.T) {
	host := clitest.StartServer(t)
	s, err := client.Dial(t.Context(), client.Options{Servers: []string{host}})
	require.NoError(t, err)
	defer s.Abandon()
	_, err = s.Create(t.Context(), "/watched", nil, wire.OpenACL, wire.Persistent)
	require.NoError(t, err)
	in, release := io.Pipe()
	out, said := io.Pipe()
	ended := make(chan int)
	go func() {
		ended <- clitest.Run([]string{"idle", "--servers=" + host, "--sessions=5", "--watch=/watched"}, &cli.Console{Ctx: t.Context(), In: in, Out: said, Err: io.Discard})
	}()
	line := make([]byte, 16)
	n, err := out.Read(line)
	require.NoError(t, err)
	require.Equal(t, "ready\n", string(line[:n]))
	_, err = s.SetData(t.Context(), "/watched", nil, wire.AnyVersion)
	require.NoError(t, err)
	n, err = out.Read(line)
	require.NoError(t, err)
	require.Equal(t, "told\n", string(line[:n]))
	release.Close()
	require.Zero(t, <-ended)
}
