package shell_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/shell"
)

func TestThreeServersServeBesideEachLastingFault(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a campaign")
	}
	p := &player{}
	defer p.end()
	for _, fault := range []string{
		"closed peer port", "cannot send", "cannot receive", "reaches one peer", "hung disk", "full disk",
		"flapping network", "crash loop",
	} {
		plan := shell.Plan{
			Seed: 1, Voters: 3, Workload: "register", Clients: 1, Pipeline: 1, ForMs: 200, SessionMs: 4000,
			SegmentBytes: 16 << 10, Processors: 1, Lasting: []string{fault},
			// Server 3 is down at the end of the acts, so that another one leads when it breaks.
			Acts: []shell.Act{{Kind: "kill", Server: 2, ForMs: 200}},
		}
		for _, acts := range [][]shell.Act{plan.Acts, nil} {
			plan.Acts = acts
			r := p.play(job{Plan: plan, Transcript: filepath.Join(t.TempDir(), "transcript.txt")})
			require.Empty(t, r.Failures, fault)
		}
	}
}
