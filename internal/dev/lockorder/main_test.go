package main

import (
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/lockorder/check"
	"quoll/internal/dev/lockorder/overlay"
)

const root = "../../.."

var planted = flag.Bool("planted", false, "run the tests that need the overlay to fit the installed Go")

// buildPlanted builds testdata/planted with the overlay.
func buildPlanted(t *testing.T) (program string) {
	if !*planted {
		t.Skip("a new Go may need edits to the overlay, so only make lock-order runs this test")
	}
	dir := t.TempDir()
	var file strings.Builder
	require.NoError(t, run(root, []string{"overlay", dir}, &file))
	program = filepath.Join(dir, "planted")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false",
		"-overlay", strings.TrimSpace(file.String()), "-o", program, "./testdata/planted").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

// play runs a scenario with exactly the given values of the overlay's variables.
func play(t *testing.T, edges, seed, program string, args ...string) (output string) {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = append(os.Environ(), overlay.EdgesVariable+"="+edges, overlay.DelayVariable+"="+seed)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func TestPlanted(t *testing.T) {
	program := buildPlanted(t)
	checkScenario := func(t *testing.T, scenario string) (output string, err error) {
		t.Parallel()
		edges := filepath.Join(t.TempDir(), "edges")
		play(t, edges, "", program, scenario)
		var out strings.Builder
		err = run(root, []string{"check", "-v", edges}, &out)
		return strings.ReplaceAll(out.String(), "internal/dev/lockorder/testdata/planted.", ""), err
	}

	for scenario, problem := range map[string]string{
		"socket":    "cycle: connection.aheadMu -> connection.mu -> socket -> connection.aheadMu\n",
		"inversion": "cycle: connection.mu -> table.RWMutex -> connection.mu\n",
		"cond":      "cycle: connection.mu -> table.RWMutex -> connection.mu\n",
		"once":      "cycle: connection.mu -> once -> connection.mu\n",
		"recursive": "recursive lock: table.RWMutex\n",
		"pointer":   "pointer.alias refers to a lock that is declared elsewhere",
	} {
		t.Run(scenario, func(t *testing.T) {
			output, err := checkScenario(t, scenario)
			require.ErrorContains(t, err, "see the problems above")
			require.Contains(t, output, problem)
		})
	}
	t.Run("ordered", func(t *testing.T) {
		output, err := checkScenario(t, "ordered")
		require.NoError(t, err, output)
		require.Contains(t, output, "connection.mu -> table.RWMutex\n")
	})
	t.Run("alone", func(t *testing.T) {
		_, err := checkScenario(t, "alone")
		require.ErrorIs(t, err, check.ErrNoEdges)
	})
}

func TestDelays(t *testing.T) {
	program := buildPlanted(t)
	require.Equal(t, "before: true, holding: true", play(t, "", "1", program, "delays", "1m"))
	require.Equal(t, "before: false, holding: false", play(t, "", "", program, "delays", "1s"))
}

func TestUsage(t *testing.T) {
	for _, args := range []string{"", "overlay", "overlay a b", "check", "check -v", "check -x edges", "list edges"} {
		require.ErrorIs(t, run(root, strings.Fields(args), io.Discard), errUsage, args)
	}
}
