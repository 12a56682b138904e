package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
)

// Server returns the TLS configuration for an accepted connection. hosts is the remote address, or
// the host names of the ensemble. If client host name verification is enabled, the certificate must
// name one of them.
func (c *Credentials) Server(hosts ...string) *tls.Config { return c.accept(hosts, nil) }

// accept is Server for a connection whose source address may be known; see checkSource.
func (c *Credentials) accept(hosts, source []string) *tls.Config {
	s := c.state.Load()
	checkName := c.checksSource()
	if !checkName && c.use != ForLinks {
		return s.server
	}
	config := c.serverConfig(s)
	config.SessionTicketsDisabled = true // ticket keys belong to a configuration, and this one is used only once
	var claimed string
	config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		claimed = announced(hello.SupportedProtos)
		return c.serverCertificate(s, hello)
	}
	config.VerifyConnection = func(cs tls.ConnectionState) error {
		if len(cs.PeerCertificates) == 0 { // clientAuth allows that
			return nil
		}
		if c.use == ForLinks {
			if err := checkServerUsage(cs.VerifiedChains); err != nil {
				return err
			}
		}
		if checkName {
			if err := c.checkSource(cs.PeerCertificates[0], hosts, source, claimed); err != nil {
				return sourceError{err}
			}
		}
		return c.checkRevoked(s, cs.VerifiedChains)
	}
	return config
}

func (c *Credentials) serverConfig(s *state) *tls.Config {
	return &tls.Config{
		Time: c.world.Now, ClientAuth: c.terms.auth, ClientCAs: s.roots,
		MinVersion: c.terms.min, MaxVersion: c.terms.max, CipherSuites: c.terms.suites, DynamicRecordSizingDisabled: true,
		GetCertificate:   func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return c.serverCertificate(s, hello) },
		VerifyConnection: func(cs tls.ConnectionState) error { return c.checkRevoked(s, cs.VerifiedChains) },
	}
}

// Client returns the TLS configuration for a connection to host, the dialed name or address.
func (c *Credentials) Client(host string) *tls.Config { return c.dial(host, nil) }

// dial is Client for a connection whose remote address, if known, may be named instead of host.
func (c *Credentials) dial(host string, address []string) *tls.Config {
	s, hosts := c.state.Load(), []string{host}
	config := &tls.Config{
		Time:       c.world.Now,
		MinVersion: c.terms.min, MaxVersion: c.terms.max, CipherSuites: c.terms.suites, DynamicRecordSizingDisabled: true,
		// VerifyConnection does the standard verification, but matches host names as Java does.
		InsecureSkipVerify: true,
		VerifyConnection:   func(cs tls.ConnectionState) error { return c.verifyServer(s, cs.PeerCertificates, hosts) },
	}
	for _, p := range c.usable(s) {
		config.Certificates = append(config.Certificates, p.Certificate)
	}
	if c.use == ForLinks {
		config.NextProtos = c.announcement(s)
	}
	if net.ParseIP(host) == nil {
		config.ServerName, hosts = host, append(hosts, address...)
	}
	return config
}

func (c *Credentials) verifyServer(s *state, certs []*x509.Certificate, hosts []string) error {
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
		if err := isFor(certs[0], hosts...); err != nil {
			return err
		}
	}
	return c.checkRevoked(s, chains)
}

// checkRevoked requires at least one chain without a revoked certificate.
func (c *Credentials) checkRevoked(s *state, chains [][]*x509.Certificate) (err error) {
	if !c.settings.CRL {
		return nil
	}
	for _, chain := range chains {
		err = c.revoked.check(context.Background(), chain, s.lists)
		if err == nil {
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
		name     *nameError
		plain    tls.RecordHeaderError
		alert    tls.AlertError
		revoked  *revokedError
		operated *net.OpError
	)
	text := err.Error()
	switch {
	case errors.As(err, &plain):
		return "it does not speak TLS, which this port requires: enable TLS on it, or point it at the plaintext port"
	case weakDigest(err) != "":
		return weakDigest(err) + issuer(err)
	case errors.As(err, &unknown):
		return "its certificate was issued by a CA that is not trusted here: add the CA to " + key("trustStore.location") + issuer(err)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "its certificate has expired, or is not valid yet: renew it, and check the clocks" + issuer(err)
	case errors.As(err, &invalid) && invalid.Reason == x509.IncompatibleUsage:
		return "its certificate's key usage does not allow this role: issue one for both client and server authentication" + issuer(err)
	case errors.As(err, new(sourceError)):
		return text + ": issue one that names the address it connects from or, if it is behind NAT or a proxy, set " +
			key("clientHostnameVerification") + "=false"
	case errors.As(err, &name):
		return text + ": issue one with that name, or set " + key("hostnameVerification") + "=false"
	case errors.As(err, &revoked):
		return revoked.Error()
	case strings.Contains(text, "didn't provide a certificate"):
		return "it presented no certificate: give it one, or set " + key("clientAuth") + "=want"
	case strings.Contains(text, "unsupported versions"), strings.Contains(text, "protocol version not supported"):
		return "it supports none of the enabled TLS versions: see " + key("enabledProtocols")
	case strings.Contains(text, "no cipher suite supported"):
		return "there is no cipher suite that both sides allow: see " + key("ciphersuites")
	case strings.Contains(text, "handshake failure"): // TLS 1.2 has one alert for both causes
		return "it ended the handshake: there is no cipher suite that both sides allow (see " + key("ciphersuites") +
			"), or it requires a client certificate (see " + key("keyStore.location") + ")"
	case strings.Contains(text, "certificate required"):
		return "it requires a client certificate, and received none that it trusts: see " + key("keyStore.location")
	case errors.As(err, &alert), errors.As(err, &operated) && operated.Op == "remote error":
		return "it rejected this side's certificate (" + text + "): check its trust store and its log"
	default:
		return text
	}
}

// weakDigest explains a chain that failed only because of its signature algorithm, or returns "".
// crypto/x509 reports it as an unknown authority, with the cause only in the text.
func weakDigest(err error) string {
	if err == nil {
		return ""
	}
	_, algorithm, weak := strings.Cut(err.Error(), "insecure algorithm ")
	if !weak {
		return ""
	}
	digest := "SHA-1"
	if strings.HasPrefix(algorithm, "MD5") {
		digest = "MD5"
	}
	return "its certificate, or an intermediate CA's, is signed with " + digest + ", which is insecure: reissue it with SHA-256"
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
