package client_test

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/client/internal/clienttest"
	"quoll/internal/conn"
	transport "quoll/transport/client"
	"quoll/transport/wire"
)

func TestEmptyACLIsRefused(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *clienttest.World) {
		ctx := t.Context()
		c, _ := w.Connect()
		for _, empty := range [][]client.ACL{nil, {}} {
			_, err := client.Connect(ctx, "127.0.0.1:1", client.WithACL(empty...), client.WithTransport(
				func(o *transport.Options) { o.Servers = nil })) // nothing is dialed either way
			require.ErrorIs(t, err, wire.InvalidACL)
			_, err = c.Create(ctx, "/secret", nil, client.Permit(empty...))
			require.ErrorIs(t, err, wire.InvalidACL)
			_, err = c.Txn().Create("/secret", nil, client.Permit(empty...)).Commit(ctx)
			require.ErrorIs(t, err, wire.InvalidACL)
			_, err = c.SetACL(ctx, "/", empty, client.AnyVersion)
			require.ErrorIs(t, err, wire.InvalidACL)
		}
	})
}

func TestTLSConfigIsCopied(t *testing.T) {
	mine := &tls.Config{ServerName: "a"}
	option := client.WithTLS(mine)
	mine.ServerName = "b"
	var cfg conn.Config
	option(&cfg)
	require.Equal(t, "a", cfg.Transport.TLSConfig.ServerName)
}

// lines sends each write to the channel.
type lines chan string

func (l lines) Write(b []byte) (int, error) {
	l <- string(b)
	return len(b), nil
}

// The next session has the credentials that Connect was given, and the log names the old one as the
// servers do.
func TestNextSession(t *testing.T) {
	clienttest.Simulate(t, 1, func(t *testing.T, w *clienttest.World) {
		log, password := make(lines, 10), []byte("ann:secret")
		c, _ := w.Connect(client.WithLogger(slog.New(slog.NewTextHandler(log, nil))), client.WithTransport(
			func(o *transport.Options) { o.Identities = []transport.Identity{{Scheme: "digest", Auth: password}} }))
		_, err := c.Create(t.Context(), "/mine", nil, client.Permit(client.ACL{Scheme: "auth", Perms: wire.PermAll}))
		require.NoError(t, err)
		clear(password)
		id := c.SessionID()
		w.Expire(id)
		require.Contains(t, <-log, fmt.Sprintf("session=%#x ", uint64(id)))
		_, _, err = c.Get(t.Context(), "/mine")
		require.NoError(t, err)
	})
}

func TestEmptyPasswordProtectsNoZnode(t *testing.T) {
	clienttest.Run(t, func(t *testing.T, w *clienttest.World) {
		ctx, anybody := t.Context(), client.WithDigest("bob", "")
		own := client.ACL{Perms: wire.PermAll, Scheme: "auth"}
		_, err := client.Connect(ctx, "127.0.0.1:1", anybody, client.WithACL(own), client.WithTransport(
			func(o *transport.Options) { o.Servers = nil })) // nothing is dialed either way
		require.ErrorContains(t, err, "empty password")

		c, _ := w.Connect(anybody)
		_, err = c.Create(ctx, "/secret", nil, client.Permit(own))
		require.ErrorContains(t, err, "empty password")
		_, err = c.Txn().Create("/secret", nil, client.Permit(own)).Commit(ctx)
		require.ErrorContains(t, err, "empty password")
		_, err = c.Create(ctx, "/open", nil)
		require.NoError(t, err)
		_, err = c.SetACL(ctx, "/open", []client.ACL{own}, client.AnyVersion)
		require.ErrorContains(t, err, "empty password")
	})
}
