package testcmd

import (
	"bytes"
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

// The command tells where it listens and ends with its input.
func TestNullCommand(t *testing.T) {
	in, release := io.Pipe()
	out, said := io.Pipe()
	ended := make(chan int)
	go func() {
		ended <- clitest.Run([]string{"null"}, &cli.Console{Ctx: t.Context(), In: in, Out: said, Err: io.Discard})
	}()
	address := make([]byte, 64)
	n, err := out.Read(address)
	require.NoError(t, err)
	conn, err := net.Dial("tcp", string(bytes.TrimSpace(address[:n])))
	require.NoError(t, err)
	conn.Close()
	release.Close()
	require.Zero(t, <-ended)
}

func TestNullRejectsIgnoredFlags(t *testing.T) {
	for _, flag := range []string{"--tree", "--overwrite", "--leader=127.0.0.1:1", "--size=-1"} {
		require.Equal(t, 2, clitest.Run([]string{"null", flag}, &cli.Console{Ctx: t.Context(), In: new(bytes.Buffer), Out: io.Discard, Err: io.Discard}), flag)
	}
}
