package ops

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/secure"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// sender describes an HTTP request.
type sender struct {
	from, host, login string
	forwarded         bool
	certificate       bool
}

func (s sender) request(t *testing.T, method, path string) *http.Request {
	r := httptest.NewRequestWithContext(t.Context(), method, path, http.NoBody)
	r.RemoteAddr, r.Host = s.from+":1000", s.host
	if s.login != "" {
		r.Header.Set("Authorization", s.login)
	}
	if s.forwarded {
		r.Header.Set("X-Forwarded-For", "192.0.2.9")
	}
	if s.certificate {
		r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{}}}
	}
	return r
}

func TestWhoSeesProtectedPaths(t *testing.T) {
	r := newRig(t, config.Config{TrustedMonitors: []netip.Prefix{netip.MustParsePrefix("10.0.3.0/24")}})
	r.setRootACL(t, []wire.ACL{
		{Perms: wire.PermRead, Scheme: zab.SchemeDigest, ID: tree.GenerateDigest("", "ann:pw")},
		{Perms: wire.PermAdmin, Scheme: zab.SchemeDigest, ID: tree.GenerateDigest("", "admin:pw")},
		{Perms: wire.PermRead, Scheme: zab.SchemeIP, ID: "192.0.2.7"},
	})
	for s, want := range map[sender]bool{
		{from: "192.0.2.1"}:                                     false,
		{from: "192.0.2.1", login: "digest ann:pw"}:             true,
		{from: "192.0.2.1", login: "Basic YW5uOnB3"}:            true,
		{from: "192.0.2.1", login: "digest ann:guess"}:          false,
		{from: "192.0.2.1", login: "digest admin:pw"}:           false,
		{from: "192.0.2.1", login: "digest " + superLogin}:      true,
		{from: "192.0.2.1", login: "Bearer token"}:              false,
		{from: "192.0.2.7"}:                                     false,
		{from: "10.0.3.9"}:                                      true,
		{from: "[::ffff:10.0.3.9]"}:                             true,
		{from: "127.0.0.1", host: "localhost"}:                  true,
		{from: "127.0.0.1", host: "rebound.test"}:               false,
		{from: "127.0.0.1", host: "localhost", forwarded: true}: false,
	} {
		require.Equal(t, want, r.ViewerOf(s.request(t, http.MethodGet, "/")).Path("/a") == "/a", "%+v", s)
	}
	for from, want := range map[string]bool{
		"127.0.0.1": true, "::1": true, "127.0.0.6": false, "10.0.3.9": true, "192.0.2.7": true, "192.0.2.1": false,
	} {
		v := r.wordViewer(netip.MustParseAddr(from), []zab.AuthID{{Scheme: zab.SchemeIP, ID: from}})
		require.Equal(t, want, v.Path("/a") == "/a", "a word from %s", from)
	}
}

// A client port that requires a certificate protects even an open tree.
func TestRequiredCertificateAppliesToHTTP(t *testing.T) {
	anonymous := sender{from: "192.0.2.1"}
	sees := func(cfg config.Config, s sender) bool {
		cfg.SecureClientAddress, cfg.ZnodeBrowser = ":2281", true
		r := newRig(t, cfg)
		listed := r.ViewerOf(s.request(t, http.MethodGet, "/")).Path("/a") == "/a"
		browsed := httptest.NewRecorder()
		r.adminHandler().ServeHTTP(browsed, s.request(t, http.MethodPost, "/znode"))
		require.Equal(t, listed, browsed.Code != http.StatusUnauthorized, "the znode browser")
		return listed
	}
	require.False(t, sees(config.Config{}, anonymous))
	require.False(t, sees(config.Config{}, sender{from: "192.0.2.1", login: "digest any:one"}))
	require.False(t, sees(config.Config{}, sender{from: "192.0.2.1", certificate: true, forwarded: true}))
	require.True(t, sees(config.Config{}, sender{from: "192.0.2.1", certificate: true}))
	require.True(t, sees(config.Config{ClientAddress: ":2181"}, anonymous))
	require.True(t, sees(config.Config{ClientTLS: secure.Settings{ClientAuth: "want"}}, anonymous))
}
