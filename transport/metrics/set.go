package metrics

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Stage is one part of a write's latency, measured on the server that the client is connected to.
type Stage int

// The stages, in order. Together they span from the arrival of the request until the client's
// socket has accepted the response.
const (
	Queue  Stage = iota // until the txn is submitted to the local disk, via the leader
	Fsync               // until the txn is on this disk
	Quorum              // until it is known that a quorum has the txn on disk
	Apply               // until the txn has changed the tree and the response is built
	Reply               // until the client's socket has accepted the response

	Stages
)

var stageNames = [Stages]string{"queue", "fsync", "quorum", "apply", "reply"}

// String returns the value of the label stage.
func (s Stage) String() string { return stageNames[s] }

// Change is the type of a watch event.
type Change int

// The watch event types.
const (
	Created Change = iota
	Deleted
	DataChanged
	ChildrenChanged

	Changes
)

// Set holds the counters and histograms of one server. Durations are in microseconds. Clock must be
// set before use.
type Set struct {
	Clock func() time.Time

	Stages     [Stages]Histogram // of writes of this server's clients
	Reads      Histogram         // from the arrival of a read until its response is built
	Updates    Histogram         // the same for writes
	Acked      Histogram         // on the leader: from the proposal of a txn until a quorum has it
	Propagated Histogram         // from the leader's proposal, by its clock, until this server has applied the txn

	Fsyncs       Histogram // of the log
	FsyncRecords Histogram // records in one fsync
	Snapshots    Histogram // time to write a snapshot
	Restores     Histogram // duration of a restore command
	Loading      Histogram // time to load the data at startup
	Elections    Histogram
	Unavailable  Histogram // time without service

	// Time from the end of an election until a follower or observer is synchronized.
	Synced, ObserverSynced Histogram

	Watches       [Changes]Histogram // events that one txn has triggered
	ResponseSizes Sizes              // response sizes in bytes

	BytesReceived, ResponseBytes, WatchBytes atomic.Int64
	ConnectRequests, Revalidations           atomic.Int64
	Dropped                                  atomic.Int64 // closed connections
	LargeRequests                            atomic.Int64 // above jute.maxbuffer
	Handshakes                               atomic.Int64 // failed TLS handshakes
	ServerLogins, RefusedServers             atomic.Int64 // inbound peers that passed or failed authentication
	Silent                                   atomic.Int64 // connections closed for sending no request
	Replays, ReplaysTooOld, ReplaysLost      atomic.Int64 // requests to resume persistent watches, by outcome
	Waits                                    atomic.Int64 // requests delayed by backpressure
	Proposals, Commits                       atomic.Int64 // on the leader
	LearnedProposals, LearnedCommits         atomic.Int64 // on followers and observers
	Diffs, Snaps                             atomic.Int64 // learners that got txns, or a whole snapshot
	Expired                                  atomic.Int64 // sessions
	SnapshotErrors, SlowFsyncs               atomic.Int64
	BadChecksums, Repairs, ScrubErrors       atomic.Int64 // files found corrupt; completed repairs; I/O errors of checks
	SnapshotsTooSoon                         atomic.Int64
	RestoreErrors, RestoresTooSoon           atomic.Int64
	Lookings                                 atomic.Int64 // how often this server began to look for a leader

	Ops     [256]atomic.Int64 // requests by operation
	OpNames map[uint8]string  // several operations may have the same name

	Slow SlowLog

	Causes   ByName // of elections
	Subtrees Subtrees

	mu     sync.Mutex // guards recent
	recent [2]map[*Histogram]*distribution
}

// ByName counts events by name. The server chooses the names, so there are few.
type ByName struct {
	mu     sync.Mutex
	names  []string
	counts []int64
}

// Add increments the count for name.
func (b *ByName) Add(name string) { b.add(name, 1) }

// Load returns the count for name.
func (b *ByName) Load(name string) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.Index(b.names, name); i >= 0 {
		return b.counts[i]
	}
	return 0
}

// Declare registers names with a count of 0, because Prometheus does not see an increase in a
// counter that first appears with the value 1.
func (b *ByName) Declare(names ...string) {
	for _, name := range names {
		b.add(name, 0)
	}
}

func (b *ByName) add(name string, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.names {
		if b.names[i] == name {
			b.counts[i] += n
			return
		}
	}
	b.names, b.counts = append(b.names, name), append(b.counts, n)
}

func (b *ByName) samples() (all []Sample) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.names {
		all = append(all, Sample{Label: b.names[i], Value: float64(b.counts[i])})
	}
	return all
}

// Minute advances the quantile window. Call it once a minute, so that the window spans one to two
// minutes.
func (s *Set) Minute() {
	now := map[*Histogram]*distribution{}
	for _, m := range s.summaries() {
		now[m.histogram] = m.histogram.read()
	}
	for _, h := range s.timed() {
		now[h.histogram] = h.histogram.read()
	}
	s.Subtrees.forget()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recent[0], s.recent[1] = s.recent[1], now
}

// The exported quantiles cover those of all ZooKeeper versions.
var (
	medianOnly = []float64{0.5}
	detailed   = []float64{0.5, 0.9, 0.95, 0.99, 0.999}
)

// spread reads h.
func (s *Set) spread(h *Histogram, quantiles []float64) (*Spread, *distribution) {
	s.mu.Lock()
	earlier := s.recent[0][h]
	s.mu.Unlock()
	d := h.read()
	recent := d.since(earlier)
	out := &Spread{Count: d.count, Sum: d.sum, Least: d.least(), Most: d.most, Idle: recent.count == 0}
	for _, q := range quantiles {
		out.Quantiles = append(out.Quantiles, Quantile{q, min(recent.quantile(q), d.most)})
	}
	return out, d
}
