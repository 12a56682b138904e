package admin

import (
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"quoll/transport/web"
)

// Right is a user's privilege level for admin commands.
type Right uint8

// The privilege levels. Each includes the previous ones.
const (
	NoRight    Right = iota
	MayAct           // run commands that change state
	MayReadAll       // read every znode regardless of ACLs
)

// Guard is a Source that authorizes users. Without it, only local clients may run commands that
// change state.
type Guard interface {
	// Right returns the privilege level of a client's credentials.
	Right(c *Client) Right
	// Acting is called before a command that changes state runs.
	Acting(command string, c *Client)
}

// Client identifies the sender of a request.
type Client struct {
	Address netip.AddrPort
	Digest  string // user:password, or empty

	Certificate *x509.Certificate // nil unless the client authenticates with x509
}

func (c *Client) known() bool { return c.Digest != "" || c.Certificate != nil }

// User returns the user name, never the password. It may be empty.
func (c *Client) User() string {
	if c.Certificate != nil {
		return c.Certificate.Subject.String()
	}
	user, _, found := strings.Cut(c.Digest, ":")
	if !found {
		return "" // it may be a password
	}
	return user
}

// newClient parses the Authorization header: ZooKeeper's "digest user:password" or "x509", or HTTP
// Basic. With an error, it returns an anonymous client.
func newClient(r *http.Request) (*Client, error) {
	c := &Client{}
	c.Address, _ = netip.ParseAddrPort(r.RemoteAddr) // an invalid address is not local
	login := r.Header.Get("Authorization")
	if login == "" {
		return c, nil
	}

	scheme, data, _ := strings.Cut(login, " ")
	switch strings.ToLower(scheme) {
	case "digest":
		c.Digest = strings.TrimSpace(data)
	case "x509":
		if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
			return c, errors.New("x509 authentication requires a client certificate")
		}
		c.Certificate = r.TLS.PeerCertificates[0]
	case "basic":
		text, err := base64.StdEncoding.DecodeString(strings.TrimSpace(data))
		if err != nil {
			return c, errors.New("the Basic credentials are not valid base64")
		}
		c.Digest = string(text)
	}

	if !c.known() {
		return c, errors.New("unsupported Authorization header: use digest USER:PASSWORD, x509 or Basic")
	}
	return c, nil
}

// fromBrowser reports whether a web page made the request. Browsers send these headers on every
// request that could be a cross-site forgery.
func fromBrowser(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return r.Header.Get("Origin") != "" || (site != "" && site != "none")
}

// isLocal reports whether the client is on this host. A request under another host name (DNS
// rebinding) or through a proxy that identifies itself is not local.
func isLocal(r *http.Request, from netip.AddrPort) bool {
	if web.Forwarded(r) {
		return false
	}
	asked := url.URL{Host: r.Host}
	to, err := netip.ParseAddr(asked.Hostname())
	return IsLocalAddress(from.Addr()) && (asked.Hostname() == "localhost" || (err == nil && to.IsLoopback()))
}

// IsLocalAddress reports whether a connection from this address comes from a client on this host.
// Other loopback addresses are those of proxies: Istio forwards remote clients from 127.0.0.6.
func IsLocalAddress(from netip.Addr) bool {
	return from.Unmap() == netip.AddrFrom4([4]byte{127, 0, 0, 1}) || from == netip.IPv6Loopback()
}

// Refusal is an error with an HTTP status code.
type Refusal struct {
	Code int
	Text string
}

// Error returns the reason.
func (r *Refusal) Error() string { return r.Text }

// Refuse returns a *Refusal with a formatted message.
func Refuse(code int, format string, args ...any) error {
	return &Refusal{code, fmt.Sprintf(format, args...)}
}

// admit returns nil if the client may run c, a command that changes state.
func (w *Words) admit(c *command, r *http.Request) error {
	if fromBrowser(r) {
		return Refuse(http.StatusForbidden, "%s changes state and cannot be requested from a web page: use curl", c.name)
	}
	client, err := newClient(r)
	if err != nil {
		return Refuse(http.StatusUnauthorized, "%v", err)
	}
	basic := strings.HasPrefix(strings.ToLower(r.Header.Get("Authorization")), "basic ")
	if basic && r.Method != http.MethodPost { // browsers attach cached credentials to cross-site GETs
		return Refuse(http.StatusUnauthorized, "with Basic authentication, use POST: curl -X POST -u USER")
	}
	guard, guarded := w.source.(Guard)
	switch local := isLocal(r, client.Address); {
	case c.all && !client.known():
		return Refuse(http.StatusUnauthorized, "%s accesses all data: authenticate as the super user", c.name)
	case c.all && (!guarded || guard.Right(client) < MayReadAll):
		return Refuse(http.StatusForbidden, "%s accesses all data regardless of ACLs: only the super user may run it", c.name)
	case c.all, local: // the super user, as checked above, or a local client
	case !client.known():
		return Refuse(http.StatusUnauthorized, "%s changes state: authenticate, or connect to 127.0.0.1 on the server's host", c.name)
	case !guarded || guard.Right(client) < MayAct:
		return Refuse(http.StatusForbidden, "%s changes state, and these credentials do not permit it: "+
			"authenticate as the super user, or as a user with admin permission in the ACL of /", c.name)
	}
	if guarded {
		guard.Acting(c.name, client)
	}
	return nil
}
