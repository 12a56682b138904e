// Package web runs a server's HTTP ports: the admin server and the metrics endpoint. It limits the
// number and duration of connections; other packages supply the handlers.
//
// Invariants:
//
//   - No failure of a port stops the server, not even another process holding the address.
//   - A client that sends or reads too slowly is disconnected.
//
// The package must not import any other package of this module.
package web

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"golang.org/x/net/netutil"
)

const (
	maxConns       = 32               // others wait in the listen backlog and use no file descriptor
	headerTimeout  = 5 * time.Second  // to read the request headers
	requestTimeout = 30 * time.Second // to read the request, and again to write the response
	retryPause     = 10 * time.Second // between attempts to bind a port that is in use
	headerBytes    = 16 << 10
)

// Network opens listeners.
type Network interface {
	Listen(address string) (net.Listener, error)
}

// Port is an address on which the server serves HTTP.
type Port struct {
	Name    string // for log messages, such as "metrics"
	Key     string // the zoo.cfg key that sets the address
	Address string
	Handler http.Handler
	Network Network
	Secure  func(net.Listener) net.Listener // adds TLS; nil means plain HTTP
	Logger  *slog.Logger

	mu    sync.Mutex
	bound string
}

// Addr returns the bound address, or "" if p is nil or not yet open.
func (p *Port) Addr() string {
	if p == nil {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bound
}

// Open binds the port. On failure it logs the error and returns nil, and Serve retries.
func (p *Port) Open() net.Listener {
	l, err := p.Network.Listen(p.Address)
	if err != nil {
		p.Logger.Warn("port cannot be opened; continuing without it and retrying: free the port or choose another in zoo.cfg",
			"port", p.Name, "address", p.Address, "key", p.Key, "err", err)
		return nil
	}
	p.opened(l)
	return l
}

func (p *Port) opened(l net.Listener) {
	p.mu.Lock()
	p.bound = l.Addr().String()
	p.mu.Unlock()
	p.Logger.Info("port opened", "port", p.Name, "address", l.Addr().String())
}

// Serve serves requests until ctx is done. l is the result of Open.
func (p *Port) Serve(ctx context.Context, l net.Listener) {
	for l == nil {
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryPause): // try again
		}
		l, _ = p.Network.Listen(p.Address)
		if l != nil {
			p.opened(l)
		}
	}

	limited := netutil.LimitListener(l, maxConns)
	if p.Secure != nil {
		limited = p.Secure(limited)
	}
	server := &http.Server{
		Handler:           withTLS(p.Handler),
		ConnContext:       keepTLS,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       requestTimeout,
		WriteTimeout:      requestTimeout,
		MaxHeaderBytes:    headerBytes,
		ErrorLog:          slog.NewLogLogger(p.Logger.Handler(), slog.LevelDebug),
	}

	server.SetKeepAlivesEnabled(false) // idle connections would use up maxConns
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(limited); !errors.Is(err, http.ErrServerClosed) && ctx.Err() == nil {
		p.Logger.Error("port closed", "port", p.Name, "address", p.Address, "err", err)
	}
}
