package integration

import (
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/server"
	"quoll/secure"
)

// startAdmin starts a server whose admin server has the certificates of servers.
func startAdmin(t *testing.T, k *keys, adjust func(*quoll.Config)) *server.Server {
	cfg := quoll.Config{
		DataDir: t.TempDir(), ClientAddress: "127.0.0.1:0", AdminAddress: "127.0.0.1:0", LinkCertificates: k.settings("server"), SuperSubject: "CN=client",
	}
	adjust(&cfg)
	s, err := server.Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Shutdown(context.Background())) })
	require.NoError(t, s.AwaitServing(t.Context()))
	return s
}

// askAdmin asks with a login, or without one. The status is 0 if there is no answer.
func askAdmin(t *testing.T, url, login string, config *tls.Config) (code int) {
	c := http.Client{Transport: &http.Transport{TLSClientConfig: config}, Timeout: 10 * time.Second}
	defer c.CloseIdleConnections()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)
	r.Header.Set("Authorization", login)
	answer, err := c.Do(r)
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	_, err = io.Copy(io.Discard, answer.Body)
	require.NoError(t, err)
	return answer.StatusCode
}

// With TLS the holder of a certificate is a user without a password.
func TestAdminWithTLS(t *testing.T) {
	k := newKeys(t)
	own, bare := k.settings("client"), k.settings("client")
	bare.KeyStore = secure.Store{}
	config := func(s secure.Settings) *tls.Config { return k.client(t, s).Client("127.0.0.1") }

	s := startAdmin(t, k, func(cfg *quoll.Config) { cfg.AdminTLS, cfg.AdminClientAuth = true, true })
	require.Equal(t, http.StatusBadRequest, askAdmin(t, "http://"+s.AdminAddr()+"/livez", "", nil))
	require.Zero(t, askAdmin(t, "https://"+s.AdminAddr()+"/livez", "", config(bare)))
	require.Equal(t, http.StatusOK, askAdmin(t, "https://"+s.AdminAddr()+"/livez", "", config(own)))
	require.Equal(t, http.StatusUnauthorized, askAdmin(t, "https://"+s.AdminAddr()+"/commands/snapshot", "", config(own)))
	require.Equal(t, http.StatusOK, askAdmin(t, "https://"+s.AdminAddr()+"/commands/snapshot", "x509", config(own)))

	s = startAdmin(t, k, func(cfg *quoll.Config) { cfg.MixedAdminPort = true })
	require.Equal(t, http.StatusOK, askAdmin(t, "http://"+s.AdminAddr()+"/livez", "", nil))
	require.Equal(t, http.StatusOK, askAdmin(t, "https://"+s.AdminAddr()+"/livez", "", config(bare)))
	require.Equal(t, http.StatusUnauthorized, askAdmin(t, "https://"+s.AdminAddr()+"/commands/snapshot", "x509", config(bare)))
	require.Equal(t, http.StatusUnauthorized, askAdmin(t, "http://"+s.AdminAddr()+"/commands/snapshot", "x509", nil))

	s = startAdmin(t, k, func(cfg *quoll.Config) { cfg.AdminTLS, cfg.LinkCertificates = true, secure.Settings{} })
	require.Empty(t, s.AdminAddr(), "without certificates the server goes on, and does not answer without TLS")
}
