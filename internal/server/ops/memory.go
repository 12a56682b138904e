package ops

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"quoll/config"
	"quoll/internal/human"
	"quoll/internal/memory"
	"quoll/replica"
	"quoll/transport/metrics"
	"quoll/tree"
	"quoll/zab"
)

const memoryRepeat = time.Minute

// MemoryMeter reports on the data budget and the limit on watches, in the log and the metrics.
type MemoryMeter struct {
	limit      memory.Limit
	configured int64 // Config.DataBudget
	logger     *slog.Logger
	largest    func() string // names the client that holds the most memory; may be nil

	budget                          atomic.Int64
	undersized                      atomic.Int64 // 1 if the budget is too large for this server
	writesRejected, watchesRejected atomic.Int64
	setter                          atomic.Int64 // the server whose limit sets the budget, or 0
	ignored                         atomic.Pointer[[]zab.ServerID]

	// Only the event loop uses the following fields.
	logged  struct{ writes, watches int64 }           // the counters at their last warning
	quiet   struct{ near, writes, watches time.Time } // until when each warning is not repeated
	watcher string                                    // the last client with a rejected watch since the last warning
}

// Init prepares m for a server with this configuration.
func (m *MemoryMeter) Init(c *config.Config, logger *slog.Logger) {
	m.limit = memory.Limit(c.MemoryLimit)
	m.configured = c.DataBudget
	m.logger = logger
	m.ignored.Store(new([]zab.ServerID))
}

// CountRejectedWatches records n more rejected watches and, if its address is valid, the client
// that requested the last one. Only the event loop calls it.
func (m *MemoryMeter) CountRejectedWatches(n int64, client netip.AddrPort) {
	m.watchesRejected.Add(n)
	if client.IsValid() {
		m.watcher = client.String()
	}
}

// Tick updates the metrics and logs what is due. Only the event loop calls it.
func (m *MemoryMeter) Tick(now time.Time, p *replica.Replica) {
	m.writesRejected.Add(p.OverBudget())
	if p.Assured() {
		m.observe(now, p.Budget(), p.Tree().Footprint(), p.Zab().Role() == zab.Observing)
		m.observeVoters(p.Budget(), p.IgnoredVoters())
	}
}

// observeVoters publishes whose memory limits the budget follows and ignores.
func (m *MemoryMeter) observeVoters(b replica.DataBudget, ignored []zab.ServerID) {
	if b.Bytes != b.Capacity {
		b.Smallest = 0
	}
	m.setter.Store(int64(b.Smallest))
	if slices.Equal(*m.ignored.Load(), ignored) {
		return
	}
	m.ignored.Store(new(ignored))
	for _, id := range ignored {
		m.logger.Warn("a voter's memory limit is too small for the existing data, so the data budget ignores it and it can run out of memory: "+
			"raise its limit", "voter", id, "budget", human.Bytes(b.Bytes), "smallest", b.Smallest)
	}
}

func (m *MemoryMeter) observe(now time.Time, b replica.DataBudget, used int64, observer bool) {
	before := m.budget.Swap(b.Bytes)
	if before != b.Bytes {
		m.logBudget(b)
	}
	if !m.tooSmall(b.Bytes, observer) {
		m.undersized.Store(0)
	} else if m.undersized.Load() == 0 {
		m.undersized.Store(1)
		m.logger.Warn("this server's memory limit is too small for the ensemble's data budget, so it can run out of memory: "+
			"raise its limit, or lower the budget with quoll.dataBudget on the voters", "limit", human.Bytes(int64(m.limit)), "fits", human.Bytes(m.limit.Capacity()))
	}

	next := now.Add(memoryRepeat)
	const remedy = ": delete znodes that no application needs, or raise the memory limit or quoll.dataBudget"
	if n := m.writesRejected.Load(); n > m.logged.writes && !now.Before(m.quiet.writes) {
		m.quiet.writes = next
		m.logger.Warn("the data budget is full, so writes that add data fail with QuotaExceeded"+remedy,
			"used", human.Bytes(used), "budget", human.Bytes(b.Bytes), "rejected", n-m.logged.writes)
		m.logged.writes, m.quiet.near = n, m.quiet.writes
	}

	if b.Bytes > 0 && float64(used) >= memory.NearBudget*float64(b.Bytes) && !now.Before(m.quiet.near) {
		m.quiet.near = next
		m.logger.Warn("the data is near or above its budget"+remedy, "used", human.Bytes(used), "budget", human.Bytes(b.Bytes))
	}

	if n := m.watchesRejected.Load(); n > m.logged.watches && !now.Before(m.quiet.watches) {
		m.quiet.watches = next
		attrs := []any{"client", cmp.Or(m.watcher, "disconnected"), "rejected", n - m.logged.watches}
		if m.configured > 0 {
			attrs = append(attrs, "limit", human.Bytes(m.limit.Watches(m.configured)))
		}
		if m.largest != nil {
			attrs = append(attrs, "largest", m.largest())
		}
		m.logger.Warn("a client has too many watches, alone or with all others, so further ones fail with QuotaExceeded: "+
			"use a persistent recursive watch instead, or raise the memory limit or quoll.dataBudget", attrs...)
		m.logged.watches, m.watcher = n, ""
	}
}

func (m *MemoryMeter) logBudget(b replica.DataBudget) {
	switch b.Bytes {
	case 0:
		m.logger.Info("no data budget")
	case b.Capacity:
		m.logger.Info("data budget derived from the smallest memory limit", "budget", human.Bytes(b.Bytes), "smallest", b.Smallest)
	default:
		m.logger.Info("data budget set by the leader's quoll.dataBudget", "budget", human.Bytes(b.Bytes))
	}
}

// tooSmall reports whether the tree may outgrow this server. A derived budget ignores observers. A
// configured one is the operator's choice, unless two trees of that size cannot fit.
func (m *MemoryMeter) tooSmall(budget int64, observer bool) bool {
	switch {
	case m.limit == 0 || m.configured < 0:
		return false
	case observer && (budget == 0 || m.configured == 0):
		return budget == 0 || budget > m.limit.Capacity()
	default:
		return m.limit.TooSmallFor(budget)
	}
}

func (s *Service) memoryMetrics() []metrics.Metric {
	var used int64
	s.loop.ReadTree(func(t *tree.Tree) { used = t.Footprint() })
	m := &s.meter.Memory
	uses := metrics.NewLabelled("quoll_memory_used_bytes", "Memory charged to the server's pool, by use.", "use")
	for u := range memory.Uses {
		uses.Set(u.String(), float64(s.clients.Pool().Used(u)))
	}
	voters := metrics.NewLabelled("quoll_data_budget_voter",
		"1 for the voter whose memory limit sets the data budget; on the leader, 0 for one whose limit is ignored.", "server")
	if id := zab.ServerID(m.setter.Load()); id != 0 {
		voters.Set(id.String(), 1)
	}
	for _, id := range *m.ignored.Load() {
		voters.Set(id.String(), 0)
	}
	held, spare := s.clients.Takeover()
	return []metrics.Metric{
		uses, voters,
		metrics.NewGauge("quoll_client_state_bytes", "Memory of this server's client connections and their watches.", held.Bytes),
		metrics.NewGauge("quoll_client_room_bytes", "Memory that is free for the clients of another server; very large without a limit.", spare.Bytes),
		metrics.NewGauge("quoll_client_room_connections", "Further connections that maxCnxns and the file descriptor limit allow.", spare.Connections),
		metrics.NewGauge("quoll_data_bytes", "Estimated memory of the znodes, which counts against the data budget.", used),
		metrics.NewGauge("quoll_data_budget_bytes", "The data budget that the leader enforces; 0 if there is none.", m.budget.Load()),
		metrics.NewGauge("quoll_memory_limit_bytes", "This server's memory limit; 0 if there is none.", int64(m.limit)),
		metrics.NewGauge("quoll_memory_too_small", "1 if the data budget allows a larger tree than this server can hold.", m.undersized.Load()),
	}
}
