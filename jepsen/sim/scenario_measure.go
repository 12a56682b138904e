package sim

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"quoll/zab"
	"quoll/zab/zabtest"
)

// Metric is one figure that a scenario measured. docs/study/RESEARCH.md lists their names.
type Metric struct {
	Name  string
	Value float64 // NaN if there was nothing to measure
}

// Measure plays a scenario like Play and returns the figures of its measure and failover statements.
func Measure(text string) ([]Metric, error) {
	sc, err := readOnce(text)
	if err != nil {
		return nil, err
	}
	p := newScenario(nil)
	if _, err := sc.play(p, 0); err != nil {
		return nil, err
	}
	if p.metrics == nil {
		return nil, errors.New("the scenario has no measure or failover statement")
	}
	return p.metrics, nil
}

// meter collects samples during a measurement. A nil meter ignores them.
type meter struct {
	proposed []proposal // not yet committed, oldest first

	commits  []int64 // µs from proposal to commit, on the leader
	writes   samples
	reads    samples
	messages map[string]int  // by type
	bytes    map[*server]int // by sender
}

// samples are the results of the load clients' writes or reads.
type samples struct {
	us     map[zab.ServerID][]int64 // from request to response, by the client's server
	failed int                      // those that got an error or no response, or had no connection
}

func (s *samples) all() []int64 { return slices.Concat(slices.Collect(maps.Values(s.us))...) }

type proposal struct {
	zxid zab.Zxid
	at   int64
}

// meter discards the samples so far and returns the world's meter.
func (p *scenario) meter() *meter {
	m := &meter{messages: map[string]int{}, bytes: map[*server]int{}}
	m.writes.us, m.reads.us = map[zab.ServerID][]int64{}, map[zab.ServerID][]int64{}
	if old := p.w.meter; old != nil {
		m.proposed = old.proposed
	}
	p.w.meter = m
	return m
}

func (m *meter) sent(from *server, kind string, bytes int) {
	if m != nil {
		m.messages[kind]++
		m.bytes[from] += bytes
	}
}

// turn times the proposals and commits of a leader's turn.
func (m *meter) turn(s *server, records []zab.Record) {
	if m == nil || !s.peer.Leads() {
		return
	}
	for i := range records {
		if records[i].Kind == zab.RecordTxn {
			m.proposed = append(m.proposed, proposal{records[i].Zxid, s.w.now})
		}
	}
	z := s.peer.Zab()
	m.proposed = slices.DeleteFunc(m.proposed, func(p proposal) bool {
		if p.zxid <= z.Committed() && p.zxid.Epoch() == z.Epoch() {
			m.commits = append(m.commits, s.w.now-p.at)
		}
		return p.zxid <= z.Committed()
	})
}

// record stores a figure, replacing an earlier one of the same name.
func (p *scenario) record(name string, value float64) {
	p.metrics = append(slices.DeleteFunc(p.metrics, func(m Metric) bool { return m.Name == name }), Metric{name, value})
}

// ratio returns a/b, or NaN if b is 0.
func ratio(a, b int64) float64 {
	if b == 0 {
		return math.NaN()
	}
	return float64(a) / float64(b)
}

func meanMs(us []int64) float64 {
	var sum int64
	for _, sample := range us {
		sum += sample
	}
	return ratio(sum, 1000*int64(len(us)))
}

// latencies records and prints the mean and the nearest-rank percentiles of some samples.
func (p *scenario) latencies(name string, us []int64) {
	slices.Sort(us)
	parts := []string{fmt.Sprintf("mean %.2f", meanMs(us))}
	p.record(name+"_mean_ms", meanMs(us))
	for _, percent := range []int{50, 90, 99} {
		ms := math.NaN()
		if len(us) > 0 {
			ms = float64(us[(len(us)*percent+99)/100-1]) / 1000
		}
		p.record(fmt.Sprintf("%s_p%d_ms", name, percent), ms)
		parts = append(parts, fmt.Sprintf("p%d %.2f", percent, ms))
	}
	if len(us) > 0 {
		p.printf("%s latency in ms: %s", name, strings.Join(parts, ", "))
	}
}

// printTotals prints how many writes or reads ended in a period.
func (p *scenario) printTotals(name string, s *samples, us int64) {
	done := int64(len(s.all()))
	p.printf("%d %ss completed, %.0f per second, and %d failed", done, name, ratio(done*1e6, us), s.failed)
}

// recordSamples records the figures of a period's writes or reads, and prints their latencies.
func (p *scenario) recordSamples(name string, s *samples, us int64) {
	all := s.all()
	p.latencies(name, all)
	for _, r := range p.regions {
		var local []int64
		for _, server := range r.servers {
			local = append(local, s.us[server.id]...)
		}
		p.record(name+"_mean_ms_"+r.name, meanMs(local))
		if local != nil {
			p.printf("%s latency in %s: mean %.2f ms", name, r.name, meanMs(local))
		}
	}
	p.record(name+"s_per_s", ratio(int64(len(all))*1e6, us))
	p.record(name+"s_failed", float64(s.failed))
}

// measure lets time pass and reports what completed meanwhile.
func (p *scenario) measure(c *command) error {
	w := p.w
	m := p.meter()
	us := c.micros("TIME")
	if us == 0 {
		return errors.New("the duration must be positive")
	}
	if err := p.checkLatencies(); err != nil {
		return err
	}
	w.until(w.now + us)

	p.printTotals("write", &m.writes, us)
	p.latencies("commit", m.commits)
	p.recordSamples("write", &m.writes, us)
	if p.loadReads {
		p.printTotals("read", &m.reads, us)
		p.recordSamples("read", &m.reads, us)
	}

	p.record("leader_mbit_per_s", ratio(8*int64(m.bytes[w.leader()]), us))
	var total int64
	var counts []string
	for _, kind := range slices.Sorted(maps.Keys(m.messages)) {
		total += int64(m.messages[kind])
		counts = append(counts, fmt.Sprintf("%d %s", m.messages[kind], kind))
	}
	p.record("messages", float64(total))
	p.record("messages_per_write", ratio(total, int64(len(m.writes.all()))))
	for _, kind := range []zab.Kind{zab.Proposal, zab.Ack, zab.Commit, zab.Inform, zab.Requests, zab.Ping} {
		p.record("messages_"+strings.ToLower(kind.String()), float64(m.messages[kind.String()]))
	}
	p.printf("%d messages: %s", total, strings.Join(counts, ", "))
	return nil
}

// failover kills or isolates the leader, and times how long it takes until another one serves.
func (p *scenario) failover(c *command) (err error) {
	w := p.w
	old := p.w.leader()
	begin := p.w.now
	if old == nil {
		return errors.New("there is no leader now")
	}
	err = p.checkLatencies()
	if err != nil {
		return err
	}
	if c.has("isolate") {
		err = p.isolate(old)
	} else {
		err = p.crash(&command{servers: []*server{old}})
	}
	replaced := func() bool { l := w.leader(); return l != nil && l != old }
	p.within(failoverUs, replaced)
	if !replaced() {
		p.record("failover_ms", math.NaN())
		p.printf("no server has replaced %s after %d s", zabtest.Name(old.id), failoverUs/1_000_000)
		return err
	}
	p.record("failover_ms", ratio(w.now-begin, 1000))
	p.printf("%s replaces %s after %.2f ms", zabtest.Name(w.leader().id), zabtest.Name(old.id), ratio(w.now-begin, 1000))
	return err
}

// failoverUs is how long the failover statement waits for a new leader.
const failoverUs = 30_000_000
