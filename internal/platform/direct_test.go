//go:build unix

package platform

import (
	"bytes"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func socketPair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	near, err = net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { near.Close() })
	far, err = l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { far.Close() })
	return near, far
}

func TestReaderBehavesLikeItsConnection(t *testing.T) {
	near, far := socketPair(t)
	r, b := NewReader(near), make([]byte, 1)
	require.NoError(t, near.SetReadDeadline(time.Now().Add(time.Millisecond)))
	_, err := r.Read(b)
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	require.NoError(t, near.SetReadDeadline(time.Time{}))

	sent := bytes.Repeat([]byte("0123456"), 1<<20) // more than the socket holds
	go func() {
		_, _ = far.Write(sent)
		far.Close()
	}()
	got, err := io.ReadAll(r)
	require.NoError(t, err)
	require.True(t, bytes.Equal(sent, got))

	require.NoError(t, near.Close())
	_, err = r.Read(b)
	require.ErrorIs(t, err, net.ErrClosed)
}

func TestSenderTakesWhatTheSocketTakes(t *testing.T) {
	near, _ := socketPair(t)
	d := NewSender(near)
	frame := make([]byte, 3000)
	require.Zero(t, testing.AllocsPerRun(5, func() { d.Send(frame) }))
	require.Equal(t, len(frame), d.Send(frame))
	last := len(frame)
	for last == len(frame) { // nobody reads: sooner or later it takes less, and does not wait
		last = d.Send(frame)
	}
	require.Less(t, d.Send(frame), len(frame))
	require.NoError(t, near.Close())
	require.Zero(t, d.Send(frame), "a closed socket")
	pipe, _ := net.Pipe()
	require.Zero(t, NewSender(pipe).Send(frame), "no socket")
}

func TestWrappedConnectionIsNotBypassed(t *testing.T) {
	near, _ := socketPair(t)
	tcp, ok := near.(*net.TCPConn)
	require.True(t, ok)
	wrapped := struct{ *net.TCPConn }{tcp}
	require.Zero(t, NewSender(wrapped).Send([]byte("x")))
	require.Equal(t, wrapped, NewReader(wrapped))
}
