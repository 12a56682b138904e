package servecmd

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/transport/admin"
)

// handler serves the admin page at an address that outlives any one server, and adds the controls.
// It accepts only loopback host names, against DNS rebinding, and no POST from another site.
func (e *devEnsemble) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /{$}", new(admin.Words).Handler()) // the page is static, and needed most when all servers are stopped
	mux.HandleFunc("/", e.forward)
	mux.HandleFunc("GET /dev/servers", func(w http.ResponseWriter, _ *http.Request) {
		var running []bool
		for _, s := range e.snapshot() {
			running = append(running, s != nil)
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(running) // an error means that the client is gone
	})
	mux.HandleFunc("GET /dev/failover", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, e.lastFailover())
	})
	mux.HandleFunc("POST /dev/servers/{server}/{action}", func(w http.ResponseWriter, r *http.Request) {
		if err := e.control(r.PathValue("action"), r.PathValue("server")); err != nil {
			http.Error(w, cli.Plain(err), http.StatusConflict)
		}
	})
	return http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		if ip, _ := netip.ParseAddr(host); host != "localhost" && !ip.IsLoopback() {
			http.Error(w, "quoll dev serves this page only at 127.0.0.1 or localhost", http.StatusForbidden)
			return
		}
		mux.ServeHTTP(w, r)
	}))
}

// forward passes a request to the admin server of a running server, preferably one with a leader.
func (e *devEnsemble) forward(w http.ResponseWriter, r *http.Request) {
	var chosen *quoll.Server
	for _, s := range e.snapshot() {
		if s != nil && (chosen == nil || (!chosen.Status().Serving && s.Status().Serving)) {
			chosen = s
		}
	}
	if chosen == nil {
		http.Error(w, "All servers are stopped.", http.StatusServiceUnavailable)
		return
	}
	proxy := httputil.ReverseProxy{
		Rewrite:   func(p *httputil.ProxyRequest) { p.Out.URL.Scheme, p.Out.URL.Host = "http", chosen.AdminAddr() },
		Transport: &http.Transport{DisableKeepAlives: true},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			http.Error(w, "The server has just stopped. Try again.", http.StatusBadGateway)
		},
	}
	proxy.ServeHTTP(w, r)
}
