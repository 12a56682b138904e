package admin

import (
	"quoll/transport/fourletter"
	"quoll/transport/metrics"
)

// mntr prints ZooKeeper's keys, without those of Netty and the JVM.
func (a *response) mntr() {
	a.words.monitor(a.viewer, &a.status, func(name string, value any) {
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
func (w *Words) monitor(v Viewer, s *Status, report emit) {
	report("version", w.version)
	report("server_state", string(s.Mode))
	if s.Quorum != nil {
		report("peer_state", s.Quorum.Peer)
	}
	report.metrics(s.Metrics())
	for i := range s.Summaries {
		report.summary(&s.Summaries[i])
	}
	report.metrics(v.Metrics())
}

func (report emit) metrics(all []metrics.Metric) {
	for i := range all {
		m := &all[i]
		for j := range m.Samples {
			sample := &m.Samples[j]
			name := m.PlainName(sample)
			switch {
			case sample.Spread != nil:
				report.distribution(name, m.Whole(sample.Spread))
			case m.Decimal:
				report(name, sample.Value)
			default:
				report(name, int64(sample.Value))
			}
		}
	}
}

// distribution emits a distribution. Some have only a count and a sum.
func (report emit) distribution(name string, s *metrics.Spread) {
	if s.Quantiles == nil {
		report("cnt_"+name, s.Count)
		report("sum_"+name, s.Sum)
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
	report.summary(&out)
	if !out.Quantiles {
		report("p50_"+name, out.P50) // ZooKeeper exports this only to Prometheus
	}
}

func (report emit) summary(s *Summary) {
	avg := 0.0
	if s.Count > 0 {
		avg = float64(s.Sum) / float64(s.Count)
	}
	report("avg_"+s.Name, avg)
	report("min_"+s.Name, s.Min)
	report("max_"+s.Name, s.Max)
	report("cnt_"+s.Name, s.Count)
	report("sum_"+s.Name, s.Sum)
	if s.Quantiles {
		report("p50_"+s.Name, s.P50)
		report("p95_"+s.Name, s.P95)
		report("p99_"+s.Name, s.P99)
		report("p999_"+s.Name, s.P999)
	}
}
