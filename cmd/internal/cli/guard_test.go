package cli

import (
	"os"
	"os/exec"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCommandOverItsMemoryLimitSaysSo(t *testing.T) {
	if os.Getenv("QUOLL_TEST_GUARD") != "" {
		guardMemory()
		for held := make([]byte, 32<<20); ; runtime.KeepAlive(held) {
			runtime.GC() // until the guard ends the process
		}
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=2m")
	cmd.Env = append(os.Environ(), "QUOLL_TEST_GUARD=1", "GOMEMLIMIT=16MiB")
	out, _ := cmd.CombinedOutput()
	require.Equal(t, ExitFailure, cmd.ProcessState.ExitCode(), "%s", out)
	require.Contains(t, string(out), "quoll: out of memory: the input needs more than the limit of 16 MiB")
}
