package integration

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/freeport"
	"quoll/internal/server"
	"quoll/log/vfs"
	"quoll/secure"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

// keys are certificates in a directory, and whom to trust.
type keys struct {
	dir string
	ca  *secure.Authority
}

func newKeys(t testing.TB) *keys {
	k := &keys{dir: t.TempDir()}
	var err error
	k.ca, err = secure.NewAuthority("test", time.Now().Add(-time.Hour), time.Now().Add(time.Hour))
	require.NoError(t, err)
	cert, _, err := k.ca.PEM()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(k.dir, "ca.pem"), cert, 0o600))
	k.issue(t, "server", "127.0.0.1", "localhost")
	k.issue(t, "client")
	return k
}

func (k *keys) issue(t testing.TB, name string, hosts ...string) {
	id, err := k.ca.Issue(name, hosts, time.Now().Add(-time.Hour), time.Now().Add(time.Hour))
	require.NoError(t, err)
	cert, key, err := id.PEM()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(k.dir, name+".pem"), append(cert, key...), 0o600))
}

func (k *keys) settings(name string) secure.Settings {
	return secure.Settings{
		KeyStore:   secure.Store{Location: filepath.Join(k.dir, name+".pem")},
		TrustStore: secure.Store{Location: filepath.Join(k.dir, "ca.pem")},
	}
}

func (k *keys) client(t testing.TB, s secure.Settings) *secure.Credentials {
	c, err := secure.Open(s, secure.ForClient, secure.World{Now: time.Now})
	require.NoError(t, err)
	return c
}

// logBuffer is what a server logs.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// await waits until the log contains text.
func (l *logBuffer) await(t *testing.T, text string) {
	t.Helper()
	require.Eventually(t, func() bool { return strings.Contains(l.String(), text) }, time.Minute, time.Millisecond, text)
}

func startSecure(t testing.TB, cfg quoll.Config) (*server.Server, *logBuffer) {
	log := &logBuffer{}
	cfg.DataDir, cfg.FS, cfg.PreAllocSize = "/data", vfs.NewMem(), 1<<20
	cfg.Logger, cfg.MaxClientCnxns = slog.New(slog.NewTextHandler(log, nil)), -1
	cfg.FourLetterWords = []string{"*"}
	s, err := server.Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Shutdown(context.Background())) })
	require.NoError(t, s.AwaitServing(t.Context()))
	return s, log
}

// Clients with TLS get what the others get: many requests at once, long answers, events, four-letter words.
func TestClientsWithTLS(t *testing.T) {
	k := newKeys(t)
	for name, cfg := range map[string]quoll.Config{
		"its own port": {SecureClientAddress: "127.0.0.1:0", ClientTLS: k.settings("server")},
		"one for both": {ClientAddress: "127.0.0.1:0", MixedClientPort: true, ClientTLS: k.settings("server")},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := startSecure(t, cfg)
			events := make(chan client.Event, 100)
			o := client.Options{
				Servers: []string{s.ClientAddr()}, TLS: k.client(t, k.settings("client")),
				OnEvent: func(e client.Event) {
					if e.Type != wire.EventNone {
						events <- e
					}
				},
			}
			c, err := client.Dial(t.Context(), o)
			require.NoError(t, err)
			defer c.Abandon()
			data := bytes.Repeat([]byte("quoll"), 180_000) // many records, and more than a socket takes at once
			_, err = c.Create(t.Context(), "/big", data, nil, wire.Persistent)
			require.NoError(t, err)
			require.NoError(t, c.AddWatch(t.Context(), "/big", wire.AddWatchPersistent))

			var got sync.WaitGroup
			var failed error
			const reads = 40
			got.Add(reads)
			for range reads {
				r := wire.PathWatchRequest{Path: []byte("/big")}
				c.Do(wire.OpGetData, r.Append, func(r client.Reply) {
					if r.Failure() != nil || !bytes.Contains(r.Body, data[:1000]) || len(r.Body) < len(data) {
						failed = errors.Join(failed, fmt.Errorf("%d bytes: %w", len(r.Body), r.Failure()))
					}
					got.Done()
				})
			}
			got.Wait()
			require.NoError(t, failed)
			_, err = c.SetData(t.Context(), "/big", []byte("small"), wire.AnyVersion)
			require.NoError(t, err)
			require.Equal(t, "/big", (<-events).Path)
			for _, word := range []string{"ruok", "mntr", "cons"} {
				answer, err := o.FourLetterWord(t.Context(), s.ClientAddr(), word)
				require.NoError(t, err)
				require.NotEmpty(t, answer)
			}
			require.NoError(t, c.Close(t.Context()))
			if cfg.MixedClientPort {
				answer, err := client.FourLetterWord(t.Context(), s.ClientAddr(), "ruok")
				require.NoError(t, err)
				require.Equal(t, "imok", answer)
			}
		})
	}
}

// Who may not come in is told, and the log says what to mend.
func TestClientsThatTLSRefuses(t *testing.T) {
	k, strangers := newKeys(t), newKeys(t)
	cfg := quoll.Config{SecureClientAddress: "127.0.0.1:0", ClientTLS: k.settings("server")}
	s, log := startSecure(t, cfg)
	dial := func(settings secure.Settings) error {
		c, err := client.Dial(t.Context(), client.Options{Servers: []string{s.ClientAddr()}, TLS: k.client(t, settings)})
		if err == nil {
			c.Abandon()
		}
		return err
	}
	bare := k.settings("client")
	bare.KeyStore = secure.Store{}
	require.ErrorContains(t, dial(bare), "it requires a client certificate")
	log.await(t, "it presented no certificate: give it one, or set ssl.clientAuth=want")
	require.ErrorContains(t, dial(strangers.settings("client")), "not trusted here")
	cfg.HandshakeTimeout = 50 * time.Millisecond // too short for the clients above on a busy machine
	s, log = startSecure(t, cfg)
	conn, err := net.Dial("tcp", s.ClientAddr())
	require.NoError(t, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	_, err = io.ReadAll(conn)
	require.NoError(t, err, "a client that says nothing is sent away in time")
	log.await(t, "no handshake received in time")
	_, err = client.FourLetterWord(t.Context(), s.ClientAddr(), "ruok")
	require.Error(t, err)
}

// Servers talk to each other with TLS, and one whose certificate is of somebody else stays out.
func TestEnsembleWithTLS(t *testing.T) {
	k := newKeys(t)
	configs := make([]quoll.Config, 3)
	var specs []quoll.ServerSpec
	for i := range configs {
		specs = append(specs, quoll.ServerSpec{ID: zab.ServerID(i + 1), Host: "127.0.0.1", LinkPort: freePort(t), ElectionPort: freePort(t)})
	}
	var servers []*server.Server
	var logs []*logBuffer
	for i := range configs {
		log := &logBuffer{}
		logs = append(logs, log)
		configs[i] = quoll.Config{
			DataDir: "/data", FS: vfs.NewMem(), PreAllocSize: 1 << 20, MyID: specs[i].ID, Servers: specs, ClientAddress: "127.0.0.1:0",
			LinkTLS: true, LinkCertificates: k.settings("server"), Logger: slog.New(slog.NewTextHandler(log, nil)), TickTime: time.Second,
		}
		autocreate(&configs[i])
		if i == 2 {
			configs[i].LinkCertificates = newKeys(t).settings("server")
		}
		s, err := server.Start(t.Context(), configs[i])
		require.NoError(t, err)
		servers = append(servers, s)
		t.Cleanup(func() { require.NoError(t, s.Shutdown(context.Background())) })
	}
	for _, s := range servers[:2] {
		require.NoError(t, s.AwaitServing(t.Context()))
	}
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{servers[0].ClientAddr()}})
	require.NoError(t, err)
	defer c.Abandon()
	_, err = c.Create(t.Context(), "/a", nil, nil, wire.Persistent)
	require.NoError(t, err)
	require.False(t, servers[2].Status().Serving)
	logs[2].await(t, "by a CA that is not trusted here: add the CA to ssl.quorum.trustStore.location")
}

// Each server has a certificate for its own host only, and the new one is not a member yet.
func TestGrowingWithPerHostCertificates(t *testing.T) {
	k := newKeys(t)
	var specs []quoll.ServerSpec
	var first *server.Server
	for i, host := range []string{"localhost", "127.0.0.1"} {
		k.issue(t, host, host)
		specs = append(specs, quoll.ServerSpec{ID: zab.ServerID(i + 1), Host: host, LinkPort: freePort(t), ElectionPort: freePort(t)})
		s, _ := startSecure(t, quoll.Config{
			MyID: specs[i].ID, Servers: specs, ClientAddress: "127.0.0.1:0", ReconfigEnabled: true, SkipACL: true,
			LinkTLS: true, LinkCertificates: k.settings(host),
		})
		first = cmp.Or(first, s)
	}
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{first.ClientAddr()}})
	require.NoError(t, err)
	defer c.Abandon()
	change := wire.ReconfigRequest{NewMembers: fmt.Appendf(nil, "server.1=%v,server.2=%v", specs[0], specs[1]), ConfigID: -1}
	var members []byte
	require.Eventually(t, func() bool {
		members, _, err = c.Reconfig(t.Context(), change)
		return !errors.Is(err, wire.NewConfigNoQuorum) && !errors.Is(err, wire.ReconfigInProgress) // until the leader has its ack
	}, time.Minute, 10*time.Millisecond)
	require.NoError(t, err)
	require.Contains(t, string(members), "server.2=")
}

func TestEmptySubjectSatisfiesEnforceAuth(t *testing.T) {
	k := newKeys(t)
	k.issue(t, "", "app.example.com")
	s, _ := startSecure(t, quoll.Config{SecureClientAddress: "127.0.0.1:0", ClientTLS: k.settings("server"), RequireAuth: []string{zab.SchemeX509}})
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{s.ClientAddr()}, TLS: k.client(t, k.settings(""))})
	require.NoError(t, err)
	defer c.Abandon()
	_, err = c.Create(t.Context(), "/private", nil, []wire.ACL{{Perms: wire.PermAll, Scheme: zab.SchemeX509, ID: "CN=bob"}}, wire.Persistent)
	require.NoError(t, err)
	_, err = c.SetData(t.Context(), "/private", nil, wire.AnyVersion)
	require.ErrorIs(t, err, wire.NoAuth)
}

func freePort(t testing.TB) int {
	ports, release, err := freeport.Take(1)
	require.NoError(t, err)
	t.Cleanup(release)
	return ports[0]
}
