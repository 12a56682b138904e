package servecmd

import (
	"crypto/fips140"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

// TestCommandsInStrictFIPS runs itself in a new process, because Go reads the mode only at startup.
func TestCommandsInStrictFIPS(t *testing.T) {
	if !fips140.Enforced() {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
		cmd.Env = append(os.Environ(), "GODEBUG=fips140=only")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), "--- PASS: "+t.Name())
		return
	}

	dir := filepath.Join(t.TempDir(), "certs")
	for _, args := range [][]string{{"digest"}, {"certs", dir, "localhost"}} {
		r := clitest.Invoke(t, "secret\n", args...)
		require.NotZero(t, r.Code)
		require.Contains(t, r.Err, "fips140=only")
	}
	require.NoDirExists(t, dir)
	require.Zero(t, clitest.Invoke(t, "secret\n", "digest", "--algorithm", "SHA-256").Code)
}
