package cli

import (
	"fmt"
	"log/slog"
	"math"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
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

// Compose's ${NAME:-} gives a variable an empty value, which the Go runtime treats as unset.
func TestEmptyVariableKeepsTheContainersLimit(t *testing.T) {
	for _, c := range []struct {
		name, value string
		want        int64
	}{
		{"GOMEMLIMIT", "", 900 << 20},
		{"GOMEMLIMIT", "off", math.MaxInt64},
		{"AUTOMEMLIMIT", "", 900 << 20},
		{"AUTOMEMLIMIT", "0.5", 500 << 20},
		{"AUTOMEMLIMIT", "off", math.MaxInt64},
	} {
		t.Run(c.name+"="+c.value, func(t *testing.T) {
			defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
			for _, name := range []string{"GOMEMLIMIT", "AUTOMEMLIMIT"} {
				t.Setenv(name, "") // restores it after the test
				os.Unsetenv(name)
			}
			t.Setenv(c.name, c.value)

			_, err := setMemoryLimit(memlimit.Limit(1000 << 20))
			require.NoError(t, err)
			require.Equal(t, c.want, debug.SetMemoryLimit(-1))
		})
	}
}
