package zabtest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"quoll/internal/study/deep"
	"quoll/zab"
)

// Limits of a Space.
const (
	maxServers = 7
	MaxBound   = 15 // of each budget in Bounds

	maxScriptTxns = 100
)

// Bounds limits how often each event may occur in one run. Deliveries, fsyncs, ticks in which no
// timeout expires, and following any leader are unlimited.
type Bounds struct {
	Elections int // any server that may lead wins an election (R24)
	Writes    int
	Crashes   int // a server restarts with any prefix of its unsynced records
	Timeouts  int // one end gives up a link, or a leader its role
	LostDisks int // a server restarts with an empty disk, unless the lost voters would be a quorum
	Snapshots int // a server takes a snapshot and purges its log
	Syncs     int // a client calls sync

	Reconfig string // a leader may change the voters to these, such as "ABD", once
	Copy     string // this server's disk may be copied once, and the copy started if a quorum is informed
	Silent   bool   // a server knows that it has lost its disk, as after a quarantine
	Early    bool   // a server may connect to a winner that does not know of its election yet
	// Forwarded lets a write also be one that any follower may commit first (zab.LeaderAck).
	Forwarded bool
}

// Event identifies a transition among those of one state.
type Event uint16

// Transition is one step from a state. It is valid only during the call that receives it.
type Transition struct {
	Event  Event
	Next   []byte  // the resulting state; equal states have equal bytes
	Broken *Broken // the guarantee that the step violates, if any
	// Fresh is true if no earlier transition gave a server this input in this local state.
	Fresh bool
	// Commits is true if a leader has now committed all writes and no voter is recovering.
	Commits bool
	// Wrote is true if the step is the first of its run to apply a write from after the script.
	Wrote bool
}

// Space is the graph of all runs that continue a script within some Bounds. Servers that the script
// leaves down stay down, and cut links stay cut.
//
// Each distinct host state, message and queue is stored once and numbered, and the effect of each
// input on each host state is cached. A global state is thus a short list of numbers, and few
// transitions execute a Peer.
type Space struct {
	bounds  Bounds
	setup   *setup
	n       int // servers, with the twin
	twin    int // its index, or -1
	twinID  zab.ServerID
	cut     [maxServers][maxServers]bool
	initial []byte
	script  map[zab.Zxid]bool // the transactions that the script proposed

	hosts     deep.Table[host]
	summaries []summary // parallel to hosts
	steps     map[uint64]*localStep
	frames    deep.Table[frame]
	queues    queues
	outcomes  deep.Table[outcome]
	observed  map[observation]observationResult

	// What the transitions so far have used of the bounds; see Used.
	mostSpent [budgeted]int
	usedEarly bool
	usedCopy  bool

	// The transition being built.
	from, to   globalState
	transition Transition
	visit      func(*Transition)
}

// globalState indexes servers from 0.
type globalState struct {
	hosts [maxServers]uint32
	// inbox[i][j] is the end that i has of its link to j. A Peer keeps at most one per server.
	inbox   [maxServers][maxServers]queue
	outcome uint32
	budgets uint32 // four bits for each budgeted action
}

// NewSpace returns the runs that continue from the present state of s.
func NewSpace(s *Script, b Bounds) (*Space, error) {
	e := s.env
	switch {
	case e == nil || !slices.ContainsFunc(e.servers, func(s *Server) bool { return s.Peer != nil }):
		return nil, errors.New("no server is running at the end of the script: add a line such as `establish A B C`")
	case len(e.servers) > maxServers:
		return nil, fmt.Errorf("the ensemble has %d servers; a search supports at most %d", len(e.servers), maxServers)
	case len(e.checker.txns) > maxScriptTxns:
		return nil, fmt.Errorf("the script has more than %d transactions, which is too many to search", maxScriptTxns)
	case b.Reconfig != "":
		if err := e.setup.checkVoters(b.Reconfig); err != nil {
			return nil, err
		}
	}
	shared := sharedByHosts
	sp := &Space{
		bounds: b, setup: e.setup, n: len(e.servers), twin: -1, queues: newQueues(),
		hosts: deep.Table[host]{Shared: shared}, outcomes: deep.Table[outcome]{Shared: shared},
		steps: map[uint64]*localStep{}, observed: map[observation]observationResult{},
	}
	sp.frames.Intern(&frame{}) // reserves the number of endOfStream
	sp.script = map[zab.Zxid]bool{}
	for z := range e.checker.txns {
		sp.script[z] = true
	}
	if err := sp.addTwin(s); err != nil {
		return nil, err
	}
	g := sp.capture(e)
	for a, n := range b.budgets() {
		if n < 0 || n > MaxBound {
			return nil, fmt.Errorf("a bound must be between 0 and %d, not %d", MaxBound, n)
		}
		g.budgets |= uint32(n) << (4 * a)
	}
	sp.initial = sp.encode(nil, &g)
	return sp, nil
}

// capture converts the state of an Env.
func (sp *Space) capture(e *Env) (g globalState) {
	if sp.n > len(e.servers) {
		g.hosts[sp.twin] = sp.internHost(&host{id: sp.twinID, setup: e.setup, isTwin: true})
	}
	for i, s := range e.servers {
		h := deep.Copy(&s.host, sp.hosts.Shared)
		for k := range h.held {
			h.held[k].env.Link = zab.LinkID(e.peerOf(h.held[k].env.Link))
		}
		g.hosts[i] = sp.internHost(h)
		for j, other := range e.servers {
			sp.cut[i][j] = e.IsCut(s, other)
		}
		if sp.twin >= 0 {
			sp.cut[i][sp.twin] = e.IsCut(s, e.servers[sp.twinID-1])
			sp.cut[sp.twin][i] = sp.cut[i][sp.twin]
		}
	}
	for _, l := range e.links {
		for i, end := range l.ends {
			if !end.open {
				continue
			}
			q := emptyQueue
			for _, f := range end.inbox {
				q = sp.queues.push(q, sp.frames.Intern(&f.frame))
			}
			if end.eof {
				q = sp.queues.push(q, endOfStream)
			}
			g.inbox[slices.Index(e.servers, end.server)][slices.Index(e.servers, l.ends[1-i].server)] = q
		}
	}
	g.outcome = sp.outcomes.Intern(outcomeOf(e.checker))
	return g
}

// Initial returns the state at the end of the script.
func (sp *Space) Initial() []byte { return sp.initial }

// Used returns the smallest bounds that allow every transition that Expand has visited. After a
// complete search, they show which of the Space's own bounds no run has reached.
func (sp *Space) Used() Bounds {
	n := &sp.mostSpent
	used := Bounds{
		Elections: n[doLead], Writes: n[doWrite], Crashes: n[doCrash], Timeouts: n[doTimeout],
		LostDisks: n[doWipe], Snapshots: n[doSnapshot], Syncs: n[doBarrier],

		Silent:    sp.bounds.Silent && n[doWipe] > 0,
		Early:     sp.usedEarly,
		Forwarded: sp.bounds.Forwarded && n[doWrite] > 0,
	}
	if n[doReconfig] > 0 {
		used.Reconfig = sp.bounds.Reconfig
	}
	if sp.usedCopy {
		used.Copy = sp.bounds.Copy
	}
	return used
}

func (sp *Space) encode(b []byte, g *globalState) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(g.budgets)), uint64(g.outcome))
	for i := range sp.n {
		b = binary.AppendUvarint(b, uint64(g.hosts[i]))
		for _, q := range g.inbox[i][:sp.n] {
			b = binary.AppendUvarint(b, uint64(q))
		}
	}
	return b
}

func (sp *Space) decode(b []byte, g *globalState) {
	next := func() uint32 {
		v, n := binary.Uvarint(b)
		b = b[n:]
		return uint32(v)
	}
	g.budgets, g.outcome = next(), next()
	for i := range sp.n {
		g.hosts[i] = next()
		for j := range sp.n {
			g.inbox[i][j] = queue(next())
		}
	}
}

// queue is the number of a sequence of frames.
type queue uint32

const (
	noLink queue = iota
	emptyQueue
)

// endOfStream is the last frame on a link whose other end is closed.
const endOfStream = 0

type queues struct {
	all    []queueEntry
	pushed map[uint64]queue
}

type queueEntry struct {
	first  uint32
	rest   queue
	closed bool // the other end is closed
}

func newQueues() queues {
	return queues{all: []queueEntry{noLink: {closed: true}, emptyQueue: {}}, pushed: map[uint64]queue{}}
}

func (qs *queues) push(q queue, f uint32) queue {
	key := uint64(q)<<32 | uint64(f)
	longer, ok := qs.pushed[key]
	if !ok {
		entry := queueEntry{first: f, rest: emptyQueue, closed: f == endOfStream}
		if q != emptyQueue {
			entry.first, entry.rest = qs.all[q].first, qs.push(qs.all[q].rest, f)
		}
		longer = queue(len(qs.all))
		qs.all, qs.pushed[key] = append(qs.all, entry), longer
	}
	return longer
}
