package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/top"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// The busiest client, subtree and operation of servers under load are the first ones, and a server that refuses words has a note
// that names them.
func TestTopUnderLoad(t *testing.T) {
	d := devCmd{Servers: 3}
	configs := devConfigs(t, d, t.TempDir())
	configs[2].FourLetterWords = []string{"srvr"}
	servers, err := d.start(&console{ctx: t.Context(), err: io.Discard}, d.open(io.Discard), configs)
	require.NoError(t, err)
	defer func() { require.NoError(t, shutdown(servers)) }()
	require.NoError(t, awaitAll(t.Context(), servers))
	addresses := make([]string, len(servers))
	for i, s := range servers {
		addresses[i] = s.ClientAddr()
	}

	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	busy := func(server int, path string, pause time.Duration) (session string) {
		c, err := client.Dial(t.Context(), client.Options{Servers: addresses[server : server+1]})
		require.NoError(t, err)
		_, err = c.Create(t.Context(), path, []byte("x"), nil, wire.Persistent)
		require.NoError(t, err)
		for range 3 {
			_, _, err = c.WatchData(t.Context(), "/zookeeper")
			require.NoError(t, err)
		}
		load.Go(func() {
			defer c.Abandon()
			for ctx.Err() == nil {
				_, _, _ = c.Data(ctx, path) // it fails at the end
				time.Sleep(pause)
			}
		})
		return fmt.Sprintf("0x%x", uint64(c.SessionID()))
	}
	busiest := busy(0, "/busy", time.Millisecond)
	busy(1, "/calm", 100*time.Millisecond)

	r := invoke(t, "", "top", strings.Join(addresses, ","), "--every", "500ms", "--json", "--watches")
	require.Zero(t, r.code, r.err)
	var u top.Usage
	require.NoError(t, json.Unmarshal([]byte(r.out), &u), r.out)
	require.Equal(t, []any{busiest, addresses[0], 1.0}, []any{u.Clients[0].Session, u.Clients[0].Server, *u.Clients[0].Watches})
	require.Greater(t, u.Clients[0].Requests, u.Clients[1].Requests)
	require.Equal(t, "/busy", u.Subtrees[0].Name)
	require.Equal(t, "get_data", u.Operations[0].Name)
	require.Len(t, u.Servers, 3)
	require.Contains(t, r.err, addresses[2]+": refuses cons and mntr and wchc")
	require.Contains(t, r.err, "4lw.commands.whitelist")

	r = invoke(t, "", "top", addresses[1], "--every", "200ms")
	require.Zero(t, r.code, r.err)
	require.Regexp(t, `(?s)^SERVER .*\nCLIENT .*\nSUBTREE .*/calm .*\nOPERATION `, r.out)
	require.Empty(t, r.err)
}

func TestTopWithoutServers(t *testing.T) {
	r := invoke(t, "", "top", fmt.Sprintf("127.0.0.1:%d", freePort(t)))
	require.Equal(t, exitFailure, r.code)
	require.Contains(t, r.err, "nobody listens there")
	require.Contains(t, r.err, "0 of 1 servers serve clients")
	require.Empty(t, r.out)
	r = invoke(t, "", "top", "--every", "0s")
	require.Equal(t, exitUsage, r.code)
	require.Contains(t, r.err, "at least 100ms")
}
