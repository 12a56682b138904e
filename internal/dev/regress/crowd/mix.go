//go:build linux

// Package crowd generates loads of thousands of sessions, and plays them over the raw protocol, which
// costs far less than a client library does.
package crowd

import (
	"math"
	"math/rand/v2"
	"time"
)

// Limit is the memory limit of a server for which Generate sizes its mixes.
const Limit = 256 << 20

// job is what the clients of a group do, all at the same time.
type job string

const (
	jobIdle      job = "idle"
	jobData      job = "getData"     // of size bytes; a client reads two values
	jobChildren  job = "getChildren" // of size bytes of names
	jobMultiRead job = "multiRead"   // of size bytes in all
	jobWrite     job = "setData"     // of size bytes
	jobWatch     job = "watches"     // on size bytes of paths, which no other client watches
	jobEvents    job = "events"      // size bytes of them, for a recursive watch
	jobCount     job = "getAllChildrenNumber"
)

// group is a number of clients that behave alike.
type group struct {
	job     job
	clients int
	size    int
	more    int           // writes that each client sends after the first, without waiting
	pause   time.Duration // before a third of them begin to read
	link    int           // bytes per second that they can read together; 0 is unlimited
	tls     bool
}

// Mix is a load on one server.
type Mix struct {
	groups   []group
	fill     float64 // the data, as a fraction of the budget
	failover string  // the role of a server that is killed with half of the clients, or ""
}

// Generate returns the mix for a seed. Sizes are spread evenly over their orders of magnitude, so
// that some mixes fit easily and others need several times the limit.
func Generate(seed uint64) (m Mix) {
	random := rand.New(rand.NewPCG(seed, 64))
	between := func(low, high int) int {
		return int(float64(low) * math.Pow(float64(high)/float64(low), random.Float64()))
	}
	m.fill = []float64{0, 0, 0.4, 1}[random.IntN(4)]
	m.failover = []string{"", "", "follower", "leader"}[random.IntN(4)]
	jobs := []job{jobIdle, jobData, jobChildren, jobMultiRead, jobWrite, jobWatch, jobEvents, jobCount}
	for _, i := range random.Perm(len(jobs))[:2+random.IntN(3)] {
		g, total := group{job: jobs[i], tls: random.IntN(4) == 0}, between(16<<20, 400<<20)
		switch g.job {
		case jobIdle:
			g.clients = between(500, 6000)
		case jobCount:
			g.clients = between(10, 200)
		case jobData, jobWrite:
			g.size = between(20_000, 900_000)
		case jobChildren, jobMultiRead:
			g.size = between(100_000, 20<<20)
		case jobWatch:
			g.size = between(20_000, 30<<20)
		case jobEvents:
			g.size = min(total, 250<<20)
			total *= between(1, 8)
		}
		if g.size > 0 {
			g.clients = min(max(total/g.size, 1), 2500)
		}
		if random.IntN(2) == 0 {
			g.pause = time.Duration(between(500, 4000)) * time.Millisecond
		}
		if random.IntN(3) == 0 {
			g.link = max(total/between(2, 6), 1<<20)
		}
		m.groups = append(m.groups, g)
	}
	for i := range m.groups {
		if g := &m.groups[i]; g.job == jobWrite {
			g.more = random.IntN(3)
		}
	}
	return m
}

// WithIdle returns the mix with n more sessions that only ping.
func (m Mix) WithIdle(n int) Mix {
	m.groups = append([]group{{job: jobIdle, clients: n}}, m.groups...)
	return m
}
