package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"syscall"
	"time"

	"quoll/config"
	"quoll/secure"
	"quoll/transport"
	"quoll/transport/admin"
)

const (
	// certificateCheck is how often the files with certificates are read again.
	certificateCheck = 10 * time.Second
	// fewDays are those before the end of a certificate on which the log reminds of it.
	fewDays = 30
)

// certificates has the certificates of a server and what else TLS needs.
type certificates struct {
	clients *secure.Credentials // nil if no port for clients has TLS
	links   *secure.Credentials // nil without TLS between servers
	metrics *secure.Credentials // nil if the port for metrics has no TLS
	admin   *secure.Credentials // nil if the admin server has no TLS
}

// openCertificates loads the certificates, if the configuration has any.
func (s *Server) openCertificates() (err error) {
	c := &s.cfg
	world := secure.World{Now: time.Now}
	if c.SecureClientAddress != "" || c.MixedClientPort {
		if s.certificates.clients, err = secure.Open(c.ClientTLS, secure.ForServer, world); err != nil {
			return tlsFaults(err)
		}
	}
	if len(c.Servers) > 0 && (c.LinkTLS || c.MixedLinks) {
		if s.certificates.links, err = secure.Open(c.LinkCertificates, secure.ForLinks, world); err != nil {
			return tlsFaults(err)
		}
	}
	if c.SecureMetricsAddress != "" {
		if s.certificates.metrics, err = secure.Open(c.MetricsTLS, secure.ForServer, world); err != nil {
			return tlsFaults(err)
		}
	}
	if c.AdminHasTLS() {
		if s.certificates.admin, err = secure.Open(c.AdminCertificates(), secure.ForServer, world); err != nil {
			s.logger.Error("the admin server is off: its TLS needs the certificates of ssl.quorum.*", "err", tlsFaults(err))
			s.certificates.admin, c.AdminAddress = nil, ""
		}
	}
	for name, credentials := range s.certificates.all() {
		s.logger.Info("TLS", "for", name, "valid_until", credentials.Expires())
	}
	return nil
}

// tlsFaults adds the key of zoo.cfg to errors that are about one.
func tlsFaults(err error) error {
	var faults []error
	for _, fault := range config.Faults(err) {
		e, ok := errors.AsType[*secure.Error](fault)
		if !ok {
			return err
		}
		faults = append(faults, &config.Error{Key: e.Key, Text: e.Text})
	}
	return errors.Join(faults...)
}

// all returns the certificates by the names that the log and mntr use.
func (c *certificates) all() map[string]*secure.Credentials {
	all := map[string]*secure.Credentials{}
	if c.clients != nil {
		all["client"] = c.clients
	}
	if c.links != nil {
		all["quorum"] = c.links
	}
	if c.metrics != nil {
		all["metrics"] = c.metrics
	}
	if c.admin != nil {
		all["admin"] = c.admin
	}
	return all
}

// watch loads files again when they change, and warns before a certificate ends.
func (c *certificates) watch(ctx context.Context, logger *slog.Logger) {
	check := time.NewTicker(certificateCheck)
	defer check.Stop()
	reminded := map[string]int{}
	for {
		for name, credentials := range c.all() {
			c.check(name, credentials, reminded, logger)
		}
		select {
		case <-ctx.Done():
			return
		case <-check.C:
		}
	}
}

func (c *certificates) check(name string, credentials *secure.Credentials, reminded map[string]int, logger *slog.Logger) {
	changed, err := credentials.Refresh()
	if err != nil {
		logger.Error("new certificates cannot be used: the old ones stay in force", "for", name, "err", err)
	}
	if changed {
		logger.Info("new certificates are in force", "for", name, "valid_until", credentials.Expires())
		delete(reminded, name)
	}
	days := credentials.DaysLeft()
	if last, said := reminded[name]; days < fewDays && (!said || last != days) {
		reminded[name] = days
		logger.Warn("a certificate ends soon, or has ended: replace its file, a restart is not needed",
			"for", name, "days", days, "valid_until", credentials.Expires())
	}
}

// counters returns the lines of mntr about certificates.
func (c *certificates) counters() (all []admin.Counter) {
	for _, name := range []string{"client", "quorum", "metrics", "admin"} {
		credentials := c.all()[name]
		if credentials == nil {
			continue
		}
		broken := int64(0)
		if credentials.Broken() {
			broken = 1
		}
		all = append(all,
			admin.Counter{Name: "tls_" + name + "_certificate_days", Value: int64(credentials.DaysLeft()), Help: "Days until the certificate ends."},
			admin.Counter{Name: "tls_" + name + "_certificate_broken", Value: broken, Help: "1 if the new file of the certificate cannot be used."})
	}
	return all
}

// linkNetwork returns the network between the servers.
func (s *Server) linkNetwork() transport.Network {
	if s.certificates.links == nil {
		return s.cfg.Network
	}
	return &secure.Network{
		Carrier: s.cfg.Network, Credentials: s.certificates.links, Hosts: s.hosts,
		PlainDial: !s.cfg.LinkTLS, PlainToo: s.cfg.MixedLinks,
	}
}

// hosts returns the host names of the servers that may connect to this one.
func (s *Server) hosts() []string { return *s.linkHosts.Load() }

// startTLS makes the TLS handshake with a client. first is what the client has already sent.
func (c *clientConn) startTLS(first []byte) error {
	credentials := c.s.certificates.clients
	err := c.sock.startTLS(credentials.Server(c.remote.Addr().String()), first)
	c.mu.Lock()
	c.stats.secure = err == nil
	c.mu.Unlock()
	if err == nil {
		c.addSubject()
	}
	switch {
	case err == nil, errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET): // somebody only looks whether the port is open
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return refusedSilence
	default:
		return refusedTLS.With("%s", credentials.Explain(err))
	}
}
