//go:build zookeeper

package monitoring

import (
	"context"
	"io"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
	"quoll/transport/client"
	"quoll/transport/wire"
)

const (
	patience = time.Minute
	poll     = 200 * time.Millisecond
)

func quoll() func(string) []string { return cluster.Quoll(os.Getenv("QUOLL")) }

func start(t *testing.T, opts cluster.Options) *cluster.Cluster {
	opts.Dir = t.TempDir()
	c, err := cluster.Start(opts)
	t.Cleanup(c.Close)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	require.NoError(t, c.AwaitServing(ctx))
	return c
}

// visit leaves a session at a server, with an ephemeral znode and a watch on it.
func visit(t *testing.T, server, path string) *client.Client {
	s, err := client.Dial(t.Context(), client.Options{Servers: []string{server}, SessionTimeout: 30 * time.Second})
	require.NoError(t, err)
	t.Cleanup(s.Abandon)
	_, err = s.Create(t.Context(), path, []byte("data"), nil, wire.Ephemeral)
	require.NoError(t, err)
	_, _, err = s.WatchData(t.Context(), path)
	require.NoError(t, err)
	return s
}

func get(t require.TestingT, url string) []byte {
	r, err := (&http.Client{Timeout: patience}).Get(url)
	require.NoError(t, err)
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	return body
}
