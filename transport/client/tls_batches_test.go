package client

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// heldConn collects what is written while held is set.
type heldConn struct {
	net.Conn
	held *bytes.Buffer
}

func (c *heldConn) Write(b []byte) (int, error) {
	if c.held != nil {
		return c.held.Write(b)
	}
	return c.Conn.Write(b)
}

// Wherever the network cuts a stream of records, a Read returns the complete ones without waiting for
// the rest, and nothing is lost before the end.
func TestReadReturnsAllRecordsThatHaveArrived(t *testing.T) {
	const records, message = 5, "reply"
	keys := httptest.NewTLSServer(nil)
	defer keys.Close()
	o := Options{TLSConfig: keys.Client().Transport.(*http.Transport).TLSClientConfig}
	const recordSize = len(message) + 22 // in TLS 1.3

	for cut := recordSize; cut <= records*recordSize; cut += 4 {
		near, far := net.Pipe()
		served := make(chan struct{})
		go func() {
			defer close(served)
			defer far.Close()
			wire := &heldConn{Conn: far}
			server := tls.Server(wire, keys.TLS)
			assert.NoError(t, server.Handshake())
			wire.held = new(bytes.Buffer)
			for range records {
				_, _ = server.Write([]byte(message))
			}
			_ = server.CloseWrite()
			_ = far.SetWriteDeadline(time.Time{}) // CloseWrite has expired it
			_, _ = far.Write(wire.held.Next(cut))
			_, _ = far.Write(wire.held.Bytes())
		}()

		conn, err := o.secureSession(t.Context(), near, "127.0.0.1:2281")
		require.NoError(t, err)
		n, err := conn.Read(make([]byte, 100))
		require.NoError(t, err)
		require.Equal(t, cut/recordSize*len(message), n)
		rest, err := io.ReadAll(conn)
		require.NoError(t, err)
		require.Len(t, rest, records*len(message)-n)
		<-served
	}
}
