package shell

import (
	"math/rand/v2"
	"slices"

	"quoll/jepsen/workload"
)

// Plan is all that decides a run but the schedule of goroutines. Draw makes it from a seed; a file may hold a smaller one.
type Plan struct {
	Seed      uint64 // of everything that is drawn while it runs
	Voters    int
	Observers int

	Workload  string
	Clients   int
	Absent    int // of the clients: they fall silent for longer than their session lasts
	Pipeline  int
	ForMs     int // how long clients ask for something new
	SessionMs int
	Varied    bool // a client that comes back asks for another timeout
	Manners   Manners
	Local     bool // sessions that only read are known to one server
	TLS       bool // between the servers
	Relays    bool // followers feed the observers

	SnapCount    int   // as Config.SnapCount
	SegmentBytes int64 // of the log, about
	LagUs        int   // the longest delay of what one server reads from another
	SyncUs       int   // the most that an fsync of the log takes
	Processors   int   // how many goroutines run at once; a server has as many writers
	Acts         []Act
}

// Manners are those of clients, as chances of a connection in percent.
type Manners struct {
	Slow   int // it reads late, and little at a time
	HangUp int // it ends behind a request, without waiting for the answer
	Linger int // it stays open when its client has gone on elsewhere
}

// Act is one fault.
type Act struct {
	AtMs   int
	Kind   string // of kinds
	Server int    // index; Leader: who leads then
	Other  int    // another server
	ForMs  int
	N      int // bytes, or what the kind says
}

// Leader as the Server of an Act is the server that leads at that time.
const Leader = -1

// Draw makes the plan of a seed.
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
		p.Clients, p.ForMs, p.Workload = 200, 1000, pick(r, "register", "mixed", "watch")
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
	drawn := slices.Clone(kinds) // each run has some kinds of fault only, so that runs differ in kind
	r.Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	drawn = drawn[:1+r.IntN(4)]
	for range r.IntN(8) {
		a := Act{
			AtMs: r.IntN(p.ForMs), Kind: pick(r, drawn...).name, Server: r.IntN(p.servers()), Other: r.IntN(p.servers()),
			ForMs: r.IntN(3000), N: r.IntN(10_000),
		}
		if r.IntN(3) == 0 {
			a.Server = Leader
		}
		p.Acts = append(p.Acts, a)
	}
	if r.IntN(2) == 0 {
		p.SyncUs = r.IntN(10_000)
	}
	if r.IntN(10) == 0 { // is what was acknowledged on the disks of a quorum?
		p.Voters, p.SyncUs = 3, 10_000+r.IntN(20_000)
		for range 3 {
			p.Acts = append(p.Acts, Act{AtMs: r.IntN(p.ForMs), Kind: "leader comes last", Server: Leader, ForMs: r.IntN(1500), N: r.IntN(10_000)})
		}
	}
	slices.SortStableFunc(p.Acts, func(a, b Act) int { return a.AtMs - b.AtMs })
	p.Local = r.IntN(4) == 0
	p.Relays = p.Observers > 0 && r.IntN(2) == 0
	p.TLS = r.IntN(4) == 0
	return p
}

// workloads are those that runs draw from; what finds more comes more often.
var workloads = slices.Concat(workload.Simulated(), []string{workload.Bulk, "mixed", "mixed", "watch", "ephemeral"})

func (p *Plan) servers() int { return p.Voters + p.Observers }

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }
