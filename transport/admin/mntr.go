package admin

import (
	"quoll/metrics"
	"quoll/transport/fourletter"
)

// mntr prints ZooKeeper's keys, without those of Netty and the JVM.
func (a *answer) mntr() {
	a.words.monitor(&a.status, func(name string, value any) {
		name = fourletter.EscapeName(name)
		switch v := value.(type) {
		case int64:
			a.pair("zk_"+name, "\t", v)
		case float64:
			a.text("zk_", name, "\t", decimal(v), "\n")
		case string:
			a.text("zk_", name, "\t", v, "\n")
		}
	})
}

// emit receives one monitor value: an int64, a float64 or a string.
type emit func(name string, value any)

// monitor emits everything that mntr prints, in order.
func (w *Words) monitor(s *Status, tell emit) {
	tell("version", w.version)
	tell("server_state", string(s.Mode))
	if s.Quorum != nil {
		tell("peer_state", s.Quorum.Peer)
	}
	tell.metrics(s.Metrics())
	for i := range s.Summaries {
		tell.summary(&s.Summaries[i])
	}
	if m, ok := w.source.(Meter); ok {
		tell.metrics(m.Metrics())
	}
}

func (tell emit) metrics(all []metrics.Metric) {
	for i := range all {
		m := &all[i]
		for j := range m.Samples {
			sample := &m.Samples[j]
			name := m.PlainName(sample)
			switch {
			case sample.Spread != nil:
				tell.spread(name, m.Whole(sample.Spread))
			case m.Decimal:
				tell(name, sample.Value)
			default:
				tell(name, int64(sample.Value))
			}
		}
	}
}

// spread emits a distribution. Some have only a count and a sum.
func (tell emit) spread(name string, s *metrics.Spread) {
	if s.Quantiles == nil {
		tell("cnt_"+name, s.Count)
		tell("sum_"+name, s.Sum)
		return
	}
	out := Summary{Name: name, Min: s.Least, Max: s.Most, Count: s.Count, Sum: s.Sum, Quantiles: len(s.Quantiles) > 1}
	for _, q := range s.Quantiles {
		switch q.Share {
		case 0.5:
			out.P50 = q.Value
		case 0.95:
			out.P95 = q.Value
		case 0.99:
			out.P99 = q.Value
		case 0.999:
			out.P999 = q.Value
		}
	}
	tell.summary(&out)
	if !out.Quantiles {
		tell("p50_"+name, out.P50) // ZooKeeper exports this only to Prometheus
	}
}

func (tell emit) summary(s *Summary) {
	avg := 0.0
	if s.Count > 0 {
		avg = float64(s.Sum) / float64(s.Count)
	}
	tell("avg_"+s.Name, avg)
	tell("min_"+s.Name, s.Min)
	tell("max_"+s.Name, s.Max)
	tell("cnt_"+s.Name, s.Count)
	tell("sum_"+s.Name, s.Sum)
	if s.Quantiles {
		tell("p50_"+s.Name, s.P50)
		tell("p95_"+s.Name, s.P95)
		tell("p99_"+s.Name, s.P99)
		tell("p999_"+s.Name, s.P999)
	}
}
