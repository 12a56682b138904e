package clients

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

// withTLS returns the server side of a connection after its handshake. The client copies its input
// to w.
func withTLS(t *testing.T, w io.Writer) *conn {
	return withTLSClient(t, func(c *tls.Conn) { _, _ = io.Copy(w, c) })
}

// withTLSClient is like withTLS, for a client that calls run, and fills its records as Java does.
func withTLSClient(t *testing.T, run func(*tls.Conn)) *conn {
	keys := httptest.NewTLSServer(nil)
	defer keys.Close()
	config := keys.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	config.DynamicRecordSizingDisabled = true
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	var client sync.WaitGroup
	t.Cleanup(client.Wait)
	client.Go(func() {
		if c, failed := tls.Dial("tcp", l.Addr().String(), config); failed == nil {
			run(c)
			c.Close()
		}
	})
	nc, err := l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { nc.Close() })
	c := new(Manager).newConn(nc)
	c.m.authQueues.init()
	c.deadline = time.Now().Add(time.Minute)
	require.NoError(t, c.sock.startTLS(keys.TLS, nil, c.newAuthTurn()))
	return c
}

// A failed write is an error with TLS too, so that no later response follows a gap.
func TestFailedWriteWithTLS(t *testing.T) {
	c := withTLS(t, io.Discard)
	require.NoError(t, c.sock.write([]byte("first"), c))
	require.NoError(t, c.sock.Conn.(*net.TCPConn).CloseWrite())
	require.Error(t, c.sock.write([]byte("second"), c))
}

// A client that reads until close_notify, as openssl does, receives it and hangs up.
func TestEndOfTLS(t *testing.T) {
	c := withTLS(t, io.Discard)
	c.sock.endTLS()
	require.NoError(t, c.sock.SetReadDeadline(time.Now().Add(time.Minute)))
	_, err := io.ReadAll(c.sock.Conn)
	require.NoError(t, err)
}

// When the socket is full, tryWrite returns the rest and the client receives each byte once.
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

func TestUnwrittenTLSOutputKeepsABufferOfItsSize(t *testing.T) {
	for n, pooled := range map[int]bool{1: false, readBuffer / 2: false, readBuffer/2 + 1: true} {
		for _, newer := range []string{"", "alert"} {
			c := tlsTransport{established: true}
			out := bytes.Repeat([]byte("abcdefg"), readBuffer)[:readBuffer:readBuffer]
			rest := out[readBuffer-n:]
			want := string(rest) + newer
			_, err := c.Write([]byte(newer))
			require.NoError(t, err)

			c.returnOutput(&out, rest)
			kept := *c.takeOutput()
			require.Equal(t, want, string(kept))
			require.Equal(t, pooled, cap(kept) >= readBuffer, "%d bytes", n)
		}
	}
}

// lingeringConn records Close but stays open, so a concurrent handshake always reaches its end.
type lingeringConn struct {
	net.Conn
	closed bool
}

func (c *lingeringConn) Close() error {
	c.closed = true
	return nil
}

// On a connection that is not an operating system socket, the end of the handshake replaces
// socket.Conn. The race detector checks that another goroutine may close it meanwhile.
func TestCloseDuringTheHandshake(t *testing.T) {
	keys := httptest.NewTLSServer(nil)
	defer keys.Close()
	near, far := net.Pipe()
	nc := &lingeringConn{Conn: far}
	c := new(Manager).newConn(nc)
	c.m.authQueues.init()
	c.deadline = time.Now().Add(time.Minute)
	trust := keys.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	trust.ServerName = "127.0.0.1"
	var client, closer sync.WaitGroup
	defer client.Wait()
	defer far.Close()
	client.Go(func() { _, _ = io.Copy(io.Discard, tls.Client(near, trust)) })
	closer.Go(func() { _ = c.sock.Close() })
	err := c.sock.startTLS(keys.TLS, nil, c.newAuthTurn())
	closer.Wait()
	require.NoError(t, err)
	require.True(t, nc.closed)
}
