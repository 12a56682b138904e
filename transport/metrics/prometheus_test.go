package metrics_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"

	"quoll/transport/metrics"
)

// scrape reads metrics as Prometheus does.
func scrape(t *testing.T, h http.Handler) map[string]*dto.MetricFamily {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	body, err := io.ReadAll(w.Result().Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, w.Code, "%s", body)
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(string(body)))
	require.NoError(t, err)
	return families
}

// odd are names that clients may give to znodes.
var odd = []string{"a b", `a"b`, `a\b`, "a\nb", "<script>", "ä", "a\xffb", "a\xfeb", "{}", "#", "key=\"x\"} 1\nfake"}

// Whatever clients call their znodes, it is a label and nothing else.
func TestOddNames(t *testing.T) {
	var set metrics.Set
	for _, name := range odd {
		set.Subtrees.Of([]byte("/" + name + "/x")).Reads.Add(1)
	}
	families := scrape(t, metrics.Handler(forAll(set.Metrics), false, time.Now))
	require.NotContains(t, families, "fake")
	var got []string
	for _, m := range families["read_per_namespace"].GetMetric() {
		require.Len(t, m.GetLabel(), 1)
		require.Equal(t, "key", m.GetLabel()[0].GetName())
		got = append(got, m.GetLabel()[0].GetValue())
	}
	want := []string{`"a\xffb"`, `"a\xfeb"`}
	for _, name := range odd {
		if utf8.ValidString(name) {
			want = append(want, name)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	require.Equal(t, want, got)
}

// In mntr a name is one word, whatever is in it.
func TestOddNamesInMntr(t *testing.T) {
	m := metrics.NewLabelled("quoll_x", "", "key")
	for _, name := range odd {
		m.Set(name, 1)
	}
	seen := map[string]bool{}
	for i := range m.Samples {
		name := m.PlainName(&m.Samples[i])
		require.Len(t, strings.Fields(name), 1, "%q", name)
		require.True(t, strings.HasSuffix(name, "_x"), "%q", name)
		seen[name] = true
	}
	require.Len(t, seen, len(odd))
}

// anyone is a viewer who sees all of a source.
type anyone metrics.Source

func (a anyone) Metrics() []metrics.Metric { return a() }
func (anyone) Key() string                 { return "" }

func forAll(source anyone) func(*http.Request) metrics.Viewer {
	return func(*http.Request) metrics.Viewer { return source }
}

// A thousand scrapes at once make the server count once.
func TestManyScrapes(t *testing.T) {
	var asked atomic.Int64
	var now atomic.Int64
	h := metrics.Handler(forAll(func() []metrics.Metric {
		asked.Add(1)
		return []metrics.Metric{metrics.NewGauge("znode_count", "Znodes.", asked.Load())}
	}), false, func() time.Time { return time.Unix(now.Load(), 0) })
	var all sync.WaitGroup
	for range 1000 {
		all.Go(func() {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
			if !strings.Contains(w.Body.String(), "\nznode_count 1\n") {
				t.Errorf("%s", w.Body)
			}
		})
	}
	all.Wait()
	require.EqualValues(t, 1, asked.Load())
	now.Add(1)
	require.InDelta(t, 2, scrape(t, h)["znode_count"].GetMetric()[0].GetGauge().GetValue(), 0)
}

// What ZooKeeper has of its JVM is there as long as exportJvmInfo is not false.
func TestProcessMetrics(t *testing.T) {
	none := func() []metrics.Metric { return []metrics.Metric{metrics.NewGauge("znode_count", "", 1)} }
	with, without := scrape(t, metrics.Handler(forAll(none), true, time.Now)), scrape(t, metrics.Handler(forAll(none), false, time.Now))
	require.Len(t, without, 1)
	for _, name := range []string{"jvm_memory_bytes_used", "jvm_memory_bytes_max", "jvm_threads_current", "process_cpu_seconds_total", "process_start_time_seconds"} {
		require.Contains(t, with, name)
	}
	require.Positive(t, with["jvm_memory_bytes_used"].GetMetric()[0].GetGauge().GetValue())
}
