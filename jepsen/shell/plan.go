package shell

import (
	"math/rand/v2"
	"slices"

	"quoll/jepsen/workload"
)

// Plan determines a run, except for goroutine scheduling. Draw generates it from a seed; a shrunk
// plan can be saved as JSON.
type Plan struct {
	Seed      uint64 // for all random choices during the run
	Voters    int
	Observers int

	Workload  string
	Clients   int
	Absent    int // clients that go idle for longer than their session timeout
	Pipeline  int
	ForMs     int // how long clients send new requests
	SessionMs int
	Varied    bool // clients reconnect with a different timeout
	Manners   Manners
	Local     bool // read-only sessions are local
	TLS       bool // between the servers
	Relays    bool // followers feed the observers
	Mixed     bool // every other process runs with quoll.commitAtFollower=false

	QueueBytes   int   // as transport.TinyQueue
	SnapCount    int   // as Config.SnapCount
	SegmentBytes int64 // approximate size of a log segment
	LagUs        int   // maximum latency between servers
	DistanceUs   int   // added to that latency, always
	SyncUs       int   // maximum latency of a log fsync
	Processors   int   // GOMAXPROCS, and so the number of writers per server
	Acts         []Act
	// Lasting names a fault for each of the voters with the highest IDs. After the acts, the other
	// voters must serve while these faults stay in place.
	Lasting []string
}

// Manners are the probabilities, in percent, that a client connection misbehaves.
type Manners struct {
	Slow   int // it reads late and in small pieces
	HangUp int // it closes after a request without waiting for the response
	Linger int // it stays open after its client has moved to another server
}

// Act is one fault.
type Act struct {
	AtMs   int
	Kind   string // the name of a fault
	Server int    // an index, or Leader
	Other  int    // another server
	ForMs  int
	N      int // a number of bytes, or another parameter of the fault
}

// leader is the Server of an Act that selects whichever server is leading at that time.
const leader = -1

// Draw generates the plan for a seed.
func Draw(seed uint64) Plan {
	r := rand.New(rand.NewPCG(seed, 0x5e11))
	p := Plan{
		Seed: seed, Voters: pick(r, 1, 3, 3, 3, 3, 5), Workload: pick(r, workloads...),
		Clients: 2 + r.IntN(8), Pipeline: pick(r, 1, 4, 16, 64), ForMs: 2000 + r.IntN(6000), SessionMs: 1000 + r.IntN(8000),
		Varied: r.IntN(2) == 0, SnapCount: pick(r, 0, 10, 40, 200), SegmentBytes: pick[int64](r, 4<<10, 16<<10, 256<<10),
	}
	if p.Voters == 3 {
		p.Observers = r.IntN(2)
	}
	if p.Workload == workload.Bulk {
		p.SegmentBytes = 1 << 20
	}
	if r.IntN(25) == 0 {
		p.Clients = 200
		p.ForMs = 1000
		p.Workload = pick(r, "register", "mixed", "watch")
	}
	if workload.Mortal(p.Workload) {
		p.Absent = r.IntN(1 + p.Clients/2)
	}
	if r.IntN(2) == 0 {
		p.Manners = Manners{Slow: r.IntN(50), HangUp: r.IntN(50), Linger: r.IntN(80)}
	}
	if r.IntN(2) == 0 {
		p.LagUs = r.IntN(5000)
	}
	p.Processors = 1 + r.IntN(3)
	// Swarm testing: each run enables only some kinds of fault.
	enabled := slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return k.name == plannedStop })
	r.Shuffle(len(enabled), func(i, j int) { enabled[i], enabled[j] = enabled[j], enabled[i] })
	enabled = enabled[:1+r.IntN(4)]
	for range r.IntN(8) {
		a := Act{
			AtMs: r.IntN(p.ForMs), Kind: pick(r, enabled...).name, Server: r.IntN(p.servers()), Other: r.IntN(p.servers()),
			ForMs: r.IntN(3000), N: r.IntN(10_000),
		}
		if r.IntN(3) == 0 {
			a.Server = leader
		}
		p.Acts = append(p.Acts, a)
	}
	if r.IntN(2) == 0 {
		p.SyncUs = r.IntN(10_000)
	}
	if r.IntN(10) == 0 { // tests that acknowledged writes are on a quorum of disks
		p.Voters, p.SyncUs = 3, 10_000+r.IntN(20_000)
		for range 3 {
			p.Acts = append(p.Acts, Act{AtMs: r.IntN(p.ForMs), Kind: "leader comes last", Server: leader, ForMs: r.IntN(1500), N: r.IntN(10_000)})
		}
	}
	p.Local = r.IntN(4) == 0
	p.Relays = p.Observers > 0 && r.IntN(2) == 0
	p.TLS = r.IntN(4) == 0
	if r.IntN(2) == 0 {
		p.Lasting = chooseLasting(r, p.Voters)
	}
	if r.IntN(2) == 0 {
		p.DistanceUs, p.Mixed = 300+r.IntN(700), r.IntN(3) == 0
	}
	if r.IntN(2) == 0 {
		p.Acts = append(p.Acts, drawStops(r, &p)...)
	}
	if r.IntN(2) == 0 {
		p.QueueBytes = pick(r, 1, 500, 5000)
	}
	slices.SortStableFunc(p.Acts, func(a, b Act) int { return a.AtMs - b.AtMs })
	return p
}

// workloads are picked at random; those that find more bugs are listed more often.
var workloads = slices.Concat(workload.Simulated(), []string{workload.Bulk, "mixed", "mixed", "watch", "ephemeral"})

func (p *Plan) servers() int { return p.Voters + p.Observers }

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }
