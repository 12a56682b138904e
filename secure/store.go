package secure

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"quoll/properties"
)

// maxStore is the maximum size of a store, over ten times that of a system trust store.
const maxStore = 16 << 20

// contents is a parsed key store.
type contents struct {
	keys    []crypto.Signer
	certs   []*x509.Certificate // the keys' certificates and their issuers, in file order
	trusted []*x509.Certificate
	lists   []*x509.RevocationList
}

var errTooLarge = fmt.Errorf("is larger than %d MB, too large for a key store", maxStore>>20)

// readFile reads a file of at most maxStore bytes.
func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	if info, statErr := f.Stat(); statErr == nil && info.IsDir() {
		return nil, errors.New("is a directory: specify a file")
	}
	b, err := io.ReadAll(io.LimitReader(f, maxStore+1))
	if len(b) > maxStore {
		return nil, errTooLarge
	}
	return b, err
}

// checkType validates a store type. The type is optional because it is detected from the contents,
// as Java does for JKS and PKCS12.
func checkType(name string) error {
	switch strings.ToUpper(name) {
	case "", "JKS", "PKCS12", "PEM":
		return nil
	case "BCFKS":
		return errors.New("BCFKS stores are not supported: " + convert)
	default:
		return fmt.Errorf("%q is not one of JKS, PKCS12 or PEM", name)
	}
}

const convert = "convert it with keytool -importkeystore -srckeystore OLD -destkeystore new.p12 -deststoretype PKCS12"

// parse reads a store of any type.
func parse(data []byte, password string) (*contents, error) {
	plain, err := properties.Text(data)
	switch {
	case len(data) == 0:
		return nil, errors.New("is empty")
	case err == nil && strings.Contains(plain, "-----BEGIN "):
		return parsePEM(plain, password)
	case bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}):
		return parseJKS(data, password)
	case bytes.HasPrefix(data, []byte{0xce, 0xce, 0xce, 0xce}):
		return nil, errors.New("is a JCEKS store: " + convert)
	}
	if certs, err := x509.ParseCertificates(data); err == nil && len(certs) > 0 {
		return &contents{certs: certs, trusted: certs}, nil
	}
	if data[0] == 0x30 { // every DER structure starts with this byte
		return parsePKCS12(data, password)
	}
	return nil, errors.New("is not a JKS, PKCS12 or PEM key store")
}

// pairs matches each private key with its certificate chain.
func (c *contents) pairs() ([]tls.Certificate, error) {
	if len(c.keys) == 0 {
		return nil, errors.New("holds no private key")
	}
	var out []tls.Certificate
	for _, key := range c.keys {
		public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
		i := slices.IndexFunc(c.certs, func(cert *x509.Certificate) bool { return ok && public.Equal(cert.PublicKey) })
		if i < 0 {
			continue
		}
		leaf := c.certs[i]
		pair := tls.Certificate{PrivateKey: key, Leaf: leaf}
		for cert := leaf; cert != nil; cert = c.issuer(cert) {
			pair.Certificate = append(pair.Certificate, cert.Raw)
			if len(pair.Certificate) > len(c.certs) { // the issuers form a cycle
				break
			}
		}
		out = append(out, pair)
	}
	if len(out) == 0 {
		return nil, errors.New("holds no certificate that matches the private key")
	}
	return out, nil
}

// issuer returns the certificate that signed cert, unless it is absent or cert is self-signed.
func (c *contents) issuer(cert *x509.Certificate) *x509.Certificate {
	if bytes.Equal(cert.RawIssuer, cert.RawSubject) {
		return nil
	}
	i := slices.IndexFunc(c.certs, func(other *x509.Certificate) bool {
		return bytes.Equal(other.RawSubject, cert.RawIssuer) && cert.CheckSignatureFrom(other) == nil
	})
	if i < 0 {
		return nil
	}
	return c.certs[i]
}
