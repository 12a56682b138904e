//go:build linux

package crowd

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/regress/usage"
)

var (
	mixNames = flag.String("mixes", "1",
		"what TestClientMixes runs: seeds, ranges such as 1-20, or names of fixedMixes, with commas between them")
	mixProgram = flag.String("mix-program", "", "the server for TestClientMixes, instead of this source tree's")
	mixEarlier = flag.String("mix-earlier", "", "an earlier release: what it serves at a full budget must be served")
	mixQuiet   = flag.Bool("mix-quiet", false, "keep the default tick and fast failover, which need a quiet machine")
)

var fixedMixes = map[string]Mix{
	"idle":      {groups: []group{{job: jobIdle, clients: 12_000}}},
	"idle-tls":  {groups: []group{{job: jobIdle, clients: 4000, tls: true}}},
	"workers":   {groups: []group{{job: jobWrite, clients: 1000, size: 100_000}}},
	"pipelines": {groups: []group{{job: jobWrite, clients: 3000, size: 30_000, more: 3}}},
	"uploads":   {groups: []group{{job: jobWrite, clients: 300, size: 900_000}, {job: jobIdle, clients: 1100}}, fill: 1},
	"count":     {groups: []group{{job: jobCount, clients: 64}}, fill: 1},
	"list":      {groups: []group{{job: jobChildren, clients: 3, size: 75 << 20, pause: time.Second}}, fill: 1},
}

// modest reports whether the mix fits in the shares that are guaranteed even at a full data budget.
func (m Mix) modest() bool {
	var connections, waiting, watches, events int
	for _, g := range m.groups {
		if g.tls {
			connections += g.clients * 32 << 10
		}
		connections += g.clients * 16 << 10
		switch g.job {
		case jobWrite:
			waiting += g.clients * min(g.size*(1+g.more), 128<<10)
		case jobWatch:
			watches += g.clients * g.size * 5 / 4
		case jobEvents:
			events += g.size
		default:
		}
	}
	return connections <= Limit/10 && waiting <= Limit/8 && watches <= Limit/12 && events <= Limit/40
}

// Real servers under generated mixes of clients. The oracle has two sides: a server never exceeds its
// container, and it turns no client away while a third of its memory is free. Nor is there an
// election that the mix has not asked for.
func TestClientMixes(t *testing.T) {
	if testing.Short() {
		t.Skip("starts servers and thousands of clients")
	}
	program := *mixProgram
	if program == "" {
		program = filepath.Join(t.TempDir(), "quoll")
		out, err := exec.Command("go", "build", "-pgo=off", "-o", program, "quoll/cmd/quoll").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	for name := range strings.SplitSeq(*mixNames, ",") {
		if m, ok := fixedMixes[name]; ok {
			t.Run(name, func(t *testing.T) { require.Zero(t, checkMix(t, program, m)) })
			continue
		}
		from, to, isRange := strings.Cut(name, "-")
		if !isRange {
			to = from
		}
		first, err := strconv.ParseUint(from, 10, 64)
		require.NoError(t, err)
		last, err := strconv.ParseUint(to, 10, 64)
		require.NoError(t, err)
		for seed := first; seed <= last; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { checkMix(t, program, Generate(seed)) })
		}
	}
}

// checkMix runs a mix, applies the oracle, and returns the number of clients that were turned away.
func checkMix(t *testing.T, program string, m Mix) int {
	t.Logf("%+v", m)
	r := startMix(t, program, m)
	elections := r.run()
	require.NoError(t, r.servers.Failed())
	require.NotZero(t, r.container.Load(), "the server was not measured")
	heap, container := r.liveHeap(), r.container.Load()
	t.Logf("%d clients, %d turned away; live heap with the tree counted twice %d MiB, container %d MiB, "+
		"%d MiB charged for connections, %v of CPU",
		len(r.clients), len(r.failures), heap>>20, container>>20, r.metric("connections_memory_used_bytes")>>20, usage.CPU(r.servers.Pid(r.target)))
	if len(r.failures) > 0 {
		t.Logf("first: %v\n%s", r.failures[0], r.serverLog())
	}
	require.Less(t, container, int64(Limit*10/9), "the server has exceeded its container")
	if heap < Limit*2/3 || m.modest() {
		require.Zero(t, len(r.failures), "clients were turned away while memory was free")
	}
	require.Zero(t, elections, "the load has caused an election")
	if len(r.failures) > 0 && m.fill == 1 && *mixEarlier != "" {
		r.servers.Close()
		earlier := startMix(t, *mixEarlier, m)
		elections = earlier.run()
		t.Logf("the earlier release turned %d away, with %d elections", len(earlier.failures), elections)
		require.NotZero(t, len(earlier.failures)+int(elections), "the earlier release served this mix")
	}
	return len(r.failures)
}
