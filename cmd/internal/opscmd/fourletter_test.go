package opscmd

import (
	"bytes"
	"context"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/transport"
	"quoll/transport/memnet"
)

// wordConsole returns a console whose default server responds to every word by calling respond.
func wordConsole(t *testing.T, out io.Writer, respond func(net.Conn)) *cli.Console {
	return &cli.Console{Ctx: t.Context(), Out: out, Network: wordHost(t, func(_ string, conn net.Conn) { respond(conn) })}
}

// wordHost returns a host whose default server responds to each word by calling respond.
func wordHost(t *testing.T, respond func(word string, conn net.Conn)) transport.Network {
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
			word := make([]byte, 4)
			_, _ = io.ReadFull(conn, word)
			respond(string(word), conn)
			conn.Close()
		}
	}()
	return host
}

func listWatches(c *cli.Console) error {
	return (&fourLetterCmd{Timeout: time.Second, Word: "wchp", Server: cli.DefaultServer}).Run(c)
}

// pager keeps a checksum of what is written to it, and takes a minute for each write.
type pager struct{ hash.Hash32 }

func (p pager) Write(b []byte) (int, error) {
	time.Sleep(time.Minute)
	return p.Hash32.Write(b)
}

func TestListingHasNoLimitOnSizeOrDuration(t *testing.T) {
	for name, c := range map[string]struct {
		mebibytes   int
		tempDir     string
		serverWaits bool
	}{
		"in a file":     {70, ".", false},
		"in memory":     {63, "missing", false},
		"beyond memory": {70, "missing", true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("TMPDIR", filepath.Join(dir, c.tempDir))
			synctest.Test(t, func(t *testing.T) {
				sent, printed := crc32.NewIEEE(), pager{crc32.NewIEEE()}
				var waited time.Duration
				var files []os.DirEntry
				require.NoError(t, listWatches(wordConsole(t, printed, func(conn net.Conn) {
					out := io.MultiWriter(sent, conn)
					for i := range c.mebibytes {
						time.Sleep(time.Second - 1)
						start := time.Now()
						_, _ = fmt.Fprintf(out, "/%02d%s\n", i, strings.Repeat("a", 1<<20-4))
						waited += time.Since(start)
					}
					files, _ = os.ReadDir(dir)
					_, _ = io.WriteString(out, "\n")
				})))
				require.Equal(t, sent.Sum32(), printed.Sum32())
				require.Equal(t, c.serverWaits, waited > 0, "the server waited for %v", waited)
				require.Empty(t, files, "a killed command would leave them behind")
			})
		})
	}
}

func TestInterruptEndsTheOutputOfAListing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := wordConsole(t, pager{crc32.NewIEEE()}, func(conn net.Conn) {
			_, _ = io.WriteString(conn, strings.Repeat("/a\n\t0x1\n", 100_000))
		})
		ctx, cancel := context.WithCancel(c.Ctx)
		time.AfterFunc(time.Second, cancel)
		c.Ctx = ctx
		start := time.Now()
		require.ErrorIs(t, listWatches(c), context.Canceled)
		require.Equal(t, time.Minute, time.Since(start), "only the write in progress completes")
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
