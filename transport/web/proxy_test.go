package web

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestForwarded(t *testing.T) {
	for header, want := range map[string]bool{
		"X-Forwarded-For": true, "X-Real-IP": true, "Forwarded": true, "Via": true, "User-Agent": false,
	} {
		r := &http.Request{Header: http.Header{}}
		r.Header.Set(header, "192.0.2.1")
		require.Equal(t, want, Forwarded(r), header)
	}
}
