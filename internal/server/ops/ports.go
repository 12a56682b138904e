package ops

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"os"
	"time"

	"quoll/internal/server/browser"
	"quoll/secure"
	"quoll/transport/metrics"
	"quoll/transport/web"
)

// openPorts opens the HTTP ports. The server neither waits for them nor depends on them.
func (s *Service) openPorts(ctx context.Context) {
	forAdmin := &web.Port{Name: "admin", Key: "admin.serverPort", Address: s.cfg.AdminAddress, Handler: s.adminHandler()}
	if c := s.auth.TLS.Admin; c != nil {
		forAdmin.Secure = s.withTLS(c, !s.cfg.AdminTLS)
	}
	s.openPort(ctx, &s.adminPort, forAdmin)
	scrape := s.metricsHandler()
	s.openPort(ctx, &s.metricsPort, &web.Port{Name: "metrics", Key: "metricsProvider.httpPort", Address: s.cfg.MetricsAddress, Handler: scrape})
	s.openPort(ctx, &s.secureMetricsPort, &web.Port{
		Name:    "metrics with TLS",
		Key:     "metricsProvider.httpsPort",
		Address: s.cfg.SecureMetricsAddress,
		Handler: scrape,
		Secure:  s.withTLS(s.auth.TLS.Metrics, false),
	})
}

func (s *Service) metricsHandler() http.Handler {
	viewerOf := func(r *http.Request) metrics.Viewer { return scraper{s.httpViewer(r)} }
	return metrics.Handler(viewerOf, !s.cfg.NoProcessMetrics, time.Now)
}

// adminHandler adds the znode browser to the admin server's routes.
func (s *Service) adminHandler() http.Handler {
	var znodes http.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "The znode browser is disabled: set quoll.admin.znodeBrowser=true in zoo.cfg.", http.StatusNotImplemented)
	})
	if s.cfg.ZnodeBrowser {
		self, _ := s.cfg.Self()
		machine, _ := os.Hostname() // without it, the other names still work
		bound, _, _ := net.SplitHostPort(s.cfg.AdminAddress)
		znodes = s.behindClientTLS(&browser.Browser{
			Serving:  func() bool { return s.clients.Admits() || s.clients.ServesReaders() },
			ReadTree: s.loop.ReadTree,
			Inspect:  s.loop.Inspect,
			Views:    s.views,
			Digest:   s.authenticate,
			Subject:  s.auth.Subject,
			Hosts:    []string{self.Host, machine, bound},
		})
	}
	mux := http.NewServeMux()
	mux.Handle("POST /znode", znodes)
	mux.Handle("/", s.words.Handler())
	return mux
}

// behindClientTLS refuses those who lack the certificate that every client port requires.
func (s *Service) behindClientTLS(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.httpViewer(r).connect {
			http.Error(w, "This server requires a client certificate. Present one, or sign in as the super user.",
				http.StatusUnauthorized)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// withTLS returns a function that adds TLS to a listener. With plainToo the listener also accepts
// plaintext. Any host may connect.
func (s *Service) withTLS(c *secure.Credentials, plainToo bool) func(net.Listener) net.Listener {
	network := &secure.Network{Carrier: s.cfg.Network, Credentials: c, Hosts: func() []string { return nil }, PlainToo: plainToo}
	return network.Secure
}

// openPort opens p and stores it in field, if it has an address.
func (s *Service) openPort(ctx context.Context, field **web.Port, p *web.Port) {
	if p.Address == "" {
		return
	}
	p.Network, p.Logger = s.cfg.Network, s.logger
	*field = p
	l := p.Open()
	s.wg.Go(func() { p.Serve(ctx, l) })
}

// MetricsAddr returns the address that Prometheus scrapes, the plaintext one if there are two. It
// is empty if none is configured or another process holds the port.
func (s *Service) MetricsAddr() string {
	return cmp.Or(s.metricsPort.Addr(), s.secureMetricsPort.Addr())
}

// AdminAddr returns the admin server's address. It is empty in the same cases as MetricsAddr.
func (s *Service) AdminAddr() string { return s.adminPort.Addr() }
