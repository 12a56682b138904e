package sim

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Every name that a check fails with can be asked for, and every name that can be asked for is some check's.
func TestChecks(t *testing.T) {
	var sources strings.Builder
	for _, dir := range []string{".", "../../zab/zabtest", "../check"} {
		names, err := filepath.Glob(filepath.Join(dir, "*.go"))
		require.NoError(t, err)
		for _, name := range names {
			if base := filepath.Base(name); strings.HasSuffix(name, "_test.go") || base == "checks.go" || base == "names.go" {
				continue
			}
			text, err := os.ReadFile(name)
			require.NoError(t, err)
			sources.Write(text)
		}
	}
	used := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?:ail|failf|broken|await)\((?:[^"\n]*, )?"([A-Za-z0-9-]+)",`).FindAllStringSubmatch(sources.String(), -1) {
		require.Contains(t, Checks(), m[1])
		used[m[1]] = true
	}
	require.Greater(t, len(used), 40)
	for _, name := range Checks() {
		require.Contains(t, sources.String(), `"`+name+`"`)
	}
}

// A check that is in no list is a fault of the simulator, whatever the plan heeds.
func TestUnknownCheck(t *testing.T) {
	w := newWorld(Draw(1, Limits{}), nil)
	require.Panics(t, func() { w.fail("I-NONSENSE", 0, "broken") })
}

// Each check has something to judge in a few runs: one that never has would find nothing.
func TestEveryCheckJudges(t *testing.T) {
	if testing.Short() {
		t.Skip("a campaign that tests the checkers")
	}
	idle := slices.DeleteFunc(Checks(), func(name string) bool { return name == panicked || name == Hang })
	cover := Coverage{}
	for seed := uint64(1); len(idle) > 0; seed++ {
		require.Less(t, seed, uint64(1000), "never judged: %v", idle)
		cover.Merge(Run(Draw(seed, Limits{}), nil).Cover)
		idle = slices.DeleteFunc(idle, func(name string) bool { return cover[checkedPrefix+name] > 0 })
	}
}
