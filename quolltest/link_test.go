package quolltest_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/quolltest"
	"quoll/transport/client"
	"quoll/transport/wire"
)

func TestLinkLosesOneMessage(t *testing.T) {
	e := quolltest.Start(t, 3)
	link := e.Link()
	c, other := dial(t, link.Addrs()...), dial(t, e.Addrs()[e.Leader()])
	create := func(path string) error {
		_, err := c.Create(t.Context(), path, make([]byte, 100_000), nil, wire.Persistent)
		return err
	}
	exists := func(path string) bool {
		_, _ = other.Sync(t.Context(), "/") // if it fails, so does the read
		_, err := other.Exists(t.Context(), path)
		return err == nil
	}

	link.LoseRequest(quolltest.Skip(1))
	require.NoError(t, create("/skipped"))
	require.ErrorIs(t, create("/request"), client.ErrConnectionLoss)
	require.NoError(t, create("/request"), "the first one had no effect")

	seen := make(chan bool, 1)
	link.LoseResponse(quolltest.Meanwhile(func() { seen <- exists("/response") }))
	require.ErrorIs(t, create("/response"), client.ErrConnectionLoss)
	require.Len(t, seen, 1, "the function has returned before the client learns of the loss")
	require.True(t, <-seen)
	require.ErrorIs(t, create("/response"), wire.NodeExists)
}

func TestLinkCutsOneClientOff(t *testing.T) {
	e := quolltest.Start(t, 1)
	link := e.Link()
	c, err := client.Dial(t.Context(), client.Options{Servers: link.Addrs(), SessionTimeout: time.Second})
	require.NoError(t, err)
	defer c.Abandon()
	_, err = c.Create(t.Context(), "/mine", nil, nil, wire.Ephemeral)
	require.NoError(t, err)

	link.Cut()
	other := dial(t, e.Addrs()...)
	require.Eventually(t, func() bool {
		names, _, err := other.Children(t.Context(), "/")
		return err == nil && len(names) == 1
	}, time.Minute, 10*time.Millisecond, "the session expires")
	require.NoError(t, c.Err(), "the client cannot know that yet")
	link.Reconnect()
	<-c.Done()
	require.ErrorIs(t, c.Err(), client.ErrSessionExpired)
}

// Some clients begin with a four-letter word. Like TLS, it has no frames.
func TestLinkCarriesOtherProtocols(t *testing.T) {
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", quolltest.Start(t, 1).Link().ConnectString())
	require.NoError(t, err)
	defer conn.Close()
	_, err = io.Copy(conn, strings.NewReader("ruok"))
	require.NoError(t, err)
	response, err := io.ReadAll(conn)
	require.NoError(t, err)
	require.Equal(t, "imok", string(response))
}
