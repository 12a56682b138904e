package secure

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"software.sslmate.com/src/go-pkcs12"
)

// openJava opens stores from testdata/java, which testdata/generate.sh makes with keytool and openssl.
func openJava(t *testing.T, use Use, key, trust string, change ...func(*Settings)) *Credentials {
	s := stores("testdata/java/"+key, "testdata/java/"+trust)
	if key != "empty-password.p12" {
		s.KeyStore.Password, s.TrustStore.Password = storePassword, storePassword
	}
	for _, f := range change {
		f(&s)
	}
	c, err := Open(s, use, World{Now: func() time.Time { return start }})
	require.NoError(t, err)
	return c
}

func TestStoresThatJavaReads(t *testing.T) {
	client := openJava(t, ForClient, "server.pem", "ca.crt")
	for key, trust := range map[string]string{
		"one-file.p12": "one-file.p12", "one-file-java8.p12": "one-file-java8.p12", "two-keys.p12": "no-mac.p12",
		"no-mac-key.p12": "ca.crt", "sha512.p12": "ca.crt", "plain.p12": "ca.crt", "empty-password.p12": "ca.crt",
		"3des.pem": "negative-serial.crt", "md5-des.pem": "unusable-ca.crt", "pbes2-3des.pem": "ca.crt", "scrypt.pem": "ca.crt",
	} {
		t.Run(key, func(t *testing.T) {
			server := openJava(t, ForServer, key, trust)
			require.NoError(t, errors.Join(shake(t, client.Client("zoo1"), server.Server())))
			require.NoError(t, errors.Join(shake(t, server.Client("zoo1"), client.Server())))
			require.Equal(t, 2120, server.Expires().Year(), "an expired key that is not in use causes no alarm")
			if trust == "unusable-ca.crt" {
				require.ErrorContains(t, errors.Join(server.Skipped()...), "holds a certificate that cannot be used (number 1)")
			} else {
				require.Empty(t, server.Skipped())
			}
			require.ErrorIs(t, keyError(testFile(t, "java/"+key), "wrong"), errPassword)
		})
	}
}

func keyError(data []byte, password string) error {
	c, err := parse(data, password)
	if err == nil {
		_, err = c.pairs()
	}
	return err
}

func TestOnlyMarkedCertificatesAreTrusted(t *testing.T) {
	c, err := parse(testFile(t, "java/one-file.p12"), storePassword)
	require.NoError(t, err)
	require.Len(t, c.certs, 2)
	require.Len(t, c.trusted, 1)
	require.Equal(t, "ca", c.trusted[0].Subject.CommonName)
}

func TestMACIsVerified(t *testing.T) {
	data := testFile(t, "java/plain.p12")
	data[len(data)/2] ^= 1
	require.ErrorIs(t, keyError(data, storePassword), errPassword)

	id := newWorld().issue(t, newAuthority(t, "ca"), "server")
	data, err := pkcs12.Modern2026.Encode(id.Key, id.Cert, nil, "пароль") // with PBMAC1
	require.NoError(t, err)
	require.NoError(t, keyError(data, "пароль"))
	require.ErrorIs(t, keyError(data, "wrong"), errPassword)
}

// Bouncy Castle writes indefinite lengths, and splits long strings.
func TestPKCS12InBER(t *testing.T) {
	var encode func(e element) []byte
	encode = func(e element) []byte {
		out := []byte{e.tag | constructed, 0x80}
		switch {
		case e.tag&constructed != 0:
			for _, item := range e.items {
				out = append(out, encode(item)...)
			}
		case e.tag == 4:
			for part := range slices.Chunk(e.body, 100) {
				out = append(append(out, e.tag, byte(len(part))), part...)
			}
		default:
			return e.raw
		}
		return append(out, 0, 0)
	}
	pfx, err := parseBER(testFile(t, "java/sha512.p12"), 0)
	require.NoError(t, err)
	data := encode(pfx)
	require.NoError(t, keyError(data, storePassword))
	for n := 1; n < len(data); n++ {
		require.ErrorIs(t, keyError(data[:n], storePassword), errBER)
	}
}

// Without a MAC, damage reaches every parser.
func TestDamagedPKCS12DoesNotPanic(t *testing.T) {
	id := newWorld().issue(t, newAuthority(t, "ca"), "server")
	for _, encoder := range []*pkcs12.Encoder{pkcs12.LegacyRC2, pkcs12.Modern2023} {
		data, err := encoder.WithIterations(1).Encode(id.Key, id.Cert, nil, storePassword)
		require.NoError(t, err)
		pfx, err := parseBER(data, 0)
		require.NoError(t, err)
		data = sequence(slices.Concat(pfx.at(0).raw, pfx.at(1).raw))
		require.NoError(t, keyError(data, storePassword))
		for i := range data {
			data[i] ^= 0x21
			require.NotPanics(t, func() { _ = keyError(data, storePassword) })
			data[i] ^= 0x21
		}
	}
}

func TestVersion1CRL(t *testing.T) {
	server := openJava(t, ForServer, "server.pem", "crl-v1.crt", func(s *Settings) { s.CRL = true })
	require.NoError(t, errors.Join(shake(t, openJava(t, ForClient, "server.pem", "ca.crt").Client("zoo1"), server.Server())))
	_, err := shake(t, openJava(t, ForClient, "revoked.pem", "ca.crt").Client("zoo1"), server.Server())
	require.ErrorContains(t, err, "is revoked by its issuer")
}

func TestExpiredCRLIsDue(t *testing.T) {
	f := fetched{asked: start, list: &x509.RevocationList{NextUpdate: start.Add(time.Second)}}
	require.False(t, f.due(start.Add(time.Second)))
	require.True(t, f.due(start.Add(time.Second+1)), "at once")
	f.asked = start.Add(2 * time.Second)
	require.False(t, f.due(f.asked.Add(time.Second)), "the issuer is late, and is not asked at every handshake")
	require.True(t, f.due(f.asked.Add(fetchTime+1)))
}

func TestSHA1IsNamed(t *testing.T) {
	const want = "is signed with SHA-1"
	good, weak := openJava(t, ForServer, "server.pem", "ca.crt"), openJava(t, ForLinks, "sha1.pem", "ca.crt")
	_, err := shake(t, weak.Client("zoo1"), good.Server())
	require.Contains(t, good.Explain(err), want)
	err, _ = shake(t, good.Client("zoo1"), weak.Server())
	require.Contains(t, good.Explain(err), want)
	require.ErrorContains(t, weak.SetHost("zoo1"), want)
}

func TestCipherSuitesAreObeyedOrReported(t *testing.T) {
	const only12 = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"
	const some13 = only12 + ",TLS_AES_256_GCM_SHA384"
	for list, warnings := range map[string]int{"": 0, only12: 0, some13: 1, some13 + ",TLS_AES_128_GCM_SHA256,TLS_CHACHA20_POLY1305_SHA256": 0} {
		notes, faults := (&Settings{CipherSuites: list}).Check()
		require.Empty(t, faults)
		require.Len(t, notes, warnings, list)
		for _, note := range notes {
			require.ErrorContains(t, note, "ssl.ciphersuites: is not obeyed for TLS 1.3")
		}
	}
	server := openJava(t, ForServer, "server.pem", "ca.crt", func(s *Settings) { s.CipherSuites = some13 })
	for suite, want := range map[uint16]error{tls.TLS_AES_256_GCM_SHA384: nil, tls.TLS_AES_128_GCM_SHA256: errSuites} {
		_, err := server.Server().GetCertificate(&tls.ClientHelloInfo{SupportedVersions: []uint16{tls.VersionTLS13}, CipherSuites: []uint16{suite}})
		require.Equal(t, want, err)
	}
}
