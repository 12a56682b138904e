package secure

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRevocationListSizeLimit(t *testing.T) {
	list := make([]byte, maxList+1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/fits" {
			_, _ = w.Write(list[:maxList])
		} else {
			_, _ = w.Write(list)
		}
	}))
	defer server.Close()
	data, err := fetch(t.Context(), server.URL+"/fits")
	require.NoError(t, err)
	require.Len(t, data, maxList)
	_, err = fetch(t.Context(), server.URL+"/exceeds")
	require.ErrorContains(t, err, "larger than the limit")
}
