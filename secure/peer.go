package secure

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

const (
	// announcePrefix starts the ALPN entry in which a dialing server announces its host. No server
	// selects that entry.
	announcePrefix = "quoll-host/"
	maxProtocol    = 255 // bytes of an ALPN entry
	lookupTime     = 2 * time.Second
)

// SetHost sets the host from this server's server.N line, which credentials for links announce to
// peers. Call it before the first connection. The error explains why peers with the same settings
// must reject this server's certificate; if there is none, Refresh will not switch to such a
// certificate either.
func (c *Credentials) SetHost(host string) error {
	if ip := parseIP(host); ip == nil || !ip.IsUnspecified() { // 0.0.0.0 does not say what peers dial
		c.host = host
	}
	err := c.checkOwn(c.state.Load())
	c.checked = err == nil
	return err
}

// checkOwn returns an *Error if peers must reject all of this server's certificates.
func (c *Credentials) checkOwn(s *state) error {
	var why string
	for _, pair := range c.usable(s) {
		why = c.rejection(s, pair.Leaf)
		if why == "" {
			return nil
		}
	}
	return c.settings.errorf("keyStore.location", "the other servers would reject %s: %s", c.settings.KeyStore.Location, why)
}

// rejection returns why peers must reject cert, or "". It ignores what may differ between
// servers or change with time: their trust stores, expiry and a failed lookup.
func (c *Credentials) rejection(s *state, cert *x509.Certificate) string {
	if !c.suits(cert) {
		return "its extended key usage must allow both serverAuth and clientAuth: issue a certificate with both"
	}
	intermediates := x509.NewCertPool()
	for _, pair := range s.pairs {
		for _, issuer := range pair.chain[1:] {
			intermediates.AddCert(issuer)
		}
	}
	if _, err := cert.Verify(x509.VerifyOptions{Roots: s.roots, Intermediates: intermediates, CurrentTime: c.world.Now()}); weakDigest(err) != "" {
		return weakDigest(err)
	}
	if c.checksSource() && c.settings.SourceByName == No && len(hostNames(cert).IPAddresses) == 0 {
		return "it names no IP address, which " + c.settings.key("allowReverseDnsLookup") + "=false requires: add the address, or remove that line"
	}
	wrongName := isFor(cert, c.host)
	if wrongName == nil || c.host == "" || !c.settings.Hostname.or(true) {
		return ""
	}
	if parseIP(c.host) == nil && len(hostNames(cert).IPAddresses) > 0 {
		if addresses, err := c.lookup(c.host); err != nil || isFor(cert, addresses...) == nil {
			return ""
		}
	}
	return c.Explain(wrongName)
}

func (c *Credentials) lookup(host string) ([]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTime)
	defer cancel()
	return c.world.Lookup(ctx, host)
}

// announcement returns the ALPN entries of a dialing server. One that does not know its host
// announces the first name in its certificate.
func (c *Credentials) announcement(s *state) []string {
	host := c.host
	if names := hostNames(c.usable(s)[0].Leaf).DNSNames; host == "" && len(names) > 0 {
		host = names[0]
	}
	if host == "" || len(announcePrefix+host) > maxProtocol {
		return nil
	}
	return []string{announcePrefix + host}
}

// announced returns the host in a dialing server's ALPN entries, or "".
func announced(protocols []string) string {
	for _, protocol := range protocols {
		if host, ok := strings.CutPrefix(protocol, announcePrefix); ok {
			return host
		}
	}
	return ""
}

// checksSource reports whether a connecting party's certificate must match its source address.
func (c *Credentials) checksSource() bool {
	return c.settings.Hostname.or(true) && c.settings.ClientHostname.or(c.use == ForLinks)
}

// sourceError reports that a connecting party's certificate does not match its source address.
type sourceError struct{ error }

func (e sourceError) Unwrap() error { return e.error }

// checkSource checks that the verified certificate of a connecting party names the connection's
// source address or, between servers, a host that resolves to that address. The host is a
// member's, or the announced one, which admits a server that is not a member yet. If the connection
// has no IP address, naming one of hosts is enough.
func (c *Credentials) checkSource(cert *x509.Certificate, hosts, source []string, claimed string) error {
	if len(source) == 0 {
		return isFor(cert, hosts...)
	}
	wrongName := isFor(cert, source...)
	if wrongName == nil || c.use != ForLinks || c.settings.SourceByName == No {
		return wrongName
	}
	hosts = slices.DeleteFunc(append(slices.Clone(hosts), claimed), func(host string) bool {
		return parseIP(host) != nil || isFor(cert, host) != nil
	})
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)

	// A wildcard names every member, and a slow lookup for one of them must not keep out the others.
	ctx, cancel := context.WithTimeout(context.Background(), lookupTime)
	defer cancel()
	results := make(chan error, len(hosts))
	for _, host := range hosts {
		go func() { results <- c.resolvesTo(ctx, host, parseIP(source[0])) }()
	}
	var reasons []string
	for range hosts {
		err := <-results
		if err == nil {
			return nil
		}
		reasons = append(reasons, ", and "+err.Error())
	}
	slices.Sort(reasons)
	return fmt.Errorf("%w%s", wrongName, strings.Join(reasons, ""))
}

// resolvesTo calls World.Lookup every time, because a restarted pod has a new address.
func (c *Credentials) resolvesTo(ctx context.Context, host string, source net.IP) error {
	addresses, err := c.world.Lookup(ctx, host)
	switch {
	case err != nil:
		return fmt.Errorf("%q does not resolve (%w)", host, err)
	case slices.ContainsFunc(addresses, func(a string) bool { return parseIP(a).Equal(source) }):
		return nil
	default:
		return fmt.Errorf("%q resolves to %s", host, strings.Join(addresses, " "))
	}
}

var errNotServer = errors.New("its certificate is only for clients, so it cannot be a peer: issue one whose extended key usage allows both serverAuth and clientAuth")

// checkServerUsage requires a chain in which every certificate allows server authentication.
func checkServerUsage(chains [][]*x509.Certificate) error {
	for _, chain := range chains {
		if !slices.ContainsFunc(chain, func(cert *x509.Certificate) bool { return !allows(cert, x509.ExtKeyUsageServerAuth) }) {
			return nil
		}
	}
	return errNotServer
}

// allows reports whether a certificate's extended key usage, if it has one, includes usage.
func allows(cert *x509.Certificate, usage x509.ExtKeyUsage) bool {
	return len(cert.ExtKeyUsage)+len(cert.UnknownExtKeyUsage) == 0 ||
		slices.Contains(cert.ExtKeyUsage, usage) || slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageAny)
}
