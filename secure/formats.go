package secure

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"quoll/properties"
)

var (
	errPassword   = errors.New("cannot be opened with the given password")
	errNoPassword = errors.New("needs a password, and none was given")
	errOldKey     = errors.New("holds a private key with legacy encryption: convert it with openssl pkcs8 -topk8 -in OLD -out new.pem")
)

// wrongPassword distinguishes a wrong password from a missing one.
func wrongPassword(password string) error {
	if password == "" {
		return errNoPassword
	}
	return errPassword
}

// parsePEM parses keys, certificates and CRLs in any order, ignoring other text between them. Lines
// may be indented, as when copied from YAML.
func parsePEM(text, password string) (*contents, error) {
	lines := properties.Lines(text)
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	var c contents
	begun, rest := strings.Count(text, "-----BEGIN "), []byte(strings.Join(lines, "\n"))
	for {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		begun--
		if err := c.add(block, password); err != nil {
			return nil, err
		}
	}
	if begun > 0 {
		return nil, errors.New("is corrupt: a -----BEGIN block is incomplete or malformed")
	}
	c.trusted = c.certs
	return &c, nil
}

// add adds one PEM block.
func (c *contents) add(block *pem.Block, password string) error {
	switch is := func(kind string) bool { return strings.HasSuffix(block.Type, kind) }; {
	case is("CERTIFICATE"):
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return fmt.Errorf("holds a certificate that cannot be read: %w", err)
		}
		c.certs = append(c.certs, cert)
	case is("CRL"):
		list, err := x509.ParseRevocationList(block.Bytes)
		if err != nil {
			return fmt.Errorf("holds a revocation list that cannot be read: %w", err)
		}
		c.lists = append(c.lists, list)
	case is("PRIVATE KEY"):
		if block.Headers["DEK-Info"] != "" {
			return errOldKey
		}
		key, err := parseKey(block, password)
		if err != nil {
			return err
		}
		return c.addKey(key)
	}
	return nil
}

func parseKey(block *pem.Block, password string) (any, error) {
	var key any
	var err error
	switch block.Type {
	case "ENCRYPTED PRIVATE KEY":
		if key, err = pkcs8.ParsePKCS8PrivateKey(block.Bytes, []byte(password)); err != nil {
			return nil, wrongPassword(password)
		}
	case "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.Bytes)
	default:
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	}
	if err != nil {
		return nil, errors.New("holds a private key that cannot be read") // the cause might reveal key material
	}
	return key, nil
}

func (c *contents) addKey(key any) error {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return fmt.Errorf("holds a private key of a type that TLS does not support: %T", key)
	}
	c.keys = append(c.keys, signer)
	return nil
}

// parseJKS parses a JKS store. As in ZooKeeper, the keys must use the store's password.
func parseJKS(data []byte, password string) (*contents, error) {
	secret := make([]byte, 0, len(password))
	for _, r := range password {
		if r > 0xff {
			return nil, errors.New("has a password with characters outside Latin-1, which is not supported in JKS: " + convert)
		}
		secret = append(secret, byte(r))
	}
	store := keystore.New(keystore.WithOrderedAliases())
	if err := store.Load(bytes.NewReader(data), secret); err != nil {
		if strings.Contains(err.Error(), "invalid digest") { // the package has no error value for it
			return nil, fmt.Errorf("%w, or is corrupt", wrongPassword(password))
		}
		return nil, fmt.Errorf("is corrupt: %w", err)
	}
	var c contents
	for _, alias := range store.Aliases() {
		if store.IsTrustedCertificateEntry(alias) {
			entry, err := store.GetTrustedCertificateEntry(alias)
			if err != nil {
				return nil, err
			}
			cert, err := x509.ParseCertificate(entry.Certificate.Content)
			if err != nil {
				return nil, fmt.Errorf("holds a certificate %q that cannot be read: %w", alias, err)
			}
			c.trusted, c.certs = append(c.trusted, cert), append(c.certs, cert)
			continue
		}
		if err := c.addEntry(&store, alias, secret); err != nil {
			return nil, err
		}
	}
	return &c, nil
}

// addEntry adds a private key from a JKS store, with its certificate chain.
func (c *contents) addEntry(store *keystore.KeyStore, alias string, secret []byte) error {
	entry, err := store.GetPrivateKeyEntry(alias, secret)
	if err != nil {
		return fmt.Errorf("holds a private key %q whose password differs from the store's: change it with keytool -keypasswd", alias)
	}
	key, err := x509.ParsePKCS8PrivateKey(entry.PrivateKey)
	if err != nil {
		return fmt.Errorf("holds a private key %q that cannot be read", alias)
	}
	for _, raw := range entry.CertificateChain {
		cert, err := x509.ParseCertificate(raw.Content)
		if err != nil {
			return fmt.Errorf("holds a certificate for %q that cannot be read: %w", alias, err)
		}
		c.certs = append(c.certs, cert)
	}
	return c.addKey(key)
}

// parsePKCS12 parses a store that holds either one private key or only trusted certificates.
func parsePKCS12(data []byte, password string) (*contents, error) {
	trusted, err := pkcs12.DecodeTrustStore(data, password)
	if err == nil {
		return &contents{certs: trusted, trusted: trusted}, nil
	}
	if errors.Is(err, pkcs12.ErrIncorrectPassword) || errors.Is(err, pkcs12.ErrDecryption) {
		return nil, wrongPassword(password)
	}
	key, cert, more, err := pkcs12.DecodeChain(data, password)
	if err != nil && strings.Contains(err.Error(), "private key missing") { // certificates that nothing marks as trusted
		return &contents{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot be read as PKCS12: %w", err)
	}
	c := &contents{certs: append([]*x509.Certificate{cert}, more...)}
	return c, c.addKey(key)
}
