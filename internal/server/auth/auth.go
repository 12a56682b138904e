// Package auth holds a server's credentials (TLS certificates, SASL passwords and Kerberos keytabs)
// and authenticates clients and peers with them. It establishes identities; package tree checks
// them against ACLs.
//
// Invariants:
//   - A client gains identities only when its SASL exchange completes, and is a superuser only if
//     the configuration names it as one.
//   - Client and peer credentials are separate: neither is accepted in place of the other.
//   - A Kerberos peer is admitted only if its principal names the quorum service, the host of a
//     current peer (see SetPeers) and the expected realm.
//   - A port configured for TLS never falls back to plaintext. Unusable certificates fail Open,
//     except the admin server's, which disable that server.
//   - Certificates and keytabs are reloaded without a restart. If a new file is unusable, the
//     previous one stays in effect.
//   - Passwords never appear in errors or in the log.
package auth

import (
	"context"
	"crypto/x509"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"quoll/config"
	"quoll/internal/dns"
	"quoll/secure"
	"quoll/transport"
	"quoll/transport/metrics"
	"quoll/tree"
	"quoll/zab"
)

// Authenticator authenticates the clients and peers of one server. It is safe for concurrent use.
type Authenticator struct {
	// TLS holds the credentials of each port.
	TLS Certificates

	logger       *slog.Logger
	self         zab.ServerID
	superSubject string
	plainDial    bool // connect to peers without TLS
	plainAccept  bool // also accept peers without TLS

	clients     *clientSASL // nil if clients cannot use SASL
	peers       transport.Logins
	peerTickets *peerKerberos // nil unless peers use Kerberos
	peerHosts   atomic.Pointer[[]string]
	peerAddrs   *dns.Cache // of peerHosts, for dials and certificate checks

	peersMu      sync.Mutex
	releasePeers func() // ends the keeping of peerHosts in peerAddrs
}

// peerRefresh is the time between two lookups of a peer's host.
const peerRefresh = 5 * time.Second

// Open loads the certificates, JAAS file and keytabs that cfg names. If the admin server needs TLS
// and its certificates are unusable, Open disables it by clearing cfg.AdminAddress.
func Open(cfg *config.Config, counters *metrics.Set, logger *slog.Logger) (*Authenticator, error) {
	a := &Authenticator{
		logger:       logger,
		self:         cfg.MyID,
		superSubject: cfg.SuperSubject,
		plainDial:    !cfg.LinkTLS,
		plainAccept:  cfg.MixedLinks,
		peerAddrs:    dns.NewCache(dns.System, peerRefresh, logger),
		releasePeers: func() {},
	}
	a.peerHosts.Store(new([]string))
	if err := a.TLS.open(cfg, a.peerAddrs, logger); err != nil {
		return nil, err
	}

	digests := tree.NewRules(tree.Options{DigestAlg: cfg.DigestAlg, DigestDisabled: cfg.DigestDisabled})
	if err := digests.DigestError(); err != nil && cfg.SuperDigest != "" {
		logger.Error("the super user cannot authenticate", "err", err)
	}

	path := cfg.Login.Path()
	if path == "" {
		return a, nil
	}
	f, err := readJAAS(path, cfg.Login.Properties)
	if err != nil {
		return nil, err
	}
	a.clients, err = openClientSASL(cfg, f, logger)
	if err != nil {
		return nil, err
	}
	if err := a.openPeerSASL(cfg, f, counters); err != nil {
		return nil, err
	}
	return a, nil
}

// Run reloads changed certificates and keytabs, renews Kerberos tickets and refreshes the peers'
// addresses until ctx ends.
func (a *Authenticator) Run(ctx context.Context) {
	var wg sync.WaitGroup
	if len(a.TLS.all()) > 0 {
		wg.Go(func() { a.TLS.watch(ctx, a.logger) })
	}
	if a.clients != nil && a.clients.service != nil {
		wg.Go(func() { watchKeytab(ctx, a.clients.service, a.logger) })
	}
	if a.peerTickets != nil {
		wg.Go(func() { watchKeytab(ctx, a.peerTickets.service, a.logger) })
		wg.Go(func() { a.peerTickets.renew(ctx, a.logger) })
	}
	<-ctx.Done()
	a.peerAddrs.Close()
	wg.Wait()
}

// SetPeers replaces the servers whose certificates and Kerberos principals are accepted, and
// requests a ticket for each of them before it is dialed. A server with two addresses is listed twice.
func (a *Authenticator) SetPeers(servers []config.ServerSpec) {
	hosts := make([]string, len(servers))
	for i := range servers {
		hosts[i] = servers[i].Host
	}
	a.peerHosts.Store(&hosts)
	a.keepAddresses(hosts)
	if a.peerTickets != nil {
		a.peerTickets.setServers(servers, a.self, a.logger)
	}
}

// keepAddresses replaces the hosts whose last good addresses outlast a DNS outage.
func (a *Authenticator) keepAddresses(hosts []string) {
	a.peersMu.Lock()
	defer a.peersMu.Unlock()
	release := a.releasePeers
	a.releasePeers = a.peerAddrs.Keep(hosts)
	release()
}

func (a *Authenticator) hosts() []string { return *a.peerHosts.Load() }

// PeerLogins returns the SASL settings for connections between servers.
func (a *Authenticator) PeerLogins() transport.Logins { return a.peers }

// CachePeers returns carrier, changed to dial the last good addresses of peers if it is the real
// network. Any other network interprets host names itself.
func (a *Authenticator) CachePeers(carrier transport.Network) transport.Network {
	if tcp, ok := carrier.(transport.TCP); ok {
		return cachedTCP{tcp, a}
	}
	return carrier
}

type cachedTCP struct {
	transport.TCP
	auth *Authenticator
}

func (n cachedTCP) Dial(ctx context.Context, addr string) (net.Conn, error) {
	n.auth.peerAddrs.Prefetch(n.auth.hosts()) // also those that have connected to us: one may lead next
	return n.auth.peerAddrs.Dial(ctx, n.TCP.Dial, addr)
}

// PeerNetwork returns carrier, wrapped in TLS if that is configured between servers.
func (a *Authenticator) PeerNetwork(carrier transport.Network) transport.Network {
	if a.TLS.peers == nil {
		return carrier
	}
	return &secure.Network{Carrier: carrier, Credentials: a.TLS.peers, Hosts: a.hosts, PlainDial: a.plainDial, PlainToo: a.plainAccept}
}

// Subject returns the identities of a client that presented cert, which TLS has already verified.
// An empty subject counts as authenticated, but matches no ACL and no superuser.
func (a *Authenticator) Subject(cert *x509.Certificate) []zab.AuthID {
	subject := secure.Subject(cert)
	ids := []zab.AuthID{{Scheme: zab.SchemeX509, ID: subject}}
	if subject != "" && subject == a.superSubject {
		ids = append(ids, zab.AuthID{Scheme: zab.SchemeSuper})
	}
	return ids
}
