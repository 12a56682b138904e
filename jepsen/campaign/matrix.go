package campaign

import (
	"math/rand/v2"
	"time"

	"quoll/jepsen/workload"
)

// Matrix sizes.
const (
	Quick = "quick" // a few workloads under crashes, pauses, partitions and reconfiguration
	Full  = "full"  // every workload under every fault, until the time limit
)

// quick are the runs of the short matrix. Every second one has TLS between the servers.
var quick = []struct {
	workload string
	nemesis  []string
	servers  int // 0: as many as the user wants
}{
	{"register", []string{"kill-leader", "halves"}, 0},
	{"append", []string{"isolate-leader", "kill"}, 0},
	{"bank", []string{"pause-leader", "one-way"}, 0},
	{"lock", []string{"kill-all", "halves"}, 0},
	{"watch", []string{"kill-leader", "pause", "bridge"}, 0},
	{"registers", []string{Members, "kill", "pause", "halves"}, 5},
	{workload.Recipes, []string{"kill-leader", "pause", "halves"}, 0},
	{"set", []string{Durability}, 0},
}

const (
	quickRun = 25 * time.Second
	fullRun  = 60 * time.Second
)

// QuickLength is the total workload time of the quick matrix.
func QuickLength() time.Duration { return time.Duration(len(quick)) * quickRun }

// Matrix returns the runs of a matrix, each derived from base. The full matrix continues until the
// time limit. Each round runs every workload in turn. Rounds alternate between all faults and a
// random few, and every two rounds the ensemble size alternates between base's and five.
func Matrix(size string, base Options, seed uint64, total time.Duration) (all []Options) {
	if size == Quick {
		for i, q := range quick {
			o := base
			o.Workload = q.workload
			o.Nemesis = q.nemesis
			o.Seed = seed + uint64(i)
			o.For = quickRun
			o.LinkTLS = base.LinkTLS || (i%2 == 1 && base.Target.SupportsLinkTLS())
			if q.servers != 0 {
				o.Servers = q.servers
			}
			all = append(all, o)
		}
		return all
	}
	rnd := rand.New(rand.NewPCG(seed, 0xf011))
	for n := 0; time.Duration(n)*fullRun < total; n++ {
		names := workload.Names()
		o := base
		o.Workload = names[n%len(names)]
		o.Seed = seed + uint64(n)
		o.For = fullRun
		round := n / len(names)
		o.Nemesis = []string{All}
		if round%2 == 1 {
			o.Nemesis = []string{Few}
		}
		if round%4 >= 2 {
			o.Servers = 5
		}
		o.Rate = base.Rate * (0.5 + rnd.Float64())
		all = append(all, o)
	}
	return all
}
