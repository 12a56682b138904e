package handshake_test

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/handshake"
	"quoll/transport/wire"
)

type conn struct {
	io.Reader
	io.Writer
}

func TestExchange(t *testing.T) {
	zeros := make([]byte, wire.PasswordSize)
	for _, hasReadOnly := range []bool{false, true} {
		want := wire.ConnectResponse{TimeoutMs: 4000, SessionID: 7, Password: zeros, HasReadOnly: hasReadOnly}
		in := bytes.NewBuffer(wire.EndFrame(want.Append(wire.BeginFrame(nil)), 0))
		in.WriteString("next")
		var out bytes.Buffer
		got, err := handshake.Exchange(conn{in, &out}, wire.ConnectRequest{TimeoutMs: 4000})
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Equal(t, "next", in.String())
		sent := wire.ConnectRequest{TimeoutMs: 4000, Password: zeros}
		require.Equal(t, wire.EndFrame(sent.Append(wire.BeginFrame(nil)), 0), out.Bytes())
	}
}

func TestBadResponses(t *testing.T) {
	for response, want := range map[string]error{
		"":                   io.EOF,
		"\x00\x00\x00\x24ab": io.ErrUnexpectedEOF,
		"\xff\xff\xff\xff":   wire.ErrMalformed,
		"\x00\x00\x00\x00":   handshake.ErrUndecodable,
		"\x00\x00\x00\x02ab": handshake.ErrUndecodable,
	} {
		_, err := handshake.Exchange(conn{bytes.NewBufferString(response), io.Discard}, wire.ConnectRequest{})
		require.ErrorIs(t, err, want, "%q", response)
	}
}
