package client_test

import (
	"context"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/client"
)

// scriptedConn discards what is written to it, and reads from a script.
type scriptedConn struct {
	net.Conn
	script io.Reader
}

func (c scriptedConn) Read(b []byte) (int, error) { return c.script.Read(b) }
func (scriptedConn) Write(b []byte) (int, error)  { return len(b), nil }

// askScript sends a word to a server that responds and then fails with end, or is silent if that is
// nil.
func askScript(t *testing.T, word string, response io.Reader, end error) (string, error) {
	o := client.Options{Dial: func(context.Context, string) (net.Conn, error) {
		silent, _ := net.Pipe()
		if end == nil {
			return scriptedConn{silent, io.MultiReader(response, silent)}, nil
		}
		return scriptedConn{silent, io.MultiReader(response, iotest.ErrReader(end))}, nil
	}}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	return o.FourLetterWord(ctx, "a", word)
}

func TestFourLetterWordReturnsOnlyWholeResponses(t *testing.T) {
	const srvr = "Zookeeper version: 3.9.3\nMode: leader\n"
	endings := map[string]error{"close": io.EOF, "reset": syscall.ECONNRESET, "silence": nil, "cut-record": io.ErrUnexpectedEOF}
	const all = "close reset silence cut-record"
	for _, c := range []struct{ word, response, acceptedAfter string }{
		{"ruok", "imok", all},
		{"ruok", "im", "close"},
		{"isro", "rw", all},
		{"isro", "ro", all},
		{"isro", "null", all},
		{"isro", "r", "close"},
		{"gtmk", "306", "close reset"},
		{"srvr", srvr + "Node count: 5\n", all},
		{"srvr", srvr + "Node count: 5", "close"},
		{"srvr", srvr, "close"},
		{"srvr", "Zookee", "close"},
		{"srvr", "SSH-2.0-OpenSSH_9.2\r\n", all},
		{"stat", srvr + strings.Repeat(" /a\n", 1500) + "\nNode count: 5\n", all},
		{"stat", srvr + " /a\n\n", "close"},
		{"mntr", "zk_a\t1\n", "close reset"},
		{"mntr", "zk_a\t1", "close"},
		{"conf", "membership: \nserver.1=a:1:2\nversion=100000000", "close reset"},
		{"conf", "membership: \nserver.1=a:1", "close"},
		{"cons", " /a\n\n", all},
		{"cons", " /a\n", "close"},
		{"cons", " /a", ""},
		{"wchp", "\n", all},
		{"wchp", "/a\n\t0x1\n\n", all},
		{"wchp", "/a\n\t0x1\n", "close"},
		{"wchc", "0x1\n\t/", ""},
		{"wchc", "wchc is not executed because it is not in the whitelist.\n", all},
		{"wchc", "This ZooKeeper instance is not currently serving requests\n", all},
		{"wchc", "0x1\n\t/not currently serving requests\n", "close"},
		{"dump", strings.Repeat("\n", 32<<10-1), "close reset"},
		{"dump", strings.Repeat("\n", 32<<10), "close"},
		{"dump", "0x1:\n\t/", ""},
	} {
		for name, end := range endings {
			synctest.Test(t, func(t *testing.T) {
				whole := strings.NewReader(c.response)
				for _, r := range []io.Reader{whole, iotest.OneByteReader(strings.NewReader(c.response))} {
					got, err := askScript(t, c.word, r, end)
					if strings.Contains(c.acceptedAfter, name) {
						require.NoError(t, err, "%s %.80q, then %s", c.word, c.response, name)
						require.Equal(t, c.response, got)
					} else {
						require.ErrorContains(t, err, "incomplete", "%s %.80q, then %s", c.word, c.response, name)
						require.Empty(t, got)
					}
				}
			})
		}
	}
}

func TestFourLetterWordSizeLimit(t *testing.T) {
	const limit = 64 << 20
	text := strings.Repeat("\n", limit+1)
	synctest.Test(t, func(t *testing.T) {
		got, err := askScript(t, "wchp", strings.NewReader(text[:limit]), io.EOF)
		require.NoError(t, err)
		require.Len(t, got, limit)
		_, err = askScript(t, "wchp", strings.NewReader(text), io.EOF)
		require.ErrorContains(t, err, "larger than the limit of 64")
	})
}
