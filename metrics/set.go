package metrics

import (
	"sync"
	"sync/atomic"
	"time"
)

// Stage is a part of the time that a write takes, measured on the server that the client is connected to.
type Stage int

// The stages, in their order. Together they are the time from the arrival of the request until the client's socket has
// taken the answer.
const (
	Queue  Stage = iota // until this server's disk is given the txn: on a follower, to the leader and back
	Fsync               // until the txn is on this disk
	Quorum              // until it is known that a quorum has the txn on disk
	Apply               // until the txn has changed the tree and the answer is made
	Reply               // until the client's socket has taken the answer

	Stages
)

var stageNames = [Stages]string{"queue", "fsync", "quorum", "apply", "reply"}

// String returns the value of the label stage.
func (s Stage) String() string { return stageNames[s] }

// Change is what a watch event tells of.
type Change int

// The changes of a znode.
const (
	Created Change = iota
	Deleted
	DataChanged
	ChildrenChanged

	Changes
)

// Set has the counters and histograms of one server. Durations are in microseconds. It is ready when it has its clock.
type Set struct {
	Clock func() time.Time

	Stages     [Stages]Histogram // of writes of this server's clients
	Reads      Histogram         // from the arrival of a read until its answer is made
	Updates    Histogram         // the same of writes
	Acked      Histogram         // on the leader: from the proposal of a txn until a quorum has it
	Propagated Histogram         // from the leader's proposal, by its clock, until this server has applied the txn

	Fsyncs       Histogram // of the log
	FsyncRecords Histogram // records in one fsync
	Snapshots    Histogram // duration of writing one
	Restores     Histogram // duration of one that an operator asked for
	Loading      Histogram // of the data at the start
	Elections    Histogram
	Unavailable  Histogram // time without service

	// Time from the end of an election until a follower or observer has the leader's history.
	Synced, ObserverSynced Histogram

	Watches [Changes]Histogram // events that one txn has triggered
	Answers Sizes              // bytes of answers to clients

	BytesReceived, ResponseBytes, WatchBytes atomic.Int64
	ConnectRequests, Revalidations           atomic.Int64
	Dropped                                  atomic.Int64 // connections that have ended
	LargeRequests                            atomic.Int64 // above jute.maxbuffer
	Handshakes                               atomic.Int64 // of TLS that failed
	ServerLogins, RefusedServers             atomic.Int64 // servers that have connected and logged in, or should have
	Silent                                   atomic.Int64 // connections that were closed because no request came
	Waits                                    atomic.Int64 // requests that waited for memory
	Proposals, Commits                       atomic.Int64 // on the leader
	LearnedProposals, LearnedCommits         atomic.Int64 // on the others
	Diffs, Snaps                             atomic.Int64 // learners that got txns, or a whole snapshot
	Expired                                  atomic.Int64 // sessions
	SnapshotErrors, SlowFsyncs               atomic.Int64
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

// ByName counts things by a name. The names are few: the server chooses them.
type ByName struct {
	mu     sync.Mutex
	names  []string
	counts []int64
}

// Add counts a name once.
func (b *ByName) Add(name string) { b.add(name, 1) }

// Declare makes names known with a count of 0. Prometheus sees no increase in a counter that begins with 1.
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

// Minute moves the window of the quantiles. It is to be called once a minute, so the window is between one and two minutes
// long.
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

// The quantiles that are shown: those of all versions of ZooKeeper.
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
