package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"quoll/kerberos"
	"quoll/sasl"
	"quoll/transport"
	"quoll/zab"
)

const (
	// defaultLinkService is ZooKeeper's, and anyHost in its place stands for the host that is dialed.
	defaultLinkService = "zkquorum/localhost"
	anyHost            = "_HOST"
	// ticketCheck is how often tickets for other servers are looked at. While the KDC does not answer, it is asked so often.
	ticketCheck = 2 * time.Second
)

// linkTickets let the servers of an ensemble log in to each other with Kerberos.
type linkTickets struct {
	service  *kerberos.Service                       // takes the tickets of others
	tickets  *kerberos.OwnTickets                    // of this server, at others
	pattern  string                                  // of the names of services
	services atomic.Pointer[map[zab.ServerID]string] // that others are
	hosts    func() []string                         // of the servers of the ensemble
}

// openLinkTickets reads the keytabs with which tickets of others are opened, and those for others are got.
func (s *Server) openLinkTickets(f *loginFile, others, own *sasl.Section) error {
	keytab, principal, ok := others.Kerberos()
	ownKeytab, ownPrincipal, _ := own.Kerberos()
	switch {
	case !ok:
		return f.fault("the section %q logs in with Kerberos, and %q takes names and passwords: write Krb5LoginModule in both, or DigestLoginModule",
			own.Name, others.Name)
	case keytab == "" || ownKeytab == "":
		return f.fault("the sections %q and %q need a keytab each: write useKeyTab=true keyTab=\"/PATH\" principal=\"zkquorum/HOST@REALM\"", others.Name, own.Name)
	}
	l := &linkTickets{pattern: cmp.Or(s.cfg.LinkLogin.ServicePrincipal, defaultLinkService), hosts: s.hosts}
	var err error
	if l.service, err = kerberos.Open(keytab, principal, time.Now); err != nil {
		return f.fault("the keytab of the section %q cannot be used: %v", others.Name, err)
	}
	door := kerberos.Door{Dial: s.cfg.Network.Dial, LookupSRV: net.DefaultResolver.LookupSRV}
	l.tickets, err = kerberos.OpenTickets(ownKeytab, ownPrincipal, cmp.Or(s.cfg.Login.KerberosFile, sasl.DefaultKerberosFile), door, time.Now)
	if err != nil {
		return f.fault("the section %q cannot be used: %v", own.Name, err)
	}
	s.linkTickets = l
	s.linkLogins = transport.Logins{
		Mechanism: kerberos.PeerMechanism, MaxToken: kerberos.MaxToken, Accept: l.accept, LogIn: l.logIn, Refused: l.refused,
		Advice: "it must show a ticket of Kerberos as a server of this ensemble",
	}
	return nil
}

// setServers says which servers there are, so that there is a ticket for each before it is dialed.
func (l *linkTickets) setServers(servers []ServerSpec, self zab.ServerID, logger *slog.Logger) {
	services := make(map[zab.ServerID]string, len(servers))
	var own string
	for _, m := range servers {
		if m.ID == self {
			own = l.serviceOn(m.Host)
		} else {
			services[m.ID] = l.serviceOn(m.Host)
		}
	}
	if l.services.Swap(&services) == nil {
		l.warn(own, logger)
	}
	l.tickets.Want(slices.Collect(maps.Values(services)))
}

// warn tells what keeps this server and the others apart if all have the same settings. own is the service that this server is for others.
func (l *linkTickets) warn(own string, logger *slog.Logger) {
	taken := l.service.Principal()
	if name, _, _ := strings.Cut(own, "@"); taken != "" && own != "" && taken != own && !strings.HasPrefix(taken, name+"@") {
		logger.Warn("other servers will ask for tickets that this one does not take: write quorum.auth.kerberos.servicePrincipal=zkquorum/_HOST, or correct the principal",
			"they_ask_for", own, "principal", taken)
	}
	if err := l.admit(l.tickets.Principal()); err != nil {
		logger.Warn("this server logs in to others with a principal that it would not let in itself", "why", err)
	}
}

// serviceOn returns the service that a server is, as ZooKeeper makes it of quorum.auth.kerberos.servicePrincipal.
func (l *linkTickets) serviceOn(host string) string {
	name, realm, _ := strings.Cut(l.pattern, "@")
	service, place, _ := strings.Cut(name, "/")
	switch {
	case place != anyHost:
		return l.pattern
	case realm != "":
		return service + "/" + strings.ToLower(host) + "@" + realm
	default:
		return service + "/" + strings.ToLower(host)
	}
}

func (l *linkTickets) logIn(ctx context.Context, server zab.ServerID, connection string) (transport.Login, error) {
	ticket, err := l.tickets.Get(ctx, (*l.services.Load())[server])
	if err != nil {
		return nil, err
	}
	return dialerLogin{kerberos.NewPeerLogin(ticket, connection)}, nil
}

func (l *linkTickets) refused(server zab.ServerID) {
	l.tickets.Refused((*l.services.Load())[server])
}

func (l *linkTickets) accept(connection string) transport.Login {
	return dialedLogin{&peerExchange{l.service.BeginPeer(connection, rand.Text()), l}}
}

// peerExchange is the login of another server with its ticket.
type peerExchange struct {
	*kerberos.PeerExchange
	tickets *linkTickets
}

// Next lets only servers of the ensemble in: everybody in the realm can get a ticket.
func (e *peerExchange) Next(token []byte) (answer []byte, principal string, err error) {
	answer, principal, err = e.PeerExchange.Next(token)
	if other, ok := errors.AsType[*kerberos.OtherServiceError](err); ok {
		err = fmt.Errorf("its ticket is for %.100q, and this server is %q: write quorum.auth.kerberos.servicePrincipal=zkquorum/_HOST in all zoo.cfg, "+
			"or the principal here with the name that server.N has", other.Asked, other.Own)
	}
	if err == nil && principal != "" {
		err = e.tickets.admit(principal)
	}
	if err != nil {
		return nil, "", err
	}
	return answer, principal, nil
}

// admit says why a principal is no server of this ensemble; nil: it is one. Its host must be that of a server, as for ZooKeeper. Besides, it
// must be called like this server: other services on that host, and users without a host, have tickets, too.
func (l *linkTickets) admit(principal string) error {
	service, host, realm := splitPrincipal(principal)
	ownService, ownHost, ownRealm := splitPrincipal(l.tickets.Principal())
	taken, _, _ := splitPrincipal(l.service.Principal())
	switch {
	case host == "" && (ownHost != "" || service != ownService):
		return fmt.Errorf("its principal %.100q has no host, so it may be that of a user: log in as %s/HOST", principal, ownService)
	case host != "" && !slices.ContainsFunc(l.hosts(), func(h string) bool { return strings.EqualFold(h, host) }):
		return fmt.Errorf("the host %.100q of its principal is none of the servers %q: its line server.N must have the same name", host, l.hosts())
	case service != ownService && (service != taken || taken == ""): // without a principal, this server takes tickets for all names in its keytab
		return fmt.Errorf("its principal %.100q is that of another service: log in as %s/%s", principal, ownService, host)
	case realm != ownRealm && realm != l.tickets.RealmOf(host):
		return fmt.Errorf("its principal %.100q belongs to another realm: if that is right, write it for the host in krb5.conf, section domain_realm", principal)
	default:
		return nil
	}
}

// splitPrincipal returns the parts of zkquorum/zoo1@HERE.
func splitPrincipal(principal string) (service, host, realm string) {
	name, realm, _ := strings.Cut(principal, "@")
	service, host, _ = strings.Cut(name, "/")
	return service, host, realm
}

// keep renews the tickets for other servers.
func (l *linkTickets) keep(ctx context.Context, logger *slog.Logger) {
	check := time.NewTicker(ticketCheck)
	defer check.Stop()
	var said string
	for {
		text := ""
		if err := l.tickets.Renew(ctx); err != nil && ctx.Err() == nil {
			if text = err.Error(); text != said {
				logger.Warn("tickets for other servers cannot be renewed", "err", err)
			}
		}
		said = text
		select {
		case <-ctx.Done():
			return
		case <-check.C:
		case <-l.tickets.Wanted():
		}
	}
}
