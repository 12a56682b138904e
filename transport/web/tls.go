package web

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
)

// tlsKey is the request context key for the TLS connection.
type tlsKey struct{}

type secured interface{ ConnectionState() tls.ConnectionState }

// keepTLS stores a TLS connection in the context. net/http does not wait for the handshake of these
// connections, because they are not a *tls.Conn.
func keepTLS(ctx context.Context, c net.Conn) context.Context {
	if s, ok := c.(secured); ok {
		return context.WithValue(ctx, tlsKey{}, s)
	}
	return ctx
}

// withTLS sets the request's TLS state, so that the handler can see the client certificate.
func withTLS(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.TLS = nil // captured before the handshake
		if s, ok := r.Context().Value(tlsKey{}).(secured); ok {
			if state := s.ConnectionState(); state.HandshakeComplete {
				r.TLS = &state
			}
		}
		h.ServeHTTP(w, r)
	})
}
