package cli

import (
	"fmt"
	"log/slog"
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

func TestMemoryLimitWithoutAUnitIsIgnored(t *testing.T) {
	if os.Getenv("QUOLL_TEST_GUARD") != "" {
		Main(func(_ []string, c *Console) int {
			fmt.Fprintln(c.Out, "limit", ServerMemory(slog.New(slog.DiscardHandler)))
			return 0
		})
	}
	const warning = "quoll: ignoring GOMEMLIMIT, which is only 512 bytes; use a unit such as MiB or GiB, as in GOMEMLIMIT=512MiB\n"
	for limit, want := range map[string]string{"512": warning + "limit 0\n", "512MiB": "limit 536870912\n", "536870912": "limit 536870912\n"} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "QUOLL_TEST_GUARD=1", "AUTOMEMLIMIT=off", "GOMEMLIMIT="+limit)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Equal(t, want, string(out))
	}
}
