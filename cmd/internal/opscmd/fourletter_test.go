package opscmd

import (
	"bytes"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/transport/memnet"
)

// wordConsole returns a console whose default server responds to every word by calling respond.
func wordConsole(t *testing.T, out io.Writer, respond func(net.Conn)) *cli.Console {
	host := memnet.New().Host("127.0.0.1")
	l, err := host.Listen(cli.DefaultServer)
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			readWord(conn)
			respond(conn)
			conn.Close()
		}
	}()
	return &cli.Console{Ctx: t.Context(), Out: out, Network: host}
}

func listWatches(c *cli.Console) error {
	return (&fourLetterCmd{Timeout: time.Second, Word: "wchp", Server: cli.DefaultServer}).Run(c)
}

// slowCounter counts what is written to it, and takes a minute for each write.
type slowCounter int

func (c *slowCounter) Write(b []byte) (int, error) {
	time.Sleep(time.Minute)
	*c += slowCounter(len(b))
	return len(b), nil
}

func TestListingHasNoLimitOnSizeOrDuration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var printed slowCounter
		piece := []byte(strings.Repeat("a", 1<<20-1) + "\n")
		require.NoError(t, listWatches(wordConsole(t, &printed, func(conn net.Conn) {
			for range 65 {
				time.Sleep(time.Second - 1)
				_, _ = conn.Write(piece)
			}
			_, _ = io.WriteString(conn, "\n")
		})))
		require.EqualValues(t, 65<<20+1, printed)
	})
}

func TestCommandsReportAResponseThatStalls(t *testing.T) {
	for command, start := range map[string]string{
		"4lw wchp": "/a\n\t0x1\n", "health": "Zookeeper version: 3.9.3\nMode: lea", "status": "Zookeeper version: 3.9.3\nMode: lea",
	} {
		synctest.Test(t, func(t *testing.T) {
			c := wordConsole(t, nil, func(conn net.Conn) {
				_, _ = io.WriteString(conn, start)
				_, _ = io.Copy(io.Discard, conn)
			})
			r := clitest.InvokeOn(t, c.Network, "", append(strings.Fields(command), "--timeout=1s")...)
			require.Equal(t, cli.ExitFailure, r.Code, command)
			require.Regexp(t, `incomplete after \d+ B.* 1s.*--timeout`, r.Out+r.Err, command)
		})
	}
}

func TestListingThatIsResetFails(t *testing.T) {
	t.Parallel()
	server := clitest.ConnServer(t, func(conn net.Conn) {
		readWord(conn)
		_, _ = conn.Write(bytes.Repeat([]byte("/a\n\t0x1\n"), 2<<20)) // more than the buffers hold
		_ = conn.(*net.TCPConn).SetLinger(0)
	})
	r := clitest.Invoke(t, "", "4lw", "wchp", server)
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Regexp(t, `incomplete after .*try again`, r.Err)
}

func TestListingCannotControlTheTerminal(t *testing.T) {
	const line, shown = "/é€\x1b[2J\u009b\r\n", `/é€\x1b[2J\u009b` + "\r\n"
	for shift := range len(line) { // so that the output is split at every position in a line
		synctest.Test(t, func(t *testing.T) {
			var screen strings.Builder
			start := strings.Repeat("a", shift)
			require.NoError(t, listWatches(wordConsole(t, cli.Screen{Terminal: &screen}, func(conn net.Conn) {
				_, _ = io.WriteString(conn, start+strings.Repeat(line, 10_000))
			})))
			require.Empty(t, strings.ReplaceAll(screen.String()[shift:], shown, ""))
			require.Equal(t, shift+10_000*len(shown), screen.Len())
		})
	}
}
