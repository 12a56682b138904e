package secure

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSet(t *testing.T) {
	var s Settings
	for _, line := range []string{
		"keyStore.location=/k.jks", "keyStore.type=jks", "keyStore.password=hush", "keyStore.passwordPath=/p", "keyStore.keyLocation=/k.key",
		"trustStore.location=/t.p12", "trustStore.type=PKCS12", "trustStore.password=hush", "trustStore.passwordPath=/q",
		"protocol=TLSv1.2", "enabledProtocols=TLSv1.2,TLSv1.3", "ciphersuites=X", "clientAuth=want",
		"hostnameVerification=false", "clientHostnameVerification=TRUE", "crl=true", "handshakeDetectionTimeoutMillis=5000",
		"ocsp=false", "authProvider=x509", "sslProvider=JDK", "allowReverseDnsLookup=false", "context.supplier.class=",
	} {
		key, value, _ := strings.Cut(line, "=")
		note, err := s.Set(key, value)
		require.NoError(t, err, line)
		require.Empty(t, note, line)
	}
	require.Equal(t, Settings{
		KeyStore:   Store{"/k.jks", "jks", "hush", "/p", "/k.key"},
		TrustStore: Store{"/t.p12", "PKCS12", "hush", "/q", ""},
		Protocol:   "TLSv1.2", EnabledProtocols: "TLSv1.2,TLSv1.3", CipherSuites: "X", ClientAuth: "want",
		Hostname: No, ClientHostname: Yes, SourceByName: No, CRL: true,
	}, s)
	require.True(t, s.Asked())
	require.False(t, (&Settings{Prefix: "ssl.quorum."}).Asked())

	var logged strings.Builder
	for _, handler := range []slog.Handler{slog.NewTextHandler(&logged, nil), slog.NewJSONHandler(&logged, nil)} {
		slog.New(handler).Info("settings", "settings", s, "store", s.KeyStore)
	}
	require.Contains(t, logged.String(), "/k.jks")
	require.NotContains(t, logged.String()+fmt.Sprintf("%v %+v", s, s), "hush")
}

// What is not here is named with the way out; only what asks for less safety may be passed over.
func TestSetRefuses(t *testing.T) {
	for line, want := range map[string]string{
		"keyStore.type=BCFKS":        "keytool -importkeystore",
		"keyStore.type=DER":          `"DER" is not one of`,
		"crl=yes":                    "neither true nor false",
		"ocsp=true":                  "with crl=true",
		"context.supplier.class=a.B": "keyStore.location",
		"authProvider=mine":          "remove this line",
		"keystore.location=/k":       ErrUnknownKey.Error(),
	} {
		key, value, _ := strings.Cut(line, "=")
		_, err := new(Settings).Set(key, value)
		require.ErrorContains(t, err, want, line)
	}
	note, err := new(Settings).Set("sslProvider", "OPENSSL")
	require.NoError(t, err)
	require.Contains(t, note, "ignored")
}

func TestProtocolsAndSuites(t *testing.T) {
	const v12, v13 = tls.VersionTLS12, tls.VersionTLS13
	const old = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
	for _, c := range []struct {
		s        Settings
		min, max uint16
		suites   int
		notes    int
	}{
		{Settings{}, v12, v13, 0, 0},
		{Settings{Protocol: "TLS"}, v12, v13, 0, 0},
		{Settings{Protocol: "TLSv1.2"}, v12, v12, 0, 0},
		{Settings{Protocol: "TLSv1.2", EnabledProtocols: "TLSv1.3"}, v13, v13, 0, 0},
		{Settings{EnabledProtocols: "TLSv1.1, TLSv1.2"}, v12, v12, 0, 1},
		{Settings{CipherSuites: old}, v12, v12, 1, 0},
		{Settings{CipherSuites: old + ",TLS_AES_128_GCM_SHA256"}, v12, v13, 1, 1},
		{Settings{CipherSuites: "TLS_AES_256_GCM_SHA384"}, v13, v13, 0, 1},
		{Settings{CipherSuites: old + ",TLS_DHE_RSA_WITH_AES_128_CBC_SHA,TLS_RSA_WITH_RC4_128_SHA"}, v12, v12, 1, 1},
	} {
		terms, notes, faults := c.s.terms()
		require.Empty(t, faults, "%+v", c.s)
		require.Len(t, notes, c.notes, "%+v", c.s)
		require.Len(t, terms.suites, c.suites, "%+v", c.s)
		require.Equal(t, [2]uint16{c.min, c.max}, [2]uint16{terms.min, terms.max}, "%+v", c.s)
	}
	_, _, faults := (&Settings{CipherSuites: old, EnabledProtocols: "TLSv1.3"}).terms()
	require.Len(t, faults, 1)
}

func TestClientFile(t *testing.T) {
	s, use, err := ParseClientFile([]byte("\ufeff# zkCli.sh\r\nzookeeper.client.secure = true\r\n" +
		"zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty\r\nzookeeper.ssl.quorum.crl=odd\r\n" +
		"zookeeper.ssl.keyStore.location=C:\\\\keys\\\\client.jks\r\nzookeeper.ssl.hostnameVerification=false\r\n"))
	require.NoError(t, err)
	require.True(t, use)
	require.Equal(t, Settings{Prefix: "zookeeper.ssl.", KeyStore: Store{Location: `C:\keys\client.jks`}, Hostname: No}, s)
	_, _, err = ParseClientFile([]byte("zookeeper.client.secure='yes'\nzookeeper.ssl.truststore.location=/t\na\\u1=2"))
	require.EqualError(t, err, "line 3: malformed \\u escape: it needs four hexadecimal digits (double each backslash in a path)\n"+
		"line 1: zookeeper.client.secure: \"'yes'\" is neither true nor false; quotes are part of the value: remove them\n"+
		"line 2: zookeeper.ssl.truststore.location: is not a TLS setting")
}
