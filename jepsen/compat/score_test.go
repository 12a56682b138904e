//go:build unix && !zookeeper

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScore(t *testing.T) {
	const pass = "--- PASS: A\n"
	for output, want := range map[string]string{
		"":                           "0 passed, 0 failed, 0 skipped; required: 1: FAILED",
		pass + "--- SKIP: B\n":       "1 passed, 0 failed, 1 skipped; required: 1: ok",
		pass + "--- FAIL: B\n":       "1 passed, 1 failed, 0 skipped; required: 1: FAILED",
		pass + "panic: B\n":          "1 passed, 1 failed, 0 skipped; required: 1: FAILED",
		pass + "    --- SKIP: A/x\n": "0 passed, 0 failed, 1 skipped; required: 1: FAILED",
	} {
		file := filepath.Join(t.TempDir(), "out.txt")
		require.NoError(t, os.WriteFile(file, []byte(output), 0o600))
		got, err := exec.CommandContext(t.Context(), "bash", "-c", `bad=0; . ./score; score s 1 "$0"; exit $bad`, file).Output()
		require.Contains(t, string(got), want)
		require.Equal(t, strings.HasSuffix(want, "ok"), err == nil, output)
	}
}
