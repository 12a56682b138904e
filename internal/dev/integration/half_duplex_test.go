//go:build unix

package integration

import (
	"crypto/tls"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport/wire"
	"quoll/zab"
)

// kazoo reads nothing while it sends a request, so the server must accept that although its responses
// are stuck.
func TestClientThatReadsOnlyAfterSending(t *testing.T) {
	const reads, writes = 16, 3 // more than the kernel buffers in either direction
	k := newKeys(t)
	s, _ := startSecure(t, quoll.Config{ClientAddress: "127.0.0.1:0", MixedClientPort: true, ClientTLS: k.settings("server")})
	value := make([]byte, 1_000_000)
	sessionAt(t, s).requireOK(1, wire.OpCreate, (&wire.CreateRequest{Path: []byte("/a"), Data: value, ACL: wire.OpenACL}).Append)

	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprint("TLS: ", secure), func(t *testing.T) {
			c := connectTo(t, s)
			require.NoError(t, c.nc.(*net.TCPConn).SetWriteBuffer(128<<10))
			if secure {
				c.nc = tls.Client(c.nc, k.client(t, k.settings("client")).Client("127.0.0.1"))
			}
			c.greet(wire.ConnectRequest{TimeoutMs: 600_000, HasReadOnly: true})

			var pipeline [][]byte
			for xid := range zab.Xid(reads + writes) {
				op, body := wire.OpGetData, (&wire.PathWatchRequest{Path: []byte("/a")}).Append
				if xid >= reads {
					op, body = wire.OpSetData, (&wire.SetDataRequest{Path: []byte("/a"), Data: value, Version: wire.AnyVersion}).Append
				}
				pipeline = append(pipeline, request(xid+1, op, body))
			}
			require.NoError(t, c.nc.SetWriteDeadline(time.Now().Add(time.Minute)))
			c.send(pipeline...)
			for xid := range zab.Xid(reads + writes) {
				reply := c.reply()
				require.Equal(t, xid+1, reply.Xid)
				require.Equal(t, wire.OK, reply.Code)
			}
		})
	}
}
