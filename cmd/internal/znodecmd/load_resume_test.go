package znodecmd

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
	"quoll/transport"
	"quoll/tree"
)

// misspelling makes a server reject the requests that name /last, which stops a load midway.
type misspelling struct{ transport.TCP }

func (n misspelling) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := n.TCP.Dial(ctx, addr)
	return misspellingConn{conn}, err
}

type misspellingConn struct{ net.Conn }

func (c misspellingConn) Write(b []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(b, []byte("/last\x00\x01"), []byte("/las/\x00\x01")))
}

func TestAnInterruptedLoadOfProtectedZnodesIsFinished(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	bob := "digest:" + tree.GenerateDigest("SHA1", "bob:pw") + ":cdrwa"
	for i, c := range []struct{ top, leaf, flag string }{
		{bob, bob, "--to"},
		{bob, bob, "--overwrite --to"},
		{"world:anyone:cdrwa", bob, "--to"},
		{"world:anyone:cdrwa", "world:anyone:r," + bob, "--to"},
	} {
		from, to := fmt.Sprint("/from", i), fmt.Sprint("/to", i)
		s.Must("create " + from + " x " + c.top)
		s.Must("create --auth=digest:bob:pw " + from + "/first x " + c.leaf)
		s.Must("create --auth=digest:bob:pw " + from + "/last " + strings.Repeat("x", 70_000) + " " + c.leaf)
		dump := s.Must("dump --auth=digest:bob:pw " + from)
		args := strings.Fields("load --server " + s.Server + " " + c.flag + " " + to)
		require.Contains(t, clitest.InvokeOn(t, misspelling{}, dump, args...).Err, "partly loaded")

		if c.top == bob {
			t.Setenv("QUOLL_RESTORE_PASSWORD", "another")
			r := clitest.Invoke(t, dump, args...)
			require.Contains(t, r.Err, "QUOLL_RESTORE_PASSWORD")
			require.NotContains(t, r.Err, "--allow-repeated-sequences")
			t.Setenv("QUOLL_RESTORE_PASSWORD", "example")
		}
		r := clitest.Invoke(t, dump, args...)
		require.Zero(t, r.Code, r.Err)
		require.Contains(t, r.Out, "1 left by an interrupted load")
		require.Contains(t, clitest.Invoke(t, dump, append(args, "--auth=digest:bob:pw")...).Out, "0 created, 0 overwritten, 3 unchanged")
		require.NotZero(t, clitest.Invoke(t, dump, args...).Code, "nothing shows any more who wrote the hidden znodes")
	}
}
