package integration

import (
	"bytes"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport"
	"quoll/transport/wire"
)

// logRecorder keeps what servers log.
type logRecorder struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logRecorder) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// all returns everything since the last call of said.
func (l *logRecorder) all() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// said returns the lines about clients since the last call.
func (l *logRecorder) said() []string { return l.with("sent away") }

// with returns the lines with a text since the last call.
func (l *logRecorder) with(text string) (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.text.String()) {
		if strings.Contains(line, text) {
			lines = append(lines, line)
		}
	}
	l.text.Reset()
	return lines
}

func (l *logRecorder) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// Whoever is sent away by a server's own decision finds the reason in its log, with his address. Clients that go by
// themselves leave no trace.
func TestLogSaysWhyClientsAreSentAway(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates long timeouts")
	}
	var log logRecorder
	adjust := func(c *quoll.Config) {
		fromLoopback(c)
		c.Logger, c.MaxClientCnxns, c.MinSessionTimeout = log.logger(), 5, 100*time.Millisecond
	}
	inEnsemble(t, 1, 0, adjust, func(e *ensemble) {
		hello := wire.ConnectRequest{TimeoutMs: 60_000}
		for _, test := range []struct {
			why string
			do  func(c *rawConn)
		}{
			{"no handshake received in time", func(*rawConn) {}},
			{"no handshake", func(c *rawConn) { c.send(frame([]byte("hello"))) }},
			{"changes that this server does not have", func(c *rawConn) {
				ahead := hello
				ahead.LastZxidSeen = 1 << 50
				c.send(frame(ahead.Append(nil)))
			}},
			{"session has expired", func(c *rawConn) { refused(c, wire.ConnectRequest{TimeoutMs: 5000, SessionID: 77}) }},
			{"5000000 bytes exceed jute.maxbuffer", func(c *rawConn) { c.send([]byte{0, 0x4c, 0x4b, 0x40}) }},
			{"speaks HTTP", func(c *rawConn) { c.send([]byte("GET / HTTP/1.1\r\n\r\n")) }},
			{"speaks TLS", func(c *rawConn) { c.send([]byte{0x16, 3, 1, 2, 0}) }},
			{"neither a request nor a four-letter word", func(c *rawConn) { c.send([]byte("rouk")) }},
			{"credentials", func(c *rawConn) {
				c.greet(hello)
				c.refuses(wire.AuthFailed, 1, wire.OpAuth, auth("kerberos", "me"))
			}},
			{"operation 99", func(c *rawConn) {
				c.greet(hello)
				c.refuses(wire.Unimplemented, 1, 99, nil)
			}},
			{"idle for its whole session timeout", func(c *rawConn) { c.greet(wire.ConnectRequest{TimeoutMs: 200}) }},
			{"does not read its responses", func(c *rawConn) {
				c.greet(hello)
				c.requireOK(1, wire.OpCreate, create("/large", strings.Repeat("x", 1_000_000), 0))
				for range 10 {
					c.send(request(2, wire.OpGetData, plain("/large")))
				}
				time.Sleep(time.Minute)
				c.nc.Close()
			}},
		} {
			c := e.raw(0)
			test.do(c)
			if test.why != "does not read its responses" {
				c.ends(test.why)
			}
			e.await("the connection to go", func() bool { return e.status(0).Connections == 0 })
			lines := log.said()
			require.Len(t, lines, 1, test.why)
			require.Contains(t, lines[0], test.why)
			require.Contains(t, lines[0], "address=127.0.0.1:")
			time.Sleep(2 * time.Minute) // a reason is not told again and again
			log.said()
		}

		t.Log("they leave by themselves")
		c, d := e.session(0), e.session(0)
		c.requireOK(1, wire.OpCloseSession, nil)
		c.ends()
		d.nc.Close()
		e.raw(0).nc.Close()
		require.Equal(t, "imok", e.asks(0, "ruok"))
		e.await("the connections to go", func() bool { return e.status(0).Connections == 0 })
		require.Empty(t, log.said())

		t.Log("one too many, again and again: a few lines, and how many there were")
		for range 5 {
			e.session(0)
		}
		for range 100 {
			e.raw(0).ends()
		}
		lines := log.said()
		require.Len(t, lines, 1)
		require.Contains(t, lines[0], "maxClientCnxns")
		time.Sleep(61 * time.Second)
		require.Contains(t, strings.Join(log.said(), ""), "connections=99 why=\"too many connections")
	})
}

// However many addresses clients come from, the log grows by a few lines a minute.
func TestLogOfRefusalsIsBounded(t *testing.T) {
	var log logRecorder
	adjust := func(c *quoll.Config) {
		c.Logger, c.MaxCnxns, c.Network = log.logger(), 1, manyHosts{c.Network, new(atomic.Uint32)}
	}
	inEnsemble(t, 1, 0, adjust, func(e *ensemble) {
		e.session(0)
		for range 1000 {
			e.raw(0).ends()
		}
		require.Len(t, log.said(), 10)
		time.Sleep(61 * time.Second)
		require.Contains(t, strings.Join(log.said(), ""), "connections=990 ")
	})
}

// manyHosts is a network on which each client has an address of its own.
type manyHosts struct {
	transport.Network
	n *atomic.Uint32
}

func (m manyHosts) Listen(address string) (net.Listener, error) {
	l, err := m.Network.Listen(address)
	return manyHostsListener{l, m.n}, err
}

type manyHostsListener struct {
	net.Listener
	n *atomic.Uint32
}

func (l manyHostsListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	n := l.n.Add(1)
	return hostConn{nc, net.IPv4(10, byte(n>>16), byte(n>>8), byte(n))}, err
}

type hostConn struct {
	net.Conn
	ip net.IP
}

func (c hostConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: c.ip, Port: 40_000} }
