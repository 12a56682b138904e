package server

import (
	"cmp"
	"context"
	"net"
	"time"

	"quoll/metrics"
	"quoll/secure"
	"quoll/transport/web"
)

// openPorts opens the ports on which operators' tools speak HTTP. The server does not wait for them, and goes on without
// them.
func (s *Server) openPorts(ctx context.Context) {
	forAdmin := &web.Port{Name: "admin", Key: "admin.serverPort", Address: s.cfg.AdminAddress, Handler: s.words.Handler()}
	if c := s.auth.TLS.Admin; c != nil {
		forAdmin.Secure = s.withTLS(c, !s.cfg.AdminTLS)
	}
	s.openPort(ctx, &s.adminPort, forAdmin)
	scrape := metrics.Handler(s.Metrics, !s.cfg.NoProcessMetrics, time.Now)
	s.openPort(ctx, &s.metricsPort, &web.Port{Name: "metrics", Key: "metricsProvider.httpPort", Address: s.cfg.MetricsAddress, Handler: scrape})
	s.openPort(ctx, &s.secureMetricsPort, &web.Port{
		Name: "metrics with TLS", Key: "metricsProvider.httpsPort", Address: s.cfg.SecureMetricsAddress, Handler: scrape,
		Secure: s.withTLS(s.auth.TLS.Metrics, false),
	})
}

// withTLS gives connections TLS, or with plainToo those that begin with it. Any host may connect.
func (s *Server) withTLS(c *secure.Credentials, plainToo bool) func(net.Listener) net.Listener {
	network := &secure.Network{Carrier: s.plainNetwork, Credentials: c, Hosts: func() []string { return nil }, PlainToo: plainToo}
	return network.Secure
}

// openPort opens p and sets field, if the configuration has an address for it.
func (s *Server) openPort(ctx context.Context, field **web.Port, p *web.Port) {
	if p.Address == "" {
		return
	}
	p.Network, p.Logger = s.plainNetwork, s.logger
	*field = p
	l := p.Open()
	s.wg.Go(func() { p.Serve(ctx, l) })
}

// MetricsAddr returns the address on which Prometheus reads, the one without TLS if there are two. It is empty if there is
// none, or if another process has the port.
func (s *Server) MetricsAddr() string {
	return cmp.Or(s.metricsPort.Addr(), s.secureMetricsPort.Addr())
}

// AdminAddr returns the address of the admin server, empty like MetricsAddr.
func (s *Server) AdminAddr() string { return s.adminPort.Addr() }
