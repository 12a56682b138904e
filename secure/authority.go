package secure

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"quoll/internal/textfile"
)

// Authority is a private certificate authority (CA), for deployments that have none.
type Authority struct{ Identity }

// Identity is a certificate with its private key.
type Identity struct {
	Cert *x509.Certificate
	Key  crypto.Signer
}

// NewAuthority creates a CA that is valid between from and until.
func NewAuthority(name string, from, until time.Time) (*Authority, error) {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: from, NotAfter: until,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	id, err := sign(template, nil)
	return &Authority{id}, err
}

// Issue creates a certificate for both client and server authentication. hosts lists the names and
// addresses that it covers; a client needs none.
func (a *Authority) Issue(name string, hosts []string, from, until time.Time) (Identity, error) {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: from, NotAfter: until,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return sign(template, a)
}

// IssueClient creates a certificate for client authentication only, which no server accepts from a
// peer.
func (a *Authority) IssueClient(name string, from, until time.Time) (Identity, error) {
	return sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: from, NotAfter: until,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, a)
}

// sign generates a key and its certificate, which is self-signed if issuer is nil.
func sign(template *x509.Certificate, issuer *Authority) (Identity, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Identity{}, err
	}
	template.SerialNumber, err = rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return Identity{}, err
	}
	parent, signer := template, crypto.Signer(key)
	if issuer != nil {
		parent, signer = issuer.Cert, issuer.Key
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return Identity{}, err
	}
	cert, err := x509.ParseCertificate(raw)
	return Identity{cert, key}, err
}

// PEM returns the certificate and the private key in PEM format.
func (id Identity) PEM() (cert, key []byte, err error) {
	raw, err := x509.MarshalPKCS8PrivateKey(id.Key)
	if err != nil {
		return nil, nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: id.Cert.Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw}), nil
}

// ParseAuthority loads a CA from the output of PEM.
func ParseAuthority(cert, key []byte) (*Authority, error) {
	certText, certErr := textfile.Decode(cert)
	keyText, keyErr := textfile.Decode(key)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair([]byte(certText), []byte(keyText))
	if err != nil {
		return nil, err
	}
	signer, ok := pair.PrivateKey.(crypto.Signer)
	if !ok || !pair.Leaf.IsCA {
		return nil, errors.New("is not a CA certificate")
	}
	return &Authority{Identity{pair.Leaf, signer}}, nil
}

// PKCS12 returns a PKCS12 key store, as used by Java, Windows and browsers.
func (id Identity) PKCS12(issuer *Authority, password string) ([]byte, error) {
	return pkcs12.Modern2023.Encode(id.Key, id.Cert, []*x509.Certificate{issuer.Cert}, password)
}

// JKS returns a key store in Java's legacy JKS format.
func (id Identity) JKS(issuer *Authority, password string) ([]byte, error) {
	raw, err := x509.MarshalPKCS8PrivateKey(id.Key)
	if err != nil {
		return nil, err
	}
	store := keystore.New()
	err = store.SetPrivateKeyEntry(id.Cert.Subject.CommonName, keystore.PrivateKeyEntry{
		CreationTime: id.Cert.NotBefore, PrivateKey: raw,
		CertificateChain: []keystore.Certificate{{Type: "X.509", Content: id.Cert.Raw}, {Type: "X.509", Content: issuer.Cert.Raw}},
	}, []byte(password))
	if err != nil {
		return nil, err
	}
	return storeJKS(store, password)
}

// TrustPKCS12 returns a PKCS12 trust store that holds the CA's certificate.
func (a *Authority) TrustPKCS12(password string) ([]byte, error) {
	return pkcs12.Modern2023.EncodeTrustStore([]*x509.Certificate{a.Cert}, password)
}

// TrustJKS returns a JKS trust store that holds the CA's certificate.
func (a *Authority) TrustJKS(password string) ([]byte, error) {
	store := keystore.New()
	err := store.SetTrustedCertificateEntry(a.Cert.Subject.CommonName, keystore.TrustedCertificateEntry{
		CreationTime: a.Cert.NotBefore, Certificate: keystore.Certificate{Type: "X.509", Content: a.Cert.Raw},
	})
	if err != nil {
		return nil, err
	}
	return storeJKS(store, password)
}

func storeJKS(store keystore.KeyStore, password string) ([]byte, error) {
	var b bytes.Buffer
	err := store.Store(&b, []byte(password))
	return b.Bytes(), err
}

// CertificateNames returns the hosts that the certificate in a PEM file covers.
func CertificateNames(path string) ([]string, error) {
	data, err := readFile(path)
	if err != nil {
		return nil, err
	}
	found, err := parse(data, "")
	if err != nil || len(found.certs) == 0 {
		return nil, errors.Join(err, errors.New(path+" holds no certificate"))
	}
	return namesOf(found.certs[0]), nil
}
