package campaign

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/stretchr/testify/require"
)

func TestProbeSaysThatItReadOnlyTheStartOfAPage(t *testing.T) {
	const limit = 1 << 20
	run := func(page string) error {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, page) }))
		defer server.Close()
		p := probe{http: template.Must(template.New("").Parse(server.URL)), expect: regexp.MustCompile("leader"), timeout: time.Minute}
		return p.run(t.Context(), &variables{})
	}
	require.NoError(t, run(strings.Repeat(" ", limit-len("leader"))+"leader and more"))
	require.ErrorContains(t, run(strings.Repeat(" ", limit-len("leader")+1)+"leader"), "reads no more")
	require.NotContains(t, run("follower").Error(), "reads no more")
}
