package secure

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quoll/internal/properties"
)

// Settings holds the ssl.* or ssl.quorum.* keys of a zoo.cfg, or the zookeeper.ssl.* keys of a
// client's properties. Each field names its key without the prefix, and its zero value is
// ZooKeeper's default.
type Settings struct {
	// Prefix is prepended to keys in errors. It defaults to "ssl.".
	Prefix string
	// KeyStore holds this side's private key and certificate (keyStore.*).
	KeyStore Store
	// TrustStore holds the CA certificates that this side trusts (trustStore.*).
	TrustStore Store
	// Protocol is the highest version to use, TLSv1.3 (the default) or TLSv1.2 (protocol).
	Protocol string
	// EnabledProtocols is a comma-separated list of versions (enabledProtocols). It defaults to all
	// up to Protocol.
	EnabledProtocols string
	// CipherSuites is a comma-separated list of Java cipher suite names (ciphersuites). It defaults
	// to Go's.
	CipherSuites string
	// ClientAuth controls client certificates: need (the default), want or none (clientAuth).
	ClientAuth string
	// Hostname controls whether a server's certificate must name the dialed host
	// (hostnameVerification). The default is yes.
	Hostname Choice
	// ClientHostname controls whether a connecting party's certificate must name its host
	// (clientHostnameVerification). The default is yes for peers and no for clients.
	ClientHostname Choice
	// SourceByName controls whether a connecting peer's certificate may name a host instead of the
	// source address (allowReverseDnsLookup). The default is yes. Despite the key's name, the host
	// is resolved forward.
	SourceByName Choice
	// CRL rejects certificates that are revoked or whose revocation status is unknown (crl).
	CRL bool
}

// Store is a key store or trust store.
type Store struct {
	Location string // path of the file, whose type is detected from its contents
	Type     string // JKS, PKCS12 or PEM; optional
	Password string
	// PasswordPath is a file that holds the password. It takes precedence over Password.
	PasswordPath string
	// KeyLocation is a PEM file with the private key, for when Location holds only certificates. It
	// is a Quoll extension: ZooKeeper requires both in one file.
	KeyLocation string
}

// String returns only the location, to keep the password out of logs.
func (s Store) String() string { return s.Location }

// MarshalText does the same as String for JSON logs.
func (s Store) MarshalText() ([]byte, error) { return []byte(s.Location), nil }

// Choice is a Boolean setting that may be unset.
type Choice uint8

// The choices.
const (
	Default Choice = iota
	Yes
	No
)

// or returns the choice, or standard if it is unset.
func (c Choice) or(standard bool) bool { return c == Yes || (c == Default && standard) }

// ErrUnknownKey is returned by Set.
var ErrUnknownKey = errors.New("is not a TLS setting")

// Error describes an invalid setting and how to fix it.
type Error struct {
	Key  string // including its prefix
	Text string
	Err  error // the cause, if any
}

// Error implements error.
func (e *Error) Error() string { return e.Key + ": " + e.Text }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

func (s *Settings) errorf(key, format string, args ...any) *Error {
	return &Error{Key: s.key(key), Text: fmt.Sprintf(format, args...)}
}

func (s *Settings) key(name string) string {
	if s.Prefix == "" {
		return "ssl." + name
	}
	return s.Prefix + name
}

// setters are the keys that have an effect.
var setters = map[string]func(s *Settings, value string) error{
	"keyStore.location":       text(func(s *Settings) *string { return &s.KeyStore.Location }),
	"keyStore.type":           storeType(func(s *Settings) *string { return &s.KeyStore.Type }),
	"keyStore.password":       text(func(s *Settings) *string { return &s.KeyStore.Password }),
	"keyStore.passwordPath":   text(func(s *Settings) *string { return &s.KeyStore.PasswordPath }),
	"keyStore.keyLocation":    text(func(s *Settings) *string { return &s.KeyStore.KeyLocation }),
	"trustStore.location":     text(func(s *Settings) *string { return &s.TrustStore.Location }),
	"trustStore.type":         storeType(func(s *Settings) *string { return &s.TrustStore.Type }),
	"trustStore.password":     text(func(s *Settings) *string { return &s.TrustStore.Password }),
	"trustStore.passwordPath": text(func(s *Settings) *string { return &s.TrustStore.PasswordPath }),
	"protocol":                text(func(s *Settings) *string { return &s.Protocol }),
	"enabledProtocols":        text(func(s *Settings) *string { return &s.EnabledProtocols }),
	"ciphersuites":            text(func(s *Settings) *string { return &s.CipherSuites }),
	"clientAuth":              text(func(s *Settings) *string { return &s.ClientAuth }),
	"hostnameVerification":    choice(func(s *Settings) *Choice { return &s.Hostname }),
	"allowReverseDnsLookup":   choice(func(s *Settings) *Choice { return &s.SourceByName }),
	"clientHostnameVerification": choice(func(s *Settings) *Choice {
		return &s.ClientHostname
	}),
	"crl": func(s *Settings, value string) (err error) {
		s.CRL, err = properties.Bool(value)
		return err
	},
}

// absent lists the unsupported keys. One that would only weaken security produces a warning. One
// that asks for more security is an error, because ignoring it would admit parties that the
// operator meant to reject.
var absent = map[string]struct {
	inert []string // values that have no effect
	fatal bool
	text  string
}{
	"ocsp": {
		inert: []string{"", "false"}, fatal: true,
		text: "OCSP is not supported: use revocation lists, with crl=true instead of ocsp=true",
	},
	"context.supplier.class": {
		inert: []string{""}, fatal: true,
		text: "there is no JVM to run a Java class: specify the certificates with keyStore.location and trustStore.location, and remove this line",
	},
	"authProvider": {
		inert: []string{"", "x509"}, fatal: true,
		text: "there is no JVM to run a Java class: certificates are verified only against trustStore.location; if that is enough, remove this line",
	},
	"sslProvider": {inert: []string{"", "JDK"}, text: "Go's TLS is used: ignored"},
	"handshakeDetectionTimeoutMillis": {
		inert: []string{"", "5000"},
		text:  "the handshake timeout is 5 s for peers and nio.sessionlessCnxnTimeout for clients: ignored",
	},
}

// Set sets a key, given without its prefix, such as keyStore.location. A non-empty note warns that
// the key has no effect. The error is either ErrUnknownKey or explains what to use instead.
func (s *Settings) Set(key, value string) (note string, err error) {
	if set, ok := setters[key]; ok {
		return "", set(s, value)
	}
	rule, ok := absent[key]
	switch {
	case !ok:
		return "", ErrUnknownKey
	case slices.ContainsFunc(rule.inert, func(v string) bool { return strings.EqualFold(v, value) }):
		return "", nil
	case rule.fatal:
		return "", errors.New(rule.text)
	default:
		return rule.text, nil
	}
}

func text(field func(*Settings) *string) func(*Settings, string) error {
	return func(s *Settings, value string) error {
		*field(s) = value
		return nil
	}
}

func storeType(field func(*Settings) *string) func(*Settings, string) error {
	return func(s *Settings, value string) error {
		*field(s) = value
		return checkType(value)
	}
}

func choice(field func(*Settings) *Choice) func(*Settings, string) error {
	return func(s *Settings, value string) error {
		b, err := properties.Bool(value)
		*field(s) = No
		if b {
			*field(s) = Yes
		}
		return err
	}
}

// Asked reports whether any setting is present.
func (s *Settings) Asked() bool {
	t := *s
	t.Prefix = ""
	return t != Settings{}
}
