package idle

import (
	"context"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
)

// brokenConn fails its first write.
type brokenConn struct {
	net.Conn
	err error
}

func (c brokenConn) Write([]byte) (int, error) { return 0, &net.OpError{Op: "write", Err: c.err} }

func TestOpenRetriesOnlyRefusals(t *testing.T) {
	for cause, retried := range map[error]bool{
		io.EOF: true, syscall.ECONNRESET: true, syscall.EPIPE: true, os.ErrDeadlineExceeded: false,
	} {
		synctest.Test(t, func(t *testing.T) {
			dials := 0
			s := &sessions{Timeout: time.Second}
			s.Dial = func(context.Context, string) (net.Conn, error) {
				near, far := net.Pipe()
				if dials++; dials == 1 {
					return brokenConn{near, cause}, nil
				}
				welcome := wire.ConnectResponse{SessionID: 1}
				go func() { _, _ = io.Copy(io.Discard, far) }()
				go func() { _, _ = far.Write(wire.EndFrame(welcome.Append(wire.BeginFrame(nil)), 0)) }()
				return near, nil
			}
			defer s.Abandon()
			if err := s.Open(t.Context(), []string{"server:2181"}, 1); retried {
				require.NoError(t, err)
				require.Equal(t, 1, s.Len())
			} else {
				require.ErrorIs(t, err, cause)
			}
		})
	}
}
