package web

import (
	"net/http"
	"slices"
)

// headers are those by which a proxy identifies itself.
var headers = []string{"X-Forwarded-For", "X-Real-Ip", "Forwarded", "Via"}

// Forwarded reports whether a proxy says that it has forwarded r. The connection's address and
// certificate are then the proxy's, and must not be taken for the client's.
func Forwarded(r *http.Request) bool {
	return slices.ContainsFunc(headers, func(name string) bool { return r.Header.Get(name) != "" })
}
