package server

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// withTLS returns the server's side of a connection after its handshake. The client copies what it gets to w.
func withTLS(t *testing.T, w io.Writer) *clientConn {
	keys := httptest.NewTLSServer(nil)
	defer keys.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	var client sync.WaitGroup
	t.Cleanup(client.Wait)
	client.Go(func() {
		if c, failed := tls.Dial("tcp", l.Addr().String(), keys.Client().Transport.(*http.Transport).TLSClientConfig); failed == nil {
			_, _ = io.Copy(w, c)
			c.Close()
		}
	})
	nc, err := l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { nc.Close() })
	c := new(Server).newConn(nc)
	require.NoError(t, c.sock.startTLS(keys.TLS, nil))
	return c
}

// An answer that could not be written is an error with TLS, too. Later answers must not follow a hole.
func TestFailedWriteWithTLS(t *testing.T) {
	c := withTLS(t, io.Discard)
	require.NoError(t, c.sock.write([]byte("first"), c))
	require.NoError(t, c.sock.Conn.(*net.TCPConn).CloseWrite())
	require.Error(t, c.sock.write([]byte("second"), c))
}

// A client that reads up to the end of TLS, as openssl does, gets that end. Then it hangs up.
func TestEndOfTLS(t *testing.T) {
	c := withTLS(t, io.Discard)
	c.sock.endTLS()
	require.NoError(t, c.sock.SetReadDeadline(time.Now().Add(time.Minute)))
	_, err := io.ReadAll(c.sock.Conn)
	require.NoError(t, err)
}

// When the socket is full the rest is given back, and the client gets each byte once.
func TestFullSocketWithTLS(t *testing.T) {
	r, w := io.Pipe()
	defer r.Close()
	c := withTLS(t, w)
	require.NoError(t, c.sock.Conn.(*net.TCPConn).SetWriteBuffer(256<<10))
	sent, got := make([]byte, 16<<20), make([]byte, 16<<20)
	rand.Read(sent)
	rest, err := c.sock.tryWrite(sent)
	require.NoError(t, err)
	require.NotEmpty(t, rest)
	written := make(chan error, 1)
	go func() { written <- c.sock.write(rest, c) }()
	_, err = io.ReadFull(r, got)
	require.NoError(t, errors.Join(err, <-written))
	require.True(t, bytes.Equal(sent, got))
}
