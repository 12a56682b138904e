package client_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quoll/transport/client"
	"quoll/transport/wire"
)

// dialSocket connects to s through a TCP socket, the only kind to which callers write
// requests themselves.
func dialSocket(t *testing.T, s *fakeServer) *client.Client {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	far, err := l.Accept()
	require.NoError(t, err)
	go s.serve(far)
	return dial(t, newNetwork(t), func(o *client.Options) {
		o.SessionTimeout = time.Minute
		o.Dial = func(context.Context, string) (net.Conn, error) { return near, nil }
	})
}

func payload(r *rand.Rand) func([]byte) []byte {
	body := bytes.Repeat([]byte{byte(r.Uint32())}, 1+r.IntN(6<<10))
	return func(b []byte) []byte { return append(b, body...) }
}

func TestCallersAndWriterShareTheSocket(t *testing.T) {
	const callers, each = 3, 300
	s := &fakeServer{}
	c := dialSocket(t, s)
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() {
			r := rand.New(rand.NewPCG(1, uint64(i)))
			for range each {
				done, second := make(chan error), payload(r)
				c.Do(wire.OpSync, payload(r), func(client.Reply) {
					c.Do(wire.OpSync, second, func(r client.Reply) { done <- r.Failure() })
				})
				assert.NoError(t, <-done)
			}
		})
	}
	all.Wait()
	require.Len(t, s.got(), 2*callers*each)
	for i, r := range s.got() {
		require.EqualValues(t, i+1, r.Xid)
		require.Len(t, r.body, bytes.Count(r.body, r.body[:1]))
	}
}
