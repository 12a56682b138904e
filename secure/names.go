package secure

import (
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
)

// nameError reports a certificate that was issued for a different host.
type nameError struct {
	Names []string // names in the certificate
	Hosts []string // acceptable names
}

// Error implements error.
func (e *nameError) Error() string {
	return fmt.Sprintf("the certificate is for %q, not for %q", strings.Join(e.Names, " "), strings.Join(e.Hosts, " "))
}

// isFor checks that a certificate names one of the hosts.
func isFor(cert *x509.Certificate, hosts ...string) error {
	names := hostNames(cert)
	for _, host := range hosts {
		if ip := parseIP(host); (ip != nil && slices.ContainsFunc(names.IPAddresses, ip.Equal)) ||
			(ip == nil && slices.ContainsFunc(names.DNSNames, func(name string) bool { return matchName(name, host) })) {
			return nil
		}
	}
	return &nameError{Names: namesOf(names), Hosts: hosts}
}

// parseIP parses an address that may have brackets or a zone. It returns nil for a host name.
func parseIP(host string) net.IP {
	address, _, _ := strings.Cut(strings.Trim(host, "[]"), "%")
	return net.ParseIP(address)
}

// hostNames returns the names that count for a certificate. As in ZooKeeper, the common name is a
// host name if there is no alternative DNS name, and an address if there is no alternative name
// at all.
func hostNames(cert *x509.Certificate) *x509.Certificate {
	names := &x509.Certificate{DNSNames: cert.DNSNames, IPAddresses: cert.IPAddresses}
	switch common := cert.Subject.CommonName; {
	case len(cert.DNSNames) > 0 || common == "":
	case net.ParseIP(common) == nil:
		names.DNSNames = []string{common}
	case len(cert.IPAddresses) == 0:
		names.IPAddresses = []net.IP{net.ParseIP(common)}
	}
	return names
}

// matchName compares a certificate's name with a host name. As in Java, a wildcard stands for all
// or part of any one label, as in zk-*.example.com.
func matchName(name, host string) bool {
	labels := func(s string) []string { return strings.Split(strings.ToLower(strings.TrimSuffix(s, ".")), ".") }
	return slices.EqualFunc(labels(name), labels(host), func(pattern, label string) bool {
		prefix, suffix, wild := strings.Cut(pattern, "*")
		rest, ok := strings.CutPrefix(label, prefix)
		return label != "" && ok && ((rest == "" && !wild) || (wild && strings.HasSuffix(rest, suffix)))
	})
}

// namesOf returns the alternative names of a certificate.
func namesOf(cert *x509.Certificate) []string {
	names := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}

// remoteIP returns the address of the other end of conn, if it is an IP address.
func remoteIP(conn net.Conn) []string {
	host, _, err := net.SplitHostPort(conn.RemoteAddr().String())
	if err != nil || parseIP(host) == nil {
		return nil
	}
	return []string{host}
}
