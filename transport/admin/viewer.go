package admin

import (
	"net/http"

	"quoll/transport/metrics"
	"quoll/transport/web"
)

// Viewer decides what one request is shown. Every path, session ID and labelled metric in a
// response must come from its methods. It need not be safe for concurrent use.
type Viewer interface {
	metrics.Viewer
	// Path returns path, or fourletter.Protected if the caller may not learn it.
	Path(path string) string
	// Session returns id, or an alias if id would give the session's password to the caller.
	Session(id uint64) uint64
}

// Discloser is a Source that has names to protect. Without it, HTTP clients are Unrestricted.
type Discloser interface {
	ViewerOf(r *http.Request) Viewer
}

// Unrestricted is a Viewer that is shown everything.
type Unrestricted struct {
	Meter Meter // may be nil
}

// Key implements Viewer.
func (Unrestricted) Key() string { return "" }

// Path implements Viewer.
func (Unrestricted) Path(path string) string { return path }

// Session implements Viewer.
func (Unrestricted) Session(id uint64) uint64 { return id }

// Metrics implements Viewer.
func (u Unrestricted) Metrics() []metrics.Metric {
	if u.Meter == nil {
		return nil
	}
	return u.Meter.Metrics()
}

func (w *Words) viewerOf(r *http.Request) Viewer {
	if d, ok := w.source.(Discloser); ok {
		return d.ViewerOf(r)
	}
	meter, _ := w.source.(Meter)
	return Unrestricted{meter}
}

// Identify returns the sender of a request that only reads, and whether it is on this host. Other
// web sites cannot read the response, so unlike for an action, credentials that a browser attaches
// by itself count too.
func Identify(r *http.Request) (c *Client, local bool) {
	c, _ = newClient(r) // a header that is meant for a proxy leaves the client anonymous
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 && !web.Forwarded(r) {
		c.Certificate = r.TLS.PeerCertificates[0]
	}
	return c, isLocal(r, c.Address)
}

// connections lists the client connections as v may see them.
func (w *Words) connections(v Viewer) []Connection {
	var all []Connection
	for _, c := range w.source.Connections() {
		if c.Session != 0 {
			c.Session = v.Session(c.Session)
		}
		all = append(all, c)
	}
	return all
}
