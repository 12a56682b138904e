package secure

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"io/fs"
	"math/big"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// world is a disk and a clock.
type world struct {
	mu    sync.Mutex
	files map[string][]byte
	now   time.Time
}

var start = time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)

func newWorld() *world { return &world{files: map[string][]byte{}, now: start} }

func (w *world) put(name string, parts ...[]byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.files[name] = nil
	for _, p := range parts {
		w.files[name] = append(w.files[name], p...)
	}
}

func (w *world) read(name string) ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	b, ok := w.files[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return b, nil
}

func (w *world) open(t testing.TB, use Use, s Settings) *Credentials {
	c, err := Open(s, use, w.world())
	require.NoError(t, err)
	return c
}

func (w *world) world() World {
	return World{
		Now: func() time.Time { return w.now }, ReadFile: w.read, Lookup: lookup,
		Fetch: func(_ context.Context, url string) ([]byte, error) { return w.read(url) },
	}
}

const year = 365 * 24 * time.Hour

func newAuthority(t testing.TB, name string) *Authority {
	a, err := NewAuthority(name, start.Add(-year), start.Add(9*year))
	require.NoError(t, err)
	return a
}

// issue writes a certificate to NAME.pem.
func (w *world) issue(t testing.TB, a *Authority, name string, hosts ...string) Identity {
	id, err := a.Issue(name, hosts, start.Add(-year), start.Add(year))
	require.NoError(t, err)
	cert, key, err := id.PEM()
	require.NoError(t, err)
	w.put(name+".pem", cert, key)
	return id
}

func (w *world) trust(t testing.TB, name string, as ...*Authority) {
	w.put(name)
	for _, a := range as {
		cert, _, err := a.PEM()
		require.NoError(t, err)
		w.put(name, w.files[name], cert)
	}
}

func stores(key, trust string) Settings {
	return Settings{KeyStore: Store{Location: key}, TrustStore: Store{Location: trust}}
}

// shake connects the two configurations and returns why each side gave up.
func shake(t testing.TB, client, server *tls.Config) (clientErr, serverErr error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	done := make(chan error, 1)
	go func() {
		conn, accepted := l.Accept()
		if accepted != nil {
			done <- accepted
			return
		}
		defer conn.Close()
		s := tls.Server(conn, server)
		failure := s.Handshake()
		if failure == nil {
			_, failure = s.Write([]byte("x"))
		}
		done <- failure
	}()
	conn, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	if client == nil {
		_, clientErr = conn.Write([]byte("ruok, I speak no TLS"))
		return clientErr, <-done
	}
	c := tls.Client(conn, client)
	_, clientErr = io.ReadFull(c, make([]byte, 1)) // in TLS 1.3 the server judges after the client's handshake
	return clientErr, <-done
}

func TestHandshakes(t *testing.T) {
	w := newWorld()
	ours, theirs := newAuthority(t, "ours"), newAuthority(t, "theirs")
	w.trust(t, "ours", ours)
	w.trust(t, "theirs", theirs)
	w.issue(t, ours, "server", "zoo1", "127.0.0.1")
	w.issue(t, ours, "client")
	w.issue(t, ours, "peer", "zoo2")
	w.issue(t, theirs, "stranger", "zoo1")
	old, err := ours.Issue("old", []string{"zoo1"}, start.Add(-year), start.Add(-time.Hour))
	require.NoError(t, err)
	cert, key, err := old.PEM()
	require.NoError(t, err)
	w.put("old.pem", cert)
	w.put("old.key", key)
	w.put("self.pem", testFile(t, "bags.pem")) // for zoo1.example.com by its common name
	oldPair := stores("old.pem", "ours")
	oldPair.KeyStore.KeyLocation = "old.key"

	with := func(s Settings, change func(*Settings)) Settings { change(&s); return s }
	for name, c := range map[string]struct {
		client, server Settings
		host           string
		use            Use
		clientSays     string // its explanation; empty: all is well
		serverSays     string
	}{
		"both known":         {client: stores("client.pem", "ours"), server: stores("server.pem", "ours")},
		"by address":         {client: stores("client.pem", "ours"), server: stores("server.pem", "ours"), host: "127.0.0.1"},
		"no certificate":     {client: stores("", "ours"), server: stores("server.pem", "ours"), serverSays: "it presented no certificate: give it one, or set ssl.clientAuth=want"},
		"not asked for one":  {client: stores("", "ours"), server: with(stores("server.pem", ""), func(s *Settings) { s.ClientAuth = "none" })},
		"wanted, not needed": {client: stores("", "ours"), server: with(stores("server.pem", "ours"), func(s *Settings) { s.ClientAuth = "want" })},
		"stranger": {
			client: stores("stranger.pem", "ours"), server: stores("server.pem", "ours"),
			// Go's client shows only what the server asks for.
			serverSays: "it presented no certificate",
		},
		"strange server": {
			client: stores("client.pem", "theirs"), server: stores("server.pem", "ours"),
			clientSays: `not trusted here: add the CA to ssl.trustStore.location ("CN=server", issued by "CN=ours", valid until 2028-02-29)`,
			serverSays: "it rejected this side's certificate",
		},
		"expired server": {client: stores("client.pem", "ours"), server: oldPair, clientSays: "has expired"},
		"expired client": {client: oldPair, server: stores("server.pem", "ours"), serverSays: "has expired"},
		"wrong name": {
			client: stores("client.pem", "ours"), server: stores("server.pem", "ours"), host: "zoo9",
			clientSays: `the certificate is for "zoo1 127.0.0.1", not for "zoo9": issue one with that name, or set ssl.hostnameVerification=false`,
		},
		"any name": {
			client: with(stores("client.pem", "ours"), func(s *Settings) { s.Hostname = No }), server: stores("server.pem", "ours"), host: "zoo9",
		},
		"common name":       {client: stores("", "self.pem"), server: with(stores("self.pem", "self.pem"), func(s *Settings) { s.ClientAuth = "want" }), host: "zoo1.example.com"},
		"wrong common name": {client: stores("", "self.pem"), server: stores("self.pem", "self.pem"), host: "zoo2.example.com", clientSays: "not for"},
		"link":              {client: stores("peer.pem", "ours"), server: stores("server.pem", "ours"), use: ForLinks},
		"link of a client":  {client: stores("client.pem", "ours"), server: stores("server.pem", "ours"), use: ForLinks, serverSays: `the certificate is for "client", not for "zoo1 zoo2"`},
		"old version": {
			client: with(stores("client.pem", "ours"), func(s *Settings) { s.Protocol = "TLSv1.2" }),
			server: with(stores("server.pem", "ours"), func(s *Settings) { s.EnabledProtocols = "TLSv1.3" }),
			// The client is told, and so knows as much.
			clientSays: "none of the enabled TLS versions", serverSays: "it supports none of the enabled TLS versions: see ssl.enabledProtocols",
		},
		"no certificate in TLS 1.2": { // whose alert is the same as for the cipher suites
			client:     with(stores("", "ours"), func(s *Settings) { s.Protocol = "TLSv1.2" }),
			server:     stores("server.pem", "ours"),
			clientSays: "requires a client certificate (see ssl.keyStore.location)",
			serverSays: "presented no certificate",
		},
		"no common suite": {
			client:     with(stores("client.pem", "ours"), func(s *Settings) { s.CipherSuites = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256" }),
			server:     stores("server.pem", "ours"), // whose key is not RSA
			clientSays: "no cipher suite", serverSays: "no cipher suite that both sides allow: see ssl.ciphersuites",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if c.host == "" {
				c.host = "zoo1"
			}
			server := w.open(t, max(c.use, ForServer), c.server)
			client := w.open(t, c.use, c.client)
			clientErr, serverErr := shake(t, client.Client(c.host), server.Server("zoo1", "zoo2"))
			if c.clientSays == "" && c.serverSays == "" {
				require.NoError(t, clientErr)
				require.NoError(t, serverErr)
				return
			}
			require.Error(t, clientErr)
			require.Error(t, serverErr)
			require.Contains(t, client.Explain(clientErr), c.clientSays)
			require.Contains(t, server.Explain(serverErr), c.serverSays)
		})
	}
	server := w.open(t, ForServer, stores("server.pem", "ours"))
	_, err = shake(t, nil, server.Server())
	require.Contains(t, server.Explain(err), "it does not speak TLS")
}

func TestBadSettings(t *testing.T) {
	w := newWorld()
	a := newAuthority(t, "ours")
	w.trust(t, "ours", a)
	w.issue(t, a, "server", "zoo1")
	w.put("keytool.jks", testFile(t, "keytool.jks"))
	w.put("secret", []byte("changeit\r\n"))
	jks := stores("keytool.jks", "ours")
	jks.KeyStore.PasswordPath = "secret"
	w.open(t, ForServer, jks)
	for want, s := range map[string]Settings{
		"ssl.keyStore.location: is not set":          stores("", "ours"),
		"ssl.trustStore.location: is not set":        stores("server.pem", ""),
		"or set ssl.clientAuth=none":                 stores("server.pem", ""),
		"ssl.keyStore.location: cannot be read":      stores("nowhere", "ours"),
		"see ssl.keyStore.password":                  stores("keytool.jks", "ours"),
		"ssl.trustStore.location: server.pem holds":  {},
		"ssl.clientAuth: \"must\" is not one of":     {ClientAuth: "must"},
		"ssl.protocol: \"TLS1.2\" is not a protocol": {Protocol: "TLS1.2"},
		"ssl.quorum.enabledProtocols: names no":      {Prefix: "ssl.quorum.", EnabledProtocols: "TLSv1,TLSv1.1"},
		"ssl.ciphersuites: none of these":            {CipherSuites: "TLS_DHE_RSA_WITH_AES_128_CBC_SHA"},
	} {
		if s == (Settings{}) {
			w.put("keys.jks", testFile(t, "keytool.jks"))
			s = stores("server.pem", "keys.jks")
			s.TrustStore.Password = storePassword
			want = "ssl.trustStore.location: keys.jks holds no certificate that is marked as trusted"
		}
		_, err := Open(s, ForServer, w.world())
		require.ErrorContains(t, err, want)
		var fault *Error
		require.ErrorAs(t, err, &fault)
	}
}

// New files are in force for the next connection; broken ones never are.
func TestRefresh(t *testing.T) {
	w := newWorld()
	a, b := newAuthority(t, "a"), newAuthority(t, "b")
	w.trust(t, "trust", a)
	w.issue(t, a, "server", "zoo1")
	w.issue(t, a, "client")
	server, client := w.open(t, ForServer, stores("server.pem", "trust")), w.open(t, ForClient, stores("client.pem", "trust"))
	refresh := func(want bool) {
		changed, err := server.Refresh()
		require.NoError(t, err)
		require.Equal(t, want, changed)
	}
	well := func() {
		c, s := shake(t, client.Client("zoo1"), server.Server())
		require.NoError(t, errors.Join(c, s))
	}
	require.Equal(t, 365, server.DaysLeft())
	refresh(false)

	good := w.files["server.pem"]
	w.put("server.pem", good[:len(good)/2])
	refresh(false) // it may be on its way
	_, err := server.Refresh()
	require.ErrorContains(t, err, "ssl.keyStore.location: server.pem is corrupt")
	require.True(t, server.Broken())
	refresh(false) // it was said once
	well()
	w.put("server.pem", good)
	refresh(false)
	require.False(t, server.Broken())

	w.trust(t, "trust", b)
	w.issue(t, b, "server", "zoo1")
	w.issue(t, b, "client")
	refresh(true)
	_, serverErr := shake(t, client.Client("zoo1"), server.Server())
	require.Error(t, serverErr, "the client has not heard of it")
	_, err = client.Refresh()
	require.NoError(t, err)
	well()

	delete(w.files, "trust")
	refresh(false)
	_, err = server.Refresh()
	require.ErrorContains(t, err, "ssl.trustStore.location: cannot be read")
	well()
	w.now = start.Add(year + time.Hour)
	require.Equal(t, -1, server.DaysLeft())
}

func TestRevocation(t *testing.T) {
	w := newWorld()
	a := newAuthority(t, "ours")
	server, client := w.issue(t, a, "server", "zoo1"), w.issue(t, a, "client")
	list := func(until time.Time, revoked ...Identity) []byte {
		l := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: start, NextUpdate: until}
		for _, id := range revoked {
			l.RevokedCertificateEntries = append(l.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: id.Cert.SerialNumber, RevocationTime: start})
		}
		raw, err := x509.CreateRevocationList(rand.Reader, l, a.Cert, a.Key)
		require.NoError(t, err)
		return raw
	}
	r := revocations{now: func() time.Time { return w.now }, fetch: w.world().Fetch}
	check := func(id Identity, point string) error {
		cert := *id.Cert
		cert.CRLDistributionPoints = []string{point}
		return r.check(t.Context(), []*x509.Certificate{&cert, a.Cert}, nil)
	}
	w.put("http://ca/1", list(start.Add(time.Hour), client))
	require.NoError(t, check(server, "http://ca/1"))
	require.ErrorContains(t, check(client, "http://ca/1"), `the certificate of "CN=client" is revoked by its issuer`)
	require.ErrorContains(t, check(server, "http://ca/2"), "cannot be checked against the revocation list http://ca/2")

	delete(w.files, "http://ca/1") // what is known is used as long as it is valid
	w.now = start.Add(30 * time.Minute)
	require.NoError(t, check(server, "http://ca/1"))
	w.now = start.Add(2 * time.Hour)
	require.ErrorContains(t, check(server, "http://ca/1"), "out of date")
	w.put("http://ca/1", list(start.Add(year), server))
	w.now = start.Add(3 * time.Hour)
	require.ErrorContains(t, check(server, "http://ca/1"), "is revoked")

	// Without an address the list is in the trust store.
	w.now = start
	w.trust(t, "trust", a)
	s := stores("server.pem", "trust")
	s.CRL = true
	_, err := shake(t, w.open(t, ForClient, stores("client.pem", "trust")).Client("zoo1"), w.open(t, ForServer, s).Server())
	require.ErrorContains(t, err, "names no revocation list")
	w.put("trust", w.files["trust"], pemList(list(start.Add(year), server)))
	_, err = shake(t, w.open(t, ForClient, stores("client.pem", "trust")).Client("zoo1"), w.open(t, ForServer, s).Server())
	require.NoError(t, err)
}

func pemList(raw []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CRL", Bytes: raw})
}
