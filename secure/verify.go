package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
)

// Server returns the TLS configuration for an accepted connection. hosts is the remote address, or
// the host names of the ensemble. If client host name verification is enabled, the certificate must
// name one of them.
func (c *Credentials) Server(hosts ...string) *tls.Config {
	s := c.state.Load()
	if !c.settings.Hostname.or(true) || !c.settings.ClientHostname.or(c.use == ForLinks) {
		return s.server
	}
	config := c.serverConfig(s)
	config.SessionTicketsDisabled = true // ticket keys belong to a configuration, and this one is used only once
	config.VerifyConnection = func(cs tls.ConnectionState) error {
		if len(cs.PeerCertificates) > 0 {
			if err := isFor(cs.PeerCertificates[0], hosts); err != nil {
				return err
			}
		}
		return c.checkRevoked(s, cs.VerifiedChains)
	}
	return config
}

func (c *Credentials) serverConfig(s *state) *tls.Config {
	return &tls.Config{
		Time: c.world.Now, Certificates: s.pairs, ClientAuth: c.terms.auth, ClientCAs: s.roots,
		MinVersion: c.terms.min, MaxVersion: c.terms.max, CipherSuites: c.terms.suites, DynamicRecordSizingDisabled: true,
		VerifyConnection: func(cs tls.ConnectionState) error { return c.checkRevoked(s, cs.VerifiedChains) },
	}
}

// Client returns the TLS configuration for a connection to host, the dialed name or address.
func (c *Credentials) Client(host string) *tls.Config {
	s := c.state.Load()
	config := &tls.Config{
		Time: c.world.Now, Certificates: s.pairs,
		MinVersion: c.terms.min, MaxVersion: c.terms.max, CipherSuites: c.terms.suites, DynamicRecordSizingDisabled: true,
		// VerifyConnection does the standard verification, but matches host names as Java does.
		InsecureSkipVerify: true,
		VerifyConnection:   func(cs tls.ConnectionState) error { return c.verifyServer(s, cs.PeerCertificates, host) },
	}
	if net.ParseIP(host) == nil {
		config.ServerName = host
	}
	return config
}

func (c *Credentials) verifyServer(s *state, certs []*x509.Certificate, host string) error {
	options := x509.VerifyOptions{
		Roots: s.roots, Intermediates: x509.NewCertPool(), CurrentTime: c.world.Now(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, cert := range certs[1:] {
		options.Intermediates.AddCert(cert)
	}
	chains, err := certs[0].Verify(options)
	if err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: certs, Err: err}
	}
	if c.settings.Hostname.or(true) {
		if err := isFor(certs[0], []string{host}); err != nil {
			return err
		}
	}
	return c.checkRevoked(s, chains)
}

// NameError reports a certificate that was issued for a different host.
type NameError struct {
	Names []string // names in the certificate
	Hosts []string // acceptable names
}

// Error implements error.
func (e *NameError) Error() string {
	return fmt.Sprintf("the certificate is for %q, not for %q", strings.Join(e.Names, " "), strings.Join(e.Hosts, " "))
}

// isFor checks that a certificate names one of the hosts. Like Java, it falls back to the common
// name if there are no subject alternative names, as in certificates from keytool.
func isFor(cert *x509.Certificate, hosts []string) error {
	names := cert
	if len(cert.DNSNames) == 0 && len(cert.IPAddresses) == 0 {
		name := cert.Subject.CommonName
		if ip := net.ParseIP(name); ip != nil {
			names = &x509.Certificate{IPAddresses: []net.IP{ip}}
		} else {
			names = &x509.Certificate{DNSNames: []string{name}}
		}
	}
	for _, host := range hosts {
		if names.VerifyHostname(host) == nil {
			return nil
		}
	}
	return &NameError{Names: namesOf(names), Hosts: hosts}
}

// namesOf returns the alternative names of a certificate.
func namesOf(cert *x509.Certificate) []string {
	names := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}

// checkRevoked requires at least one chain without a revoked certificate.
func (c *Credentials) checkRevoked(s *state, chains [][]*x509.Certificate) (err error) {
	if !c.settings.CRL {
		return nil
	}
	for _, chain := range chains {
		if err = c.revoked.check(context.Background(), chain, s.lists); err == nil {
			return nil
		}
	}
	return err
}

// Explain describes, in one line for an operator, why either side rejected the handshake and how to
// fix it.
func (c *Credentials) Explain(err error) string {
	key := c.settings.key
	var (
		unknown  x509.UnknownAuthorityError
		invalid  x509.CertificateInvalidError
		name     *NameError
		plain    tls.RecordHeaderError
		alert    tls.AlertError
		revoked  *RevokedError
		operated *net.OpError
	)
	text := err.Error()
	switch {
	case errors.As(err, &plain):
		return "it does not speak TLS, which this port requires: enable TLS on it, or point it at the plaintext port"
	case errors.As(err, &unknown):
		return "its certificate was issued by a CA that is not trusted here: add the CA to " + key("trustStore.location") + issuer(err)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "its certificate has expired, or is not valid yet: renew it, and check the clocks" + issuer(err)
	case errors.As(err, &invalid) && invalid.Reason == x509.IncompatibleUsage:
		return "its certificate's key usage does not allow this role: issue one for both client and server authentication" + issuer(err)
	case errors.As(err, &name):
		return name.Error() + ": issue one with that name, or set " + key("hostnameVerification") + "=false"
	case errors.As(err, &revoked):
		return revoked.Error()
	case strings.Contains(text, "didn't provide a certificate"):
		return "it presented no certificate: give it one, or set " + key("clientAuth") + "=want"
	case strings.Contains(text, "unsupported versions"), strings.Contains(text, "protocol version not supported"):
		return "it supports none of the enabled TLS versions: see " + key("enabledProtocols")
	case strings.Contains(text, "no cipher suite supported"), strings.Contains(text, "handshake failure"):
		return "there is no cipher suite that both sides allow: see " + key("ciphersuites")
	case strings.Contains(text, "certificate required"):
		return "it requires a client certificate, and received none that it trusts: see " + key("keyStore.location")
	case errors.As(err, &alert), errors.As(err, &operated) && operated.Op == "remote error":
		return "it rejected this side's certificate (" + text + "): check its trust store and its log"
	default:
		return text
	}
}

// issuer describes the certificate that an error refers to.
func issuer(err error) string {
	var v *tls.CertificateVerificationError
	if !errors.As(err, &v) || len(v.UnverifiedCertificates) == 0 {
		return ""
	}
	cert := v.UnverifiedCertificates[0]
	return fmt.Sprintf(" (%q, issued by %q, valid until %s)", cert.Subject, cert.Issuer, cert.NotAfter.UTC().Format("2006-01-02"))
}
