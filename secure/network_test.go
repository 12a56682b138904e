package secure

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// tcp is the carrier of these tests.
type tcp struct{}

func (tcp) Listen(string) (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }

func (tcp) Dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

// Servers that change from plain connections to TLS one by one always understand each other: first all take both, then all
// dial TLS, then none takes plain ones.
func TestRollingSwitch(t *testing.T) {
	w := newWorld()
	a, b := newAuthority(t, "ours"), newAuthority(t, "theirs")
	w.trust(t, "trust", a)
	w.trust(t, "other", b)
	w.issue(t, a, "server", "127.0.0.1")
	w.issue(t, b, "stranger", "127.0.0.1")
	c := w.open(t, ForLinks, stores("server.pem", "trust"))
	stranger := stores("stranger.pem", "trust")
	stranger.Prefix = "ssl.quorum."

	hosts := func() []string { return []string{"127.0.0.1"} }
	steps := []Carrier{
		tcp{},
		&Network{tcp{}, c, hosts, true, true},
		&Network{tcp{}, c, hosts, false, true},
		&Network{tcp{}, c, hosts, false, false},
	}
	for i, server := range steps {
		for j, client := range steps {
			err := talk(t, client, server)
			if dialsTLS := j >= 2; dialsTLS && i == 0 || !dialsTLS && i == 3 {
				require.Error(t, err, "from step %d to %d", j, i)
			} else {
				require.NoError(t, err, "from step %d to %d", j, i)
			}
		}
		err := talk(t, &Network{Carrier: tcp{}, Credentials: w.open(t, ForLinks, stranger), Hosts: hosts}, server)
		require.Error(t, err, "a stranger at step %d", i)
	}
	require.ErrorContains(t, talk(t, steps[3], steps[0]), "it responded without TLS")
	require.ErrorContains(t, talk(t, steps[0], steps[3]), "it does not speak TLS")
}

// talk has a client greet a server and the server answer, and returns what went wrong on either side.
func talk(t *testing.T, client, server Carrier) error {
	l, err := server.Listen("")
	require.NoError(t, err)
	defer l.Close()
	served := make(chan error, 1)
	go func() {
		conn, failure := l.Accept()
		if failure != nil {
			served <- failure
			return
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(10 * time.Second))
		b := make([]byte, 5)
		if _, failure = io.ReadFull(conn, b); failure == nil && string(b) != "hello" {
			failure = errors.New("garbled")
		}
		_, _ = conn.Write([]byte("world"))
		served <- failure
	}()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	conn, err := client.Dial(ctx, l.Addr().String())
	if err != nil {
		return errors.Join(err, <-served)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	if _, err = conn.Write([]byte("hello")); err == nil {
		_, err = io.ReadFull(conn, make([]byte, 5))
	}
	conn.Close()
	return errors.Join(err, <-served)
}
