package integration

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport/memnet"
	"quoll/transport/wire"
	"quoll/zab"
)

// recordChecker is a TLS client that notes whether its latest record holds bytes of several messages.
type recordChecker struct {
	*tls.Conn
	shared  bool
	message []byte // as far as it has arrived
	unread  bytes.Buffer
}

func (c *recordChecker) Read(b []byte) (int, error) {
	if c.unread.Len() == 0 {
		record := make([]byte, 1<<15) // crypto/tls returns one record at a time
		n, err := c.Conn.Read(record)
		if n == 0 {
			return 0, err
		}
		c.unread.Write(record[:n])
		c.message = append(c.message, record[:n]...)
		c.shared = false
		for len(c.message) >= wire.LengthSize {
			size := wire.LengthSize + int(binary.BigEndian.Uint32(c.message))
			if len(c.message) < size {
				break
			}
			c.message = c.message[size:]
			c.shared = c.shared || len(c.message) > 0
		}
	}
	return c.unread.Read(b)
}

// withSecureServer runs f for both versions of TLS, on the system's sockets and on others, which the
// server writes to in a different way.
func withSecureServer(t *testing.T, f func(t *testing.T, dial func() *tls.Conn)) {
	k := newKeys(t)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, inMemory := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, in memory: %t", tls.VersionName(version), inMemory), func(t *testing.T) {
				cfg := quoll.Config{SecureClientAddress: "127.0.0.1:0", ClientTLS: k.settings("server")}
				dial := func(address string) (net.Conn, error) { return net.Dial("tcp", address) }
				if inMemory {
					network := memnet.New().Host("127.0.0.1")
					cfg.Network, cfg.SecureClientAddress = network, "127.0.0.1:2281"
					dial = func(address string) (net.Conn, error) { return network.Dial(t.Context(), address) }
				}
				s, _ := startSecure(t, cfg)

				config := k.client(t, k.settings("client")).Client("127.0.0.1")
				config.MaxVersion = version
				f(t, func() *tls.Conn {
					nc, err := dial(s.ClientAddr())
					require.NoError(t, err)
					t.Cleanup(func() { nc.Close() })
					return tls.Client(nc, config)
				})
			})
		}
	}
}

// kazoo and the C client overlook a message that starts in a record which they have already read,
// unless another record keeps their socket readable.
func TestLastTLSRecordHoldsOneMessage(t *testing.T) {
	withSecureServer(t, func(t *testing.T, dial func() *tls.Conn) {
		records := &recordChecker{Conn: dial()}
		c := &rawConn{t: t, nc: records}
		c.greet(wire.ConnectRequest{TimeoutMs: 600_000, HasReadOnly: true})
		values := map[string][]byte{"/small": {1}, "/record": make([]byte, 16<<10), "/large": make([]byte, 1_000_000)}
		for path, data := range values {
			c.requireOK(1, wire.OpCreate, (&wire.CreateRequest{Path: []byte(path), Data: data, ACL: wire.OpenACL}).Append)
		}

		// Responses of every size in one pipeline.
		var pipeline [][]byte
		for _, path := range []string{"/small", "/large", "/small", "/record", "/record", "/large", "/large", "/small"} {
			read := wire.PathWatchRequest{Path: []byte(path), Watch: true}
			pipeline = append(pipeline, request(2, wire.OpGetData, read.Append))
			for range 20 {
				pipeline = append(pipeline, request(2, wire.OpExists, read.Append))
			}
		}
		c.send(pipeline...)
		for range pipeline {
			require.Equal(t, wire.OK, c.reply().Code)
		}
		require.False(t, records.shared, "the last record of a pipeline holds several messages")

		// An event and the response to the write that caused it.
		c.send(request(3, wire.OpSetData, (&wire.SetDataRequest{Path: []byte("/small"), Version: wire.AnyVersion}).Append))
		c.fires(wire.EventNodeDataChanged, "/small")
		require.Equal(t, zab.Xid(3), c.reply().Xid)
		require.False(t, records.shared, "the response shares its record with the event")
	})
}
