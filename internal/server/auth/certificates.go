package auth

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"quoll/config"
	"quoll/internal/dns"
	"quoll/secure"
	"quoll/transport/admin"
)

const (
	// reloadInterval is how often certificates and keytabs are checked for changes.
	reloadInterval = 10 * time.Second
	// expiryWarningDays is how long before a certificate expires the daily warnings start.
	expiryWarningDays = 30
)

// Certificates holds the TLS credentials of a server's ports. A field is nil if its port has no TLS.
type Certificates struct {
	Clients *secure.Credentials
	Metrics *secure.Credentials
	Admin   *secure.Credentials
	peers   *secure.Credentials
}

func (c *Certificates) open(cfg *config.Config, names *dns.Cache, logger *slog.Logger) (err error) {
	world := secure.World{Now: time.Now, Lookup: names.LookupHost}
	if cfg.SecureClientAddress != "" || cfg.MixedClientPort {
		c.Clients, err = secure.Open(cfg.ClientTLS, secure.ForServer, world)
		if err != nil {
			return configErrors(err)
		}
	}

	if len(cfg.Servers) > 0 && (cfg.LinkTLS || cfg.MixedLinks) {
		c.peers, err = secure.Open(cfg.LinkCertificates, secure.ForLinks, world)
		if err != nil {
			return configErrors(err)
		}
		err = c.checkOwn(cfg, logger)
		if err != nil {
			return configErrors(err)
		}
	}

	if cfg.SecureMetricsAddress != "" {
		c.Metrics, err = secure.Open(cfg.MetricsTLS, secure.ForServer, world)
		if err != nil {
			return configErrors(err)
		}
	}

	if cfg.AdminHasTLS() {
		c.Admin, err = secure.Open(cfg.AdminCertificates(), secure.ForServer, world)
		if err != nil {
			logger.Error("the admin server is disabled: its TLS requires the ssl.quorum.* certificates", "err", configErrors(err))
			c.Admin, cfg.AdminAddress = nil, ""
		}
	}

	for _, p := range c.all() {
		logger.Info("TLS", "for", p.name, "valid_until", p.Expires())
		p.logSkipped(logger)
	}
	return nil
}

// checkOwn fails if the other servers must reject this server's certificate. That is only a warning
// while it has no peers, or does not dial them with TLS yet.
func (c *Certificates) checkOwn(cfg *config.Config, logger *slog.Logger) error {
	var host string
	for _, server := range cfg.Servers {
		if server.ID == cfg.MyID {
			host = server.Host
		}
	}
	err := c.peers.SetHost(host)
	if err != nil && (!cfg.LinkTLS || len(cfg.Servers) == 1) {
		logger.Warn("this server's certificate will not work between servers", "err", err)
		return nil
	}
	return err
}

// configErrors converts TLS errors to configuration errors, provided that each names a zoo.cfg key.
func configErrors(err error) error {
	var errs []error
	for _, one := range config.Faults(err) {
		e, ok := errors.AsType[*secure.Error](one)
		if !ok {
			return err
		}
		errs = append(errs, &config.Error{Key: e.Key, Text: e.Text})
	}
	return errors.Join(errs...)
}

// port is the credentials of one port, with the name that the log and mntr use for it.
type port struct {
	name string
	*secure.Credentials
}

func (c *Certificates) all() (ports []port) {
	for _, p := range []port{{"client", c.Clients}, {"quorum", c.peers}, {"metrics", c.Metrics}, {"admin", c.Admin}} {
		if p.Credentials != nil {
			ports = append(ports, p)
		}
	}
	return ports
}

// watch reloads certificates when their files change, and warns before they expire.
func (c *Certificates) watch(ctx context.Context, logger *slog.Logger) {
	ticker := time.NewTicker(reloadInterval)
	defer ticker.Stop()
	warned := map[string]int{} // days left at the last warning, by port
	for {
		for _, p := range c.all() {
			p.check(warned, logger)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

func (p port) check(warned map[string]int, logger *slog.Logger) {
	changed, err := p.Refresh()
	if err != nil {
		logger.Error("failed to reload certificates; the previous ones stay in effect", "for", p.name, "err", err)
	}
	if changed {
		logger.Info("reloaded certificates", "for", p.name, "valid_until", p.Expires())
		p.logSkipped(logger)
		delete(warned, p.name)
	}
	days := p.DaysLeft()
	if last, ok := warned[p.name]; days < expiryWarningDays && (!ok || last != days) {
		warned[p.name] = days
		logger.Warn("a certificate expires soon or has expired: replace its file (no restart is needed)",
			"for", p.name, "days", days, "valid_until", p.Expires())
	}
}

func (p port) logSkipped(logger *slog.Logger) {
	for _, err := range p.Skipped() {
		logger.Warn("ignoring an entry of a key store or trust store", "for", p.name, "err", err)
	}
}

// Counters returns the certificate metrics that mntr reports.
func (c *Certificates) Counters() (all []admin.Counter) {
	for _, p := range c.all() {
		broken := int64(0)
		if p.Broken() {
			broken = 1
		}
		all = append(all,
			admin.Counter{Name: "tls_" + p.name + "_certificate_days", Value: int64(p.DaysLeft()), Help: "Days until the certificate expires."},
			admin.Counter{Name: "tls_" + p.name + "_certificate_broken", Value: broken, Help: "1 if the certificate file changed and could not be reloaded."})
	}
	return all
}
