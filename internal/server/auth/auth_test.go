package auth

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/jepsen/certificates"
	"quoll/kerberos/kdctest"
	"quoll/sasl"
	"quoll/secure"
	"quoll/transport"
	"quoll/transport/memnet"
	"quoll/transport/metrics"
	"quoll/zab"
)

const passwords = `
Server { DigestLoginModule required user_bob="bob-secret" user_root="root-secret" user_super="stale-secret"; };
QuorumServer { DigestLoginModule required user_peer="peer-secret"; };
QuorumLearner { DigestLoginModule required username="peer" password="peer-secret"; };`

func writeFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func withJAAS(t *testing.T, text string) *config.Config {
	return &config.Config{
		MyID: 1, Servers: []config.ServerSpec{{ID: 1, Host: "s1"}, {ID: 2, Host: "s2"}}, Network: memnet.New().Host("s1"),
		Login:     sasl.Settings{File: writeFile(t, text), SuperUsers: []string{"root"}, SuperPassword: "super-secret", AllowFailed: true},
		LinkLogin: sasl.ServerSettings{Enabled: true, LogIn: true, Required: true},
	}
}

// open returns an Authenticator whose log must not contain a password when the test ends.
func open(t *testing.T, cfg *config.Config) *Authenticator {
	var logged bytes.Buffer
	a, err := Open(cfg, new(metrics.Set), slog.New(slog.NewTextHandler(&logged, nil)))
	require.NoError(t, err)
	t.Cleanup(func() { require.NotContains(t, logged.String(), "-secret") })
	return a
}

func TestClientIdentities(t *testing.T) {
	a := open(t, withJAAS(t, passwords))
	id := func(user string) zab.AuthID { return zab.AuthID{Scheme: zab.SchemeSASL, ID: user} }
	for credentials, want := range map[[2]string][]zab.AuthID{
		{"bob", "bob-secret"}:     {id("bob")},
		{"root", "root-secret"}:   {id("root"), {Scheme: zab.SchemeSuper}},
		{"super", "super-secret"}: {id("super")},
		{"super", "stale-secret"}: nil,
		{"root", "bob-secret"}:    nil,
		{"peer", "peer-secret"}:   nil,
	} {
		server := a.NewLogin(netip.AddrPort{})
		challenge, ids, err := server.Next(nil)
		require.NoError(t, err)
		require.Empty(t, ids, "no identity before the exchange completes")
		token, err := sasl.NewLogin(sasl.ForClients, credentials[0], credentials[1], "nonce").Next(challenge)
		require.NoError(t, err)
		_, ids, err = server.Next(token)
		require.Equal(t, want, ids, credentials)
		require.Equal(t, want == nil, err != nil, credentials)
	}
	require.Nil(t, open(t, &config.Config{}).NewLogin(netip.AddrPort{}), "SASL is not configured")
}

func TestPeerPasswords(t *testing.T) {
	cfg := withJAAS(t, passwords)
	logins := open(t, cfg).PeerLogins()
	require.True(t, logins.Required)
	accepts := func(dialer transport.Login) bool {
		server := logins.Accept("link")
		challenge, done, err := server.Next(nil)
		require.NoError(t, err)
		require.False(t, done)
		token, done, err := dialer.Next(challenge)
		require.NoError(t, err)
		require.False(t, done, "the accepting server has not proved itself yet")
		_, done, _ = server.Next(token)
		return done
	}
	for connection, want := range map[string]bool{"link": true, "another link": false} {
		own, err := logins.LogIn(t.Context(), 2, connection)
		require.NoError(t, err)
		require.Equal(t, want, accepts(own), connection)
	}
	require.False(t, accepts(outboundLogin{sasl.NewLogin(sasl.ForServers("link"), "bob", "bob-secret", "nonce")}), "a client's password")

	cfg.LinkLogin = sasl.ServerSettings{Enabled: true} // the first step of a rollout
	logins = open(t, cfg).PeerLogins()
	require.False(t, logins.Required)
	require.Nil(t, logins.LogIn)
}

func TestOnlyCurrentPeersAreAdmitted(t *testing.T) {
	keytab := filepath.Join(t.TempDir(), "keytab")
	require.NoError(t, kdctest.WriteKeytab(keytab, "zkquorum/s1", "HERE", "key-secret", 1))
	module := ` { Krb5LoginModule required keyTab="` + filepath.ToSlash(keytab) + `" principal="zkquorum/s1@HERE"; };`
	cfg := withJAAS(t, "QuorumServer"+module+"QuorumLearner"+module)
	cfg.Login.KerberosFile = writeFile(t, "[realms]\nHERE = {\n kdc = kdc:88\n}\n")
	a := open(t, cfg)
	a.SetPeers(cfg.Servers)
	for principal, want := range map[string]bool{
		"zkquorum/s2@HERE": true, "zkquorum/S2@HERE": true,
		"zkquorum/s3@HERE": false, "HTTP/s2@HERE": false, "zkquorum/s2@THERE": false, "zkquorum@HERE": false, "bob@HERE": false,
	} {
		require.Equal(t, want, a.peerTickets.admit(principal) == nil, principal)
	}
	a.SetPeers([]config.ServerSpec{{ID: 1, Host: "s1"}, {ID: 3, Host: "s3"}})
	require.NoError(t, a.peerTickets.admit("zkquorum/s3@HERE"))
	require.Error(t, a.peerTickets.admit("zkquorum/s2@HERE"), "it was removed")
}

func TestCertificateIdentities(t *testing.T) {
	ca, err := secure.NewAuthority("ca", time.Now(), time.Now())
	require.NoError(t, err)
	a := open(t, &config.Config{SuperSubject: "CN=admin"})
	for name, want := range map[string][]zab.AuthID{
		"admin":  {{Scheme: zab.SchemeX509, ID: "CN=admin"}, {Scheme: zab.SchemeSuper}},
		"admin2": {{Scheme: zab.SchemeX509, ID: "CN=admin2"}},
	} {
		id, failed := ca.Issue(name, nil, time.Now(), time.Now())
		require.NoError(t, failed)
		require.Equal(t, want, a.Subject(id.Cert))
	}
	anonymous, err := ca.Issue("", nil, time.Now(), time.Now())
	require.NoError(t, err)
	require.Equal(t, []zab.AuthID{{Scheme: zab.SchemeX509}}, open(t, &config.Config{}).Subject(anonymous.Cert), "an empty subject must not match an unset superuser")
}

func TestTLSNeverFallsBackToPlaintext(t *testing.T) {
	servers := []config.ServerSpec{{ID: 1}}
	for name, cfg := range map[string]*config.Config{
		"clients": {SecureClientAddress: ":1"}, "mixed clients": {MixedClientPort: true}, "metrics": {SecureMetricsAddress: ":1"},
		"peers": {Servers: servers, LinkTLS: true}, "mixed peers": {Servers: servers, MixedLinks: true},
	} {
		_, err := Open(cfg, new(metrics.Set), slog.New(slog.DiscardHandler))
		require.ErrorAs(t, err, new(*config.Error), name)
	}
	admin := &config.Config{AdminAddress: ":1", AdminTLS: true}
	open(t, admin)
	require.Empty(t, admin.AdminAddress)

	settings, err := certificates.Write(t.TempDir(), []string{"s1"}, time.Now())
	require.NoError(t, err)
	network := open(t, &config.Config{Servers: servers, LinkTLS: true, LinkCertificates: settings}).PeerNetwork(nil).(*secure.Network)
	require.False(t, network.PlainDial)
	require.False(t, network.PlainToo)
}

func TestCertificateThatPeersMustReject(t *testing.T) {
	settings, err := certificates.Write(t.TempDir(), []string{"zookeeper"}, time.Now())
	require.NoError(t, err)
	settings.Prefix = "ssl.quorum."
	servers := []config.ServerSpec{{ID: 1, Host: "s1"}, {ID: 2, Host: "s2"}}
	_, err = Open(&config.Config{MyID: 1, Servers: servers, LinkTLS: true, LinkCertificates: settings}, new(metrics.Set), slog.New(slog.DiscardHandler))
	require.ErrorAs(t, err, new(*config.Error))
	require.ErrorContains(t, err, `not for "s1": issue one with that name, or set ssl.quorum.hostnameVerification=false`)
	open(t, &config.Config{MyID: 1, Servers: servers[:1], LinkTLS: true, LinkCertificates: settings})
	open(t, &config.Config{MyID: 1, Servers: servers, MixedLinks: true, LinkCertificates: settings})
}

func TestCertificatesAreReloaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		settings, err := certificates.Write(dir, []string{"s1"}, time.Now())
		require.NoError(t, err)
		a := open(t, &config.Config{SecureClientAddress: ":1", ClientTLS: settings})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go a.Run(ctx)
		wait := func() { time.Sleep(reloadInterval); synctest.Wait() }
		first := a.TLS.Clients.Expires()

		require.NoError(t, os.WriteFile(settings.KeyStore.Location, []byte("garbage"), 0o600))
		wait()
		wait()
		require.Equal(t, first, a.TLS.Clients.Expires())
		require.EqualValues(t, 1, a.TLS.Counters()[1].Value, "reported as broken")

		_, err = certificates.Write(dir, []string{"s1"}, time.Now())
		require.NoError(t, err)
		wait()
		require.True(t, a.TLS.Clients.Expires().After(first))
		require.Zero(t, a.TLS.Counters()[1].Value)
	})
}

// An error without a zoo.cfg key must not hide the others.
func TestAllTLSErrorsAreReported(t *testing.T) {
	err := configErrors(errors.Join(&secure.Error{Key: "ssl.protocol", Text: "is unknown"}, io.EOF))
	require.ErrorIs(t, err, io.EOF)
	require.ErrorContains(t, err, "is unknown")
}

// Properties reach the JAAS file from the command line and from zoo.cfg, without a warning.
func TestJAASProperties(t *testing.T) {
	jaas := writeFile(t, `Server { DigestLoginModule required user_bob="${bob.password}" user_eve="${zookeeper.eve}"; };`)
	cfg, warnings, err := config.Read(writeFile(t, "clientPort=2181\neve=eve-secret\ndataDir="+t.TempDir()),
		[]string{"java.security.auth.login.config=" + jaas, "bob.password=bob-secret", "zookeeper.eve=eve-secret"})
	require.NoError(t, err)
	for _, w := range warnings {
		require.NotContains(t, w.Text, "unknown")
	}
	open(t, &cfg)
	f, err := readJAAS(jaas, cfg.Login.Properties)
	require.NoError(t, err)
	options := f.find("Server").Modules[0].Options
	require.Equal(t, []string{"bob-secret", "eve-secret"}, []string{options[0].Value, options[1].Value})
}
