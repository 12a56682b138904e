//go:build linux

package main

import (
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// raceIntegration runs .ci/race-integration with a stand-in for go test, which lists the given
// tests and fails if it is to run the one named failing. It returns the patterns that were run.
func raceIntegration(t *testing.T, part, listed, failing string) (patterns []string, err error) {
	t.Helper()
	if _, missing := exec.LookPath("bash"); missing != nil {
		t.Skip("needs bash")
	}
	const goTest = `if [ "$3" = -list ]; then printf '%s\n' $1 "ok  quoll"; exit; fi
		echo "ran $4"; ! [[ $2 =~ $4 ]]`
	out, err := exec.CommandContext(t.Context(), "../../../.ci/race-integration", part, "^TestExcluded$",
		"bash", "-c", goTest, "go-test", listed, failing).CombinedOutput()
	t.Logf("%s", out)
	for _, m := range regexp.MustCompile(`(?m)^ran (.*)$`).FindAllStringSubmatch(string(out), -1) {
		patterns = append(patterns, m[1])
	}
	return patterns, err
}

// Every listed test runs exactly once, in CI or in the gate, and a failure in either process counts.
func TestRaceRunCoversEveryIntegrationTest(t *testing.T) {
	// TestOverload and TestCatchUpUnderLoad call testing.Short.
	const listed = "TestA TestOverload TestOverloadToo TestExcluded FuzzB TestCatchUpUnderLoad BenchmarkC Example"

	patterns, err := raceIntegration(t, "short", listed, "")
	require.NoError(t, err)
	require.ElementsMatch(t, []string{"^(TestA|FuzzB)$", "^(TestOverloadToo|Example)$"}, patterns)

	patterns, err = raceIntegration(t, "long", listed, "")
	require.NoError(t, err)
	require.ElementsMatch(t, []string{"^(TestOverload)$", "^(TestCatchUpUnderLoad)$"}, patterns)

	for _, failing := range []string{"TestA", "Example"} {
		patterns, err = raceIntegration(t, "short", listed, failing)
		require.Error(t, err, failing)
		require.Len(t, patterns, 2)
	}

	patterns, err = raceIntegration(t, "short", "TestOverload TestCatchUpUnderLoad", "")
	require.Error(t, err, "an empty part must not pass")
	require.Empty(t, patterns)
}
