package quoll

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// An answer that could not be written is an error with TLS, too. Later answers must not follow a hole.
func TestFailedWriteWithTLS(t *testing.T) {
	keys := httptest.NewTLSServer(nil)
	defer keys.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	var client sync.WaitGroup
	defer client.Wait()
	client.Go(func() {
		if c, failed := tls.Dial("tcp", l.Addr().String(), keys.Client().Transport.(*http.Transport).TLSClientConfig); failed == nil {
			_, _ = io.Copy(io.Discard, c)
			c.Close()
		}
	})
	nc, err := l.Accept()
	require.NoError(t, err)
	defer nc.Close()
	c := new(Server).newConn(nc)
	require.NoError(t, c.sock.startTLS(keys.TLS, nil))
	require.NoError(t, c.sock.write([]byte("first"), c))
	require.NoError(t, nc.(*net.TCPConn).CloseWrite())
	require.Error(t, c.sock.write([]byte("second"), c))
}
