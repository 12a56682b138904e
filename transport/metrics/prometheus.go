package metrics

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	runtimemetrics "runtime/metrics"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"quoll/internal/memory"
)

// Source returns all metrics of a server.
type Source func() []Metric

// scrapeAge is how long a response is cached, so that concurrent scrapes cost as much as one.
const scrapeAge = time.Second

// Handler serves the Prometheus endpoint at /metrics. If process is true, it includes process and
// memory metrics (exportJvmInfo).
func Handler(viewerOf func(*http.Request) Viewer, process bool, now func() time.Time) http.Handler {
	registry := prometheus.NewRegistry()
	s := &scrapes{from: registry, viewerOf: viewerOf, now: now}
	registry.MustRegister(collector{func() []Metric { return s.viewer.Metrics() }})
	if process {
		registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
			collector{jvmMemory})
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", s)
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/metrics", http.StatusFound) })
	return mux
}

// scrapes caches the last response for scrapeAge, for viewers with the same key. It always uses the
// plain text format, because OpenMetrics would rename ZooKeeper's counters.
type scrapes struct {
	from     prometheus.Gatherer
	viewerOf func(*http.Request) Viewer
	now      func() time.Time

	mu     sync.Mutex
	viewer Viewer // for which from gathers
	key    string // of the viewer that text is for
	at     time.Time
	text   []byte // never changed, but replaced
}

// ServeHTTP implements http.Handler.
func (s *scrapes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	text, err := s.response(s.viewerOf(r))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", string(textFormat))
	_, _ = w.Write(text) // an error means that the client is gone
}

var textFormat = expfmt.NewFormat(expfmt.TypeTextPlain)

func (s *scrapes) response(v Viewer) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.text != nil && s.key == v.Key() && s.now().Sub(s.at) < scrapeAge {
		return s.text, nil
	}
	s.viewer = v
	families, err := s.from.Gather()
	if len(families) == 0 {
		return nil, fmt.Errorf("metrics: %w", err)
	} // otherwise only some samples are missing, such as one of two with the same label
	var text bytes.Buffer
	encoder := expfmt.NewEncoder(&text, textFormat)
	for _, family := range families {
		if err := encoder.Encode(family); err != nil {
			return nil, fmt.Errorf("metrics: %s: %w", family.GetName(), err)
		}
	}
	s.text, s.at = text.Bytes(), s.now()
	s.key = v.Key()
	return s.text, nil
}

// collector adapts a Source to a Prometheus registry.
type collector struct{ source Source }

// Describe implements prometheus.Collector. It describes nothing, because the set of metrics
// depends on the server's role.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, m := range c.source() {
		var labels []string
		if m.Label != "" {
			labels = strings.Split(m.Label, ",")
		}
		desc := prometheus.NewDesc(m.Name, m.Help, labels, nil)
		for i := range m.Samples {
			var values []string
			if m.Label != "" {
				values = strings.SplitN(validLabel(m.Samples[i].Label), "_", len(labels))
			}
			sample, err := m.sample(desc, &m.Samples[i], values)
			if err != nil {
				sample = prometheus.NewInvalidMetric(desc, errors.Join(errors.New(m.Name), err))
			}
			out <- sample
		}
	}
}

// validLabel quotes a label that is not valid UTF-8, which Prometheus requires.
func validLabel(label string) string {
	if utf8.ValidString(label) {
		return label
	}
	return strconv.QuoteToASCII(label)
}

func (m *Metric) sample(desc *prometheus.Desc, s *Sample, labels []string) (prometheus.Metric, error) {
	switch m.Kind {
	case SummaryKind:
		quantiles := map[float64]float64{}
		for _, q := range s.Spread.Quantiles {
			quantiles[q.Share] = m.Unit.shown(q.Value)
			if s.Spread.Idle {
				quantiles[q.Share] = math.NaN()
			}
		}
		return prometheus.NewConstSummary(desc, uint64(s.Spread.Count), m.Unit.shown(s.Spread.Sum), quantiles, labels...)
	case HistogramKind:
		counts := map[float64]uint64{}
		for _, b := range s.Spread.Buckets {
			counts[m.Unit.shown(b.Below)] = uint64(b.Count)
		}
		return prometheus.NewConstHistogram(desc, uint64(s.Spread.Count), m.Unit.shown(s.Spread.Sum), counts, labels...)
	case CounterKind:
		return prometheus.NewConstMetric(desc, prometheus.CounterValue, s.Value, labels...)
	case GaugeKind:
	}
	return prometheus.NewConstMetric(desc, prometheus.GaugeValue, s.Value, labels...)
}

// jvmMemory returns the JVM metrics that have a Go equivalent, so that existing heap alerts keep
// working.
func jvmMemory() []Metric {
	samples := []runtimemetrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}, {Name: "/sched/goroutines:goroutines"},
	}
	runtimemetrics.Read(samples)
	used := samples[0].Value.Uint64() + samples[1].Value.Uint64()
	most := float64(cmp.Or(memory.ProcessLimit(), -1)) // a JVM reports no limit as -1
	heap := func(name, help string, value float64) Metric {
		return Metric{Name: name, Help: help, Label: "area", Samples: []Sample{{Label: "heap", Value: value}}}
	}
	return []Metric{
		heap("jvm_memory_bytes_used", "Heap bytes in use.", float64(used)),
		heap("jvm_memory_bytes_max", "Memory limit of the process (GOMEMLIMIT), or -1 if there is none.", most),
		NewGauge("jvm_threads_current", "Number of goroutines.", samples[2].Value.Uint64()),
	}
}
