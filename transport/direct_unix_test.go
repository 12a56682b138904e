//go:build unix

package transport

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

func TestDirectReaderBehavesLikeItsConnection(t *testing.T) {
	near, far := socketPair(t)
	r, b := readDirectly(near), make([]byte, 1)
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

func TestDirectTakesWhatTheSocketTakes(t *testing.T) {
	near, _ := socketPair(t)
	d := newDirect(near)
	frame := make([]byte, 3000)
	require.Zero(t, testing.AllocsPerRun(5, func() { d.write(frame) }))
	require.Equal(t, len(frame), d.write(frame))
	last := len(frame)
	for last == len(frame) { // nobody reads: sooner or later it takes less, and does not wait
		last = d.write(frame)
	}
	require.Less(t, d.write(frame), len(frame))
	require.NoError(t, near.Close())
	require.Zero(t, d.write(frame), "a closed socket")
	pipe, _ := net.Pipe()
	require.Zero(t, newDirect(pipe).write(frame), "no socket")
}
