package servecmd

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

func TestProcessListShowsNoPassword(t *testing.T) {
	commandLine := func(p *clitest.Process) string {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.Process.Pid))
		require.NoError(t, err)
		return strings.ReplaceAll(string(text), "\x00", " ")
	}
	port := clitest.FreePort(t)
	cfg := clitest.ZooCfg(t, fmt.Sprintf("dataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\n", t.TempDir(), port))
	server := clitest.StartProcess(t, "serve", "-Da=one", "-D", "b=two", "--define=c=three", "--define", "d=four",
		"-Dzookeeper.4lw.commands.whitelist=ruok", cfg)
	server.Await(t, "clients are served")
	require.Contains(t, commandLine(server), " serve -Da=xxx -D b=xxx --define=c=xxxxx --define d=xxxx ")
	require.Contains(t, commandLine(server), cfg)
	address := fmt.Sprint("127.0.0.1:", port)
	require.Contains(t, clitest.Invoke(t, "", "4lw", "ruok", "--server", address).Out, "imok", "the values still apply")

	lock := clitest.StartProcess(t, "lock", "--server", address, "--auth", "digest:a:one", "--auth=digest:b:two", "/lock",
		"--", "sh", "-c", "echo held >&2; exec sleep 60", "-De=five")
	lock.Await(t, "held")
	require.Contains(t, commandLine(lock), " --auth digest:xxxxx --auth=digest:xxxxx /lock -- ")
	require.Contains(t, commandLine(lock), " -De=five")
}
