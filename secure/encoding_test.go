package secure

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
	"quoll/internal/textfile"
)

// revocationList returns a CRL in PEM.
func revocationList(t *testing.T) string {
	ca, err := NewAuthority("ca", time.Unix(0, 0), time.Unix(1000, 0))
	require.NoError(t, err)
	issuer := *ca.Cert
	issuer.KeyUsage |= x509.KeyUsageCRLSign
	der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1)}, &issuer, ca.Key)
	require.NoError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}))
}

// A trust store must not open without a CRL that was appended to it.
func TestStoreInTheWrongEncoding(t *testing.T) {
	cert, list := string(testFile(t, "cert.pem")), revocationList(t)
	for _, before := range []string{cert, strings.TrimSpace(cert), "# trusted\n"} {
		for _, file := range texttest.Appended(before, list) {
			_, err := parse([]byte(file), "")
			require.ErrorContains(t, err, textfile.Advice)
		}
	}
	for _, file := range texttest.Unmarked(cert) {
		_, err := parse([]byte(file), "")
		require.ErrorIs(t, err, textfile.ErrBinary)
	}
	for _, file := range texttest.Saved("沃通根证书\n" + cert + list + "# 終わり\n") {
		found, err := parse([]byte(file), "")
		require.NoError(t, err)
		require.Len(t, found.lists, 1)
	}
}

func TestListFileEncodings(t *testing.T) {
	list := revocationList(t)
	block, _ := pem.Decode([]byte(list))
	for _, file := range append(texttest.Saved(list), string(block.Bytes)) {
		got, err := parseListFile([]byte(file))
		require.NoError(t, err)
		require.Equal(t, block.Bytes, got.Raw)
	}
	for _, file := range texttest.Unmarked(list) {
		_, err := parseListFile([]byte(file))
		require.ErrorIs(t, err, textfile.ErrBinary)
	}
	for _, file := range texttest.Appended("# revoked\n", list) {
		_, err := parseListFile([]byte(file))
		require.ErrorContains(t, err, textfile.Advice)
	}
}

func TestAuthorityEncodings(t *testing.T) {
	ca, err := NewAuthority("ca", time.Unix(0, 0), time.Unix(1000, 0))
	require.NoError(t, err)
	cert, key, err := ca.PEM()
	require.NoError(t, err)
	for i, file := range texttest.Saved(string(cert)) {
		got, err := ParseAuthority([]byte(file), []byte(texttest.Saved(string(key))[i]))
		require.NoError(t, err)
		require.True(t, got.Cert.Equal(ca.Cert))
	}
}

func TestPasswordFileWithAppendedUTF8(t *testing.T) {
	for _, file := range texttest.Appended("old\r\n", "secret") {
		_, err := readPassword([]byte(file))
		require.ErrorIs(t, err, textfile.ErrStrayLine)
	}
}

// The client would otherwise connect without TLS.
func TestClientFileWithAppendedUTF8(t *testing.T) {
	for _, file := range texttest.Appended("zookeeper.request.timeout=5\r\n", "zookeeper.client.secure=true") {
		_, _, err := ParseClientFile([]byte(file))
		require.ErrorContains(t, err, textfile.Advice)
	}
}
